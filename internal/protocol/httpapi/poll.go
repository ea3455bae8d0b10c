package httpapi

import (
	"time"

	"galgo"
	"galgo/internal/broker/fetch"
	"galgo/internal/broker/groups"
)

// polledRange is the range of messages that a poll has auto-committed.
type polledRange struct {
	first       uint64
	count       uint32
	incarnation uint64
	pending     bool // the commit waits for the response, so a retry is a new poll
}

// Polled is the result of a poll.
type Polled struct {
	groups.Section
	// Commit, unless it is nil, must be called when all but the end of the response is written. See groups.LateCommit.
	Commit func() error
}

// Poll polls a partition. The messages are valid until the next Poll, Fetch, Query or ReleaseMemory, or
// the end of the route. They are not nil.
//
// A poll with auto commit is a write: its retry gets the same messages as the first request, not
// the following ones.
func (r *Request) Poll(p groups.Poll) (Polled, error) {
	p.Receiver = receiver{r}
	return r.poll(p.Commit, &p.Late, func(again polledRange) groups.Section {
		if again.count > 0 {
			p.Strategy, p.Count, p.Commit = galgo.FromOffset(again.first), again.count, false
		}
		// The incarnation is read first. If it changes meanwhile, a client that brings it back is refused, which is safe.
		view := r.Conn.View()
		s := groups.Section{Partition: p.Partition.ID, Op: view.Op()}
		if t, code := fetch.FindTopic(view, p.Stream, p.Topic); code == galgo.CodeOK {
			if found, ok := view.Partition(t, p.Partition.ID); ok {
				s.Position.Incarnation = found.Incarnation()
			}
		}
		if s.Messages, s.Code = r.Conn.Consumer().Poll(r.Context(), r.Session.Caller(1), &p); s.Messages != nil {
			s.Current = s.Messages.Current
		}
		return s
	})
}

// Fetch is like Poll, for a fetch with one target. It may wait, and its messages are nil if there are none.
func (r *Request) Fetch(f groups.Fetch) (Polled, error) {
	f.Receiver = receiver{r}
	f.BeforeRead = r.stillSignedIn // The login may end during the wait.
	end := time.Now().Add(f.Wait)
	return r.poll(f.Commit, &f.Late, func(again polledRange) groups.Section {
		f.Wait = max(time.Until(end), 0)
		if t := &f.Targets[0]; again.count > 0 {
			t.Strategy, t.Expect.Incarnation = galgo.FromOffset(again.first), again.incarnation
			f.Count, f.Wait, f.Commit = again.count, 0, false
		}
		sections, code := r.Conn.Consumer().Fetch(r.Context(), r.Session.Caller(1), &f)
		if code != galgo.CodeOK {
			return groups.Section{Code: code}
		}
		return sections[0]
	})
}

// poll calls try until the node accepts it. try gets the messages that an earlier request has committed and not delivered.
func (r *Request) poll(commit bool, late *groups.LateCommit, try func(again polledRange) groups.Section) (s Polled, err error) {
	r.ReleaseMemory()
	var again polledRange
	if commit {
		a, err := r.beginAttempt()
		if err != nil {
			return s, err
		}
		if a.polled.pending {
			a.polled = polledRange{}
		}
		again = a.polled
	}
	code := r.Try(func() galgo.Code {
		s.Section = try(again)
		r.messages = s.Messages
		return s.Code
	})
	if m := s.Messages; code == galgo.CodeOK && commit && again.count == 0 && m != nil && m.Count > 0 {
		r.attempt.polled = polledRange{m.First, m.Count, s.Position.Incarnation, *late != nil}
		if commit := *late; commit != nil {
			s.Commit = func() error { return commitWritten(r, commit) }
		}
	}
	return s, r.Refusal(code)
}

func commitWritten(r *Request, commit groups.LateCommit) error {
	if r.spooled.file != nil {
		r.spooled.commit, r.spooled.commitAt = commit, r.spooled.file.Len()
		return nil
	}
	if err := r.Flush(); err != nil || r.withheld {
		return err
	}
	if err := (receiver{r}).drain(); err != nil {
		return err
	}
	code := commit(r.Context())
	r.attempt.polled.pending = code != galgo.CodeOK
	return r.Refusal(code)
}
