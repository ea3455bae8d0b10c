package client

import (
	"context"
	"sync/atomic"
	"time"

	"galgo"
	"galgo/internal/api/adminapi"
	clocks "galgo/internal/api/position"
)

// Queue is a way to read a topic in which any number of workers lease single messages. [Queue.Work] is all that most
// programs need. Its methods are safe for concurrent use.
type Queue struct {
	c     *Client
	named adminapi.NamedQueue
	// topicByID is nil except in a worker. From the first response on, it has a name of the topic that outlasts a rename.
	topicByID *atomic.Pointer[string]
}

// Queue names a queue of a topic, which has its full name, such as "shop.orders". It makes no call.
func (c *Client) Queue(topic, name string) Queue {
	return Queue{c: c, named: adminapi.NamedQueue{Topic: topic, Name: name}}
}

// askQueue checks the name first, because JSON would replace bytes that are not UTF-8.
func askQueue[T, Request, Response any](ctx context.Context, q Queue, verb string, row adminapi.Typed[Request, Response], request Request) (none T, _ error) {
	call := describe(verb, q.named.Name)
	if err := checkName(call, q.named.Name); err != nil {
		return none, err
	}
	return ask[T](ctx, q.c, call, row, request)
}

// QueueOptions has settings of a queue. One that is nil keeps its value, or in a new queue has its default.
type QueueOptions struct {
	// Lease is how long a worker has a message unless it renews; by default 30 s.
	Lease *time.Duration
	// Attempts is the number of deliveries after which a message is a dead letter; by default 5, and 0 for no limit.
	Attempts *uint32
	// Backoff is the delay after the first failed attempt, the second, and so on. The last one repeats.
	Backoff []time.Duration
	// LeasedMax limits the messages of a partition that are leased at once.
	LeasedMax *uint32
	// Uncommitted also delivers the messages of open and aborted transactions.
	Uncommitted *bool
	// DeadLetterTopic is the full name of a topic to which dead letters move. If it is empty, they stay in the queue.
	DeadLetterTopic *string
	// Ordered lets one message of each key be in progress, in the order of their offsets. Only [Queue.Create] can choose it.
	Ordered *bool
	// DeadLetterStopsKey makes the later messages of a key in an ordered queue wait until its dead letter is retried or discarded.
	DeadLetterStopsKey *bool
	// DeadLetterAge is the time after which a dead letter is discarded, 0 for never, or [AgeOfTopic].
	DeadLetterAge *time.Duration
	// Paused gives workers no more messages. They finish those that they have.
	Paused *bool
}

// AgeOfTopic is the [QueueOptions.DeadLetterAge] that follows the topic's retention.ms. It is the default of a share group.
const AgeOfTopic = -2 * time.Millisecond

func (q Queue) update(o QueueOptions) adminapi.QueueUpdate {
	p := adminapi.QueuePatch{Attempts: o.Attempts, LeasedMax: o.LeasedMax, Uncommitted: o.Uncommitted, DeadLetterTopic: o.DeadLetterTopic}
	p.Ordered, p.DeadLetterStopsKey, p.Paused = o.Ordered, o.DeadLetterStopsKey, o.Paused
	if o.DeadLetterAge != nil {
		p.DeadLetterAgeMillis = new(o.DeadLetterAge.Milliseconds())
	}
	if o.Lease != nil {
		p.LeaseMillis = new(o.Lease.Milliseconds())
	}
	if o.Backoff != nil {
		p.BackoffMillis = &[]int64{}
	}
	for _, d := range o.Backoff {
		*p.BackoffMillis = append(*p.BackoffMillis, d.Milliseconds())
	}
	return adminapi.QueueUpdate{NamedQueue: q.named, QueuePatch: p}
}

// Create creates the queue at [Beginning], [End] or [AtTime]. If it exists, the error has CodeConsumerGroupNameAlreadyExists.
// A queue with the default settings needs no Create: its first worker creates it at the beginning.
func (q Queue) Create(ctx context.Context, start Position, o QueueOptions) (QueueInfo, error) {
	r := adminapi.QueueCreation{QueueUpdate: q.update(o), AtEnd: start == End(), AtTime: start.value}
	if start.kind > atBeginning && start.kind != atTime && !r.AtEnd {
		return QueueInfo{}, badOption("a new queue starts at the beginning, at the end or at a time of the server; seek it for another position")
	}
	return askQueue[QueueInfo](ctx, q, "create queue", adminapi.CreateQueue, r)
}

// Update changes settings. Leases and delays that have begun keep their times.
func (q Queue) Update(ctx context.Context, o QueueOptions) (QueueInfo, error) {
	return askQueue[QueueInfo](ctx, q, "update queue", adminapi.UpdateQueue, q.update(o))
}

// Describe returns the settings and counts. If there is no such queue, the error has CodeConsumerGroupNameNotFound.
func (q Queue) Describe(ctx context.Context) (QueueInfo, error) {
	return askQueue[QueueInfo](ctx, q, "get queue", adminapi.GetQueue, q.named)
}

// Delete deletes the queue; its messages stay in the topic. Without force it refuses a queue that has dead letters.
func (q Queue) Delete(ctx context.Context, force bool) error {
	_, err := askQueue[adminapi.None](ctx, q, "delete queue", adminapi.DeleteQueue, adminapi.QueueDeletion{NamedQueue: q.named, Force: force})
	return err
}

// Queues lists the queues of a topic that the user may see, or those of all topics if the name is empty.
func (a Admin) Queues(ctx context.Context, topic string) ([]QueueInfo, error) {
	r := adminapi.QueuesRequest{Topic: topic}
	all, err := pages(ctx, a.c, "list queues", adminapi.ListQueues, &r, &r.PageRequest)
	return all.Queues, err
}

// QueueSeek says where [Queue.Seek] moves a queue.
type QueueSeek struct {
	To         Position
	Partitions []uint32 // none means all
	DryRun     bool     // only returns the moves
	Force      bool     // also skips unfinished messages, which is otherwise refused
}

// Seek makes the queue deliver all messages from a position on again, and finishes the earlier ones unless they are dead
// letters. Workers lose their leases.
func (q Queue) Seek(ctx context.Context, s QueueSeek) ([]QueueMove, error) {
	r := adminapi.QueueSeek{NamedQueue: q.named, Partitions: s.Partitions, DryRun: s.DryRun, Force: s.Force}
	switch s.To.kind {
	case atBeginning, atTime:
		r.To = s.To.strategy()
	case atRecordTime:
		r.To, r.Clock = galgo.FromTimestamp(s.To.value), string(clocks.ProducerClock)
	case atOffset:
		r.To = galgo.FromOffset(s.To.value)
	case beforeEnd:
		r.To = galgo.PollingStrategy{Kind: galgo.PollLast, Value: s.To.value}
	default:
		return nil, badOption("the seek has no position; set To")
	}
	result, err := askQueue[struct{ Partitions []QueueMove }](ctx, q, "seek queue", adminapi.SeekQueue, r)
	return result.Partitions, err
}

// DeliverAfter is [galgo.DeliverAt] for a delay from now, by the clock of this machine.
func DeliverAfter(delay time.Duration) galgo.RecordHeader {
	return galgo.DeliverAt(time.Now().Add(delay))
}
