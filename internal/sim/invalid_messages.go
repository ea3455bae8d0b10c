package sim

import (
	"math"
	"slices"

	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// partInvalid is the random stream for invalid messages.
const partInvalid part = 1 << 29

// tamper turns a valid message into one that no correct replica sends.
type tamper func(m *membership.Frame)

var tampersOfAnyKind = []tamper{
	func(m *membership.Frame) { m.Boot = math.MaxUint64 },
	func(m *membership.Frame) { m.View = math.MaxUint32 },
	func(m *membership.Frame) { m.Commit = math.MaxUint64 },
}

var tampersByKind = map[vsr.MessageKind][]tamper{
	vsr.MessagePrepare: {
		func(m *membership.Frame) { m.Commit = m.Op },
		inHeader(func(h *vsr.Header) { h.Commit = h.Op }),
		inHeader(func(h *vsr.Header) { h.View += 1 << 20 }),
	},
	vsr.MessagePrepareOk:          {ofTheNextView, func(m *membership.Frame) { m.Incarnation++ }},
	vsr.MessageCommit:             {commitAboveHead, ofTheNextView, func(m *membership.Frame) { m.Beat = math.MaxUint64 }},
	vsr.MessageDoViewChange:       {commitAboveHead, func(m *membership.Frame) { m.Boots[int(m.View)%len(m.Boots)] += 1 << 20 }},
	vsr.MessageStartView:          {commitAboveHead, ofTheNextView, func(m *membership.Frame) { m.CommitIdentity[0]++ }},
	vsr.MessagePresentView:        {func(m *membership.Frame) { m.Echo += 1 << 20 }},
	vsr.MessageRequestStartView:   {func(m *membership.Frame) { m.Doubt = vsr.DoubtAll - 1 }},
	vsr.MessageRequestPrepares:    {func(m *membership.Frame) { m.Refs[0].Op = 0 }},
	vsr.MessageRepairPrepare:      {inHeader(func(h *vsr.Header) { h.Group++ })},
	vsr.MessageRequestHeaders:     {func(m *membership.Frame) { m.Op, m.Low = 1, 0 }},
	vsr.MessageHeaders:            {func(m *membership.Frame) { m.Op++ }},
	vsr.MessageGone:               {func(m *membership.Frame) { m.Low = m.Commit + 1 }},
	vsr.MessageRequestOffer:       {func(m *membership.Frame) { m.Op = math.MaxUint64 }},
	vsr.MessageOffer:              {func(m *membership.Frame) { m.Offer.Op = m.Commit + 1 }},
	vsr.MessageRequestChunk:       {func(m *membership.Frame) { m.Offset = m.Offer.Size }},
	vsr.MessageQuiesce:            {commitAboveHead, ofTheNextView, shardOutOfRange},
	vsr.MessageQuiesceOk:          {commitAboveHead, ofTheNextView, shardOutOfRange},
	vsr.MessageShardHeartbeat:     {shardOutOfRange, func(m *membership.Frame) { m.Link.Epoch = math.MaxUint64 }, func(m *membership.Frame) { m.Data = []byte{1} }},
	vsr.MessageRequestCommitPoint: {func(m *membership.Frame) { m.Low = m.Commit + 1 }},
	vsr.MessageCommitPoint:        {func(m *membership.Frame) { m.Op = m.Commit + 1 }, func(m *membership.Frame) { m.Echo += 1 << 20 }},
	vsr.MessageCommitted:          {func(m *membership.Frame) { m.Commit = m.Op - 1 }, inHeader(func(h *vsr.Header) { h.Group++ })},
	vsr.MessageChunk:              {func(m *membership.Frame) { m.Offset = m.Offer.Size + 1 }},
}

func commitAboveHead(m *membership.Frame) { m.Commit = m.Op + 1 }

func shardOutOfRange(m *membership.Frame) { m.Link.Shard = m.Link.Shards }

func ofTheNextView(m *membership.Frame) { m.View, m.LogView = m.View+1, m.View+1 }

func inHeader(change func(*vsr.Header)) tamper {
	return func(m *membership.Frame) {
		change(&m.Prepare.Header)
		m.Prepare.Finalize()
		m.Identity = m.Prepare.Identity
	}
}

// deliverInvalidBefore sometimes delivers a tampered copy of a frame before the original, and
// checks that the node rejects the copy.
func (t *network) deliverInvalidBefore(to *node, frame []byte) {
	w := t.w
	if w.faultsEnded || !w.plan.faults[faultInvalid] || !oneIn(t.tamperRand, 20) {
		return
	}
	m, _ := decodeFrame(frame) // The caller has already decoded it.
	pick(t.tamperRand, slices.Concat(tampersOfAnyKind, tampersByKind[m.Kind])...)(&m)
	used := true
	to.loops[to.loopOf(m.Group)].Post(func() {
		s, _ := to.status(m.Group)
		t.tampered, used = true, !m.Kind.NeedsMember() || s.State.Epoch == m.Epoch && s.Status != vsr.StatusLearner
	})
	to.engine.DeliverAll([]membership.Frame{m}, func() {
		if _, here := to.status(m.Group); (here || m.Kind == vsr.MessageShardHeartbeat) && t.tampered && used {
			w.fail("insane", "node %d accepts the invalid message %s", to.id, describe(&m))
		}
		t.tampered = false
	})
}

// refused checks that a node rejects only tampered messages.
func (t *network) refused(from membership.NodeID, err error) {
	if !t.tampered {
		t.w.fail("insane", "a valid message of node %d is refused: %v", from, err)
	}
	t.tampered = false
	t.w.cover.LiesRefused++
}
