package remote

import (
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"galgo/internal/backend"
	"galgo/internal/cluster/peer"
	"galgo/internal/metadata"
	"galgo/internal/partition"
	"galgo/internal/sys/clock"
	"galgo/internal/vsr/membership"
)

// rig is a node without replicas. All partitions are on node 1, and the test responds for that node.
type rig struct {
	Local
	*Service
	arrived atomic.Uint64

	mu       sync.Mutex
	requests []request
}

type request struct {
	reads []backend.Read
	done  func([]byte, error)
}

func newRig() *rig {
	r := &rig{}
	r.Service = New(Options{Local: r, Peers: r, Connectivity: r, Clock: clock.System{}})
	return r
}

func (*rig) View() *metadata.View                             { return nil }
func (*rig) MembersOf(*metadata.View, uint64) membership.List { return membership.NewList(1) }
func (*rig) Serves(uint64) bool                               { return false }
func (*rig) Progress(uint64) (backend.Progress, bool)         { return backend.Progress{}, true }
func (r *rig) Observed(_, _, arrived uint64)                  { r.arrived.Add(arrived) }
func (r *rig) Arrived(uint64) uint64                          { return r.arrived.Load() }
func (*rig) Isolated() bool                                   { return false }
func (*rig) Responsive(membership.NodeID) bool                { return true }

func (r *rig) Call(_ membership.NodeID, _ peer.Channel, _ uint8, _, body []byte, done func([]byte, error)) func() {
	reads, err := decodeRequest(body)
	if err != nil {
		panic(err)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.requests = append(r.requests, request{reads, done})
	return func() {}
}

// take returns the requests that were sent since the last call.
func (r *rig) take() (requests []request) {
	synctest.Wait()
	r.mu.Lock()
	defer r.mu.Unlock()
	requests, r.requests = r.requests, nil
	return requests
}

// serve responds that the partitions have a number of messages.
func (q request) serve(messages uint64) {
	var b []byte
	for _, read := range q.reads {
		stats := partition.Snapshot{Applied: messages, EndOffset: messages, Messages: messages, Arrived: 100 * messages}
		b = appendResult(b, read.What, &backend.ReadResult{Outcome: backend.ReadServed, Stats: stats}, nil)
	}
	q.done(b, nil)
}

func TestStatisticsShareRequestsAndAreUnknownWithoutAMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const partitions = 1000
		r := newRig()
		for group := range uint64(partitions) {
			if s := r.Stats(1 + group); !s.Unknown {
				t.Fatalf("before any response the statistics are %+v", s)
			}
		}
		requests := 0
		for sent := r.take(); len(sent) > 0; sent = r.take() {
			for _, q := range sent {
				q.serve(7)
			}
			requests += len(sent)
		}
		if s := r.Stats(partitions); requests > requestsMax+1 || s.Unknown || s.Behind || s.Messages != 7 {
			t.Errorf("after %d requests the statistics are %+v", requests, s)
		}

		time.Sleep(copyAge)
		r.Stats(1)
		r.take()[0].done(nil, peer.ErrLost)
		if s := r.Stats(1); !s.Unknown {
			t.Errorf("an old copy that cannot be renewed is %+v", s)
		}
	})
}

func TestPollsInFlightAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const polls = pollsQueuedMax
		r := newRig()
		var served atomic.Int32
		for range polls {
			r.Read(backend.Read{What: backend.ReadMessages, PollRequest: backend.PollRequest{Group: 1, Count: 1000}}, func(result backend.ReadResult) {
				if result.Outcome == backend.ReadServed {
					served.Add(1)
				}
			})
		}
		for sent := r.take(); len(sent) > 0; sent = r.take() {
			bytes := 0
			for _, q := range sent {
				bytes += q.reads[0].Bytes
			}
			if left := polls - int(served.Load()); bytes > windowBytes || len(sent) < min(left, pollsQueuedMax/4) {
				t.Fatalf("%d of %d polls are in flight, for %d bytes", len(sent), left, bytes)
			}
			for _, q := range sent {
				q.serve(0)
			}
			time.Sleep(pauseMax)
		}
		if served.Load() != polls {
			t.Errorf("%d of %d polls were served", served.Load(), polls)
		}
	})
}

func TestWatchesShareARequestAndWakeWithoutAMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig()
		r.Stats(1)
		r.take()[0].serve(1)
		var woken atomic.Int32
		for _, bytes := range []uint64{1, 100, 101} {
			r.Watch(1, r.Stats(1).Arrived+bytes, func() { woken.Add(1) })
		}
		sent := r.take()
		if len(sent) != 1 || sent[0].reads[0].What != backend.ReadArrival || woken.Load() != 0 {
			t.Fatalf("three watches send %+v, and %d are woken", sent, woken.Load())
		}

		sent[0].serve(2)
		sent = r.take()
		if len(sent) != 1 || woken.Load() != 2 {
			t.Fatalf("100 bytes wake %d watches, and %d requests follow; want 2 and 1", woken.Load(), len(sent))
		}

		sent[0].done(nil, peer.ErrLost)
		time.Sleep(refreshInterval)
		if sent := r.take(); len(sent) != 0 || woken.Load() != 3 {
			t.Errorf("after the link has broken, %d watches are woken and %d requests follow; want 3 and 0", woken.Load(), len(sent))
		}
	})
}
