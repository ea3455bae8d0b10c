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

func TestTheConsumersOfGoReportALoss(t *testing.T) {
	t.Parallel()
	type consumer interface {
		Next(context.Context) (*client.Batch, error)
	}
	for _, mode := range []client.CommitMode{client.CommitOnNext, client.CommitOnPoll, client.CommitManually} {
		for _, kind := range []string{"consumer", "group"} {
			for _, handles := range []bool{false, true} {
				t.Run(fmt.Sprint(kind, " ", mode, " ", handles), func(t *testing.T) {
					t.Parallel()
					l := newLosses(t, kafkatest.Start(t, retainsOften), 1)
					var met []string
					note := func(lost *client.LostError) {
						met = append(met, fmt.Sprintf("%s lost %d from %d", lost.Topic, lost.Count, lost.Offset))
						if lost.Offset == 10 { // More goes before the next poll.
							l.expire(101)
							l.send(0, 1)
						}
					}
					onLost := note
					if !handles {
						onLost = nil
					}
					var k consumer = l.native.NewConsumer(client.ConsumerSpec{
						Consumer: single("c"), Stream: lossStream, Topic: lossTopic, Commit: mode, Count: 10, OnLost: onLost,
					})
					if kind == "group" {
						k = l.native.NewGroupConsumer(client.GroupConsumerSpec{
							Group: galgo.NamedID("g"), Create: true, Stream: lossStream, Topic: lossTopic, Commit: mode, Count: 10, OnLost: onLost,
						})
					}
					next := func() {
						b, err := k.Next(t.Context())
						for ; !handles && err != nil; b, err = k.Next(t.Context()) {
							lost, isLoss := errors.AsType[*client.LostError](err)
							if !isLoss {
								break
							}
							note(lost)
						}
						l.must(b, err)
						met = append(met, fmt.Sprint(b.LastOffset()))
					}
					l.send(0, 100)
					next()
					l.expire(100)
					l.send(0, 1)
					next()
					l.send(0, 1)
					next()
					l.want("the batches and losses", met, "[9 t lost 90 from 10 t lost 1 from 100 101 102]")
				})
			}
		}
	}
}

func TestTheConsumersOfGoReportAPurgeOfUnreadMessages(t *testing.T) {
	t.Parallel()
	type consumer interface {
		Next(context.Context) (*client.Batch, error)
	}
	for _, mode := range []client.CommitMode{client.CommitOnNext, client.CommitOnPoll, client.CommitManually} {
		for _, kind := range []string{"consumer", "group"} {
			t.Run(fmt.Sprint(kind, " ", mode), func(t *testing.T) {
				t.Parallel()
				l := newLosses(t, kafkatest.Start(t), 1)
				var met []string
				onLost := func(lost *client.LostError) {
					met = append(met, fmt.Sprintf("purged %v %d from %d", lost.Purged, lost.Count, lost.Offset))
				}
				var k consumer = l.native.NewConsumer(client.ConsumerSpec{
					Consumer: single("c"), Stream: lossStream, Topic: lossTopic, Commit: mode, Count: 10, OnLost: onLost,
				})
				if kind == "group" {
					k = l.native.NewGroupConsumer(client.GroupConsumerSpec{
						Group: galgo.NamedID("g"), Create: true, Stream: lossStream, Topic: lossTopic, Commit: mode, Count: 10, OnLost: onLost,
					})
				}
				for _, count := range []int{100, 30, 4, 20} { // The third is read whole.
					l.send(0, count)
					b, err := k.Next(t.Context())
					l.must(b, err)
					met = append(met, fmt.Sprint(b.LastOffset()))
					l.must(nil, l.native.PurgeTopic(t.Context(), lossStream, lossTopic))
				}
				l.want("the batches and losses", met, "[9 purged true 90 from 10 9 purged true 20 from 10 3 9]")
			})
		}
	}
}

// It may not delete an offset that its commit has left in the new partition.
func TestAMemberWhoOnlySharesItsGroupSkipsNothingAfterAPurge(t *testing.T) {
	t.Parallel()
	for _, mode := range []client.CommitMode{client.CommitOnNext, client.CommitOnPoll} {
		l, ctx := newLosses(t, kafkatest.Start(t), 1), t.Context()
		l.must(l.native.CreateConsumerGroup(ctx, lossStream, lossTopic, "g"))
		l.must(l.native.CreateUser(ctx, client.UserSpec{Name: "reader", Password: "password", Permissions: &galgo.Permissions{Global: galgo.GlobalPermissions{ReadTopics: true}}}))
		reader, err := client.Dial(ctx, l.n.Node.Node.Addr().String(), client.WithPassword("reader", "password"))
		l.must(reader, err)
		defer reader.Close()
		spec := client.GroupConsumerSpec{Group: galgo.NamedID("g"), Stream: lossStream, Topic: lossTopic, Count: 10, Commit: mode}
		k := reader.NewGroupConsumer(spec)
		l.send(0, 15)
		l.must(k.Next(ctx))
		l.must(nil, l.native.PurgeTopic(ctx, lossStream, lossTopic))
		l.send(0, 15)
		_, err = k.Next(ctx)
		l.want("the report", err, "partition 0 of t: 5 records from offset 10 on were purged before they were read")
		l.must(nil, k.Close(ctx))

		spec.OnLost = func(*client.LostError) {} // The group is told until it has committed again.
		b, err := reader.NewGroupConsumer(spec).Next(ctx)
		l.must(b, err)
		l.want("the end of the next process's first batch", b.LastOffset(), "9")
	}
}
