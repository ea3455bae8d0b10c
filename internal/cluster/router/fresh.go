package router

import (
	"encoding/binary"

	"galgo"
	"galgo/internal/cluster/peer"
	"galgo/internal/partition"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// freshness is the last op that the metadata primary has applied, of those that a request is about.
type freshness struct {
	op uint64
	ok bool // The responding node is the primary, and its metadata is current.
}

// Fresh implements backend.Backend. It requests the last applied op from the metadata primary, and
// waits until this node has applied that op too.
func (r *Router) Fresh(done func(ok bool)) { r.freshRequest(done).start() }

func (r *Router) freshRequest(done func(ok bool)) *request[freshness] {
	return &request[freshness]{
		router: r, group: uint64(vsr.MetadataGroup), channel: peer.Control, subject: peer.SubjectFresh, idempotent: true,
		encode:  func(uint64) (head, body []byte) { return nil, nil },
		execute: func(_ partition.Gate, done func(freshness)) { r.localFreshness(done) },
		decode:  decodeFreshness,
		refused: func(v *freshness) bool { return !v.ok },
		pending: func(*freshness) bool { return false },
		failure: func(galgo.Code) freshness { return freshness{} },
		beforeResponse: func(v freshness, respond func(freshness)) {
			r.reach(v.op, reachAttempts, func(there bool) { respond(freshness{v.op, there}) })
		},
		done: func(v freshness) { done(v.ok) },
	}
}

// reachAttempts is how many timeouts of Local.Reached, of a second each, Fresh waits for its op.
const reachAttempts = 5

// reach keeps waiting for the same op while this node hears the primary. An op is applied only after a sync, which can
// take seconds on a slow disk. A client's retry would not help, because it would have to wait for a later op.
func (r *Router) reach(op uint64, attempts int, done func(there bool)) {
	r.Reached(op, func(there bool) {
		if there || attempts == 1 || r.stopped.Load() {
			done(there)
			return
		}
		r.Leader(uint64(vsr.MetadataGroup), func(_ membership.NodeID, known bool) {
			if known {
				r.reach(op, attempts-1, done)
			} else {
				done(false)
			}
		})
	})
}

// localFreshness reports this node's last applied op. The result is ok only on a primary whose metadata
// is current.
func (r *Router) localFreshness(done func(freshness)) {
	r.Local.Fresh(func(current bool) {
		r.Leader(uint64(vsr.MetadataGroup), func(leader membership.NodeID, known bool) {
			done(freshness{r.View().Op(), known && leader == r.self && current})
		})
	})
}

// appendFreshness encodes the op. A node that is not the primary sends an empty response.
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
