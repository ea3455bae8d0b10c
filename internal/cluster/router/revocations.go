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
	"galgo/internal/vsr"
)

// subjectApplied asks a node to answer once it has applied an op of the metadata. A node of an earlier release answers
// at once, as for any subject that it does not know.
const subjectApplied uint8 = 32

// revocationWait bounds how long a node that is connected and does not answer delays a response.
const revocationWait = time.Second

// revokes reports whether an operation can take access away from a client. A bundle has none of them.
func revokes(op schema.Operation) bool {
	switch op {
	case schema.OperationUpdateUser, schema.OperationDeleteUser, schema.OperationChangePassword,
		schema.OperationUpdatePermissions, schema.OperationDeleteToken:
		return true
	}
	return false
}

// awaitRevocation delays the response to such an operation until the other nodes have applied it. Each node checks
// requests against its own copy of the metadata, and asking the primary for each of them would slow down every send.
func (r *Router) awaitRevocation(op schema.Operation, done func(metadata.Answer)) func(metadata.Answer) {
	if !revokes(op) {
		return done
	}
	return func(v metadata.Answer) {
		code, _, _ := schema.SplitResult(v.Body)
		if v.Outcome != metadata.OutcomeReply || v.Op == 0 || code != galgo.CodeOK {
			done(v)
			return
		}
		r.TellCommit()
		tell := sync.OnceFunc(func() { done(v) })
		timeout := time.AfterFunc(revocationWait, tell)
		var answers atomic.Int32
		for replica := range uint8(vsr.ReplicasMax) { // A question to this node, or to one that does not exist, fails at once.
			r.peers.Ask(replica, peer.Control, subjectApplied, binary.LittleEndian.AppendUint64(nil, v.Op), nil, func([]byte, error) {
				if answers.Add(1) == vsr.ReplicasMax {
					timeout.Stop()
					tell()
				}
			})
		}
	}
}

// answerApplied answers a question of subjectApplied.
func (r *Router) answerApplied(question []byte, answer func([]byte)) {
	if len(question) != 8 {
		answer(nil)
		return
	}
	op := binary.LittleEndian.Uint64(question)
	r.Reached(op, func(there bool) {
		if !there {
			r.Told(0, op) // This node serves nobody until it has the op.
		}
		answer(nil)
	})
}
