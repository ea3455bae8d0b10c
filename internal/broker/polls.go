package broker

import (
	"context"
	"errors"
	"sync"
	"time"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/metadata"
	"galgo/internal/partition"
)

const (
	// pollTries bounds how often a poll starts over because files it was to read went away meanwhile.
	pollTries = 3
	// pollLeast is charged for any poll before its size is known, in bytes.
	pollLeast = 4 << 10
)

// Poll asks for the messages of a partition.
type Poll struct {
	Consumer      galgo.Consumer
	Stream, Topic galgo.Identifier
	Partition     Chosen // absent: 0
	Strategy      galgo.PollingStrategy
	Count         uint32
	Bytes         int // of batch records, at most
	// Commit stores the offset of the last message before the client gets it, so that its next poll continues behind
	// it.
	Commit bool
	// Copied says that the protocol makes a copy of the messages, which takes as much of the byte budget.
	Copied bool
	// Wait, if set, has the poll wait until there are so many messages or bytes.
	Wait Wait
}

// Messages are what a poll yields. They hold memory of the broker until Release is called.
type Messages struct {
	partition.Reply
	Partition uint32
	Current   uint64 // offset of the last message of the partition, 0 when empty

	// Release lets go of the messages. It is the same function for each use of the memory, so that passing it on
	// allocates nothing.
	Release func()

	plan   partition.Plan
	lent   bool // the node may still write the plan: never use this memory again
	broker *Broker
	charge int64
	copies int64 // what a byte of the messages takes of the budget
}

var messagesPool sync.Pool

func newMessages(b *Broker, charge int64) *Messages {
	m, ok := messagesPool.Get().(*Messages)
	if !ok {
		m = new(Messages)
		m.Release = m.release
	}
	m.broker, m.charge = b, charge
	return m
}

func (m *Messages) release() {
	m.broker.budget.Release(m.charge)
	if m.lent {
		return
	}
	clear(m.Chunks)
	m.plan.Reset()
	m.broker, m.charge = nil, 0
	messagesPool.Put(m)
}

// correctCharge corrects the charge once the size is known. If the estimate was too low, the poll must not wait for
// the rest, since it holds memory that others wait for.
func (m *Messages) correctCharge() {
	size := int64(m.Bytes) * m.copies
	m.broker.budget.Adjust(size - m.charge)
	m.charge = size
}

// polledFrom is what a poll reads, and under which number the consumer's offset is kept.
type polledFrom struct {
	partition *metadata.Partition
	group     *metadata.ConsumerGroup // nil: a single consumer
	key       uint32
}

// Poll polls messages. With CodeOK the caller has to call Release of what is returned, also if there is no message in it.
//
// What does not exist has a code of its own. A member of a consumer group that does not have the partition gets
// CodeConsumerGroupPartitionNotOwned, and has to look at its assignment again. CodeTooManyConsumerOffsets comes with
// messages: there is no room for the offset that was to be committed, and it is the protocol's to serve them or not.
func (c *Conn) Poll(ctx context.Context, who Caller, p *Poll) (*Messages, galgo.Code) {
	deadline := p.Wait.deadline(c.broker.clock)
	for {
		arrived, m, code := c.pollOnce(ctx, &who, p, deadline)
		if m != nil || code != galgo.CodeOK {
			return m, code
		}
		enough := c.awaitMore(ctx, arrived, deadline)
		if own := who.Own; own.Epoch > 0 && !c.Holds(own) {
			return nil, galgo.CodeUnauthenticated // the session ended while the poll waited
		}
		if !enough {
			deadline = time.Time{} // what there is, is served
		}
	}
}

// pollOnce polls. Neither messages nor a code mean that the poll is to wait for more.
func (c *Conn) pollOnce(ctx context.Context, who *Caller, p *Poll, deadline time.Time) (more arrival, _ *Messages, _ galgo.Code) {
	view := c.broker.backend.View()
	from, code := c.findPolled(view, who.Own, p)
	if code != galgo.CodeOK {
		return arrival{}, nil, c.missing(code)
	}
	request := backend.PollRequest{Kind: p.Consumer.Kind, Key: from.key, Strategy: p.Strategy, Count: p.Count, Bytes: p.Bytes}
	if from.group != nil {
		request.Member = who.Member
		request.Tenure, code = c.claim(ctx, who, view, from.group, from.partition)
	}
	if code != galgo.CodeOK {
		return c.refusePoll(from.partition, code)
	}
	request.Group = from.partition.Group
	figures, _ := c.broker.backend.Stats(request.Group)
	copies := int64(1)
	if p.Copied {
		copies = 2
	}
	charge, room, ok := c.AcquireResponse(ctx, MeanSize(&figures)*copies, estimate(&request, &figures)*copies)
	if !ok {
		return arrival{}, nil, galgo.CodeTransientNotAccepted
	}
	request.Bytes = int(min(int64(request.Bytes), room/copies))
	m := newMessages(c.broker, charge)
	m.copies = copies
	request.Plan = &m.plan
	code, err := c.readPlanned(ctx, &request, m)
	waits := code == galgo.CodeOK && err == nil && !deadline.IsZero() && !p.Wait.enough(m, p.Count)
	if code == galgo.CodeOK && !c.polled(&request, m.Last, err == nil && m.Count > 0 && !waits) {
		code = galgo.CodeConsumerGroupPartitionNotOwned
	}
	switch {
	case code != galgo.CodeOK:
		m.release()
		return c.refusePoll(from.partition, code)
	case waits:
		more = arrival{request.Group, figures.Arrived + p.Wait.missing(m)}
		m.release()
		return more, nil, galgo.CodeOK
	}
	code = c.serveMessages(ctx, who, p, &request, from.partition, m, err)
	if code != galgo.CodeOK && code != galgo.CodeTooManyConsumerOffsets {
		m.release()
		m = nil
	}
	return arrival{}, m, code
}

// serveMessages ends a poll that was read.
func (c *Conn) serveMessages(ctx context.Context, who *Caller, p *Poll, request *backend.PollRequest, from *metadata.Partition, m *Messages, err error) galgo.Code {
	m.Partition, m.Current = from.ID, m.plan.Current
	if err != nil {
		return c.unreadable(from, m, err)
	}
	if m.Count == 0 {
		return galgo.CodeOK
	}
	m.correctCharge()
	c.ahead.follow(c.broker, request, m)
	code := galgo.CodeOK
	if p.Commit {
		code = c.autoCommit(ctx, who, request, m)
	}
	if code == galgo.CodeOK || code == galgo.CodeTooManyConsumerOffsets {
		c.broker.counters.served(&m.Reply)
	}
	return code
}

// refusePoll is the end of a poll that fails. A partition that the node does not have yet looks empty.
func (c *Conn) refusePoll(p *metadata.Partition, code galgo.Code) (arrival, *Messages, galgo.Code) {
	if code == galgo.CodeTransientNotAccepted && p != nil && c.tooEarly(p) {
		m := newMessages(c.broker, 0)
		m.empty(p.ID)
		return arrival{}, m, galgo.CodeOK
	}
	return arrival{}, nil, code
}

// empty makes it a poll without messages.
func (m *Messages) empty(partition uint32) {
	clear(m.Chunks)
	m.Chunks, m.Count, m.Bytes, m.Last = m.Chunks[:0], 0, 0, 0
	m.Partition, m.Current = partition, 0
}

// unreadable ends a poll of messages that exist and cannot be read. One that is damaged must not look like the end of
// the data.
func (c *Conn) unreadable(p *metadata.Partition, m *Messages, err error) galgo.Code {
	c.broker.events.readFailed(p.Group, err)
	if _, damaged := errors.AsType[*partition.CorruptionError](err); damaged {
		return galgo.CodeCannotReadMessage
	}
	m.empty(p.ID)
	return galgo.CodeOK
}

// CanPoll checks what Poll would look for, and the right to read it.
func (c *Conn) CanPoll(s *Session, p *Poll) galgo.Code {
	if !c.broker.backend.Current() {
		return galgo.CodeTransientNotAccepted // also what seems to be missing may be there
	}
	_, code := c.findPolled(c.broker.backend.View(), s, p)
	return code
}

// findPolled resolves a poll: lookups and right.
func (c *Conn) findPolled(view *metadata.View, s *Session, p *Poll) (polledFrom, galgo.Code) {
	t, err := view.Topic(p.Stream, p.Topic)
	if err != nil {
		return polledFrom{}, codeOf(err, galgo.CodeTopicIDNotFound)
	}
	allowed := view.Allows(s.Actor, metadata.RulePoll, t.Stream, t.ID)
	found, ok := view.Partition(t, p.Partition.ID) // 0 if absent
	if p.Consumer.Kind != galgo.ConsumerGroup {
		switch {
		case !ok:
			return polledFrom{}, galgo.CodePartitionNotFound
		case !allowed:
			return polledFrom{}, galgo.CodeUnauthorized
		}
		key, _ := p.Consumer.OffsetKey()
		return polledFrom{partition: found, key: key}, galgo.CodeOK
	}
	_, g, code := offsetKey(view, t, p.Consumer)
	switch {
	case !allowed:
		return polledFrom{}, galgo.CodeUnauthorized
	case code != galgo.CodeOK:
		return polledFrom{}, code
	case !ok:
		return polledFrom{}, galgo.CodePartitionNotFound
	}
	return polledFrom{partition: found, group: g, key: g.ID}, galgo.CodeOK
}

// polled tells the node what the poll of a member has returned. It reports whether the client may still get the
// messages; a client that polls on its own always may.
func (c *Conn) polled(request *backend.PollRequest, last uint64, any bool) bool {
	return request.Kind != galgo.ConsumerGroup || c.broker.backend.Polled(*request, last, any)
}

// readPlanned asks the node for a plan and reads the messages in it. If a file was deleted in between, it asks again,
// pollTries times in all. If a batch is damaged, it has the node mend that first.
func (c *Conn) readPlanned(ctx context.Context, request *backend.PollRequest, into *Messages) (code galgo.Code, err error) {
	ended := *request // for an answer that nobody waits for any more
	request.Suspect = nil
	for try, stale := 0, 0; try < mendTries; try++ {
		if try > 0 {
			c.polled(request, 0, false)
		}
		reply, ok := Ask(ctx, c, func(done func(backend.PollReply)) { c.broker.backend.Poll(*request, done) }, func(late backend.PollReply) {
			if late.Code == galgo.CodeOK {
				ended.Ticket = late.Ticket
				c.polled(&ended, 0, false)
			}
		})
		if !ok {
			into.lent = true
			return galgo.CodeTransientNotAccepted, nil
		}
		if reply.Code != galgo.CodeOK {
			return reply.Code, nil
		}
		request.Ticket = reply.Ticket
		if c.ahead.serve(into) {
			return galgo.CodeOK, nil
		}
		if request.Suspect, err = into.plan.ReadOrSuspect(&into.Reply); errors.Is(err, partition.ErrStale) {
			if stale++; stale < pollTries {
				continue
			}
		}
		if request.Suspect == nil {
			return galgo.CodeOK, err
		}
	}
	c.polled(request, 0, false)
	return galgo.CodeTransientNotAccepted, nil // each try has mended a part
}

// mendTries bounds the damaged places for which one poll waits.
const mendTries = 64

// estimate is about how many bytes a poll will hold.
func estimate(request *backend.PollRequest, f *partition.Snapshot) int64 {
	if f.Messages == 0 {
		return pollLeast
	}
	mean := f.SizeBytes/f.Messages + 1
	wanted := min(uint64(request.Count)*2*mean, f.SizeBytes, uint64(request.Bytes))
	return int64(max(wanted, pollLeast))
}

// autoCommit stores the offset of the last message before the client gets it. If that fails the messages are served all
// the same, and will be served again. They are not served if another member has the partition by now.
func (c *Conn) autoCommit(ctx context.Context, who *Caller, poll *backend.PollRequest, m *Messages) galgo.Code {
	isMember := poll.Kind == galgo.ConsumerGroup
	if isMember && (c.Session() != who.Own || who.isFormer(c.broker.backend.View())) {
		// The client may be a member again, over another connection.
		return galgo.CodeConsumerGroupPartitionNotOwned
	}
	request := who.write(poll.Group, poll.Kind, poll.Key)
	request.Offset, request.Monotone = m.Last, true
	nameGeneration(&request, c.broker.backend.View(), m.plan.Generation)
	request.Member, request.OwnerEpoch = poll.Member, poll.Tenure
	reply, ok := Ask(ctx, c, func(done func(partition.OffsetReply)) { c.broker.backend.Write(backend.StoreOffset, request, done) }, nil)
	switch {
	case ok && isMember && reply.Code == galgo.CodeResourceNotFound:
		return galgo.CodeConsumerGroupPartitionNotOwned
	case ok && reply.Code == galgo.CodeTooManyConsumerOffsets:
		c.broker.noteStore(poll.Group, reply.Code)
		return reply.Code
	}
	return galgo.CodeOK
}
