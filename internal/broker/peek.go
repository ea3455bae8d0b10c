package broker

import (
	"cmp"
	"context"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/batch"
	"galgo/internal/metadata"
	"galgo/internal/position"
)

// extent is which offsets a partition had when it was polled.
type extent struct {
	generation uint64 // of the last purge
	first, end uint64
}

// fetch polls for nobody: it checks no right, takes nothing of the budget, and moves no consumer. use must not keep the messages.
func (c *Conn) fetch(ctx context.Context, p *metadata.Partition, request backend.PollRequest, use func(*Messages)) (extent, galgo.Code) {
	m := newMessages(c.broker, 0)
	defer m.release()
	request.Group, request.Kind, request.Plan = p.Group, galgo.ConsumerSingle, &m.plan
	code, err := c.readPlanned(ctx, &request, m)
	if err != nil {
		code = cmp.Or(c.unreadable(p, m, err), galgo.CodeTransientNotAccepted)
	}
	if code != galgo.CodeOK {
		return extent{}, code
	}
	if m.plan.Generation < p.PurgeGeneration { // these messages are purged, and their offsets will be those of others
		return extent{}, galgo.CodeTransientNotAccepted
	}
	if m.Count > 0 {
		use(m)
	}
	return extent{m.plan.Generation, m.plan.First, m.plan.End}, galgo.CodeOK
}

// peek finds where a poll would begin. PollLast is the end. It reads a message only to look for a time, or if the spot is to have one.
func (c *Conn) peek(ctx context.Context, p *metadata.Partition, from galgo.PollingStrategy, timed bool) (s position.Spot, e extent, code galgo.Code) {
	request := backend.PollRequest{Strategy: from}
	if timed || from.Kind == galgo.PollFromTimestamp {
		request.Count = 1
	}
	e, code = c.fetch(ctx, p, request, func(m *Messages) { s.Offset, s.Time = m.First, batch.Batch(m.Chunks[0]).BaseTimestamp() })
	switch s.End = e.end; {
	case s.Time > 0:
	case from.Kind == galgo.PollFirst:
		s.Offset = e.first
	case from.Kind == galgo.PollFromOffset:
		s.Offset = min(max(from.Value, e.first), e.end)
	default:
		s.Offset = e.end
	}
	return s, e, code
}
