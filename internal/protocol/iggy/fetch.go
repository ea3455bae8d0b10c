package iggy

import (
	"context"
	"math"
	"slices"
	"time"

	"galgo"
	"galgo/internal/broker/groups"
	"galgo/internal/metadata"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/iggy/wire"
)

const pollPrefixSize012 = wire.PollPrefixSize + wire.PartitionContextSize

// pollDeferred serves a poll of protocol 0.12, which may wait. f has the fields that runPoll sets.
func (c *conn012) pollDeferred(ctx context.Context, r *request, f *groups.Fetch) {
	m, err := wire.DeferredPollRequest{Wait: wire.Wait{MaxBytes: math.MaxInt32}}, error(nil)
	if r.Command == wire.CommandPollDeferred {
		m, err = wire.DecodeDeferredPollRequest(r.body)
	} else {
		m.PollMessagesRequest, err = wire.DecodePollMessagesRequest(r.body)
	}
	if err != nil || m.Consumer.Kind == galgo.ConsumerGroup && !m.Partition.Present {
		c.refuse(r, galgo.CodeInvalidCommand)
		return
	}
	f.Consumer, f.Stream, f.Topic, f.Count, f.Commit = m.Consumer, m.Stream, m.Topic, m.Count, m.AutoCommit
	f.Targets = []groups.Target{{Partition: m.Partition.ID, Strategy: m.Strategy, Expect: expected(r.Context.Incarnation, r.Context.OwnerGeneration)}}
	f.Bytes = min(int(m.Wait.MaxBytes), c.responseMax-wire.HeaderSize) - pollPrefixSize012
	sections, code := c.runFetch(ctx, r, f, m.Wait)
	if code == galgo.CodeOK {
		code = sections[0].Code
	}
	if code != galgo.CodeOK {
		c.refuse(r, code)
		return
	}
	s := &sections[0]
	prefix := wire.PollPrefix{PartitionID: s.Partition, CurrentOffset: s.Current}
	var batches [][]byte
	if s.Messages != nil {
		prefix.Count, batches = s.Messages.Count, s.Messages.Chunks
	}
	var body [pollPrefixSize012]byte
	c.respondLong(r, contextOf(s).Append(prefix.Append(body[:0])), batches, sections.Release, c.commitOfFetch(ctx, f, sections))
}

// fetch serves a poll of several partitions. The reply leaves out those that have neither messages nor an error.
func (c *conn) fetch(ctx context.Context, r *request, f *groups.Fetch) {
	m, err := wire.DecodeFetchRequest(r.body)
	if err != nil || !r.whole || m.AutoCommit && !c.v012 {
		c.refuse(r, galgo.CodeInvalidCommand)
		return
	}
	targets := make([]groups.Target, len(m.Targets))
	for i, t := range m.Targets {
		targets[i] = groups.Target{Partition: t.Partition, Strategy: t.Strategy, Bytes: int(t.MaxBytes), Expect: expected(t.Incarnation, t.OwnerGeneration)}
		if !c.v012 {
			targets[i].Expect.Incarnation = t.Incarnation
		}
	}
	key := fetchKey{m.Stream, m.Topic, targets[0].Partition}
	f.Consumer, f.Stream, f.Topic, f.Count, f.Commit = m.Consumer, m.Stream, m.Topic, m.Count, m.AutoCommit
	f.Targets, f.Strict, f.WaitOnly = c.routes.rotate(key, targets), c.v012, r.Command == wire.CommandAwait
	f.Bytes = c.batchBytes(m.Wait, len(targets))
	sections, code := c.runFetch(ctx, r, f, m.Wait)
	if code != galgo.CodeOK {
		c.refuse(r, code)
		return
	}
	for i := range sections {
		if sections[i].Messages != nil {
			c.routes.noteServed(key, sections[i].Partition)
			c.suggestRoute(r, m.Consumer, m.Stream, m.Topic, sections[i].Partition)
		}
	}
	c.respondToFetch(ctx, r, f, sections)
}

// fetchTopics serves a fetch whose partitions are of several topics. Its client takes them in turn.
func (c *conn) fetchTopics(ctx context.Context, r *request, f *groups.Fetch) {
	m, err := wire.DecodeFetchTopicsRequest(r.body)
	if err != nil || !r.whole {
		c.refuse(r, galgo.CodeInvalidCommand)
		return
	}
	for _, t := range m.Topics {
		topic := &schema.TopicRequest{Stream: t.Stream, Topic: t.Topic}
		for _, p := range t.Positions {
			f.Targets = append(f.Targets, groups.Target{In: topic, Partition: p.Partition, Strategy: galgo.FromOffset(p.Offset), Expect: groups.Position{Incarnation: p.Incarnation}})
		}
	}
	f.Consumer, f.Count, f.Bytes = m.Consumer, math.MaxUint32, c.batchBytes(m.Wait, len(f.Targets))
	sections, code := c.runFetch(ctx, r, f, m.Wait)
	if code != galgo.CodeOK {
		c.refuse(r, code)
		return
	}
	for i := range sections {
		sections[i].Partition = uint32(i)
	}
	c.respondToFetch(ctx, r, f, sections)
}

// batchBytes returns how many bytes the batches in the response to a fetch may have.
func (c *conn) batchBytes(wait wire.Wait, targets int) int {
	return max(min(int(wait.MaxBytes), c.responseMax-wire.HeaderSize-4-targets*wire.FetchSectionSize), 1)
}

func (c *conn) respondToFetch(ctx context.Context, r *request, f *groups.Fetch, sections groups.Sections) {
	var table []wire.FetchSection
	var batches [][]byte
	for i := range sections {
		switch s := &sections[i]; {
		case s.Code != galgo.CodeOK:
			table = append(table, wire.FetchSection{Partition: s.Partition, Status: s.Code})
		case s.Messages != nil:
			table = append(table, wire.FetchSection{
				Partition: s.Partition, CurrentOffset: s.Current, Count: s.Messages.Count, Context: contextOf(s),
				NextOffset: s.Messages.Last + 1, Bytes: uint32(s.Messages.Bytes),
			})
			batches = append(batches, s.Messages.Chunks...)
		case s.Ready:
			table = append(table, wire.FetchSection{Partition: s.Partition, CurrentOffset: s.Current, Context: contextOf(s)})
		}
	}
	c.respondLong(r, wire.AppendFetchSections(nil, table), batches, sections.Release, c.commitOfFetch(ctx, f, sections))
}

func (c *conn) commitOfFetch(ctx context.Context, f *groups.Fetch, sections groups.Sections) lateCommit {
	if f.Late == nil {
		return lateCommit{}
	}
	only := slices.IndexFunc(sections, func(s groups.Section) bool { return s.Messages != nil })
	return lateCommit{c.commitGate(ctx, f.Late, galgo.FromNext(), true), sections[only].Messages}
}

func (c *conn) runFetch(ctx context.Context, r *request, f *groups.Fetch, wait wire.Wait) (groups.Sections, galgo.Code) {
	f.Wait, f.MinCount = time.Duration(wait.For)*time.Microsecond, wait.MinCount
	f.Receiver = c.out
	if c.v012 {
		f.Refuse = c.as012.refuseBackup
	}
	if f.Commit && wait.TimeLeft > 0 { // The client would drop a later reply, and so skip its messages.
		var cancel context.CancelFunc
		f.Cancel, cancel = context.WithDeadline(f.Cancel, r.worker.Begun().Add(time.Duration(wait.TimeLeft)*time.Microsecond))
		defer cancel()
	}
	announceThrottle(c, r, policy.Consume)
	return r.worker.Consumer().Fetch(ctx, r.session.Caller(r.Request), f)
}

func (c *conn012) refuseBackup(p *metadata.Partition) galgo.Code {
	if c.redirects(p.Group) {
		return galgo.CodeNotPrimary
	}
	return galgo.CodeOK
}

func contextOf(s *groups.Section) wire.PartitionContext {
	return wire.PartitionContext{Incarnation: s.Position.Incarnation, OwnerGeneration: s.Position.OwnerEpoch, MetadataOp: s.Op}
}
