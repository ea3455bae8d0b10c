package router

import (
	"encoding/binary"
	"sync/atomic"
	"time"

	"galgo"
	"galgo/internal/cluster/peer"
	"galgo/internal/partition"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// confirmTimeout is how long a primary waits for the voters to confirm it. The request is then tried again.
const confirmTimeout = 2 * time.Second

// freshness is the response to a request for the read index: the last op that the metadata primary knows to be committed.
type freshness struct {
	op          uint64
	ok          bool // The responding node is the primary, its metadata is current, and a quorum has confirmed it.
	unconfirmed bool // This node takes itself for the primary, but lacks one of the other two. Its clients wait as a follower's do.
}

// Fresh implements backend.Backend with Raft's ReadIndex. Concurrent callers share one request for the index.
func (r *Router) Fresh(done func(ok bool)) {
	r.readIndexes.join(func(v freshness) {
		if !v.ok || r.View().Op() >= v.op {
			done(v.ok)
			return
		}
		r.reach(v.op, reachAttempts, done)
	})
}

func (r *Router) requestReadIndex(done func(freshness)) {
	fwd := &request[freshness]{
		router: r, group: uint64(vsr.MetadataGroup), channel: peer.Control, subject: peer.SubjectFresh, idempotent: true,
		encode:         func(uint64) (head, body []byte) { return nil, nil },
		execute:        func(_ partition.Gate, done func(freshness)) { r.readIndex(done) },
		decode:         decodeFreshness,
		refused:        func(v *freshness) bool { return !v.ok },
		undecided:      func(v *freshness) bool { return v.unconfirmed },
		pending:        func(*freshness) bool { return false },
		failure:        func(galgo.Code) freshness { return freshness{} },
		beforeResponse: func(v freshness, respond func(freshness)) { respond(v) },
		done:           done,
	}
	fwd.start()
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

// readIndex serves the request of a node, which may be this one.
//
// A primary that is cut off takes itself for current during an election timeout, but the others may replace it at once. So a
// replication quorum, which overlaps the quorum of every view change, must have followed it since the caller began. A
// request does not show that its sender is one of those, because a node with a new disk also sends one, and has lost its votes.
// The commit point is read only afterwards, because the voters may follow this node in a later view.
func (r *Router) readIndex(done func(freshness)) {
	r.Leader(uint64(vsr.MetadataGroup), func(primary membership.NodeID, known bool) {
		if !known || primary != r.self {
			done(freshness{})
			return
		}
		voters := r.voters()
		r.confirm(voters, func(confirmed bool) {
			r.CommitPoint(func(op uint64, leads bool) {
				ok := confirmed && leads && r.voters() == voters
				done(freshness{op: op, ok: ok, unconfirmed: !ok})
			})
		})
	})
}

// confirm reports whether a replication quorum of the voters follows this node.
func (r *Router) confirm(voters membership.NodeSet, done func(confirmed bool)) {
	if !voters.Has(r.self) || voters.Len() == 1 {
		done(voters.Has(r.self))
		return
	}
	others, needed := voters.Without(r.self), vsr.QuorumsOf(voters.Len()).Replication-1
	var responsive membership.NodeSet
	for id := range others.Nodes() {
		if r.connectivity.Responsive(id) {
			responsive = responsive.With(id)
		}
	}
	if responsive.Len() >= needed { // Requests would pile up at the rest.
		others = responsive
	}
	var yes, no atomic.Int32
	timeout := r.clock.AfterFunc(confirmTimeout, func() { done(false) })
	for id := range others.Nodes() {
		r.peers.Call(id, peer.Control, peer.SubjectFollowed, nil, nil, func(primary []byte, err error) {
			follows := err == nil && r.namesThisNode(primary)
			decides := follows && int(yes.Add(1)) == needed || !follows && int(no.Add(1)) == others.Len()-needed+1
			if decides && timeout.Stop() {
				done(follows)
			}
		})
	}
}

// encodeFollowed encodes the response to peer.SubjectFollowed.
func (r *Router) encodeFollowed() []byte {
	primary, follows := r.FollowedPrimary()
	if !follows {
		return nil
	}
	return []byte{byte(primary)}
}

func (r *Router) namesThisNode(primary []byte) bool {
	return len(primary) == 1 && membership.NodeID(primary[0]) == r.self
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
	return freshness{op: binary.LittleEndian.Uint64(b), ok: true}, nil
}
