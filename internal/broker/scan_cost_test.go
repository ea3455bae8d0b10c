package broker_test

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/broker/groups"
	"galgo/internal/partition"
)

func TestAnUpperBoundOfLagIsMeasuredAgainOnlyInTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.makeTopic(1)
		r.send(r.signedIn(r.conn, galgo.ClientID{1}), galgo.ToPartition(0), 0, "a", "b", "c")
		stats, _ := r.node.Stats(1)
		stats.Messages-- // as after a compaction
		var polls atomic.Int32
		r.node.Between(func() {
			r.node.OnStats = func(uint64) (partition.Snapshot, bool, bool) { return stats, true, true }
			r.node.OnPoll = func(request backend.PollRequest, done func(backend.PollReply)) bool {
				if polls.Add(1); request.Below > 0 {
					done(backend.PollReply{Code: galgo.CodeTransientNotAccepted})
				}
				return request.Below > 0
			}
		})
		for e := range r.broker.Lags(t.Context(), new(groups.LagMeter)) {
			meter := new(groups.LagMeter)
			measure := func() groups.Lag {
				polls.Store(0)
				return meter.Measure(t.Context(), r.conn.Consumer(), r.node.View(), e.Group)
			}
			time.Sleep(2 * time.Second)
			measure()
			if lag := measure(); !lag.AtMost || polls.Load() > 0 {
				t.Errorf("a late request gets %+v with %d reads", lag, polls.Load())
			}
			if r.conn.Begin(); measure().AtMost {
				t.Error("a new request does not count")
			}
			return
		}
		t.Error("the group has no lag")
	})
}
