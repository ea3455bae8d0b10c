package broker

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/broker/audit"
	"galgo/internal/broker/authn"
	"galgo/internal/broker/await"
	"galgo/internal/broker/fetch"
	"galgo/internal/metadata"
	"galgo/internal/metadata/queues"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition/queue"
)

// Sends are checked while a topic has an ordered queue. A new queue and a seek back also take on older messages, whose keys may
// have later jobs in other partitions, which would not wait for them. So those messages are read first, all of them.

// KeyFit has the hashes with which all keys of a backlog agree. The zero value says nothing.
type KeyFit struct {
	topic  *metadata.Topic
	hashes schema.KeyHashes
}

// Seek returns the step that moves the queue to an offset, unless its topic has been fenced since the check.
func (f KeyFit) Seek(to uint64) queue.Step {
	if f.topic == nil {
		return queue.GuardedSeek(to, 0)
	}
	return queue.GuardedSeek(to, f.topic.Options.KeyMoves().Fences+1)
}

// orderedQueueTries allows for other changes of the topic, as when several workers create their queue at once.
const orderedQueueTries = 3

// CreateOrderedQueue is CreateQueue, but refuses a user who may not restrict the topic, and a queue that would begin with jobs whose
// keys agree with no one hash.
func (c *Conn) CreateOrderedQueue(ctx context.Context, who *authn.Identity, t *metadata.Topic, d queues.Definition) (*queues.Queue, error) {
	for try := 1; ; try++ {
		err := c.tryOrderedQueue(ctx, who, t, d)
		if try == orderedQueueTries || err != metadata.ErrBacklogOutdated && err != error(errNoFence) {
			return c.createdQueue(ctx, who, t, d.Name, err)
		}
	}
}

func (c *Conn) tryOrderedQueue(ctx context.Context, who *authn.Identity, t *metadata.Topic, d queues.Definition) (err error) {
	if !c.Refresh(ctx) {
		return ErrorOf(galgo.CodeTransientNotAccepted)
	}
	view, change := c.View(), queues.Change{Action: queues.Create, Stream: t.Stream, Topic: t.ID, TopicCreatedAt: t.CreatedAt, Definition: d}
	fences := &keyFences{ctx: ctx, conn: c, session: &Session{Actor: who.Actor}}
	defer fences.lift()
	backlog := new(queues.Backlog) // It fits no topic.
	e, _ := entryOf(view, t.Stream, t.ID)
	switch {
	case view.CheckQueueChange(who.Actor, &change) != nil: // alterQueue reports it, so a user without the permission learns nothing about keys.
	case !view.Allows(who.Actor, metadata.RuleConfigureTopic, t.Stream, t.ID):
		action, about := audit.DescribeQueueChange(view, change)
		c.Audit(who.Actor, action, galgo.CodeUnauthorized, about...)
		return galgo.Errorf(galgo.CodeUnauthorized, "an ordered queue of topic %q restricts its producers and its partitions, so it needs the role admin on the topic, or manage_topic", e.FullName())
	case e.Topic.Options.KeyMoves().Step != schema.NotMoving:
		c.awaitKeyMove(ctx, e.Topic)
		return metadata.ErrBacklogOutdated
	default:
		backlog, err = c.checkBacklog(fences, e, &d)
	}
	if err != nil {
		return err
	}
	if view.Level().Has(schema.SettledKeys) {
		change.Backlog = backlog
	}
	return alterQueue(ctx, c, who, t, change)
}

// checkBacklog reads the messages that a new ordered queue takes on. A topic that checks no keys yet is closed for the last of them.
func (c *Conn) checkBacklog(f *keyFences, e Entry, d *queues.Definition) (*queues.Backlog, error) {
	backlog, err := c.readBacklog(f.ctx, f.session.Actor, e, d)
	view := c.View()
	if err != nil || !view.Level().Has(schema.SettledKeys) || !view.QueueNeedsFence(e.Topic) {
		return backlog, err
	}
	if !f.passBarriers(e.Topic) { // The producers of the other partitions would be held for nothing.
		return nil, galgo.Errorf(galgo.CodeTransientNotAccepted, "the ordered queue %q is not created, because a partition of topic %q is unavailable; try again, and see galgo cluster status", d.Name, e.FullName())
	}
	e.Topic, err = f.close(e.Topic)
	if err != nil {
		return nil, err
	}
	return c.readBacklog(f.ctx, f.session.Actor, e, d)
}

// readBacklog goes on where the last call for the topic has stopped.
func (c *Conn) readBacklog(ctx context.Context, who schema.Actor, e Entry, d *queues.Definition) (*queues.Backlog, error) {
	view, t, since := c.View(), e.Topic, d.Start.Time
	found := &queues.Backlog{Partitions: t.Partitions, Fences: t.Options.KeyMoves().Fences, Hashes: schema.AllKeyHashes}
	if !hasHashedKeys(t) || d.Start.Latest && t.Options.KeyMoves().Step != schema.MoveFenced {
		return found, nil
	}
	if d.Start.Latest { // The queue begins at the time of its op, and the clock of a partition may be ahead of that.
		since = view.Timestamp()
	}
	jobs, err := c.backlogSince(ctx, view, t, since)
	if err != nil {
		return nil, err
	}
	fit, job, err := c.searchBacklog(ctx, who, t, jobs)
	if job == nil {
		found.Hashes = fit.hashes
		return found, err
	}
	return nil, galgo.Errorf(galgo.CodeInvalidOffset, "the ordered queue %q is not created, because %v, so jobs would run out of order; "+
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

var errSeekOutdated error = galgo.Errorf(galgo.CodeTransientNotAccepted, "the ordered queue has not moved, because the hash or the partitions of its topic were being changed while the keys of its jobs were checked; try again")

// CheckReplay returns a *galgo.Error if a seek would make an ordered queue run jobs whose keys belong to other partitions. The jobs
// of each move go from its target to below the present start. The seek must come from KeyFit.Seek.
func (c *Conn) CheckReplay(ctx context.Context, who schema.Actor, q *queues.Queue, moves []fetch.Jobs) (none KeyFit, _ error) {
	t := c.View().TopicOfQueue(q)
	switch {
	case !q.Own.Ordered || t == nil:
		return none, nil
	case t.Options.KeyMoves().Step == schema.MoveFenced: // The change may have asked for unfinished jobs already.
		c.awaitKeyMove(ctx, t)
		return none, errSeekOutdated
	case !hasHashedKeys(t):
		return KeyFit{t, schema.AllKeyHashes}, nil
	}
	fit, job, err := c.searchBacklog(ctx, who, t, slices.DeleteFunc(moves, func(m fetch.Jobs) bool { return m.From >= m.Below }))
	if job == nil {
		return fit, err
	}
	return none, galgo.Errorf(galgo.CodeInvalidOffset, "the ordered queue %q cannot go back, because %v, so jobs would run out of order; "+
		"seek to a time after %s, or run the older jobs with a queue that is not ordered", q.Name, job, job.safeAfter())
}

// SettleBacklog makes later sends agree with the backlog that a seek is about to take on. The first of them would settle the hash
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
	now, exists := c.present(t)
	if !exists {
		return ErrorOf(galgo.CodeTopicIDNotFound)
	}
	settled, _ := now.Options.SettledHashes()
	if now.Partitions != t.Partitions || settled&^fit.hashes != 0 {
		return errSeekOutdated
	}
	return nil
}

// strayJob is a job that could be overtaken by a later one of its key in another partition.
type strayJob struct {
	partition uint32
	offset    uint64
	hidden    bool
	copied    bool   // see fetch.IsStrayCopy
	movedAt   uint64 // see fetch.JobKeys
}

func (j *strayJob) String() string {
	if j.copied {
		return fmt.Sprintf("message %d:%d is a dead letter whose key one of Iggy's SDKs may have hashed for another number of partitions, and not sent", j.partition, j.offset)
	}
	if j.movedAt != 0 {
		return fmt.Sprintf("message %d:%d is older than the topic's number of partitions, and one of Iggy's SDKs may have hashed its key and not sent it", j.partition, j.offset)
	}
	if j.hidden {
		return fmt.Sprintf("message %d:%d may be from one of Iggy's SDKs, which hash a key their own way and do not send it, while the topic's other keys have another hash", j.partition, j.offset)
	}
	return fmt.Sprintf("the key of message %d:%d belongs to another partition", j.partition, j.offset)
}

// safeAfter names the time after which a backlog has no such job.
func (j *strayJob) safeAfter() string {
	if j.movedAt != 0 {
		return time.UnixMicro(int64(j.movedAt)).UTC().Format(time.RFC3339Nano)
	}
	if j.hidden || j.copied {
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
			return backlogKeys{misplaced: &strayJob{partition: jobs.Partition.ID, offset: keys.Offset, copied: keys.StrayCopy, movedAt: keys.MovedAt}}, nil
		case code != galgo.CodeOK:
			return all, galgo.Errorf(code, "the keys of an ordered queue's jobs are checked first, and that has reached offset %d of partition %d; try again, and it goes on from there",
				keys.Offset, jobs.Partition.ID)
		case keys.Hidden:
			all.hidden = &strayJob{partition: jobs.Partition.ID, offset: keys.HiddenAt, hidden: true}
		}
	}
	return all, nil
}
