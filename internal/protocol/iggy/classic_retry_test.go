package iggy

import (
	"testing"
	"testing/synctest"
	"time"

	"galgo"
	"galgo/internal/message/codec"
	"galgo/internal/metadata"
	"galgo/internal/partition"
	"galgo/internal/protocol/iggy/classic"
	"galgo/internal/protocol/iggy/wire"
)

// Ways in which a node fails to give a definite outcome.
const (
	busy = iota // not accepted
	lost        // applied, and reported as unknown
	open        // not applied, and reported as unknown
)

// A request that the node refuses or loses for a moment succeeds, and was run once.
func TestClassicRequestsAreRetried(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, how := range [][]int{{busy}, {lost}, {open}, {busy, open, lost, busy}} {
			r := newRig(t)
			p := r.classicSignedIn()
			p.makeTopic(2)
			disturb(r, how)
			p.send(galgo.Balanced(), "a")
			disturb(r, how)
			p.must(wire.CommandCreateStream, codec.AppendBytes8(nil, "again"))
			disturb(r, how)
			offset := codec.AppendOptionalPartition(append(codec.AppendConsumer(nil, consumer7), idents("s", "t")...), codec.Partition(0))
			p.must(wire.CommandStoreConsumerOffset, le.AppendUint64(offset[:len(offset):len(offset)], 0))
			undisturbed(r)
			first := p.poll(consumer7, codec.Partition(0), galgo.FromFirst(), 10, false)
			second := p.poll(consumer7, codec.Partition(1), galgo.FromFirst(), 10, false)
			if first.Count != 1 || second.Count != 0 {
				t.Errorf("%v: %d and %d messages, want the one that was sent", how, first.Count, second.Count)
			}
			if n := r.node.View().Counts().Streams; n != 2 {
				t.Errorf("%v: %d streams, want 2", how, n)
			}
		}
	})
}

// undisturbed has the node answer as it should.
func undisturbed(r *rig) {
	r.node.Between(func() { r.node.OnSend, r.node.OnMetadata, r.node.OnStore = nil, nil, nil })
}

// disturb has the node treat the next requests in this way, and those that follow as it should.
func disturb(r *rig, how []int) {
	next := func() (way int, any bool) {
		if len(how) == 0 {
			return 0, false
		}
		way = how[0]
		how = how[1:]
		return way, true
	}
	code := func(way int) galgo.Code {
		if way == busy {
			return galgo.CodeTransientNotAccepted
		}
		return galgo.CodeTransientNotCommitted
	}
	r.node.Between(func() {
		r.node.OnSend = func(req partition.SendRequest, done func(partition.SendReply)) bool {
			way, any := next()
			if any && way == lost {
				r.node.Store(req)
			}
			if any {
				done(partition.SendReply{Code: code(way)})
			}
			return any
		}
		r.node.OnMetadata = func(req metadata.Request, done func(metadata.Response)) bool {
			way, any := next()
			if any && way == lost {
				r.node.Decide(req)
			}
			if any {
				done(metadata.Response{Outcome: metadata.OutcomeResult, Code: code(way)})
			}
			return any
		}
		r.node.OnStore = func(_ partition.WriteHeader, _ partition.StoreOffset, done func(partition.OffsetReply)) bool {
			way, any := next()
			if any {
				done(partition.OffsetReply{Code: code(way)})
			}
			return any
		}
	})
}

// If the failure persists, the client is told to retry only if nothing was done. The wait is
// bounded.
func TestClassicRefusalsThatLast(t *testing.T) {
	for name, c := range map[string]struct {
		how  []int
		want classic.Status
	}{
		"never accepted":         {[]int{busy}, classic.StatusDisconnected},
		"never decided":          {[]int{open}, classic.StatusError},
		"accepted once, unknown": {[]int{open, busy}, classic.StatusError},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newRig(t)
				p := r.classicSignedIn()
				p.makeTopic(1)
				how := c.how
				for range 1000 {
					how = append(how, c.how[len(c.how)-1])
				}
				for command, body := range map[wire.Command][]byte{
					wire.CommandSendMessages: p.sendBody(galgo.Balanced(), textMessages("a")...),
					wire.CommandCreateStream: codec.AppendBytes8(nil, "again"),
				} {
					disturb(r, how)
					start := time.Now()
					got, _ := p.ask(command, body)
					if took := time.Since(start); got != c.want || took < time.Second || took > 15*time.Second {
						t.Errorf("%v: status %d after %v, want %d after some seconds", command, got, took, c.want)
					}
				}
				undisturbed(r)
				p.alive()
			})
		})
	}
}

// If the node never responds, the outcome is unknown.
func TestClassicRequestsWithoutResponse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		p := r.classicSignedIn()
		p.makeTopic(1)
		r.node.Between(func() {
			r.node.OnSend = func(partition.SendRequest, func(partition.SendReply)) bool { return true }
		})
		if got, _ := p.ask(wire.CommandSendMessages, p.sendBody(galgo.Balanced(), textMessages("a")...)); got != classic.StatusError {
			t.Errorf("status %d", got)
		}
		p.alive()
	})
}

// A node whose state may be stale serves no read. If that persists, the client is told to retry.
func TestClassicReadsOfAStaleNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		p := r.classicSignedIn()
		r.node.Stale.Store(true)
		go func() {
			time.Sleep(time.Second)
			r.node.Stale.Store(false)
		}()
		p.must(wire.CommandGetStreams, nil)
		r.node.Stale.Store(true)
		if got, _ := p.ask(wire.CommandGetStreams, nil); got != classic.StatusDisconnected {
			t.Errorf("status %d", got)
		}
		if got, _ := p.ask(classic.CommandLogin, classicLogin("iggy", "iggy", "")); got != classic.StatusDisconnected {
			t.Errorf("a login: status %d", got)
		}
		p.must(wire.CommandGetMe, nil) // describes this node, and needs no fresh state
	})
}

// A request that was applied before its response was lost counts as successful when it is retried.
func TestClassicRetriedDeletions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		p := r.classicSignedIn()
		p.makeTopic(1)
		p.send(galgo.Balanced(), "a")
		offset := codec.AppendOptionalPartition(append(codec.AppendConsumer(nil, consumer7), idents("s", "t")...), codec.Partition(0))
		p.must(wire.CommandStoreConsumerOffset, le.AppendUint64(offset[:len(offset):len(offset)], 0))
		asked := 0
		r.node.Between(func() {
			r.node.OnDelete = func(done func(partition.OffsetReply)) func(partition.OffsetReply) {
				asked++
				if asked > 1 {
					return done
				}
				return func(partition.OffsetReply) { done(partition.OffsetReply{Code: galgo.CodeTransientNotCommitted}) }
			}
		})
		p.must(wire.CommandDeleteConsumerOffset, offset)
		if asked != 2 {
			t.Errorf("the node was asked %d times, want twice", asked)
		}
		p.wantStatus(wire.CommandDeleteConsumerOffset, offset, galgo.CodeConsumerOffsetNotFound)
	})
}

// A token is not returned if its creation has an unknown outcome, because it may not be the one
// that was stored.
func TestClassicTokensAreMadeOnce(t *testing.T) {
	r := newRig(t)
	p := r.classicSignedIn()
	disturb(r, []int{lost})
	body := le.AppendUint64(codec.AppendBytes8(nil, "one"), 0)
	if got, _ := p.ask(wire.CommandCreateToken, body); got != classic.StatusError {
		t.Errorf("status %d", got)
	}
	p.wantStatus(wire.CommandCreateToken, body, galgo.CodePersonalAccessTokenAlreadyExists)
}
