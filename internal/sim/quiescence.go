package sim

import (
	"math/rand/v2"

	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// partQuiescence is the random stream for quiescenceFaults.
const partQuiescence part = 1 << 50

// faultMute drops the frames of one group between some nodes, while the heartbeats of their shards
// arrive. A full queue or a stalled bulk connection has that effect.
const faultMute fault = "mute"

// quiescenceFaults drops frames selectively, to test the agreements by which groups quiesce.
type quiescenceFaults struct {
	w   *world
	rng *rand.Rand

	muted   vsr.GroupID // 0: none
	senders uint32      // a bit for each node whose frames of that group are dropped
	targets uint32      // the same for the frames to a node

	// earlier has a bit for each boot number, modulo 64, in which node 0 runs a release that knows
	// no quiescence.
	earlier    uint64
	resumedMax int // see data.Config
}

func newQuiescenceFaults(w *world) *quiescenceFaults {
	q := &quiescenceFaults{w: w, rng: stream(w.seed, partQuiescence)}
	if oneIn(q.rng, 6) {
		q.earlier = q.rng.Uint64()
	}
	q.resumedMax = pick(q.rng, 0, 1, 2)
	if w.plan.faults[faultMute] {
		q.muteLater()
	}
	return q
}

func (q *quiescenceFaults) muteLater() {
	w := q.w
	w.after(between(q.rng, 0, 3*second), func() {
		issued := w.model.metadata.View().GroupsIssued()
		if w.faultsEnded {
			return
		}
		if issued == 0 || w.nemesis.scenario != nil {
			q.muteLater()
			return
		}
		one := uint32(1) << q.rng.IntN(len(w.nodes))
		q.muted, q.senders, q.targets = vsr.GroupID(1+q.rng.Uint64N(issued)), pick(q.rng, 0, one), one
		w.cover.countFault(faultMute)
		w.logf("group %d is muted from the nodes %b and to the nodes %b", q.muted, q.senders, q.targets)
		w.after(between(q.rng, 0, 3*second), func() {
			q.muted = 0
			q.muteLater()
		})
	})
}

// hasEarlierRelease reports whether a node now runs a release that knows no quiescence.
func (q *quiescenceFaults) hasEarlierRelease() bool { return q.earlier>>(q.w.nodes[0].boots%64)&1 != 0 }

// drops reports whether a message is lost.
func (q *quiescenceFaults) drops(m *membership.Frame) bool {
	if m.Kind >= vsr.MessageQuiesce && m.Kind <= vsr.MessageShardHeartbeat && (m.From() == 0 || m.To() == 0) && q.hasEarlierRelease() {
		return true
	}
	muted := q.muted != 0 && m.Group == q.muted && m.Kind != vsr.MessageShardHeartbeat && !q.w.faultsEnded
	return muted && (q.senders>>m.From()|q.targets>>m.To())&1 != 0
}
