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

func single(name string) galgo.Consumer {
	return galgo.Consumer{Kind: galgo.ConsumerSingle, ID: galgo.NamedID(name)}
}

// pollNext returns what each of some polls from the stored offset meets: a code, or the offsets.
func (l *losses) pollNext(c *client.Client, who galgo.Consumer, commit bool, times int) (met []string) {
	l.Helper()
	for range times {
		b, err := c.Poll(l.Context(), client.PollRequest{Consumer: who, Stream: lossStream, Topic: lossTopic, Strategy: galgo.FromNext(), Count: 5, AutoCommit: commit})
		code, _ := galgo.CodeOf(err)
		if code == galgo.CodeInvalidOffset {
			met = append(met, "lost")
			continue
		}
		l.must(b, err)
		for m := range b.Messages() {
			met = append(met, fmt.Sprint(m.Offset))
		}
	}
	return met
}

func (l *losses) store(who galgo.Consumer, offset uint64) {
	l.Helper()
	l.must(nil, l.native.StoreOffset(l.Context(), who, lossStream, lossTopic, 0, offset))
}

func TestAPollFromTheStoredOffsetIsToldOfALossOnce(t *testing.T) {
	t.Parallel()
	l := newLosses(t, kafkatest.Start(t, retainsOften), 1)
	l.must(l.native.CreateConsumerGroup(t.Context(), lossStream, lossTopic, "unread"))
	l.beforeExpiry = func() {
		for name, offset := range map[string]uint64{"committing": 9, "peeking": 9, "http": 9, "done": 99} {
			l.store(single(name), offset)
		}
	}
	l.loseBehindPins(deadLetter)

	l.want("with auto-commit", l.pollNext(l.native, single("committing"), true, 3), "[lost 100]")
	l.want("without a commit", l.pollNext(l.native, single("peeking"), false, 3), "[lost 100 100]")
	l.want("on a new connection", l.pollNext(l.n.Client(), single("peeking"), false, 1), "[100]")
	l.want("a consumer that had read all", l.pollNext(l.native, single("done"), false, 1), "[100]")
	l.want("a new consumer", l.pollNext(l.native, single("new"), false, 1), "[100]")
	l.must(l.native.CreateConsumerGroup(t.Context(), lossStream, lossTopic, "new"))
	for name, want := range map[string]string{"behind": "[lost 100]", "unread": "[lost 100]", "new": "[100]"} {
		group := galgo.Consumer{Kind: galgo.ConsumerGroup, ID: galgo.NamedID(name)}
		l.must(nil, l.native.JoinConsumerGroup(t.Context(), lossStream, lossTopic, group.ID))
		l.want("the group "+name, l.pollNext(l.native, group, true, 3), want)
	}
	const overHTTP = "GET /streams/kafka/topics/t/messages?consumer_id=http&partition_id=0&kind=next"
	l.n.Do(overHTTP, "").Want(400, "deleted before they were read", "poll again")
	l.n.Do(overHTTP, "").Want(200, `"offset":100`)

	l.send(0, 9)
	l.expire(110)
	l.send(0, 1)
	l.want("a second loss", l.pollNext(l.native, single("committing"), true, 3), "[lost 110]")
	l.want("a second loss at the same position", l.pollNext(l.native, single("peeking"), false, 1), "[lost]")
	l.send(0, 9)
	l.expire(120)
	l.send(0, 1)
	l.want("the poll after a report", l.pollNext(l.native, single("peeking"), false, 1), "[120]")
}

func TestOnlyItsOwnReaderUsesUpTheReportOfALoss(t *testing.T) {
	t.Parallel()
	l := newLosses(t, kafkatest.Start(t, retainsOften), 1)
	l.must(l.native.CreateUser(t.Context(), client.UserSpec{Name: "viewer", Password: "password", Permissions: &galgo.Permissions{Global: galgo.GlobalPermissions{PollMessages: true}}}))
	viewer, err := client.Dial(t.Context(), l.n.Node.Node.Addr().String(), client.WithPassword("viewer", "password"))
	l.must(viewer, err)
	defer viewer.Close()
	for _, when := range []string{"at first", "after a purge"} {
		l.send(0, 50)
		l.store(single("billing"), 4)
		l.expire(50)
		l.send(0, 1)
		l.want("the viewer, "+when, l.pollNext(viewer, single("billing"), false, 2), "[lost 50]")
		l.want("the program, "+when, l.pollNext(l.native, single("billing"), true, 2), "[lost 50]")
		l.must(nil, l.native.PurgeTopic(t.Context(), lossStream, lossTopic))
	}
}

func TestEveryNodeTellsAPollOfALoss(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	nodes := kafkatest.StartCluster(t, retainsOften, func(c *config.Config) {
		c.Cluster.Auth = config.ClusterAuth{Enabled: true, SharedSecret: strings.Repeat("s", 32)}
	})
	nodes[0].Do("POST /v1/streams", `{"name":"kafka"}`).Want(201)
	nodes[0].Do("POST /v1/streams/kafka/topics", `{"name":"t","partition_count":1,"options":{"replicas":"1"}}`).Want(201)
	l := &losses{T: t, n: nodes[0], native: nodes[0].Client()}
	l.beforeExpiry = func() {
		for i := range nodes {
			l.store(single(fmt.Sprint("at-", i)), 9)
		}
	}
	l.loseBehindPins(deadLetter)
	for i, n := range nodes {
		l.await(n, "GET "+lossPath, `"first_offset":100,"end_offset":101`)
		l.want(fmt.Sprint("node ", i), l.pollNext(n.Client(), single(fmt.Sprint("at-", i)), true, 3), "[lost 100]")
	}
}

// readerAt returns a reader that stands at an offset, and has fetched nothing yet.
func (l *losses) readerAt(c *client.Client, offset uint64, cfg client.ReaderConfig) *client.Reader {
	cfg.Topics, cfg.Start = []string{"t"}, client.AtOffset(offset)
	r, err := client.NewReader(c, cfg)
	l.must(r, err)
	l.Cleanup(func() { r.Close(context.Background()) })
	l.must(r.Lag(l.Context()))
	return r
}

func TestAReaderReportsALossAndGoesOn(t *testing.T) {
	t.Parallel()
	for want, lose := range map[string]func(*losses){
		"[t lost 90 from 10 false 100 101]": func(l *losses) { l.expire(100) },
		"[t lost 90 from 10 true 0 1]":      func(l *losses) { l.purge() },
	} {
		for _, group := range []string{"", "g"} {
			for _, handles := range []bool{false, true} {
				t.Run(fmt.Sprint(want, group, handles), func(t *testing.T) {
					t.Parallel()
					l := newLosses(t, kafkatest.Start(t, retainsOften), 1)
					var met []string
					note := func(lost *client.LostError) {
						met = append(met, fmt.Sprintf("%s lost %d from %d %v", lost.Topic, lost.Count, lost.Offset, lost.Purged))
					}
					cfg := client.ReaderConfig{Group: group}
					if handles {
						cfg.OnLost = note
					}
					l.send(0, 100)
					r := l.readerAt(l.native, 10, cfg)
					lose(l)
					for range 2 {
						l.send(0, 1)
						record, err := r.Next(t.Context())
						lost, isLoss := errors.AsType[*client.LostError](err)
						if isLoss && !handles {
							note(lost)
							record, err = r.Next(t.Context())
						}
						l.must(record, err)
						met = append(met, fmt.Sprint(record.Offset))
					}
					l.want("the records and losses", met, want)
				})
			}
		}
	}
}

// It may not delete an offset that its commit has left in the new partition.
func TestAMemberWhoOnlySharesItsGroupSkipsNothingAfterAPurge(t *testing.T) {
	t.Parallel()
	l, ctx := newLosses(t, kafkatest.Start(t), 1), t.Context()
	l.must(l.native.CreateConsumerGroup(ctx, lossStream, lossTopic, "g"))
	l.must(l.native.CreateUser(ctx, client.UserSpec{Name: "reader", Password: "password", Permissions: &galgo.Permissions{Global: galgo.GlobalPermissions{ReadTopics: true}}}))
	user, err := client.Dial(ctx, l.n.Node.Node.Addr().String(), client.WithPassword("reader", "password"))
	l.must(user, err)
	defer user.Close()
	l.send(0, 15)
	r := l.readerAt(user, 0, client.ReaderConfig{Group: "g", ManualCommit: true})
	for range 10 {
		l.must(r.Next(ctx))
	}
	l.purge()
	l.send(0, 12)
	l.must(nil, r.Commit(ctx))
	l.must(nil, r.Close(ctx))
	l.want("the next process", l.read(user, client.ReaderConfig{Group: "g"}), "[p0 lost 15 from 0 0 1 2 3 4 5 6 7 8 9 10 11]")
}
