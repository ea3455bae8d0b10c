package client

import (
	"sync/atomic"
	"time"

	"galgo"
	"galgo/internal/protocol/iggy/wire"
)

// retryRule says whether a call may be sent again after its connection is lost.
type retryRule uint8

const (
	// retryAlways is for reads and naturally idempotent writes.
	retryAlways retryRule = iota
	// retryIdempotent is for produce requests. The server deduplicates them by client id and
	// request number, across sessions.
	retryIdempotent
	// retryInSession is for metadata operations. The server deduplicates them as long as it has the
	// session.
	retryInSession
	// retryNever is for logouts, for polls with auto-commit, whose retry would skip messages, and for requests such as
	// the start of a restore, whose retry would be refused because of the first attempt.
	retryNever
)

// callKey matches a response to its call. The request number alone is not unique, because produce
// requests, metadata operations and other requests are numbered separately.
type callKey struct {
	operation wire.Operation
	number    uint64
}

// response is the result of one attempt of a call. The server can request another attempt.
type response struct {
	header  wire.ReplyHeader
	payload []byte // aliases the frame that was read
	frame   []byte
	err     error // the server's error, or the reason why there is no response
	// final means that the call must not be retried.
	final bool
}

// call is one request and its state. The fields above the line are set before it is submitted. The
// mutex of pendingCalls guards those below.
type call struct {
	name   string
	header wire.RequestHeader // without session and number
	frame  []byte             // space for the header, then the body
	rule   retryRule
	reply  []byte // a buffer for the response, used if it is large enough
	// replies, unless it is nil, has that buffer, which the caller may put back.
	replies *framePool
	done    chan response // capacity 1: the result of the attempt
	// detached marks a heartbeat. No caller waits for it, and it does not count towards
	// WithMaxInFlight.
	detached bool
	// hasTurn means that the bundler has already acquired the metadata turn for this call.
	hasTurn bool
	// waits marks a call that waits at the server. It does not count towards WithMaxInFlight.
	waits bool
	// splittable leaves a refusal to the caller, who can ask for less at a time. It then says nothing about the node.
	splittable bool
	// refusedSince is when the node first refused this read, and wholeRefused when it refused the larger one of which it is a part.
	refusedSince, wholeRefused time.Time

	route route
	first [1]uint32 // the memory of a route with one partition
	// staysAtMain keeps a call with a route on the main connection.
	staysAtMain bool
	// side is the connection of the current attempt, or nil for the main one. Only the caller uses it.
	side *side
	// throttled means that the current attempt has waited for a quota, so its refusal says nothing about the node.
	throttled atomic.Bool

	// -----

	number       uint64 // 0 until submitted, except for a produce request, which gets its number from the window
	seq          uint64 // position in the order of first submission; kept across reconnects
	sentAt       time.Time
	sessionEpoch uint64 // of the session in which the call was last written
	// queued is set while the call waits to be written, writing while its frame is being written.
	queued, writing bool
	// sent means that at least a part of the frame was written to the current connection.
	sent bool
	// maybeApplied means that an earlier attempt may have taken effect.
	maybeApplied bool
	// abandoned means that the caller has stopped waiting. The call stays pending until its
	// response arrives or the connection is lost.
	abandoned bool
}

// routeTo lets a call go to the primary of a partition.
func (k *call) routeTo(topic topicKey, partition uint32) {
	k.first[0] = partition
	k.route = route{topic, k.first[:]}
}

func (k *call) key() callKey { return callKey{k.header.Operation, k.number} }

// outcome reports whether a call that failed with err took effect. responded says that err came from
// the server.
func (k *call) outcome(err error, responded bool) Outcome {
	switch {
	case k.rule == retryAlways && k.header.Operation == wire.OperationNonReplicated:
		return NotApplied // a read
	case !responded:
		return unknownIf(k.maybeApplied || k.sent)
	case refused(err, galgo.CodeTransientNotCommitted):
		return Unknown
	case k.rule != retryInSession, k.header.Operation == wire.OperationBundle: // a bundle that reaches the log never fails as a whole
		return unknownIf(k.maybeApplied || refused(err, galgo.CodeRequestAlreadyApplied))
	case refused(err, galgo.CodeRequestAlreadyApplied):
		return Unknown // the server no longer has the result
	}
	return NotApplied // the server deduplicates all attempts by number, so its response covers them all
}

// succeededWithoutResult reports whether the call succeeded, but its result was too large for the
// server to cache. Such a response has the op number; the response for an evicted result does not.
func (k *call) succeededWithoutResult(a *response) bool {
	return a.err != nil && k.rule == retryInSession && a.header.Op != 0 && refused(a.err, galgo.CodeRequestAlreadyApplied)
}

func unknownIf(maybeApplied bool) Outcome {
	if maybeApplied {
		return Unknown
	}
	return NotApplied
}

// requestOperation maps the operation in a response to that of its request. They differ for three
// requests, which the server replicates as other operations.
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
