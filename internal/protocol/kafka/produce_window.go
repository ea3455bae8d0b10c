package kafka

import (
	"context"
	"runtime"
	"sync"
	"time"
	"weak"

	"golang.org/x/sync/semaphore"

	"galgo/internal/sys/clock"
)

// window limits the batches in flight to a partition to the depth of its prepare queue. Producers then wait instead of
// getting an error, which would cost them a backoff or, with acks=0, their records.
type window = semaphore.Weighted

// windows has a window only while something else refers to it, so an unused or deleted partition costs nothing for long.
type windows struct {
	depth int

	mu      sync.Mutex
	byGroup map[uint64]weak.Pointer[window]
}

func newWindows(depth int) *windows {
	return &windows{depth: depth, byGroup: map[uint64]weak.Pointer[window]{}}
}

// of returns the window of a partition.
func (all *windows) of(group uint64) *window {
	all.mu.Lock()
	defer all.mu.Unlock()
	w := all.byGroup[group].Value()
	if w == nil {
		w = semaphore.NewWeighted(int64(all.depth))
		all.byGroup[group] = weak.Make(w)
		runtime.AddCleanup(w, all.forget, group)
	}
	return w
}

func (all *windows) forget(group uint64) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.byGroup[group].Value() == nil { // The partition may have a new one.
		delete(all.byGroup, group)
	}
}

// enterWindow waits until the partition has room for the batch, at most for maxWait and until the request's deadline.
func (d *delivery) enterWindow(maxWait time.Duration) bool {
	return d.window.TryAcquire(1) || maxWait > 0 && d.awaitWindow(maxWait)
}

func (d *delivery) awaitWindow(maxWait time.Duration) bool {
	defer d.of.server.broker.Limits().Wait("kafka_partition_queue")()
	defer d.of.quotas.waits.Start().Stop()
	ctx, cancel := context.WithTimeout(d.of.beginWait(), maxWait)
	defer cancel()
	return d.window.Acquire(ctx, 1) == nil
}

func (d *delivery) leaveWindow() { d.window.Release(1) }

// waitingBatches holds the batches of a request whose windows were full. They take turns in waiting. If each waited for as long
// as it must, a partition without a quorum would use up the time of the request and of each retry, and starve those after it.
type waitingBatches struct {
	batches []parsedBatch
	groups  map[uint64]bool // of batches, so that no batch overtakes another of its partition
}

// offer submits a batch, or keeps a copy for the next round.
func (w *waitingBatches) offer(b *parsedBatch, maxWait time.Duration) {
	if (w.groups == nil || !w.groups[b.group]) && b.submit(maxWait) {
		return
	}
	if w.groups == nil {
		w.groups = map[uint64]bool{}
	}
	w.batches, w.groups[b.group] = append(w.batches, *b), true
}

// firstWait is the wait for a window in the first round. It doubles, because a batch that stops waiting loses its place.
const firstWait = 20 * time.Millisecond

// drain returns when all batches are submitted or refused, which is by the end of the request's timeout.
func (w *waitingBatches) drain(timeout time.Duration) {
	var backoff clock.Backoff
	for len(w.batches) > 0 {
		round, maxWait := w.batches, backoff.Next(firstWait, timeout)
		if len(w.groups) == 1 {
			maxWait = timeout
		}
		*w = waitingBatches{}
		for i := range round {
			w.offer(&round[i], maxWait)
		}
	}
}
