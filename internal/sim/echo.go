package sim

import (
	"math/rand/v2"

	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// echoes records responses and replays them when their receiver sends its next request, as if the
// network had delayed them. The node so gets responses to another request, from another view, or to
// an earlier process.
type echoes struct {
	w    *world
	rng  *rand.Rand
	rate int
	kept map[echoKey][]echo
}

type echoKey struct {
	to    membership.NodeID
	kind  vsr.MessageKind
	group vsr.GroupID
}

type echo struct {
	from  membership.NodeID
	frame []byte
}

// Limits on the recorded messages: their number for each kind, receiver and group, and the size of
// each.
const (
	echoesMax    = 24
	echoBytesMax = 64 << 10
)

// staleResponses lists, for each kind of message, the kinds of old responses that may be replayed
// to its sender.
var staleResponses = map[vsr.MessageKind][]vsr.MessageKind{
	vsr.MessageRequestPrepares:  {vsr.MessageRepairPrepare},
	vsr.MessageRequestHeaders:   {vsr.MessageHeaders, vsr.MessageRepairPrepare},
	vsr.MessageRequestStartView: {vsr.MessageStartView, vsr.MessagePresentView},
	vsr.MessagePrepare:          {vsr.MessagePrepareOk},
	vsr.MessageStartViewChange:  {vsr.MessageDoViewChange, vsr.MessageStartViewChange, vsr.MessagePrepareOk},
	vsr.MessageStartView:        {vsr.MessagePrepareOk, vsr.MessageDoViewChange},
	vsr.MessagePrepareOk:        {vsr.MessagePrepare, vsr.MessageCommit, vsr.MessageStartView},
	vsr.MessageRequestOffer:     {vsr.MessageOffer, vsr.MessageChunk},
	vsr.MessageRequestChunk:     {vsr.MessageChunk},
}

func newEchoes(w *world) *echoes {
	e := &echoes{w: w, rng: stream(w.seed, partEcho), kept: map[echoKey][]echo{}}
	e.rate = 1 + e.rng.IntN(30)
	return e
}

// passes records a message and, if it is a request, may replay old responses to its sender.
func (e *echoes) passes(m *membership.Frame, frame []byte) {
	if e.w.faultsEnded || !e.w.plan.faults[faultEcho] && !e.w.plan.faults[faultFork] {
		return
	}
	if len(frame) <= echoBytesMax {
		k := echoKey{m.To(), m.Kind, m.Group}
		if list := e.kept[k]; len(list) < echoesMax {
			e.kept[k] = append(list, echo{m.From(), frame})
		} else {
			list[e.rng.IntN(echoesMax)] = echo{m.From(), frame}
		}
	}
	kinds := staleResponses[m.Kind]
	if len(kinds) == 0 || !e.w.plan.faults[faultEcho] || !oneIn(e.rng, e.rate) {
		return
	}
	list := e.kept[echoKey{m.From(), pick(e.rng, kinds...), m.Group}]
	for range min(len(list), 1+e.rng.IntN(4)) {
		e.repeat(m.From(), list[e.rng.IntN(len(list))])
	}
}

func (e *echoes) repeat(to membership.NodeID, old echo) {
	e.w.cover.Echoes++
	e.w.after(between(e.rng, 0, e.w.plan.network.delayMin), func() { e.w.net.arrive(old.from, e.w.nodes[to], old.frame) })
}

// all replays every recorded message of a group to a replica.
func (e *echoes) all(to membership.NodeID, group vsr.GroupID) {
	for kind := vsr.MessageSuspect; kind <= vsr.MessageHeaders; kind++ {
		for _, old := range e.kept[echoKey{to, kind, group}] {
			e.repeat(to, old)
		}
	}
}
