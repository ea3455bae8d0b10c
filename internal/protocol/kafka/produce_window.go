package kafka

import (
	"sync"
	"time"

	"galgo/internal/sys/clock"
)

// window limits the batches in flight to a partition to the depth of its prepare queue. Producers then wait instead of
// getting an error, which would cost them a backoff or, with acks=0, their records.
type window struct {
	slots chan struct{}
	group uint64
	users int // the batches that have a slot or wait for one; guarded by windows.mu
}

// windows has a window only while it is in use, so an idle or deleted partition costs nothing.
type windows struct {
	mu      sync.Mutex
	byGroup map[uint64]*window
	unused  sync.Pool
}

func newWindows(depth int) *windows {
	return &windows{byGroup: map[uint64]*window{}, unused: sync.Pool{New: func() any { return &window{slots: make(chan struct{}, depth)} }}}
}

// retain returns the window of a partition, which is valid until release.
func (all *windows) retain(group uint64) *window {
	all.mu.Lock()
	defer all.mu.Unlock()
	w := all.byGroup[group]
	if w == nil {
		w = all.unused.Get().(*window)
		w.group, all.byGroup[group] = group, w
	}
	w.users++
	return w
}

func (all *windows) release(w *window) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if w.users--; w.users == 0 {
		delete(all.byGroup, w.group)
		all.unused.Put(w)
	}
}

// enterWindow waits until the partition has room for the batch, at most for maxWait and until the request's deadline.
func (d *delivery) enterWindow(maxWait time.Duration) bool {
	d.window = d.of.server.data.windows.retain(d.group)
	select {
	case d.window.slots <- struct{}{}:
		return true
	default:
	}
	if maxWait > 0 {
		defer d.of.server.broker.Limits().Wait("kafka_partition_queue")()
		defer d.of.quotas.waits.Start().Stop()
		select {
		case d.window.slots <- struct{}{}:
			return true
		case <-time.After(maxWait):
		case <-d.of.untilDeadline().Done():
		}
	}
	d.of.server.data.windows.release(d.window)
	return false
}

func (d *delivery) leaveWindow() {
	<-d.window.slots
	d.of.server.data.windows.release(d.window)
}

// waitingBatches holds the batches of a request whose windows were full. They take turns in waiting. If each waited for as long
// as it must, a partition without a quorum would use up the time of the request and of each retry, and starve those after it.
type waitingBatches struct {
	batches []parsedBatch
	groups  map[uint64]bool // of batches, so that no batch overtakes another of its partition
}

// offer submits a batch, or keeps a copy for the next round.
func (w *waitingBatches) offer(b *parsedBatch, maxWait time.Duration) {
	if !w.groups[b.group] && b.submit(maxWait) {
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
