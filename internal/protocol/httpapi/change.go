package httpapi

import (
	"galgo"
	"galgo/internal/broker"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

// changing is the state of an attempt that changes the metadata.
type changing struct {
	key       string // generated if the request has no Idempotency-Key
	session   *broker.Session
	entry     uint64 // the client table entry under which the change may have run
	committed bool   // the change has committed and returned a result
}

// Change runs a metadata change once, however often the request is retried, and returns the payload
// of its result. A route makes at most one call of Change, ChangeBy, Send, or Poll with a commit.
func (r *Request) Change(op schema.Operation, fields schema.Body) ([]byte, error) {
	if err := broker.CheckTierChange(r.Conn.QueryNode(r.Context(), &broker.Session{Actor: r.Who.Actor}), broker.ChangeOf(op, fields)); err != nil {
		return nil, Invalid("options", "options: %v", err)
	}
	run := func(s *broker.Session, once broker.RequestID) metadata.Response {
		return r.Conn.Change(r.Context(), s, once, broker.ChangeOf(op, fields))
	}
	if why := whyDeletionMayWait(r, op, fields); why != "" {
		return deleteOnFullDisks(r, why, run)
	}
	return r.ChangeBy(run)
}

// ChangeBy is Change for a change that has its own broker method, such as CreateUser. run may be
// called several times.
func (r *Request) ChangeBy(run func(*broker.Session, broker.RequestID) metadata.Response) ([]byte, error) {
	a, err := r.beginAttempt()
	if err != nil {
		return nil, err
	}
	var result metadata.Response
	code := r.retryWrite(func() galgo.Code {
		result = r.Conn.ChangeOnce(r.Context(), &r.Who, a.key(), a.sum, func(s *broker.Session, once broker.RequestID) metadata.Response {
			a.change.session = s
			if !r.stillSignedIn() {
				return metadata.Response{Outcome: metadata.OutcomeResult, Code: galgo.CodeUnauthenticated}
			}
			return a.change.try(once, run)
		})
		return result.Code
	})
	payload, err := r.resultOf(&result, code)
	if err != nil && a.change.entry != 0 && !a.change.committed && !code.Retriable() {
		return nil, r.outcomeUnknown(err)
	}
	return payload, err
}

// try runs the change, unless the client table has evicted the entry that would detect a duplicate.
func (c *changing) try(once broker.RequestID, run func(*broker.Session, broker.RequestID) metadata.Response) metadata.Response {
	if c.entry != 0 && c.entry != once.Entry {
		return metadata.Response{Outcome: metadata.OutcomeResult, Code: galgo.CodeRequestAlreadyApplied}
	}
	result := run(c.session, once)
	c.committed = c.committed || result.Outcome == metadata.OutcomeReply
	if c.committed || result.Code == galgo.CodeTransientNotCommitted {
		c.entry = once.Entry
	}
	return result
}

func (r *Request) resultOf(result *metadata.Response, code galgo.Code) ([]byte, error) {
	switch result.Outcome {
	case metadata.OutcomeEvict:
		return nil, loginEnded()
	case metadata.OutcomeDrop:
		return nil, keyReused()
	case metadata.OutcomeReply:
		code, payload, err := schema.SplitResult(result.Body)
		if err != nil {
			return nil, err
		}
		if code == galgo.CodeRequestAlreadyApplied { // only successful results are too long for the client table
			e := r.refusal(code, "")
			e.Reason = "the request is a retry of one that succeeded; its response is no longer available"
			return nil, e
		}
		return payload, r.Refusal(code)
	}
	return nil, r.Refusal(code)
}
