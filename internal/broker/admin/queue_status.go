package admin

import (
	"context"
	"galgo/internal/partition/queue"
	"sync/atomic"
	"time"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/api/position"
	"galgo/internal/broker"
	"galgo/internal/broker/dispatch"
	"galgo/internal/metadata/policy"
	"galgo/internal/sys/clock"
)

const (
	// A partition counts as unavailable if it does not respond within statusTimeout. So many are asked at a time.
	statusTimeout     = 3 * time.Second
	statusRequestsMax = 256
	// listedPartitionsMax ends a page of queues early.
	listedPartitionsMax = 4 * statusRequestsMax
)

// askSources calls ask concurrently for the numbers below n, and again after a retriable code.
func askSources(c Caller, n int, ask func(d dispatch.Caller, i int) galgo.Code) {
	var tasks clock.Tasks
	var next atomic.Int64
	timers := c.Options().Clock
	c.Flush()
	for range min(n, statusRequestsMax) {
		conn := c.Conn().Fork("")
		tasks.Go(timers, func() {
			for i := int(next.Add(1)) - 1; i < n; i = int(next.Add(1)) - 1 {
				ctx, cancel := context.WithCancel(c.Context())
				timer := timers.AfterFunc(statusTimeout, cancel)
				conn.Begin()
				conn.Retry(ctx, func() galgo.Code { return ask(conn.Dispatch(ctx, c.Session().Actor), i) })
				timer.Stop()
				cancel()
			}
		})
	}
	tasks.Wait(timers)
}

// describeSources has nil for those that are unavailable.
func describeSources(c Caller, sources []dispatch.Source) []*dispatch.Description {
	all := make([]*dispatch.Description, len(sources))
	askSources(c, len(sources), func(d dispatch.Caller, i int) galgo.Code {
		description, code := d.Describe(sources[i])
		if code == galgo.CodeOK {
			all[i] = &description
		}
		return code
	})
	return all
}

func (c queueCall) describe() adminapi.QueueInfo {
	return c.report(describeSources(c.Caller, c.Sources))
}

func (c queueCall) report(partitions []*dispatch.Description) adminapi.QueueInfo {
	s, now := c.Conn().View().QueueSettings(c.Queue.Queue), c.Options().Clock.Now()
	info := adminapi.QueueInfo{Topic: c.In.FullName(), Name: c.Name, CreatedAt: adminapi.TimeOf(c.CreatedAt), ShareGroup: c.ShareGroup}
	info.Compacted = c.In.Topic.Options.Configs.Compacted()
	info.Settings = adminapi.QueueSettings{
		LeaseMillis: s.Lease.Milliseconds(), Attempts: s.Attempts, BackoffMillis: []int64{}, LeasedMax: s.LeasedMax, Uncommitted: s.Uncommitted, DeadLetterTopic: s.DeadLetterTopic,
		Ordered: s.Ordered, DeadLetterStopsKey: s.DeadLetterStopsKey, DeadLetterAgeMillis: int64(c.Conn().View().DeadLetterAge(c.Queue.Queue)), Paused: s.Paused,
	}
	for _, d := range s.Backoff {
		info.Settings.BackoffMillis = append(info.Settings.BackoffMillis, d.Milliseconds())
	}
	sum := new(adminapi.QueueCounts)
	for i, d := range partitions {
		p := adminapi.QueuePartition{Partition: c.Sources[i].Partition.ID, Unavailable: d == nil}
		if d == nil {
			info.Unavailable = append(info.Unavailable, p.Partition)
		} else {
			p.Counts, p.Offset = new(adminapi.QueueCounts), new(d.StartOffset())
			addCounts(p.Counts, d, now)
			addCounts(sum, d, now)
		}
		info.Partitions = append(info.Partitions, p)
	}
	if len(info.Unavailable) < max(len(partitions), 1) {
		info.Counts = sum
	}
	return info
}

func addCounts(n *adminapi.QueueCounts, d *dispatch.Description, now time.Time) {
	n.Ready, n.Leased, n.Delayed, n.Dead = n.Ready+d.Ready, n.Leased+d.Leased, n.Delayed+d.Delayed, n.Dead+d.Dead
	n.Waiting, n.Moved = n.Waiting+d.Waiting, n.Moved+d.Messages[queue.Exported]
	n.Accepted, n.Failed, n.Died = n.Accepted+d.Accepted, n.Failed+d.Failed, n.Died+d.Died
	n.Vanished, n.Removed, n.Full = n.Vanished+d.Vanished, n.Removed+d.Removed, n.Full || d.IsStopped()
	if !d.Oldest.IsZero() {
		n.OldestSeconds = max(n.OldestSeconds, position.Age(uint64(d.Oldest.UnixMicro()), now))
	}
	if at := adminapi.TimeOf(d.RemovedAt * 1000); d.Removed > 0 && (n.RemovedAt == nil || at.After(n.RemovedAt.Time)) {
		n.RemovedAt = &at
	}
}

func getQueue(c Caller, r adminapi.NamedQueue) (adminapi.QueueInfo, error) {
	q, err := openQueue(c, r, policy.ACLDescribe, "")
	if err != nil {
		return adminapi.QueueInfo{}, err
	}
	return q.describe(), nil
}

func listQueues(c Caller, r adminapi.QueuesRequest) (page adminapi.QueuePage, _ error) {
	view, matches := c.View(), r.Matcher()
	candidates := view.Queues().All()
	if r.Topic != "" {
		e, err := broker.FindTopicNamed(c.Context(), c.Conn(), c.Session(), r.Topic)
		if err != nil {
			return page, err
		}
		candidates = view.Queues().OfTopic(e.Topic.Stream, e.Topic.ID)
	}
	var rows []broker.Queue
	for q := range candidates {
		e, code := broker.FindTopic(view, c.Session(), galgo.NumericID(q.Stream), galgo.NumericID(q.Topic))
		if code == galgo.CodeOK && view.AllowsQueue(c.Session().Actor, policy.ACLDescribe, e.Topic, q.Name) && matches(e.FullName(), q.Name) {
			rows = append(rows, broker.Queue{Queue: q, In: e})
		}
	}
	key := func(q broker.Queue) adminapi.Cursor { return adminapi.Cursor(q.In.FullName() + "\x00" + q.Name) }
	rows, page.Next = adminapi.PageOf(rows, key, r.PageRequest)
	var sources []dispatch.Source
	for i := range rows {
		if len(sources) >= listedPartitionsMax {
			rows, page.Next = rows[:i], key(rows[i-1])
			break
		}
		rows[i].Sources = dispatch.SourcesOf(view, rows[i].In.Topic, rows[i].Queue)
		sources = append(sources, rows[i].Sources...)
	}
	described := describeSources(c, sources)
	page.Queues = make([]adminapi.QueueInfo, len(rows))
	for i, q := range rows {
		page.Queues[i] = queueCall{c, q}.report(described[:len(q.Sources)])
		page.Queues[i].Partitions, described = nil, described[len(q.Sources):]
	}
	return page, nil
}
