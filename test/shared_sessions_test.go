//go:build linux

package test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"galgo"
	"galgo/internal/message/batch"
	"galgo/internal/message/codec"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/iggy/wire"
	"galgo/internal/testutil/testenv"
)

// oneAndThree runs a test on a single node and on a cluster, with the topic of createTopic.
func oneAndThree(t *testing.T, partitions uint32, test func(t *testing.T, f fleet), env ...string) {
	t.Parallel()
	for _, size := range []int{1, 3} {
		t.Run(fmt.Sprint(size, " nodes"), func(t *testing.T) {
			t.Parallel()
			test(t, startWithTopic(t, size, partitions, env...))
		})
	}
}

func startWithTopic(t testing.TB, size int, partitions uint32, env ...string) fleet {
	f := fleet{newServer(t, env...)}
	if size > 1 {
		f = newFleet(t, size, env...)
	}
	f.start()
	createTopic(t, f.dial(0), partitions)
	return f
}

func (f fleet) killAndStart() {
	for _, s := range f {
		s.kill()
	}
	f.start()
}

func textMessage(text string) galgo.Message { return galgo.Message{Payload: []byte(text)} }

func TestRepeatedWritesGetTheirFirstResult(t *testing.T) {
	oneAndThree(t, 1, func(t *testing.T, f fleet) {
		c := loginShared(f[0])
		route, consumer := c.route(), galgo.Consumer{Kind: galgo.ConsumerSingle, ID: galgo.NumericID(1)}
		store := func(offset uint64) []byte {
			return c.frame(wire.CommandStoreConsumerOffset, route.Incarnation, wire.StoreOffsetRequest{
				Consumer: consumer, Stream: streamS, Topic: topicT, Partition: codec.Partition(0), Offset: offset,
			}.Append(nil))
		}
		c.storedAt(0, c.sendFrame(route, batch.Producer{}, textMessage("first")))
		send, early := c.sendFrame(route, batch.Producer{}, textMessage("once")), store(0)
		remove := c.frame(wire.CommandDeleteConsumerOffset, route.Incarnation, wire.DeleteOffsetRequest{
			Consumer: consumer, Stream: streamS, Topic: topicT, Partition: codec.Partition(0),
		}.Append(nil))
		c.storedAt(1, send)
		for _, write := range [][]byte{early, remove, store(1)} {
			c.want(galgo.CodeOK, write)
		}
		const others = 1100 // more than the table of producers holds
		for id := range int64(others) {
			c.storedAt(2+uint64(id), c.sendFrame(route, batch.Producer{Present: true, ID: id}, textMessage("other")))
		}
		f.killAndStart()

		c = c.bind(f[len(f)-1])
		c.storedAt(1, send)
		c.want(galgo.CodeOK, early)
		c.want(galgo.CodeOK, remove)
		if h, _, _ := c.exchange(send); !h.Committed || h.Op != h.Commit || h.Client != c.id || h.Incarnation != route.Incarnation {
			t.Errorf("the reply does not prove the outcome: %+v", h)
		}
		stored, err := wire.DecodeConsumerOffset(c.ok(wire.CommandGetConsumerOffset, wire.GetOffsetRequest{
			Consumer: consumer, Stream: streamS, Topic: topicT, Partition: codec.Partition(0),
		}.Append(nil)))
		if err != nil || stored.StoredOffset != 1 || stored.CurrentOffset != others+1 {
			t.Errorf("after the repeats: %+v, %v", stored, err)
		}

		heldBack := c.sendFrame(route, batch.Producer{}, textMessage("never"))
		for i := range uint64(70) { // more than the partition remembers of one session
			c.storedAt(2+others+i, c.sendFrame(route, batch.Producer{}, textMessage("later")))
		}
		c.want(galgo.CodeRequestTooOld, heldBack)
		c.want(galgo.CodeRequestTooOld, send)
	})
}

func TestIdempotentProducerOutlivesItsSession(t *testing.T) {
	oneAndThree(t, 1, func(t *testing.T, f fleet) {
		c := loginShared(f[0])
		route := c.route()
		send := func(epoch int16, sequence int32) []byte {
			return c.sendFrame(route, batch.Producer{Present: true, ID: 5, Epoch: epoch, Sequence: sequence}, textMessage("m"))
		}
		c.want(galgo.CodeProducerUnknown, send(0, 1))
		c.storedAt(0, send(0, 0))
		c.storedAt(1, send(0, 1))
		f.killAndStart()
		c = loginShared(f[len(f)-1])
		c.storedAt(1, send(0, 1))
		c.want(galgo.CodeProducerSequenceOutOfOrder, send(0, 3))
		c.storedAt(2, send(1, 0))
		c.want(galgo.CodeProducerEpochFenced, send(0, 2))
	})
}

// A backup that has not heard from the primary for a timeout serves the send itself, so no stall of this machine may be that long.
// A killed primary is replaced without a timeout.
func TestRoutesFollowThePrimary(t *testing.T) {
	t.Parallel()
	f := startWithTopic(t, 3, 1, "GALGO_CLUSTER_HEARTBEAT_TIMEOUT=30s")
	first := loginShared(f[0])
	route := first.route()
	backup := first.bind(f[(route.Primary+1)%3])
	if at := backup.route(); at.Primary != route.Primary || at.Incarnation != route.Incarnation {
		t.Fatalf("the routes differ: %+v and %+v", route, at)
	}
	send := backup.sendFrame(route, batch.Producer{}, textMessage("a"))
	if _, _, code := backup.exchange(send); code != galgo.CodeNotPrimary {
		t.Errorf("a backup responds %v, and does not redirect", code)
	}
	backup.storedAt(0, send) // Any node serves a client that insists.

	f[route.Primary].kill()
	until(t, "the route names another node", func() bool { return backup.route().Primary != route.Primary })
	next := backup.route()
	if next.View <= route.View || next.Incarnation != route.Incarnation {
		t.Errorf("route %+v follows %+v", next, route)
	}
	first.bind(f[next.Primary]).storedAt(0, send)
}

// The server dies together with one of two members. The other one binds again and keeps its membership.
func TestMembersThatDiedWithTheServer(t *testing.T) {
	testenv.Long(t)
	oneAndThree(t, 4, func(t *testing.T, f fleet) {
		group := schema.GroupRequest{Stream: streamS, Topic: topicT, Group: galgo.NamedID("g")}.Append(nil)
		returning, dead := loginShared(f[0]), loginShared(f[0])
		dead.ok(wire.CommandCreateConsumerGroup, schema.CreateGroupRequest{Stream: streamS, Topic: topicT, Name: "g"}.Append(nil))
		returning.ok(wire.CommandJoinConsumerGroup, group)
		dead.ok(wire.CommandJoinConsumerGroup, group)
		f.killAndStart()
		returning = returning.bind(f[len(f)-1])
		until(t, "the member that has returned has all partitions", func() bool {
			assigned, err := schema.DecodeGroupAssignment(returning.ok(wire.CommandSyncConsumerGroup, group))
			if err != nil {
				t.Fatalf("it is no member: %v", err)
			}
			return len(assigned.Partitions) == 4
		})
	}, "GALGO_HEARTBEAT_INTERVAL=5s")
}

// BenchmarkWaitingPoll measures an idle consumer of protocol 0.12. It reports the requests that the consumer makes for each
// message, and how long after the acknowledgement of a send it has the message. The send is acknowledged after its
// commit, so the whole time from the send to the consumer, which includes the sync, is reported too.
func BenchmarkWaitingPoll(b *testing.B) {
	for _, size := range []int{1, 3} {
		b.Run(fmt.Sprint("nodes=", size), func(b *testing.B) {
			f := startWithTopic(b, size, 1)
			session := loginShared(f[0])
			route := session.route()
			producer, consumer := session.bind(f[route.Primary]), loginShared(f[route.Primary])
			var afterAck, afterSend []time.Duration
			var offset, requests uint64
			for b.Loop() {
				received := make(chan time.Time)
				go func() {
					for len(consumer.polled(consumer.want(galgo.CodeOK, consumer.pollFrame(route, offset, 5*time.Second)))) == 0 {
						requests++
					}
					requests++
					received <- time.Now()
				}()
				time.Sleep(20 * time.Millisecond) // The consumer and the server become idle.
				frame, sent := producer.sendFrame(route, batch.Producer{}, textMessage("m")), time.Now()
				producer.storedAt(offset, frame)
				acknowledged, at := time.Now(), <-received
				afterAck, afterSend = append(afterAck, at.Sub(acknowledged)), append(afterSend, at.Sub(sent))
				offset++
			}
			slices.Sort(afterAck)
			slices.Sort(afterSend)
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(float64(requests)/float64(offset), "requests/message")
			b.ReportMetric(afterAck[len(afterAck)/2].Seconds()*1000, "median-ms-after-ack")
			b.ReportMetric(afterAck[len(afterAck)*99/100].Seconds()*1000, "p99-ms-after-ack")
			b.ReportMetric(afterSend[len(afterSend)/2].Seconds()*1000, "median-ms-after-send")
		})
	}
}
