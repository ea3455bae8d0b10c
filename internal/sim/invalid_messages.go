package sim

import (
	"math"
	"slices"

	"galgo/internal/vsr"
)

// partInvalid is the random stream for invalid messages.
const partInvalid part = 1 << 29

// tamper turns a valid message into one that no correct replica sends.
type tamper func(m *vsr.Message)

var tampersOfAnyKind = []tamper{
	func(m *vsr.Message) { m.Boot = math.MaxUint64 },
	func(m *vsr.Message) { m.View = math.MaxUint32 },
	func(m *vsr.Message) { m.Commit = math.MaxUint64 },
}

var tampersByKind = map[vsr.MessageKind][]tamper{
	vsr.MessagePrepare: {
		func(m *vsr.Message) { m.Commit = m.Op },
		inHeader(func(h *vsr.Header) { h.Commit = h.Op }),
		inHeader(func(h *vsr.Header) { h.View += 1 << 20 }),
	},
	vsr.MessagePrepareOk:        {ofTheNextView, func(m *vsr.Message) { m.Incarnation++ }},
	vsr.MessageCommit:           {commitAboveHead, ofTheNextView, func(m *vsr.Message) { m.Beat = math.MaxUint64 }},
	vsr.MessageDoViewChange:     {commitAboveHead, func(m *vsr.Message) { m.Boots[m.To] += 1 << 20 }},
	vsr.MessageStartView:        {commitAboveHead, ofTheNextView, func(m *vsr.Message) { m.CommitIdentity[0]++ }},
	vsr.MessagePresentView:      {func(m *vsr.Message) { m.Echo += 1 << 20 }},
	vsr.MessageRequestStartView: {func(m *vsr.Message) { m.Doubt = vsr.DoubtAll - 1 }},
	vsr.MessageRequestPrepares:  {func(m *vsr.Message) { m.Refs[0].Op = 0 }},
	vsr.MessageRepairPrepare:    {inHeader(func(h *vsr.Header) { h.Group++ })},
	vsr.MessageRequestHeaders:   {func(m *vsr.Message) { m.Op, m.Low = 1, 0 }},
	vsr.MessageHeaders:          {func(m *vsr.Message) { m.Op++ }},
	vsr.MessageGone:             {func(m *vsr.Message) { m.Low = m.Commit + 1 }},
	vsr.MessageRequestOffer:     {func(m *vsr.Message) { m.Op = math.MaxUint64 }},
	vsr.MessageOffer:            {func(m *vsr.Message) { m.Offer.Op = m.Commit + 1 }},
	vsr.MessageRequestChunk:     {func(m *vsr.Message) { m.Offset = m.Offer.Size }},
	vsr.MessageQuiesce:          {commitAboveHead, ofTheNextView, shardOutOfRange},
	vsr.MessageQuiesceOk:        {commitAboveHead, ofTheNextView, shardOutOfRange},
	vsr.MessageShardHeartbeat:   {shardOutOfRange, func(m *vsr.Message) { m.Link.Epoch = math.MaxUint64 }, func(m *vsr.Message) { m.Data = []byte{1} }},
	vsr.MessageChunk:            {func(m *vsr.Message) { m.Offset = m.Offer.Size + 1 }},
}

func commitAboveHead(m *vsr.Message) { m.Commit = m.Op + 1 }

func shardOutOfRange(m *vsr.Message) { m.Link.Shard = m.Link.Shards }

func ofTheNextView(m *vsr.Message) { m.View, m.LogView = m.View+1, m.View+1 }

func inHeader(change func(*vsr.Header)) tamper {
	return func(m *vsr.Message) {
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
	m, _ := vsr.DecodeFrame(frame) // The caller has already decoded it.
	pick(t.tamperRand, slices.Concat(tampersOfAnyKind, tampersByKind[m.Kind])...)(&m)
	to.loops[to.loopOf(m.Group)].Post(func() { t.tampered = true })
	to.engine.DeliverThen(m, func() {
		if _, here := to.status(m.Group); (here || m.Kind == vsr.MessageShardHeartbeat) && t.tampered {
			w.fail("insane", "node %d accepts the invalid message %s", to.id, describe(&m))
		}
		t.tampered = false
	})
}

// refused checks that a node rejects only tampered messages.
func (t *network) refused(from uint8, err error) {
	if !t.tampered {
		t.w.fail("insane", "a valid message of node %d is refused: %v", from, err)
	}
	t.tampered = false
	t.w.cover.LiesRefused++
}
