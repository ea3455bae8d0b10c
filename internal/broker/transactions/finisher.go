package transactions

import (
	"slices"
	"sync"
	"time"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/metadata"
	"galgo/internal/metadata/txn"
	"galgo/internal/partition"
	"galgo/internal/sys/clock"
)

const (
	// retryPause is the time before an end is sent again to a partition that has not confirmed it.
	retryPause = 100 * time.Millisecond
	// recordDelay is how long finished transactions are collected for one op.
	recordDelay = 50 * time.Millisecond
)

// finisher takes the outcomes of decided transactions to their partitions, and then has the metadata remove them. Any number
// of nodes may do that for the same transaction, because all steps are idempotent.
type finisher struct {
	backend backend.Backend
	clock   clock.Clock

	mu       sync.Mutex
	stopped  bool
	running  map[uint64]*finishing // by Begun, until the metadata has removed the transaction or has failed to
	finished []uint64              // not proposed yet
}

type finishing struct {
	end  partition.TransactionEnd
	left int           // partitions; guarded by finisher.mu
	done chan struct{} // closed when all partitions have the end
}

func newFinisher(b backend.Backend, c clock.Clock) *finisher {
	return &finisher{backend: b, clock: c, running: map[uint64]*finishing{}}
}

func endOf(t *txn.Transaction) partition.TransactionEnd {
	return partition.TransactionEnd{Begun: t.Begun, Decided: t.Decided, Committed: t.Committed}
}

// start sends the end of a decided transaction to its partitions, unless that is under way. The channel is closed when all have it.
func (f *finisher) start(t *txn.Transaction) <-chan struct{} {
	f.mu.Lock()
	job, running := f.running[t.Begun]
	if !running {
		job = &finishing{endOf(t), len(t.Partitions), make(chan struct{})}
		f.running[t.Begun] = job
	}
	f.mu.Unlock()
	if !running {
		for _, group := range t.Partitions {
			f.send(job, group)
		}
	}
	return job.done
}

// setStopped ends or allows retries. The primary of the metadata takes over what is left.
func (f *finisher) setStopped(stopped bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.stopped = stopped; stopped {
		clear(f.running)
	}
}

// send retries until the partition has the end. No error code counts as its deletion, only the metadata.
func (f *finisher) send(job *finishing, group uint64) {
	if !f.backend.Current() {
		f.retry(job, group)
		return
	}
	view := f.backend.View()
	_, exists := view.PartitionOf(group)
	if _, unfinished := view.Unfinished(job.end.Begun); !exists || !unfinished {
		f.confirmed(job)
		return
	}
	f.backend.Write(partition.WriteHeader{Group: group}, job.end, func(r partition.OffsetReply) {
		if r.Code == galgo.CodeOK {
			f.confirmed(job)
		} else {
			f.retry(job, group)
		}
	})
}

func (f *finisher) retry(job *finishing, group uint64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.stopped {
		f.clock.AfterFunc(retryPause, func() { f.send(job, group) })
	}
}

func (f *finisher) confirmed(job *finishing) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if job.left--; job.left > 0 {
		return
	}
	close(job.done)
	if f.finished = append(f.finished, job.end.Begun); len(f.finished) == 1 {
		f.clock.AfterFunc(recordDelay, f.record)
	}
}

// record proposes the removal of the finished transactions. If that fails, the primary of the metadata finishes them again.
func (f *finisher) record() {
	f.mu.Lock()
	finished := f.finished
	f.finished = nil
	f.mu.Unlock()
	for some := range slices.Chunk(finished, txn.TransactionListMax) {
		propose(f.backend, &txn.TransactionOp{Kind: txn.TransactionFinish, Finished: some}, func(metadata.Response) {
			f.mu.Lock()
			defer f.mu.Unlock()
			for _, begun := range some {
				delete(f.running, begun)
			}
		})
	}
}
