package router

import (
	"encoding/binary"
	"sync"
	"sync/atomic"
	"time"

	"galgo"
	"galgo/internal/cluster/peer"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/vsr/membership"
)

// revocationWait limits how long a connected but unresponsive node can delay a response.
const revocationWait = time.Second

// mustReachAllNodes reports whether a request can take access away from a client, or changes what it may send.
// Bundles never contain such operations.
func mustReachAllNodes(req *metadata.Request) bool {
	switch req.Operation {
	case schema.OperationUpdateResource:
		update, err := schema.DecodeUpdateResourceRequest(req.Body)
		return err == nil && update.Scope == galgo.ScopeUser
	case schema.OperationUpdateUser, schema.OperationDeleteUser, schema.OperationChangePassword, schema.OperationLogin,
		schema.OperationUpdatePermissions, schema.OperationDeleteToken, schema.OperationResetPassword, schema.OperationDeleteUserToken, schema.OperationAlterPrincipal:
		return true
	case schema.OperationAlterQueue: // A node that lagged would lease from a deleted queue, or by old settings.
		return true
	case schema.OperationAlterSubject: // A node that lagged would let records of a deleted schema pass validation.
		return true
	}
	return req.Revokes
}

// awaitAllNodes delays the response to an operation that mustReachAllNodes until the other nodes
// have applied it. Each node checks requests against its own copy of the metadata, because a check
// at the primary would slow down every produce request.
func (r *Router) awaitAllNodes(req *metadata.Request, done func(metadata.Response)) func(metadata.Response) {
	if !mustReachAllNodes(req) {
		return done
	}
	return func(v metadata.Response) {
		code, _, _ := schema.SplitResult(v.Body)
		if v.Outcome != metadata.OutcomeReply || v.Op == 0 || code != galgo.CodeOK {
			done(v)
			return
		}
		r.AnnounceCommit()
		respond := sync.OnceFunc(func() { done(v) })
		timeout := r.clock.AfterFunc(revocationWait, respond)
		var responses atomic.Int32
		for replica := range membership.NodeID(membership.NodesMax) { // A request to this node, or to one that does not exist, fails at once.
			r.peers.Call(replica, peer.Control, peer.SubjectApplied, binary.LittleEndian.AppendUint64(nil, v.Op), nil, func([]byte, error) {
				if responses.Add(1) == membership.NodesMax {
					timeout.Stop()
					respond()
				}
			})
		}
	}
}

// serveApplied serves a request with peer.SubjectApplied.
func (r *Router) serveApplied(body []byte, respond func([]byte)) {
	if len(body) != 8 {
		respond(nil)
		return
	}
	op := binary.LittleEndian.Uint64(body)
	r.Reached(op, func(there bool) {
		if !there {
			r.Acknowledged(0, op) // This node serves no client until it has applied the op.
		}
		respond(nil)
	})
}
