package iggy

import (
	"io"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/partition"
	"galgo/internal/protocol/iggy/wire"
)

var (
	largePayload = strings.Repeat("x", 300<<10)
	committing   = pollBody(0, galgo.FromNext(), 1, true)
)

func (p *peer) unread() int { return len(payloads(p.poll(pollBody(0, galgo.FromNext(), 100, false)))) }

// committingPolls ask for the next message in each dialect, and read nothing.
var committingPolls = map[string]func(*rig) io.ReadCloser{
	"classic": func(r *rig) io.ReadCloser {
		p := r.classicSignedIn()
		p.write(classicFrame(wire.CommandPollMessages, classicPoll(consumer7, broker.Chosen{Present: true}, galgo.FromNext(), 1, true)))
		return p.conn
	},
	"0.11": func(r *rig) io.ReadCloser {
		p := r.signedIn()
		p.send(p.commandHeader(wire.CommandPollMessages), committing)
		return p.conn
	},
	"0.12": func(r *rig) io.ReadCloser {
		p := r.root012()
		p.send(p.next(wire.CommandPollMessages, p.route(0)), committing)
		return p.conn
	},
	"fetch": func(r *rig) io.ReadCloser {
		p := r.root012()
		f := p.fetchRequest(0)
		f.AutoCommit, f.Count, f.Targets[0].Strategy = true, 1, galgo.FromNext()
		p.send(p.next(wire.CommandFetchMessages, wire.PartitionContext{}), f.Append(nil))
		return p.conn
	},
}

func TestALargePollCommitsOnlyWhatIsRead(t *testing.T) { commitsOnlyWhatIsRead(t) }

func commitsOnlyWhatIsRead(t *testing.T, options ...func(*rigOptions)) {
	for name, begin := range committingPolls {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newRig(t, options...)
				p := r.signedIn()
				p.makeTopic(1)
				p.sendTo(0, largePayload, largePayload, largePayload)
				wantUnread := func(when string, want int) {
					synctest.Wait()
					if got := p.unread(); got != want {
						t.Fatalf("%s, %d messages are unread, want %d", when, got, want)
					}
				}
				read := func(conn io.ReadCloser) int64 {
					size := make(chan int64)
					go func() { n, _ := io.Copy(io.Discard, conn); size <- n }()
					synctest.Wait()
					conn.Close()
					return <-size
				}
				conn := begin(r)
				synctest.Wait()
				conn.Close()
				wantUnread("after the client has left", 3)
				whole := read(begin(r))
				wantUnread("after the response", 2)

				conn = begin(r)
				synctest.Wait()
				p.poll(committing)
				if got := read(conn); got != whole-1 {
					t.Errorf("a poll whose message another has got receives %d of %d bytes", got, whole)
				}
				defer begin(r).Close()
				wantUnread("during the poll after a refusal", 0)
			})
		})
	}
}

func TestEachTransportCommitsALargePoll(t *testing.T) {
	eachCarrier(t, func(t *testing.T, c carrier) {
		p := overCarrier(t, c).signedIn()
		p.makeTopic(1)
		p.sendTo(0, largePayload, "next")
		if got := payloads(p.poll(committing)); !slices.Equal(got, []string{largePayload}) || p.unread() != 1 {
			t.Errorf("the poll has %d messages, and leaves %d", len(got), p.unread())
		}
	})
}

func TestALargeFetchCommitsOnePartition(t *testing.T) {
	r := newRig(t)
	producer := r.signedIn()
	producer.makeTopic(3)
	p := r.root012()
	f := p.fetchRequest(0, 1, 2)
	f.AutoCommit = true
	for i := range f.Targets {
		f.Targets[i].Strategy = galgo.FromNext()
	}
	producer.sendTo(1, largePayload)
	for _, want := range [][]uint32{{0}, {1}, {2, 0}} {
		producer.sendTo(0, "small")
		producer.sendTo(2, "small")
		var got []uint32
		sections, _ := p.fetch(f)
		for _, s := range sections {
			got = append(got, s.Partition)
		}
		if !slices.Equal(got, want) {
			t.Fatalf("the fetch has the partitions %v, want %v", got, want)
		}
	}
}

// holdNextStore applies the next store of an offset. It passes on a function that sends the reply.
func (r *rig) holdNextStore() <-chan func() {
	held := make(chan func(), 1)
	r.node.Between(func() {
		r.node.OnStore = func(h partition.WriteHeader, s partition.StoreOffset, done func(partition.OffsetReply)) bool {
			r.node.OnStore = nil
			go r.node.Write(h, s, func(reply partition.OffsetReply) { held <- func() { done(reply) } })
			return true
		}
	})
	return held
}

func TestNextPollWaitsForTheRevertOfAnAbandonedOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		staying := r.signedIn()
		staying.makeTopic(2)
		staying.sendTo(0, "a")
		staying.sendTo(1, "b")
		leaving := r.root012()
		f := leaving.fetchRequest(0, 1)
		f.AutoCommit, f.Targets[0].Strategy, f.Targets[1].Strategy = true, galgo.FromNext(), galgo.FromNext()
		held := r.holdNextStore()
		leaving.send(leaving.next(wire.CommandFetchMessages, wire.PartitionContext{}), f.Append(nil))
		time.AfterFunc(time.Second, <-held)
		leaving.conn.Close()
		synctest.Wait()
		for id := range uint32(2) {
			if got := payloads(staying.poll(pollBody(id, galgo.FromNext(), 9, true))); len(got) != 1 {
				t.Errorf("partition %d delivers %q", id, got)
			}
		}
	})
}
