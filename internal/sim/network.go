package sim

import (
	"bytes"
	"math/rand/v2"

	"galgo/internal/sys/buffer"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// networkPlan describes the delays and faults of the network. A rate of n means one frame in n; 0
// means none.
type networkPlan struct {
	delayMin, delayMax int64 // µs
	loss, repeat       int
	late               int   // the rate of late frames
	lateMax            int64 // their maximum extra delay in µs
}

func drawNetwork(rng *rand.Rand, faults map[fault]bool) networkPlan {
	p := networkPlan{delayMin: between(rng, 20, 500)}
	p.delayMax = p.delayMin + between(rng, 10, 3*millisecond)
	loss, repeat, late, lateMax := 2+rng.IntN(100), 2+rng.IntN(60), 5+rng.IntN(300), between(rng, 100*millisecond, 30*second)
	if faults[faultLoss] {
		p.loss = loss
	}
	if faults[faultRepeat] {
		p.repeat = repeat
	}
	if faults[faultDelay] {
		p.late, p.lateMax = late, lateMax
	}
	return p
}

// network carries frames between nodes.
type network struct {
	w    *world
	rng  *rand.Rand
	cut  map[[2]membership.NodeID]bool // from, to; looked up, never ranged over
	head []byte                        // scratch space for encoding a frame

	// lastPrepare has the time at which the last prepare of each link arrives. It is nil until keepPreparesInOrder.
	lastPrepare map[[2]membership.NodeID]int64
	// dropsLate loses the frames that faultDelay still holds back.
	dropsLate bool

	calls       *rand.Rand // For the requests of routers.
	tamperRand  *rand.Rand
	tampered    bool // a node is handling a tampered message
	quiescence  *quiescenceFaults
	revocations *revocationFaults
	turns       *turnFaults
}

func newNetwork(w *world) *network {
	return &network{
		w: w, rng: stream(w.seed, partNetwork), calls: stream(w.seed, partCalls), tamperRand: stream(w.seed, partInvalid), cut: map[[2]membership.NodeID]bool{},
		quiescence: newQuiescenceFaults(w), revocations: &revocationFaults{w: w, rng: stream(w.seed, partQuiescence+3)},
		turns: &turnFaults{w: w, rng: stream(w.seed, partTurns)},
	}
}

// port is the network as one node sees it.
type port struct{ n *node }

// Send implements replica.Network.
func (p port) Send(m membership.Frame) {
	w := p.n.w
	w.checks.sends(p.n, &m)
	w.transfers.sends(p.n, &m)
	m = w.nemesis.alterTransfer(m)
	w.cover.frame(m.Kind)
	head, body := vsr.AppendFrame(w.net.head[:0], &m.Message)
	w.net.head = head
	w.net.send(p.n, &m, bytes.Join([][]byte{head, body}, nil))
	if m.Prepare != nil {
		m.Prepare.Memory.Release()
	}
}

func (t *network) send(from *node, m *membership.Frame, frame []byte) {
	w, to := t.w, m.To()
	w.markBytes(markFrame, uint64(from.id)<<8|uint64(to), frame[:min(len(frame), vsr.EnvelopeSize)])
	p := &w.plan.network
	w.echoes.passes(m, frame)
	if t.isCut(from, w.nodes[to]) || w.nemesis.scenario != nil && w.nemesis.scenario.observe(m) || w.atlas.apart != nil && w.atlas.apart(m) {
		w.cover.FramesCut++
		return
	}
	if t.quiescence.drops(m) || t.revocations.drops(m, frame) || w.growth.faults.drops(m) || w.backups != nil && w.backups.faults.drops(m) || !w.faultsEnded && oneIn(t.rng, p.loss) {
		w.cover.FramesLost++
		return
	}
	copies := 1
	if !w.faultsEnded && oneIn(t.rng, p.repeat) {
		w.cover.FramesRepeated++
		copies = 2
	}
	for range copies {
		delay := between(t.rng, p.delayMin, p.delayMax) * from.slow
		isLate := !w.faultsEnded && oneIn(t.rng, p.late)
		if isLate {
			w.cover.FramesLate++
			delay += between(t.rng, 0, p.lateMax)
		}
		if link := [2]membership.NodeID{from.id, to}; t.lastPrepare != nil && m.Kind == vsr.MessagePrepare {
			delay = max(delay, t.lastPrepare[link]+1-w.now)
			t.lastPrepare[link] = w.now + delay
		}
		w.after(delay, func() {
			w.within = w.nodes[to]
			if !isLate || !t.dropsLate {
				t.deliver(from.id, w.nodes[to], frame)
			}
		})
	}
}

// reordersPrepares reports whether keepPreparesInOrder would change anything. A single node has no links.
func (t *network) reordersPrepares() bool { return len(t.w.nodes) > 1 && t.lastPrepare == nil }

// keepPreparesInOrder makes each link deliver prepares in order from now on, as a real connection does.
func (t *network) keepPreparesInOrder() {
	if t.lastPrepare == nil {
		t.lastPrepare = map[[2]membership.NodeID]int64{}
	}
}

// deliver passes a frame to the current process of its receiver, unless the link has been cut
// meanwhile.
func (t *network) deliver(from membership.NodeID, to *node, frame []byte) {
	if !t.isCut(t.w.nodes[from], to) {
		t.arrive(from, to, frame)
	}
}

func (t *network) arrive(from membership.NodeID, to *node, frame []byte) {
	w := t.w
	if to.engine == nil || to.paused && to.pause.deaf {
		return
	}
	m, err := decodeFrame(frame)
	if err != nil {
		w.fail("frame", "a frame from node %d cannot be decoded: %v", from, err)
		return
	}
	if m.Prepare != nil && t.turns.refuses(to.id, m.Prepare.Size) {
		return
	}
	if w.trace.on {
		w.logf("n%d -> n%d %s", from, to.id, describe(&m))
	}
	w.mark(markDeliver, uint64(from)<<8|uint64(to.id), uint64(m.Kind), uint64(m.Group), uint64(m.Op))
	w.checks.receives(to, &m)
	w.transfers.receives(to, &m)
	t.deliverInvalidBefore(to, frame)
	if m.Prepare == nil {
		to.engine.Deliver(m)
		return
	}
	received := *m.Prepare
	received.Body, received.Memory = buffer.Join(received.Body)
	m.Prepare = &received
	to.engine.DeliverAll([]membership.Frame{m}, received.Memory.Release)
}

func decodeFrame(b []byte) (membership.Frame, error) {
	m, err := vsr.DecodeFrame(b)
	return membership.Frame{Message: m}, err
}

// down reports to the other nodes that their connections to a node broke. Some of them do not
// notice.
func (t *network) down(n *node) {
	for _, other := range t.w.nodes {
		if other == n || n.unseen || oneIn(t.rng, 3) {
			continue
		}
		t.w.after(between(t.rng, 0, 50*millisecond), func() {
			if other.engine != nil && !t.isCut(n, other) {
				other.cluster.LinkDown(n.id)
			}
		})
	}
}

// sever cuts a link in one direction, and may break connections over it.
func (t *network) sever(from, to membership.NodeID) {
	t.cut[[2]membership.NodeID{from, to}] = true
	for _, pair := range [][2]membership.NodeID{{from, to}, {to, from}} {
		if n := t.w.nodes[pair[0]]; n.engine != nil && oneIn(t.rng, 3) {
			n.cluster.LinkDown(pair[1])
		}
	}
}

func (t *network) isCut(from, to *node) bool {
	return t.cut[[2]membership.NodeID{from.id, to.id}] || from.servesOldLevel() != to.servesOldLevel()
}

func (t *network) heal() { clear(t.cut) }
