package httpapi

import (
	"galgo"
	"galgo/internal/broker"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

// Change runs a change of the metadata once, however often the request comes, and returns the payload of its answer. A route
// makes at most one call of Change, ChangeBy, Send, or Poll with a commit.
func (r *Request) Change(op schema.Operation, fields schema.Body) ([]byte, error) {
	return r.ChangeBy(func(s *broker.Session, once broker.Repeat) metadata.Answer {
		return r.Conn.Change(r.Context(), s, once, broker.ChangeOf(op, fields))
	})
}

// ChangeBy is Change for those that the broker has a function for, as CreateUser. run may be called several times.
func (r *Request) ChangeBy(run func(*broker.Session, broker.Repeat) metadata.Answer) ([]byte, error) {
	a, err := r.beginAttempt()
	if err != nil {
		return nil, err
	}
	var answer metadata.Answer
	code := r.persist(func() galgo.Code {
		answer = r.Conn.Once(r.Context(), &r.Who, a.key(), a.sum, func(s *broker.Session, once broker.Repeat) metadata.Answer {
			a.session = s
			return run(s, once)
		})
		return answer.Code
	})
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
		return payload, r.Refusal(code)
	}
	return nil, r.Refusal(code)
}
