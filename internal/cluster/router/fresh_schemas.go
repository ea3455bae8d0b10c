package router

import (
	"sync/atomic"
	"time"

	"galgo/internal/cluster/peer"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// confirmTimeout is how long a primary waits for the voters to confirm it. The request is then tried again.
const confirmTimeout = 2 * time.Second

// FreshSchemas implements backend.Backend.
func (r *Router) FreshSchemas(done func(ok bool)) { r.schemas.join(done) }

func (r *Router) refreshSchemas(done func(ok bool)) {
	fwd := r.freshRequest(done)
	catchUp := fwd.beforeResponse
	fwd.beforeResponse = func(v freshness, respond func(freshness)) {
		if r.View().Op() >= v.op { // A send must not wait for the metadata's event loop.
			respond(v)
		} else {
			catchUp(v, respond)
		}
	}
	fwd.subject = peer.SubjectFreshSchemas // Also below level 5, because this node may have missed the raise.
	fwd.encode = func(uint64) (head, body []byte) { return r.encodePrimary(), nil }
	fwd.execute = func(_ partition.Gate, done func(freshness)) { r.schemaFreshness(membership.SetOf(r.self), done) }
	fwd.defaultResponse = func(from membership.NodeID) []byte {
		return appendFreshness(nil, &freshness{ok: r.predatesSchemas(from)})
	}
	fwd.start()
}

// predatesSchemas reports whether a node that has just responded runs a release without schemas. None can exist then, because
// the raise to level 5 needs every node. Neither fact suffices alone: a silent node may have been upgraded since its last
// handshake, and one that is starting or overloaded also responds with no bytes.
func (r *Router) predatesSchemas(responder membership.NodeID) bool {
	if r.View().Level() >= schema.Level5 || r.linkVersion == nil {
		return false
	}
	version := r.linkVersion(responder)
	return version != 0 && version < peer.VersionSchemas
}

// encodePrimary encodes the metadata's primary, if this node hears one.
func (r *Router) encodePrimary() []byte {
	if primary, known := r.MetadataLeader(); known {
		return []byte{byte(primary)}
	}
	return nil
}

func (r *Router) namesThisNode(primary []byte) bool {
	return len(primary) == 1 && membership.NodeID(primary[0]) == r.self
}

// serveFreshSchemas serves a request with peer.SubjectFreshSchemas. Of three voters, its sender completes the quorum.
func (r *Router) serveFreshSchemas(from membership.NodeID, primary []byte, respond func([]byte)) {
	followers := membership.SetOf(r.self)
	if r.namesThisNode(primary) {
		followers = followers.With(from)
	}
	r.schemaFreshness(followers, func(v freshness) { respond(appendFreshness(nil, &v)) })
}

// schemaFreshness is localFreshness for the last change of the schemas. It is Raft's ReadIndex.
//
// A primary that is cut off takes itself for current during an election timeout, but the others may replace it at once. So a
// replication quorum, which overlaps the quorum of every view change, must have followed it since the caller began. The state
// is read only afterwards, because they may follow it in a later view.
func (r *Router) schemaFreshness(followers membership.NodeSet, done func(freshness)) {
	if !r.namesThisNode(r.encodePrimary()) {
		done(freshness{})
		return
	}
	voters := r.voters()
	r.confirm(voters, followers, func(confirmed bool) {
		r.localFreshness(func(v freshness) {
			done(freshness{r.View().Registry().ChangedOp(), v.ok && confirmed && r.voters() == voters})
		})
	})
}

// confirm reports whether a replication quorum of the voters follows this node. It asks those that are not known to.
// A voter whose release has no schemas cannot tell, and counts because it helps no other primary to commit one.
func (r *Router) confirm(voters, followers membership.NodeSet, done func(confirmed bool)) {
	needed, others := vsr.QuorumsOf(max(voters.Len(), 1)).Replication-followers.Intersect(voters).Len(), voters.Minus(followers)
	var responsive membership.NodeSet
	for id := range others.Nodes() {
		if r.connectivity.Responsive(id) {
			responsive = responsive.With(id)
		}
	}
	if responsive.Len() >= needed { // Requests would pile up at the rest.
		others = responsive
	}
	if needed <= 0 || others.Len() < needed {
		done(needed <= 0)
		return
	}
	var yes, no atomic.Int32
	timeout := r.clock.AfterFunc(confirmTimeout, func() { done(false) })
	for id := range others.Nodes() {
		r.peers.Call(id, peer.Control, peer.SubjectFollowed, nil, nil, func(primary []byte, err error) {
			follows := err == nil && (r.namesThisNode(primary) || r.predatesSchemas(id))
			decides := follows && int(yes.Add(1)) == needed || !follows && int(no.Add(1)) == others.Len()-needed+1
			if decides && timeout.Stop() {
				done(follows)
			}
		})
	}
}
