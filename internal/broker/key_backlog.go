package broker

import (
	"context"

	"galgo"
	"galgo/internal/api/topicname"
	"galgo/internal/backend"
	"galgo/internal/broker/await"
	"galgo/internal/broker/dispatch"
	"galgo/internal/broker/fetch"
	"galgo/internal/metadata"
	"galgo/internal/metadata/queues"
	"galgo/internal/metadata/schema"
)

// Sends are checked while a topic has an ordered queue. A new queue and a seek back also take on older messages, whose keys may
// have later jobs in other partitions, which would not wait for them. So those messages are read first, all of them.

// CheckNewQueue returns a *galgo.Error if an ordered queue would begin with jobs whose keys agree with no one hash. All other
// errors are left to CreateQueue, so a user without the permission learns nothing about keys.
func (c *Conn) CheckNewQueue(ctx context.Context, who schema.Actor, t *metadata.Topic, d queues.Definition) error {
	if d.Patch.Ordered == nil || !*d.Patch.Ordered || d.Start.Latest || !hasHashedKeys(t) {
		return nil
	}
	if !c.Refresh(ctx) {
		return ErrorOf(galgo.CodeTransientNotAccepted)
	}
	view := c.View()
	if view.CheckQueueChange(who, &queues.Change{Action: queues.Create, Stream: t.Stream, Topic: t.ID, TopicCreatedAt: t.CreatedAt, Definition: d}) != nil {
		return nil
	}
	var backlog []fetch.Jobs
	for p := range view.Partitions(t) {
		backlog = append(backlog, fetch.Jobs{Partition: p})
	}
	if d.Start.Time > 0 {
		code := c.fetcher.Overlap(ctx, len(backlog), func(i int) galgo.Code {
			spot, _, code := c.fetcher.PeekAs(ctx, backlog[i].Partition, backend.PollRequest{Strategy: galgo.FromTimestamp(d.Start.Time), Uncommitted: true}, false)
			backlog[i].From = spot.Offset
			return code
		})
		if code != galgo.CodeOK {
			return ErrorOf(code)
		}
	}
	job, err := c.searchBacklog(ctx, who, t, backlog)
	if job == nil {
		return err
	}
	s, _ := view.Stream(galgo.NumericID(t.Stream))
	return galgo.Errorf(galgo.CodeKeyMisplaced, "the ordered queue %q is not created, because the key of message %d:%d belongs to another partition, and would run out of order; "+
		"begin with --from end, or at a time after the partitions or the producers' hash have changed. Declare a partitioner of your own with galgo topic update %s --key-hash custom",
		d.Name, job.partition, job.offset, topicname.Join(s.Name, t.Name))
}

// CheckReplay returns a *galgo.Error if a seek would make an ordered queue run jobs whose keys belong to other partitions.
func (c *Conn) CheckReplay(ctx context.Context, who schema.Actor, s dispatch.Source, from, to uint64) error {
	t := c.View().TopicOfQueue(s.Queue)
	if to >= from || !s.Queue.Own.Ordered || t == nil || !hasHashedKeys(t) {
		return nil
	}
	job, err := c.searchBacklog(ctx, who, t, []fetch.Jobs{{Partition: s.Partition, From: to, Below: from}})
	if job == nil {
		return err
	}
	return galgo.Errorf(galgo.CodeInvalidOffset, "the ordered queue %q cannot go back to job %d:%d, whose key belongs to another partition, and would run out of order; "+
		"seek to a time after the partitions or the hash have changed, or run the older jobs with a queue that is not ordered", s.Queue.Name, job.partition, job.offset)
}

type jobPlace struct {
	partition uint32
	offset    uint64
}

// searchBacklog returns nil if all keys agree with one of the hashes that the topic may still get. Otherwise it returns a job that
// disagrees with the hash of the newest keys.
func (c *Conn) searchBacklog(ctx context.Context, who schema.Actor, t *metadata.Topic, backlog []fetch.Jobs) (misplaced *jobPlace, _ error) {
	left, _ := t.Options.SettledHashes()
	for hash := c.fetcher.KeyHash(ctx, c.View(), t); !left.IsEmpty(); left &^= schema.OnlyKeyHash(hash) {
		hash = left.Choose(hash)
		job, err := c.searchUnder(ctx, who, t, hash, backlog)
		if job == nil {
			return nil, err
		}
		if misplaced == nil {
			misplaced = job
		}
	}
	return misplaced, nil
}

// searchUnder reads for as long as the request may take. The node remembers how far it has come, so retries reach any end.
func (c *Conn) searchUnder(ctx context.Context, who schema.Actor, t *metadata.Topic, hash galgo.KeyHash, backlog []fetch.Jobs) (*jobPlace, error) {
	for _, jobs := range backlog {
		var offset uint64
		var found, ended bool
		code := c.Retry(ctx, func() galgo.Code {
			for advanced := true; advanced && c.broker.clock.Now().Sub(c.waiter.Begun()) < await.RetryTimeout; {
				before := offset
				c.fetcher.Paced(ctx, who.User, func() { offset, found, ended = c.fetcher.FindMisplaced(ctx, t, hash, jobs) })
				if found || ended {
					return galgo.CodeOK
				}
				advanced = offset > before
			}
			return galgo.CodeTransientNotAccepted
		})
		switch {
		case found:
			return &jobPlace{jobs.Partition.ID, offset}, nil
		case code != galgo.CodeOK:
			return nil, galgo.Errorf(code, "the keys of an ordered queue's jobs are checked first, and that has reached offset %d of partition %d; try again, and it goes on from there",
				offset, jobs.Partition.ID)
		}
	}
	return nil, nil
}
