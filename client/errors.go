package client

import (
	"errors"
	"fmt"

	"galgo"
)

// Errors of calls that ended without a response from the server. An [*Error] wraps them.
var (
	// ErrClosed means that the client was closed.
	ErrClosed = errors.New("client: closed")
	// ErrDisconnected means that there is no connection, or that it was lost during a call that
	// must not be retried.
	ErrDisconnected = errors.New("client: connection lost")
	// ErrSessionLost means that the connection was lost during a metadata operation and the server
	// no longer has the session, so the client could not retry safely. Check whether the operation
	// was applied before you retry it.
	ErrSessionLost = errors.New("client: the server no longer has the session")
	// ErrRetryBudget means that the time set by [WithRetryBudget] has passed.
	ErrRetryBudget = errors.New("client: retry budget exhausted")
	// ErrAnswerTimeout means that a request exceeded the response timeout, which
	// [WithAnswerTimeout] sets. The client then closes the connection and reconnects.
	ErrAnswerTimeout = errors.New("client: response timeout")
	// ErrProtocol means that the server violated the protocol.
	ErrProtocol = errors.New("client: malformed response")
)

// Outcome says whether a call that returned an error took effect.
type Outcome uint8

// The possible outcomes of a failed call.
const (
	// NotApplied: the call changed nothing and will not.
	NotApplied Outcome = iota
	// Unknown: the call may have taken effect, or may still do so.
	Unknown
	// Applied: the call took effect, but its result is not known.
	Applied
)

// String describes the outcome.
func (o Outcome) String() string {
	switch o {
	case NotApplied:
		return "not applied"
	case Unknown:
		return "outcome unknown"
	case Applied:
		return "applied"
	}
	return fmt.Sprintf("Outcome(%d)", uint8(o))
}

// Error is the error of a failed call.
type Error struct {
	Call    string // what was called, such as "create stream orders"
	Outcome Outcome
	Err     error // a *galgo.Error, a context error or one of the errors above, wrapped
}

// Error returns the name of the call, its outcome unless that is NotApplied, and the cause.
func (e *Error) Error() string {
	if e.Outcome == NotApplied {
		return fmt.Sprintf("%s: %v", e.Call, e.Err)
	}
	return fmt.Sprintf("%s (%s): %v", e.Call, e.Outcome, e.Err)
}

// Unwrap returns the cause.
func (e *Error) Unwrap() error { return e.Err }

// OutcomeOf reports whether the call that returned err took effect. It returns Applied for nil, and
// Unknown for an error that does not come from a call.
func OutcomeOf(err error) Outcome {
	if err == nil {
		return Applied
	}
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Outcome
	}
	return Unknown
}

// refused reports whether err is a server error with this code.
func refused(err error, code galgo.Code) bool {
	got, ok := galgo.CodeOf(err)
	return ok && got == code
}

// lacksCall is the text for a server that does not know one of galgo's own commands.
const lacksCall = "the server lacks this call: connect to galgo 0.5.0 or later"

// isUnsupported reports whether the server lacks a call, as Apache Iggy lacks those that galgo has added.
func isUnsupported(err error) bool {
	return refused(err, galgo.CodeInvalidCommand) || refused(err, galgo.CodeFeatureUnavailable)
}

// isGone reports whether a call was refused because its partition does not exist, or is assigned to
// another member.
func isGone(err error) bool {
	switch code, _ := galgo.CodeOf(err); code {
	case galgo.CodeStreamIDNotFound, galgo.CodeStreamNameNotFound, galgo.CodeTopicIDNotFound, galgo.CodeTopicNameNotFound,
		galgo.CodePartitionNotFound, galgo.CodeResourceNotFound:
		return true
	}
	return false
}
