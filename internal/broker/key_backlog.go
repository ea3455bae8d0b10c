package broker

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/broker/audit"
	"galgo/internal/broker/await"
	"galgo/internal/broker/fetch"
	"galgo/internal/metadata"
	"galgo/internal/metadata/queues"
	"galgo/internal/metadata/schema"
)

// Sends are checked while a topic has an ordered queue. A new queue and a seek back also take on older messages, whose keys may
// have later jobs in other partitions, which would not wait for them. So those messages are read first, all of them.

// KeyFit has the hashes with which all keys of a backlog agree. The zero value says nothing.
type KeyFit struct {
	topic  *metadata.Topic
	hashes schema.KeyHashes
}

// CheckNewQueue returns a *galgo.Error if a user may not create an ordered queue, or that would begin with jobs whose keys agree
// with no one hash. All other errors are left to CreateQueue, so a user without the permission learns nothing about keys.
func (c *Conn) CheckNewQueue(ctx context.Context, who schema.Actor, t *metadata.Topic, d queues.Definition) (none KeyFit, _ error) {
	if d.Patch.Ordered == nil || !*d.Patch.Ordered {
		return none, nil
	}
	if !c.Refresh(ctx) {
		return none, ErrorOf(galgo.CodeTransientNotAccepted)
	}
	view, change := c.View(), queues.Change{Action: queues.Create, Stream: t.Stream, Topic: t.ID, TopicCreatedAt: t.CreatedAt, Definition: d}
	if view.CheckQueueChange(who, &change) != nil {
		return none, nil
	}
	e, _ := entryOf(view, t.Stream, t.ID)
	if !view.Allows(who, metadata.RuleConfigureTopic, t.Stream, t.ID) {
		action, about := audit.DescribeQueueChange(view, change)
		c.Audit(who, action, galgo.CodeUnauthorized, about...)
		return none, galgo.Errorf(galgo.CodeUnauthorized, "an ordered queue of topic %q restricts its producers and its partitions, so it needs the role admin on the topic, or manage_topic", e.FullName())
	}
	if d.Start.Latest || !hasHashedKeys(e.Topic) {
		return none, nil
	}
	backlog, err := c.backlogSince(ctx, view, e.Topic, d.Start.Time)
	if err != nil {
		return none, err
	}
	fit, job, err := c.searchBacklog(ctx, who, e.Topic, backlog)
	if job == nil {
		return fit, err
	}
	return none, galgo.Errorf(galgo.CodeInvalidOffset, "the ordered queue %q is not created, because %v, so jobs would run out of order; "+
		"run the older jobs with a queue that is not ordered, and begin this one with --from at a time after %s. "+
		"Only if a partitioner of your own has placed all keys, run galgo topic update %s --key-hash custom", d.Name, job, job.safeAfter(), e.FullName())
}

// backlogSince returns the messages that were stored from a time in µs on.
func (c *Conn) backlogSince(ctx context.Context, view *metadata.View, t *metadata.Topic, since uint64) (backlog []fetch.Jobs, _ error) {
	for p := range view.Partitions(t) {
		backlog = append(backlog, fetch.Jobs{Partition: p})
	}
	if since == 0 {
		return backlog, nil
	}
	code := c.fetcher.Overlap(ctx, len(backlog), func(i int) galgo.Code {
		spot, _, code := c.fetcher.PeekAs(ctx, backlog[i].Partition, backend.PollRequest{Strategy: galgo.FromTimestamp(since), Uncommitted: true}, false)
		backlog[i].From = spot.Offset
		return code
	})
	if code != galgo.CodeOK {
		return nil, ErrorOf(code)
	}
	return backlog, nil
}

// CheckReplay returns a *galgo.Error if a seek would make an ordered queue run jobs whose keys belong to other partitions. The jobs
// of each move go from its target to below the present start.
func (c *Conn) CheckReplay(ctx context.Context, who schema.Actor, q *queues.Queue, moves []fetch.Jobs) (none KeyFit, _ error) {
	t := c.View().TopicOfQueue(q)
	if !q.Own.Ordered || t == nil || !hasHashedKeys(t) {
		return none, nil
	}
	fit, job, err := c.searchBacklog(ctx, who, t, slices.DeleteFunc(moves, func(m fetch.Jobs) bool { return m.From >= m.Below }))
	if job == nil {
		return fit, err
	}
	return none, galgo.Errorf(galgo.CodeInvalidOffset, "the ordered queue %q cannot go back, because %v, so jobs would run out of order; "+
		"seek to a time after %s, or run the older jobs with a queue that is not ordered", q.Name, job, job.safeAfter())
}

// SettleBacklog makes later sends agree with the backlog that an ordered queue has taken on. The first of them would settle the hash
// by the newest keys alone.
func (c *Conn) SettleBacklog(ctx context.Context, fit KeyFit) error {
	t := fit.topic
	if t == nil || fit.hashes == schema.AllKeyHashes || !c.View().ChecksKeys(t) {
		return nil
	}
	k := metadata.KeySettlement{Stream: t.Stream, Topic: t.ID, CreatedAt: t.CreatedAt, Partitions: t.Partitions, Found: fit.hashes, Fitting: fit.hashes}
	if !c.proposeSettlement(ctx, k) {
		return galgo.Errorf(galgo.CodeTransientNotCommitted, "the hash of an ordered queue's keys could not be recorded, because this node reaches no majority; see galgo cluster status")
	}
	return nil
}

// strayJob is a job that could be overtaken by a later one of its key in another partition.
type strayJob struct {
	partition uint32
	offset    uint64
	hidden    bool
}

func (j *strayJob) String() string {
	if j.hidden {
		return fmt.Sprintf("message %d:%d may be from one of Iggy's SDKs, which hash a key their own way and do not send it, while the topic's other keys have another hash", j.partition, j.offset)
	}
	return fmt.Sprintf("the key of message %d:%d belongs to another partition", j.partition, j.offset)
}

// safeAfter names the time after which a backlog has no such job.
func (j *strayJob) safeAfter() string {
	if j.hidden {
		return "the last such message without a key"
	}
	return "the partitions or the producers' hash have changed"
}

// backlogKeys is fetch.JobKeys for all partitions.
type backlogKeys struct{ misplaced, hidden *strayJob }

// searchBacklog tries each hash that the topic may still get. If none fits, it returns a job that disagrees with that of the newest keys.
func (c *Conn) searchBacklog(ctx context.Context, who schema.Actor, t *metadata.Topic, backlog []fetch.Jobs) (_ KeyFit, misplaced *strayJob, _ error) {
	var whole backlogKeys
	fit := KeyFit{topic: t}
	left, _ := t.Options.SettledHashes()
	for hash := c.fetcher.KeyHash(ctx, c.View(), t); !left.IsEmpty(); left &^= schema.OnlyKeyHash(hash) {
		hash = left.Choose(hash)
		keys, err := c.searchUnder(ctx, who, t, hash, backlog)
		if err != nil {
			return KeyFit{}, nil, err
		}
		if keys.misplaced == nil {
			fit.hashes, whole = fit.hashes|schema.OnlyKeyHash(hash), keys
		}
		misplaced = cmp.Or(misplaced, keys.misplaced)
	}
	if whole.hidden != nil {
		fit.hashes, misplaced = fit.hashes.FittingHidden(), whole.hidden
	}
	if fit.hashes.IsEmpty() {
		return KeyFit{}, misplaced, nil
	}
	return fit, nil, nil
}

// searchUnder reads for as long as the request may take. The node remembers how far it has come, so retries reach any end.
func (c *Conn) searchUnder(ctx context.Context, who schema.Actor, t *metadata.Topic, hash galgo.KeyHash, backlog []fetch.Jobs) (all backlogKeys, _ error) {
	for _, jobs := range backlog {
		var keys fetch.JobKeys
		code := c.Retry(ctx, func() galgo.Code {
			for advanced := true; advanced && c.broker.clock.Now().Sub(c.waiter.Begun()) < await.RetryTimeout; {
				before := keys.Offset
				c.fetcher.Paced(ctx, who.User, func() { keys = c.fetcher.FindMisplaced(ctx, t, hash, jobs) })
				if keys.Misplaced || keys.Ended {
					return galgo.CodeOK
				}
				advanced = keys.Offset > before
			}
			return galgo.CodeTransientNotAccepted
		})
		switch {
		case keys.Misplaced:
			return backlogKeys{misplaced: &strayJob{partition: jobs.Partition.ID, offset: keys.Offset}}, nil
		case code != galgo.CodeOK:
			return all, galgo.Errorf(code, "the keys of an ordered queue's jobs are checked first, and that has reached offset %d of partition %d; try again, and it goes on from there",
				keys.Offset, jobs.Partition.ID)
		case keys.Hidden:
			all.hidden = &strayJob{partition: jobs.Partition.ID, offset: keys.HiddenAt, hidden: true}
		}
	}
	return all, nil
}
