package fetch

import (
	"context"
	"time"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/metadata"
	"galgo/internal/partition"
)

// estimateMin is the least memory that a poll reserves before its size is known, in bytes.
const estimateMin = 4 << 10

// Resolver returns where a poll begins. It is called each time the poll is planned, so it can use an offset that the
// partition does not store.
type Resolver interface {
	Resolve(backend.PollRequest) (galgo.PollingStrategy, galgo.Code)
}

// Request is one attempt of a consumer's poll.
type Request struct {
	backend.PollRequest          // Poll sets Group, Plan and SkipRemains
	Resolver            Resolver // may be nil
	// Copied doubles the memory reservation, for a protocol that copies the messages.
	Copied bool
	// FirstMax, unless it is 0, refuses a first message that exceeds it, with CodeInvalidSizeBytes. Bytes does not.
	FirstMax int
	// Holding says that the caller holds other messages. It must not wait for memory then, or two callers could
	// deadlock, so it gets CodeTransientNotAccepted.
	Holding bool
	// Commits says that the offset is stored before the client has the messages.
	Commits bool
	// ColdDeadline is until when the poll may wait for the rest of its messages, or zero. Poll sets it, except within TryCold.
	ColdDeadline time.Time
}

// Poll reads messages for a consumer whose permission the caller has checked. With CodeOK, the caller must release the
// messages.
func (f *Fetcher) Poll(ctx context.Context, p *metadata.Partition, r Request) (m *Messages, code galgo.Code) {
	r.SkipRemains = true
	if !f.cold.trying {
		r.ColdDeadline = f.ColdDeadline(r.Commits)
	}
	if r.Commits {
		defer f.Committing()()
	}
	waited, late := false, false
	_, lacking := f.RetryCold(ctx, ColdWait, func() galgo.Code {
		late = waited && r.Commits && !f.service.cfg.Clock.Now().Before(r.ColdDeadline)
		if late {
			return galgo.CodeTransientNotAccepted
		}
		m, code = f.poll(ctx, p, r, 0)
		waited = true
		return code
	})
	f.cold.putOff = late || lacking
	return m, code
}

// ColdDeadline returns until when a poll may have waited for the object store if it responds with messages. It is zero for no wait.
//
// A client can give a poll up without a sign, and would skip what that commits afterwards. So such a poll waits for its load,
// but then fails, and its repeat is served from the cache. A client that is repeating may be at the end of its time already.
func (f *Fetcher) ColdDeadline(commits bool) time.Time {
	switch {
	case commits && f.cold.putOff:
		return time.Time{}
	case commits:
		return f.waiter.Begun().Add(BriefWait)
	}
	return f.waiter.Begun().Add(ColdWait)
}

// expired is a context that has ended. A reservation with it takes only memory that is free now.
var expired = func() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return ctx
}()

// poll returns the first message whatever its size, and the statistics do not foresee that size, least of all for
// compressed batches. If memory is too short for it, poll releases what it holds and tries again. awaited is then that size.
func (f *Fetcher) poll(ctx context.Context, p *metadata.Partition, r Request, awaited int64) (*Messages, galgo.Code) {
	asked := r
	stats, _ := f.backend.Stats(p.Group)
	copies := int64(1)
	if r.Copied {
		copies = 2
	}
	reserving := ctx
	if r.Holding {
		reserving = expired
	}
	charge, capacity, ok := f.Reserve(reserving, max(stats.MeanSize(), awaited)*copies, max(estimateSize(&r.PollRequest, &stats), awaited)*copies)
	if !ok {
		return nil, galgo.CodeTransientNotAccepted
	}
	m := newMessages(f.service.cfg.Memory, charge)
	r.Group, r.Plan, r.Bytes = p.Group, &m.plan, int(min(int64(r.Bytes), capacity/copies))
	m.copies = copies
	code, err := f.read(ctx, &r.PollRequest, r.Resolver, partition.Decompression{Memory: m}, m)
	if code == galgo.CodeOK && err == nil && r.FirstMax > 0 && m.Bytes > r.FirstMax {
		f.endPoll(&r.PollRequest, 0, false)
		m.release()
		return nil, galgo.CodeInvalidSizeBytes
	}
	if size := m.Bytes; code == galgo.CodeOK && err == nil && m.Count == 1 && awaited == 0 && m.Reserve(size) < size {
		f.endPoll(&r.PollRequest, 0, false)
		m.release()
		return f.poll(ctx, p, asked, int64(size))
	}
	if code == galgo.CodeOK && err == nil {
		if code = f.complete(ctx, p, &r, m); code != galgo.CodeOK {
			f.endPoll(&r.PollRequest, 0, false)
		}
	}
	if code == galgo.CodeOK && !f.endPoll(&r.PollRequest, m.Last, err == nil && m.Count > 0) {
		code = galgo.CodeConsumerGroupPartitionNotOwned
	}
	if code == galgo.CodeOK { // After a timeout the backend may still write the plan.
		m.Partition, m.Current = p.ID, m.plan.Current
		if err != nil {
			code = f.readFailed(p, m, err)
		}
	}
	switch {
	case code != galgo.CodeOK:
		m.release()
		return nil, code
	case m.Count > 0:
		m.setCharge(int64(m.Bytes) * copies)
		f.ahead.follow(f.service, &r.PollRequest, m)
		m.plan.KeepOnly(&m.Reply) // The charge is only for the bytes, and a client may leave many responses unread.
	}
	return m, galgo.CodeOK
}

// Empty returns the result of a poll that has found no messages.
func (f *Fetcher) Empty(p *metadata.Partition) *Messages {
	m := newMessages(f.service.cfg.Memory, 0)
	m.empty(p.ID)
	return m
}

func estimateSize(request *backend.PollRequest, stats *partition.Snapshot) int64 {
	if stats.Messages == 0 {
		return estimateMin
	}
	mean := uint64(stats.MeanSize()) + 1
	wanted := min(uint64(request.Count)*2*mean, stats.SentBytes(), uint64(request.Bytes))
	return int64(max(wanted, estimateMin))
}
