package integration

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"galgo"
	"galgo/client"
	"galgo/internal/config"
	"galgo/internal/protocol/kafka/kafkatest"
	"galgo/internal/testutil/testenv"
)

func (l *losses) purge() {
	l.Helper()
	l.must(nil, l.native.PurgeTopic(l.Context(), lossStream, lossTopic))
}

func (l *losses) groupAt(name string, offset int) {
	l.Helper()
	l.must(l.native.CreateConsumerGroup(l.Context(), lossStream, lossTopic, name))
	if offset > 0 {
		l.n.Do("POST "+lossPath+"/groups/"+name+"/seek", fmt.Sprintf(`{"offset":%d}`, offset)).Want(200)
	}
}

func TestAStoppedReaderIsToldOfAPurge(t *testing.T) {
	t.Parallel()
	l := newLosses(t, kafkatest.Start(t), 1)
	l.send(0, 100)
	for name, offset := range map[string]uint64{"behind": 9, "done": 99, "deleted": 9, "late": 99, "go": 9} {
		l.store(single(name), offset)
	}
	for name, offset := range map[string]int{"behind": 10, "done": 100, "unread": 0, "sought": 10, "polling": 10} {
		l.groupAt(name, offset)
	}
	l.purge()
	l.purge() // One of nothing changes nothing.
	l.groupAt("new", 0)
	l.n.Do("POST "+lossPath+"/groups/sought/seek", `{"to":"start"}`).Want(200)
	_ = l.native.DeleteOffset(t.Context(), single("deleted"), lossStream, lossTopic, 0) // It finds none, as in Iggy.
	l.send(0, 1)

	for name, want := range map[string]string{"behind": "[lost 0]", "done": "[0]", "deleted": "[0]", "new": "[0]"} {
		l.want("the consumer "+name, l.pollNext(l.native, single(name), true, 3), want)
	}
	for name, want := range map[string]string{"behind": "[p0 lost 90 from 0 0]", "unread": "[p0 lost 100 from 0 0]", "done": "[0]", "sought": "[0]", "new": "[0]"} {
		l.want("the group "+name, l.read(l.native, client.ReaderConfig{Group: name}), want)
	}
	member := galgo.Consumer{Kind: galgo.ConsumerGroup, ID: galgo.NamedID("polling")}
	l.must(nil, l.native.JoinConsumerGroup(t.Context(), lossStream, lossTopic, member.ID))
	l.want("a member's polls", l.pollNext(l.native, member, true, 3), "[lost 0]")
	l.want("another consumer", l.pollNext(l.native, single("go"), false, 2), "[lost 0]")
	l.await(l.n, "GET /v1/overview", `consumer \"behind\" has gone on in the last 24 hours after messages of topic \"t\" were deleted`)

	l.purge()
	l.send(0, 1)
	l.want("a consumer that has read on", l.pollNext(l.native, single("behind"), true, 2), "[0]")
	l.want("one that has read nothing between the purges", l.pollNext(l.native, single("late"), true, 3), "[lost 0]")
	l.want("a group that has committed nothing since", l.read(l.native, client.ReaderConfig{Group: "behind"}), "[p0 lost 91 from 0 0]")
}

func TestALossAfterAPurgeIsReportedToo(t *testing.T) {
	t.Parallel()
	l := newLosses(t, kafkatest.Start(t, retainsOften), 1)
	l.send(0, 100)
	l.store(single("peeking"), 9)
	l.store(single("go"), 9)
	l.purge()
	l.send(0, 1)
	l.want("the purge", l.pollNext(l.native, single("peeking"), false, 2), "[lost 0]")
	l.expire(1)
	l.send(0, 1)
	l.want("retention", l.pollNext(l.native, single("peeking"), false, 2), "[lost 1]")
	l.want("both at once", l.pollNext(l.native, single("go"), false, 2), "[lost 1]")
}

func TestAGroupThatCommitsInTheMetadataIsToldOfAPurge(t *testing.T) {
	t.Parallel()
	l := newLosses(t, kafkatest.Start(t), 1)
	l.n.Do("POST /v1/streams/kafka/topics", `{"name":"out","partition_count":1}`).Want(201)
	transform := func(group string, last uint64) (met []string) {
		enough := errors.New("enough")
		onLost := func(lost *client.LostError) { met = append(met, lost.Error()) }
		err := l.native.Transform(t.Context(), client.TransformConfig{Topic: "t", To: "out", Group: group, OnLost: onLost}, func(_ context.Context, r *galgo.Record) ([]galgo.Record, error) {
			if r.Offset > last {
				return nil, enough
			}
			return nil, nil
		})
		if !errors.Is(err, enough) {
			t.Fatal(err)
		}
		return met
	}
	l.send(0, 100)
	transform("a", 9)
	transform("b", 9)
	l.purge()
	l.send(0, 3)
	l.want("a Reader", l.read(l.native, client.ReaderConfig{Group: "b", Start: client.End()}), "[p0 lost 90 from 0 0 1 2]")
	l.want("Transform", transform("a", 0), "[partition 0 of t: 90 records were purged before they were read]")
	l.want("Transform again", transform("a", 1), "[]")
	l.n.Do("POST "+lossPath+"/groups/a/seek", `{"offset":0}`).Want(200)
	l.want("Transform after a seek", transform("a", 0), "[]")
	l.want("a new group", transform("c", 0), "[]")
}

func TestEveryNodeTellsAPollOfAPurge(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	nodes := kafkatest.StartCluster(t, func(c *config.Config) {
		c.Cluster.Auth = config.ClusterAuth{Enabled: true, SharedSecret: strings.Repeat("s", 32)}
	})
	nodes[0].Do("POST /v1/streams", `{"name":"kafka"}`).Want(201)
	nodes[0].Do("POST /v1/streams/kafka/topics", `{"name":"t","partition_count":1,"options":{"replicas":"1"}}`).Want(201)
	l := &losses{T: t, n: nodes[0], native: nodes[0].Client()}
	l.send(0, 100)
	for i := range nodes {
		l.store(single(fmt.Sprint("at-", i)), 9)
	}
	l.purge()
	l.send(0, 1)
	for i, n := range nodes {
		l.await(n, "GET "+lossPath, `"first_offset":0,"end_offset":1,`)
		l.want(fmt.Sprint("node ", i), l.pollNext(n.Client(), single(fmt.Sprint("at-", i)), true, 3), "[lost 0]")
	}
}
