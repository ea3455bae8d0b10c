//go:build linux

package test

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"galgo"
	"galgo/client"
)

// The number of a job, modulo jobKinds, says what happens to it. All other jobs are accepted at once.
const (
	jobDelayed  = 1 + iota // is due after 10 s
	jobDistant             // is due after the trial
	jobReleased            // fails its first attempt
	jobRejected

	jobKinds = 10
)

func jobHeaders(number int) []kgo.RecordHeader {
	delay, ok := map[int]time.Duration{jobDelayed: 10 * time.Second, jobDistant: 1000 * time.Hour}[number%jobKinds]
	if !ok {
		return nil
	}
	return []kgo.RecordHeader{{Key: galgo.HeaderDeliverAt, Value: client.DeliverAfter(delay).Value}}
}

// agedQueue checks the deliveries of a queue. The offset of each job is its number.
type agedQueue struct {
	c       *agedChaos
	jobs    *ledger
	name    string
	ordered bool

	ctx     context.Context // of its workers, which outlast the writer
	stop    context.CancelFunc
	workers sync.WaitGroup

	mu       sync.Mutex
	attempts map[[3]int]bool // partition, number and attempt
	decided  map[[2]int]bool // accepted or rejected
}

// useQueues has galgo's workers and a share group do the same jobs, each in a queue of their own, and together in an ordered one.
func (c *agedChaos) useQueues() {
	jobs := c.newLedger("app.jobs", "--key-hash custom") // The writer sends each key to every partition.
	own, shared, ordered := c.newQueue(jobs, "app.workers", false), c.newQueue(jobs, "app.sharers", false), c.newQueue(jobs, "app.ordered", true)
	for range 2 {
		own.workWithGo(c.dial())
		shared.workWithFranz()
	}
	ordered.workWithGo(c.dial())
	ordered.workWithFranz()
	c.writeWithFranz(jobs, jobHeaders)
	c.afterStep = append(c.afterStep, func() {
		goal := jobs.goal(0)
		c.await("the queues go on", agedPatience, func() string { return own.behind(goal) + shared.behind(goal) + ordered.behind(goal) })
	})
}

// newQueue sets no limit on attempts, so that only rejected jobs die.
func (c *agedChaos) newQueue(jobs *ledger, name string, ordered bool) *agedQueue {
	q := &agedQueue{c: c, jobs: jobs, name: name, ordered: ordered, attempts: map[[3]int]bool{}, decided: map[[2]int]bool{}}
	q.ctx, q.stop = context.WithCancel(c.clients.done)
	c.t.Cleanup(q.dismiss)
	k := c.dialNodes()
	defer k.Close()
	o := client.QueueOptions{Attempts: new(uint32(0)), Backoff: []time.Duration{2 * time.Second}}
	if ordered { // A backoff holds up its key, which must keep up with the writer.
		o.Ordered, o.Backoff = &ordered, []time.Duration{100 * time.Millisecond}
	}
	_, err := k.Queue(jobs.topic, name).Create(q.ctx, client.Beginning(), o)
	c.must(err)
	c.queues = append(c.queues, q)
	return q
}

func (q *agedQueue) dismiss() {
	q.stop()
	q.workers.Wait()
}

var errJob = errors.New("the job fails")

func (q *agedQueue) workWithGo(k *client.Client) {
	log := q.c.logger("workers")
	cfg := client.WorkerConfig{Concurrency: 4, OnError: func(err error) { log.Print(err) }}
	results := map[kgo.AckStatus]error{kgo.AckRelease: errJob, kgo.AckReject: client.Reject(errJob)}
	q.workers.Go(func() {
		err := k.Queue(q.jobs.topic, q.name).Work(q.ctx, cfg, func(_ context.Context, d *client.Delivery) error {
			for _, h := range d.Headers {
				q.checkDue(h.Name, h.Value)
			}
			return results[q.decide(int(d.Partition), int(d.Offset), int(d.Attempt), d.Value)]
		})
		q.jobs.fail(q.ctx, "a worker of %s ends: %v", q.name, err)
	})
}

func (q *agedQueue) workWithFranz() {
	k := q.c.franz("franz-share", agedUser, kgo.ShareGroup(q.name), kgo.ConsumeTopics(q.jobs.topic))
	q.workers.Go(func() {
		defer k.Close()
		for q.ctx.Err() == nil {
			for r := range k.PollFetches(q.ctx).RecordsAll() {
				for _, h := range r.Headers {
					q.checkDue(h.Key, h.Value)
				}
				r.Ack(q.decide(int(r.Partition), int(r.Offset), int(r.DeliveryCount()), r.Value))
			}
		}
	})
}

func (q *agedQueue) checkDue(header string, value []byte) {
	if due, err := time.Parse(time.RFC3339Nano, string(value)); header == galgo.HeaderDeliverAt && (err != nil || time.Now().Before(due)) {
		q.jobs.fail(q.ctx, "%s delivers a job that is due at %s", q.name, value)
	}
}

// decide checks a delivery. A job may come again after a lost acknowledgement, but each attempt has only one worker.
func (q *agedQueue) decide(partition, number, attempt int, value []byte) kgo.AckStatus {
	q.mu.Lock()
	defer q.mu.Unlock()
	key := [3]int{partition, number, attempt}
	if q.attempts[key] || string(value) != strconv.Itoa(number) {
		q.jobs.fail(q.ctx, "%s delivers %q for partition, offset and attempt %v; delivered before: %v", q.name, value, key, q.attempts[key])
	}
	hasTime := func(n int) bool { return n%jobKinds == jobDelayed || n%jobKinds == jobDistant }
	if ahead := number - ledgerKeys; q.ordered && ahead >= 0 && !hasTime(ahead) && !q.decided[[2]int{partition, ahead}] {
		q.jobs.fail(q.ctx, "%s delivers job %d of partition %d before job %d of its key has ended", q.name, number, partition, ahead)
	}
	if q.attempts[key] = true; number%jobKinds == jobReleased && attempt == 1 {
		return kgo.AckRelease
	}
	if q.decided[[2]int{partition, number}] = true; number%jobKinds == jobRejected {
		return kgo.AckReject
	}
	return kgo.AckAccept
}

func (q *agedQueue) behind(goal ledgerCounts) string {
	q.mu.Lock()
	defer q.mu.Unlock()
	for p, end := range goal {
		for n := range end {
			if !q.decided[[2]int{p, n}] && n%jobKinds != jobDistant {
				return fmt.Sprintf("%s has not done job %d of partition %d\n", q.name, n, p)
			}
		}
	}
	return ""
}

// finish waits until only distant jobs and dead letters are left. The writer has ended, but its last sends may still arrive.
func (q *agedQueue) finish() {
	q.awaitCounts()
	q.dismiss()
}

func (q *agedQueue) awaitCounts() (dead int) {
	k := q.c.dialNodes()
	defer k.Close()
	q.c.await(q.name+" has counted each job once", agedPatience, func() string {
		topic, topicErr := k.Topic(q.c.t.Context(), agedStream, galgo.NamedID("jobs"))
		info, err := k.Queue(q.jobs.topic, q.name).Describe(q.c.t.Context())
		if err = errors.Join(topicErr, err); err != nil || len(info.Unavailable) > 0 {
			return fmt.Sprint(err, info.Unavailable)
		}
		var stored ledgerCounts
		want := client.QueueCounts{Failed: info.Counts.Failed, Died: info.Counts.Died}
		for _, p := range topic.Partitions {
			stored[p.ID] = int(p.MessagesCount)
			for n := range stored[p.ID] {
				switch n % jobKinds {
				case jobDistant:
					want.Delayed++
				case jobRejected:
					want.Dead++
				default:
					want.Accepted++
				}
			}
		}
		if dead = int(want.Dead); *info.Counts != want {
			return fmt.Sprintf("it has %+v, want %+v", *info.Counts, want)
		}
		return q.behind(stored)
	})
	return dead
}

// verifyRestored retries the dead letters of a restored queue, which must then deliver them and nothing else.
func (q *agedQueue) verifyRestored() {
	dead, k := q.awaitCounts(), q.c.dialNodes()
	defer k.Close()
	ctx, cancel := context.WithTimeout(q.c.t.Context(), agedPatience)
	defer cancel()
	restored, seen := k.Queue(q.jobs.topic, q.name), map[[2]uint64]bool{}
	_, err := restored.RetryAll(ctx)
	q.c.must(err)
	q.c.must(restored.Work(ctx, client.WorkerConfig{Limit: dead}, func(_ context.Context, d *client.Delivery) error {
		if d.Offset%jobKinds == jobRejected && string(d.Value) == fmt.Sprint(d.Offset) {
			seen[[2]uint64{uint64(d.Partition), d.Offset}] = true
		}
		return nil
	}))
	if len(seen) != dead {
		q.c.t.Fatalf("the restored queue %s delivers %d of its %d dead letters", q.name, len(seen), dead)
	}
}
