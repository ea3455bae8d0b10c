package router

import (
	"encoding/binary"

	"galgo"
	"galgo/internal/cluster/peer"
	"galgo/internal/partition"
	"galgo/internal/vsr"
)

// freshness is the op up to which the leader of the metadata has applied them.
type freshness struct {
	op uint64
	ok bool // the node that answers leads, and is current
}

// Fresh implements backend.Backend. It asks the leader of the metadata how far they are, and
// waits until this node has applied as much.
func (r *Router) Fresh(done func(ok bool)) {
	fwd := &request[freshness]{
		router: r, group: uint64(vsr.MetadataGroup), lane: peer.Control, subject: subjectFresh,
		question: func(uint64) (head, body []byte) { return nil, nil },
		here:     func(_ partition.Gate, done func(freshness)) { r.freshHere(done) },
		decode:   decodeFreshness,
		refused:  func(v *freshness) bool { return !v.ok },
		pending:  func(*freshness) bool { return false },
		failure:  func(galgo.Code) freshness { return freshness{} },
		beforeReply: func(v freshness, tell func(freshness)) {
			r.Reached(v.op, func(there bool) { tell(freshness{v.op, there}) })
		},
		done: func(v freshness) { done(v.ok) },
	}
	fwd.start()
}

// freshHere answers for this node. It is ok if this node leads the metadata and is current.
func (r *Router) freshHere(done func(freshness)) {
	r.Leader(uint64(vsr.MetadataGroup), func(leader uint8, known bool) {
		done(freshness{r.View().Op(), known && leader == r.self && r.Current()})
	})
}

// appendFreshness encodes the op; nothing if this node does not lead.
func appendFreshness(b []byte, v *freshness) []byte {
	if !v.ok {
		return b
	}
	return binary.LittleEndian.AppendUint64(b, v.op)
}

func decodeFreshness(b []byte) (freshness, error) {
	if len(b) != freshnessSize {
		return freshness{}, errMalformed
	}
	return freshness{binary.LittleEndian.Uint64(b), true}, nil
}
