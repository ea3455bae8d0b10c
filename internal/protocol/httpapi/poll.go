package httpapi

import (
	"galgo"
	"galgo/internal/broker/fetch"
	"galgo/internal/broker/groups"
)

// polledRange is the range of messages that a poll has auto-committed.
type polledRange struct {
	first uint64
	count uint32
}

// Poll polls a partition. The messages are valid until the next Poll, Query or ReleaseMemory, or
// the end of the route.
//
// A poll with auto commit is a write: its retry gets the same messages as the first request, not
// the following ones.
func (r *Request) Poll(p groups.Poll) (*fetch.Messages, error) {
	r.ReleaseMemory()
	if p.Commit {
		a, err := r.beginAttempt()
		if err != nil {
			return nil, err
		}
		if a.polled.count > 0 {
			p.Strategy, p.Count, p.Commit = galgo.FromOffset(a.polled.first), a.polled.count, false
		}
	}
	code := r.Try(func() (code galgo.Code) {
		r.messages, code = r.Conn.Consumer().Poll(r.Context(), r.Session.Caller(1), &p)
		return code
	})
	if code != galgo.CodeOK {
		return nil, r.Refusal(code)
	}
	if m := r.messages; p.Commit && m.Count > 0 {
		r.attempt.polled = polledRange{m.First, m.Count}
	}
	return r.messages, nil
}
