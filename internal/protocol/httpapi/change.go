package httpapi

import (
	"galgo"
	"galgo/internal/broker"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

// changing is what an attempt knows of a change.
type changing struct {
	key      string // unless the request has one
	session  *broker.Session
	entry    uint64 // of the client table, as Repeat.Entry, under which the change may have run
	answered bool   // by the log
}

// Change runs a change of the metadata once, however often the request comes, and returns the payload of its answer. A route
// makes at most one call of Change, ChangeBy, Send, or Poll with a commit.
func (r *Request) Change(op schema.Operation, fields schema.Body) ([]byte, error) {
	return r.ChangeBy(func(s *broker.Session, once broker.Repeat) metadata.Response {
		return r.Conn.Change(r.Context(), s, once, broker.ChangeOf(op, fields))
	})
}

// ChangeBy is Change for those that the broker has a function for, as CreateUser. run may be called several times.
func (r *Request) ChangeBy(run func(*broker.Session, broker.Repeat) metadata.Response) ([]byte, error) {
	a, err := r.beginAttempt()
	if err != nil {
		return nil, err
	}
	var answer metadata.Response
	code := r.persist(func() galgo.Code {
		answer = r.Conn.Once(r.Context(), &r.Who, a.key(), a.sum, func(s *broker.Session, once broker.Repeat) metadata.Response {
			if a.change.session = s; !r.stillSignedIn() {
				return metadata.Response{Outcome: metadata.OutcomeResult, Code: galgo.CodeUnauthenticated}
			}
			return a.change.try(once, run)
		})
		return answer.Code
	})
	payload, err := r.resultOf(&answer, code)
	if err != nil && a.change.entry != 0 && !a.change.answered && !code.Retriable() {
		return nil, r.stillOpen(err)
	}
	return payload, err
}

// try runs the change, unless the client table has dropped the entry that would recognise it.
func (c *changing) try(once broker.Repeat, run func(*broker.Session, broker.Repeat) metadata.Response) metadata.Response {
	if c.entry != 0 && c.entry != once.Entry {
		return metadata.Response{Outcome: metadata.OutcomeResult, Code: galgo.CodeRequestAlreadyApplied}
	}
	answer := run(c.session, once)
	if c.answered = c.answered || answer.Outcome == metadata.OutcomeReply; c.answered || answer.Code == galgo.CodeTransientNotCommitted {
		c.entry = once.Entry
	}
	return answer
}

func (r *Request) resultOf(answer *metadata.Response, code galgo.Code) ([]byte, error) {
	switch answer.Outcome {
	case metadata.OutcomeEvict:
		return nil, loginEnded()
	case metadata.OutcomeDrop:
		return nil, keyReused()
	case metadata.OutcomeReply:
		code, payload, err := schema.SplitResult(answer.Body)
		if err != nil {
			return nil, err
		}
		if code == galgo.CodeRequestAlreadyApplied { // only a success is too long to be kept
			e := r.refusal(code, "")
			e.Reason = "the request came before and succeeded; its answer is not kept"
			return nil, e
		}
		return payload, r.Refusal(code)
	}
	return nil, r.Refusal(code)
}
