package kafka

import "time"

// windowCount is the number of dataState.windows.
const windowCount = 1024

func (d *delivery) windowIndex() uint64   { return d.group % windowCount }
func (d *delivery) window() chan struct{} { return d.of.server.data.windows[d.windowIndex()] }

// enterWindow waits until the partition has room for the batch, at most for maxWait and until the request's deadline.
func (d *delivery) enterWindow(maxWait time.Duration) bool {
	select {
	case d.window() <- struct{}{}:
		return true
	default:
	}
	if maxWait == 0 {
		return false
	}
	defer d.of.server.broker.Limits().Wait("kafka_partition_queue")()
	defer d.of.quotas.waits.Start().Stop()
	select {
	case d.window() <- struct{}{}:
		return true
	case <-time.After(maxWait):
	case <-d.of.untilDeadline().Done():
	}
	return false
}

// backlog holds the batches of a request whose windows were full. They take turns in waiting. If each waited for as long as
// it must, a partition without a quorum would use up the time of the request and of each retry, and starve those after it.
type backlog struct {
	batches []checkedBatch
	full    map[uint64]bool // the windows of batches, so that no batch overtakes another of its partition
}

// offer submits a batch, or keeps a copy for the next round.
func (b *backlog) offer(c *checkedBatch, maxWait time.Duration) {
	if !b.full[c.windowIndex()] && c.submit(maxWait) {
		return
	}
	if b.full == nil {
		b.full = map[uint64]bool{}
	}
	b.batches, b.full[c.windowIndex()] = append(b.batches, *c), true
}

// firstWait is the wait for a window in the first round. It doubles, because a batch that stops waiting loses its place.
const firstWait = 20 * time.Millisecond

// drain returns when all batches are submitted or refused, which is by the end of the request's timeout.
func (b *backlog) drain(timeout time.Duration) {
	for maxWait := firstWait; len(b.batches) > 0; maxWait *= 2 {
		if len(b.full) == 1 {
			maxWait = timeout
		}
		round := b.batches
		*b = backlog{}
		for i := range round {
			b.offer(&round[i], maxWait)
		}
	}
}
