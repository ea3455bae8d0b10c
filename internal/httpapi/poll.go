package httpapi

import (
	"galgo"
	"galgo/internal/broker"
)

// Poll polls a partition. The messages are valid until the next Poll, Query or Unburden, or the end of the route.
//
// A poll that commits is a write: its repeat gets the messages of the first request, not those behind them.
func (r *Request) Poll(p broker.Poll) (*broker.Messages, error) {
	r.Unburden()
	if p.Commit {
		a, err := r.beginAttempt()
		if err != nil {
			return nil, err
		}
		if a.polled != nil {
			p.Strategy = galgo.FromOffset(*a.polled)
		}
	}
	code := r.Try(func() (code galgo.Code) {
		r.messages, code = r.Conn.Poll(r.Context(), r.Session.Caller(1), &p)
		return code
	})
	if code != galgo.CodeOK {
		return nil, r.Refusal(code)
	}
	if m := r.messages; p.Commit && m.Count > 0 {
		r.attempt.polled = new(m.Last + 1 - uint64(m.Count))
	}
	return r.messages, nil
}
