package client

import (
	"time"

	"galgo"
	"galgo/internal/protocol/iggy/wire"
)

// retryRule says whether a call may be sent again after its connection was lost.
type retryRule uint8

const (
	// retryAlways: a read, or a change that can be made twice without harm.
	retryAlways retryRule = iota
	// retryIdempotent: a send. The server recognises it by client id and number, in any
	// session.
	retryIdempotent
	// retryInSession: an operation on metadata. The server recognises it as long as it
	// has the session.
	retryInSession
	// retryNever: a poll that commits, which would skip messages, and the sign-out.
	retryNever
)

// callKey finds the call of an answer. A number alone does not, as some operations are
// numbered apart from others.
type callKey struct {
	operation wire.Operation
	number    uint64
}

// response is how a round of a call ended. A round is one attempt to get an answer; the
// server can ask for another.
type response struct {
	header  wire.ReplyHeader
	payload []byte // aliases the frame that was read
	frame   []byte
	err     error // the server's refusal, or why there is no answer
	// final: there is no point in another round.
	final bool
}

// call is one request and its state. The fields above the line are set before it is
// submitted; those below it are guarded by the mutex of pendingCalls.
type call struct {
	name   string
	header wire.RequestHeader // without session and number
	frame  []byte             // room for the header, then the body
	rule   retryRule
	reply  []byte        // a buffer to read the answer into, if it is large enough
	done   chan response // of capacity 1: how the round ended
	// detached: a heartbeat, for which nobody waits. It has no slot.
	detached bool
	// hasTurn: the bundler has taken the turn of the metadata for it.
	hasTurn bool

	// -----

	number       uint64 // 0 until submitted; a send has one before
	seq          uint64 // order of the first submission, also after a reconnect
	sentAt       time.Time
	sessionEpoch uint64 // of the session under which it was first written
	// queued: it waits to be written. writing: its frame is being written.
	queued, writing bool
	// sent: it was written, at least in part, to the present connection.
	sent bool
	// maybeApplied: an earlier round may have taken effect.
	maybeApplied bool
	// abandoned: its caller has gone. It stays until its answer comes or the connection
	// is lost.
	abandoned bool
}

func (k *call) key() callKey { return callKey{k.header.Operation, k.number} }

// outcome tells whether a call that ended with err took effect. answered says that err
// is the server's answer.
func (k *call) outcome(err error, answered bool) Outcome {
	switch {
	case k.rule == retryAlways && k.header.Operation == wire.OperationNonReplicated:
		return NotApplied // a read
	case !answered:
		return unknownIf(k.maybeApplied || k.sent)
	case refused(err, galgo.CodeTransientNotCommitted):
		return Unknown
	case k.rule != retryInSession, k.header.Operation == wire.OperationBundle: // the log refuses no bundle as a whole
		return unknownIf(k.maybeApplied || refused(err, galgo.CodeRequestAlreadyApplied))
	case refused(err, galgo.CodeRequestAlreadyApplied):
		return Unknown // the server has forgotten whether it succeeded
	}
	return NotApplied // the server knows all rounds by their number and answers for all
}

// succeededWithoutResult reports whether the call succeeded and its result was too long to be kept.
// Such an answer names the op; one that is forgotten does not.
func (k *call) succeededWithoutResult(a *response) bool {
	return a.err != nil && k.rule == retryInSession && a.header.Op != 0 && refused(a.err, galgo.CodeRequestAlreadyApplied)
}

func unknownIf(markMaybeApplied bool) Outcome {
	if markMaybeApplied {
		return Unknown
	}
	return NotApplied
}

// requestOperation is the operation of the request that a reply answers. Three
// operations are replicated as others, and the reply names those.
func requestOperation(reply wire.Operation) wire.Operation {
	switch reply {
	case wire.OperationCreateTopicWithAssignments:
		return wire.OperationCreateTopic
	case wire.OperationCreatePartitionsWithAssignments:
		return wire.OperationCreatePartitions
	case wire.OperationTruncatePartition:
		return wire.OperationDeleteSegments
	}
	return reply
}
