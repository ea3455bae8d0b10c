package client

import (
	"errors"
	"fmt"

	"galgo"
)

// Errors of calls that ended without an answer from the server. An [*Error] wraps them.
var (
	// ErrClosed: the client was closed.
	ErrClosed = errors.New("client: closed")
	// ErrDisconnected: there is no connection, or it was lost and the call must not be
	// repeated.
	ErrDisconnected = errors.New("client: connection lost")
	// ErrSessionLost: the connection was lost during a change of metadata, and the server
	// does not have the session any more, so the client could not repeat the call safely.
	// See whether the change was made before you repeat it.
	ErrSessionLost = errors.New("client: the server no longer has the session")
	// ErrRetryBudget: the time of [WithRetryBudget] is over.
	ErrRetryBudget = errors.New("client: retry budget exhausted")
	// ErrAnswerTimeout: a request had no answer in the time of [WithAnswerTimeout], so the
	// connection was closed.
	ErrAnswerTimeout = errors.New("client: response timeout")
	// ErrProtocol: the server sent what the protocol does not allow.
	ErrProtocol = errors.New("client: malformed response")
)

// Outcome says whether a call that returned an error took effect.
type Outcome uint8

// The outcomes.
const (
	// NotApplied: the call changed nothing and will not.
	NotApplied Outcome = iota
	// Unknown: the call may have taken effect, or may still do so.
	Unknown
	// Applied: the call took effect, but its result is not known.
	Applied
)

// String is the outcome in words.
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

// Error is a call that did not succeed.
type Error struct {
	Call    string // what was called, such as "create stream orders"
	Outcome Outcome
	Err     error // a *galgo.Error, a context error or one of the errors above, wrapped
}

// Error names the call, what is known of its outcome and the reason.
func (e *Error) Error() string {
	if e.Outcome == NotApplied {
		return fmt.Sprintf("%s: %v", e.Call, e.Err)
	}
	return fmt.Sprintf("%s (%s): %v", e.Call, e.Outcome, e.Err)
}

// Unwrap is the reason.
func (e *Error) Unwrap() error { return e.Err }

// OutcomeOf tells whether the call that returned err took effect. It is Applied for nil,
// and Unknown for an error that is not from a call.
func OutcomeOf(err error) Outcome {
	if err == nil {
		return Applied
	}
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Outcome
	}
	return Unknown
}

// refused reports whether err is an answer of the server with this code.
func refused(err error, code galgo.Code) bool {
	got, ok := galgo.CodeOf(err)
	return ok && got == code
}
