package admin

import (
	"cmp"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"strings"
	"time"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/api/position"
	"galgo/internal/broker"
	"galgo/internal/broker/dispatch"
	"galgo/internal/broker/fetch"
	"galgo/internal/metadata"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/queues"
	"galgo/internal/partition"
	"galgo/internal/partition/queue"
)

// queueCall is a call about a queue that the user may use.
type queueCall struct {
	Caller
	broker.Queue
}

// openQueue audits a refusal under the name of the action, if there is one.
func openQueue(c Caller, r adminapi.NamedQueue, op policy.ACLOperation, action string) (queueCall, error) {
	q, err := broker.FindQueue(c.Context(), c.Conn(), c.Session(), r.Topic, r.Name, op)
	if q.In.Topic != nil && (op == policy.ACLAlterConfigs || op == policy.ACLDelete) {
		code, _ := galgo.CodeOf(err)
		if err == nil || code == galgo.CodeUnauthorized {
			err = cmp.Or(c.View().AuthorizeQueueManager(c.Session().Actor, op, q.In.Topic, r.Name), err)
		}
	}
	if code, _ := galgo.CodeOf(err); code == galgo.CodeUnauthorized && action != "" {
		c.audit(action, code, auditedText("topic", r.Topic), auditedText("queue", r.Name))
	}
	return queueCall{c, q}, err
}

func (c queueCall) auditQueue(action string, err error, about ...slog.Attr) {
	code, _ := galgo.CodeOf(err)
	c.audit(action, code, append([]slog.Attr{slog.String("stream", c.In.Stream.Name), slog.String("topic", c.In.Topic.Name), slog.String("queue", c.Name)}, about...)...)
}

// apply returns the partitions in which a change has failed, or may have.
func (c queueCall) apply(changes []dispatch.Change) (failed []uint32) {
	c.Conn().Dispatch(c.Context(), c.Session().Actor).ApplyWithRetries(changes)
	for _, change := range changes {
		if change.Code != galgo.CodeOK {
			failed = append(failed, change.Source.Partition.ID)
		}
	}
	return failed
}

// millis saturates, so that the check of the settings refuses what would overflow.
func millis(ms int64) time.Duration {
	const most = math.MaxInt64 / int64(time.Millisecond)
	return time.Duration(min(max(ms, -most), most)) * time.Millisecond
}

func patchOf(r adminapi.QueuePatch) queues.Patch {
	p := queues.Patch{Attempts: r.Attempts, LeasedMax: r.LeasedMax, Uncommitted: r.Uncommitted, DeadLetterTopic: r.DeadLetterTopic}
	p.Controls = queues.Controls{Ordered: r.Ordered, DeadLetterStopsKey: r.DeadLetterStopsKey, Paused: r.Paused}
	if r.DeadLetterAgeMillis != nil {
		p.DeadLetterAge = new(millis(*r.DeadLetterAgeMillis))
	}
	if r.LeaseMillis != nil {
		p.Lease = new(millis(*r.LeaseMillis))
	}
	if r.BackoffMillis != nil {
		p.Backoff = new([]time.Duration)
		for _, ms := range *r.BackoffMillis {
			*p.Backoff = append(*p.Backoff, millis(ms))
		}
	}
	return p
}

var errLoginEnded = broker.ErrorOf(galgo.CodeUnauthenticated)

func createQueue(c Caller, r adminapi.QueueCreation) (none adminapi.QueueInfo, _ error) {
	who := c.identity()
	if who == nil {
		return none, errLoginEnded
	}
	e, err := broker.FindTopicNamed(c.Context(), c.Conn(), c.Session(), r.Topic)
	if err != nil {
		return none, err
	}
	d := queues.Definition{Name: r.Name, Start: queues.Start{Latest: r.AtEnd, Time: r.AtTime}, Patch: patchOf(r.QueuePatch)}
	create := c.Conn().CreateQueue
	if d.Ordered != nil && *d.Ordered {
		create = c.Conn().CreateOrderedQueue
	}
	_, err = create(c.Context(), who, e.Topic, d)
	if err != nil {
		return none, err
	}
	q, err := openQueue(c, r.NamedQueue, policy.ACLRead, "")
	if err != nil {
		return none, err
	}
	if failed := q.apply(q.ChangeAll()); len(failed) > 0 {
		return none, galgo.Errorf(galgo.CodeTransientNotCommitted, "queue %q is created, but %s; it starts there later", r.Name, unavailable(failed))
	}
	return q.describe(), nil
}

func updateQueue(c Caller, r adminapi.QueueUpdate) (none adminapi.QueueInfo, _ error) {
	who := c.identity()
	if who == nil {
		return none, errLoginEnded
	}
	q, err := openQueue(c, r.NamedQueue, policy.ACLAlterConfigs, "update queue")
	if err == nil {
		q.Queue.Queue, err = c.Conn().UpdateQueue(c.Context(), who, q.In.Topic, r.Name, patchOf(r.QueuePatch))
	}
	if err != nil {
		return none, err
	}
	return q.describe(), nil
}

func deleteQueue(c Caller, r adminapi.QueueDeletion) error {
	who := c.identity()
	if who == nil {
		return errLoginEnded
	}
	q, err := openQueue(c, r.NamedQueue, policy.ACLDelete, "delete queue")
	if err != nil {
		return err
	}
	partitions := describeSources(c, q.Sources)
	if !r.Force {
		switch info := q.report(partitions); {
		case info.Counts != nil && info.Counts.Dead > 0:
			return galgo.Errorf(metadata.GroupInUse, "queue %q has dead letters (%d); retry or discard them, or force the deletion", r.Name, info.Counts.Dead)
		case len(info.Unavailable) > 0:
			return galgo.Errorf(galgo.CodeTransientNotAccepted, "queue %q may have dead letters, because %s; try again, or force the deletion", r.Name, unavailable(info.Unavailable))
		}
	}
	used := slices.ContainsFunc(partitions, func(d *dispatch.Description) bool { return d == nil || d.IsUsed() })
	return c.Conn().DeleteQueue(c.Context(), who, q.In.Topic, r.Name, used)
}

func seekQueue(c Caller, r adminapi.QueueSeek) (result adminapi.QueueMoves, _ error) {
	const action = "seek queue"
	op := policy.ACLDelete
	if r.DryRun {
		op = policy.ACLRead
	}
	q, err := openQueue(c, r.NamedQueue, op, action)
	var fit broker.KeyFit
	if err == nil {
		result.Moves, fit, err = q.planSeek(r)
	}
	if err != nil || r.DryRun {
		return result, err
	}
	var changes []dispatch.Change
	for _, m := range result.Moves {
		changes = append(changes, dispatch.Change{Source: q.Sources[m.Partition], Steps: []queue.Step{fit.Seek(m.To)}})
	}
	if failed := q.apply(changes); len(failed) > 0 {
		reason := unavailable(failed)
		if slices.ContainsFunc(changes, func(c dispatch.Change) bool { return c.Code == partition.CodeKeysMoved }) {
			reason = "then a change of its topic's hash or partitions has begun"
		}
		err = galgo.Errorf(galgo.CodeTransientNotCommitted, "queue %q has moved in %d of %d partitions, but %s; seek there again", r.Name, len(changes)-len(failed), len(changes), reason)
	}
	q.auditQueue(action, err, slog.String("moves", describeMoves(result.Moves)), slog.Int("partitions", len(changes)))
	return result, err
}

// planSeek fails unless the queue can move in every chosen partition.
func (c queueCall) planSeek(r adminapi.QueueSeek) (_ []adminapi.QueueMove, none broker.KeyFit, _ error) {
	if !slices.Contains([]galgo.PollingKind{galgo.PollFirst, galgo.PollLast, galgo.PollFromOffset, galgo.PollFromTimestamp}, r.To.Kind) {
		return nil, none, galgo.Errorf(galgo.CodeInvalidCommand, "the seek of queue %q has no position; want the start, the end, an offset or a time", c.Name)
	}
	sources := c.Sources
	if len(r.Partitions) > 0 {
		sources = nil
	}
	for _, id := range slices.Compact(slices.Sorted(slices.Values(r.Partitions))) {
		source, err := c.Source(id)
		if err != nil {
			return nil, none, err
		}
		sources = append(sources, source)
	}
	moves := make([]adminapi.QueueMove, len(sources))
	for i, now := range describeSources(c.Caller, sources) {
		p := sources[i].Partition
		if now == nil {
			return nil, none, galgo.Errorf(galgo.CodeTransientNotAccepted, "queue %q has not moved, because %s; try again", c.Name, unavailable([]uint32{p.ID}))
		}
		moves[i] = adminapi.QueueMove{Partition: p.ID, From: now.StartOffset()}
	}
	ends := make([]uint64, len(moves))
	code := c.Conn().Fetcher().Overlap(c.Context(), len(moves), func(i int) (code galgo.Code) {
		moves[i].To, ends[i], code = c.locate(sources[i].Partition, r.To, position.Clock(r.Clock))
		return code
	})
	if code != galgo.CodeOK {
		return nil, none, broker.ErrorOf(code)
	}
	replayed := make([]fetch.Jobs, len(moves))
	for i, m := range moves {
		if r.To.Kind == galgo.PollFromOffset && r.To.Value > ends[i] {
			return nil, none, galgo.Errorf(galgo.CodeInvalidOffset, "queue %q cannot move to offset %d, because partition %d ends at %d", c.Name, r.To.Value, m.Partition, ends[i])
		}
		replayed[i] = fetch.Jobs{Partition: sources[i].Partition, From: m.To, Below: m.From}
		// Even a seek into the past skips delayed messages, because their offsets say when they were sent.
		if m.From < m.To && !r.Force && !r.DryRun {
			return nil, none, galgo.Errorf(metadata.GroupInUse, "queue %q has not moved, because it would skip unfinished messages, which may be delayed ones, from offset %d of partition %d on; seek to that offset, or force the seek", c.Name, m.From, m.Partition)
		}
	}
	fit, err := c.Conn().CheckReplay(c.Context(), c.Session().Actor, c.Queue.Queue, replayed)
	if err == nil && !r.DryRun {
		err = c.Conn().SettleBacklog(c.Context(), fit)
	}
	return moves, fit, err
}

func (c queueCall) locate(p *metadata.Partition, to galgo.PollingStrategy, clock position.Clock) (offset, end uint64, failure galgo.Code) {
	f := c.Conn().Fetcher()
	find := func() {
		spot, span, code := f.Locate(c.Context(), p, to, clock)
		if code == galgo.CodeOK && to.Kind == galgo.PollLast && to.Value > 0 {
			spot.Offset, _, code = f.CountBack(c.Context(), p, span, span.End, to.Value)
		}
		offset, end, failure = spot.Offset, span.End, code
	}
	f.Paced(c.Context(), c.Session().Actor.User, func() { f.WithRemains(find) }) // Among them are the queue's own jobs.
	return offset, end, failure
}

func describeMoves(moves []adminapi.QueueMove) string {
	var list []string
	for _, m := range moves[:min(len(moves), auditedPartitionsMax)] {
		list = append(list, fmt.Sprintf("%d:%d>%d", m.Partition, m.From, m.To))
	}
	return strings.Join(list, " ")
}

// unavailable returns a clause for an error.
func unavailable(partitions []uint32) string {
	if len(partitions) == 1 {
		return fmt.Sprintf("partition %d is unavailable", partitions[0])
	}
	return fmt.Sprintf("%d partitions are unavailable, such as %d", len(partitions), partitions[0])
}
