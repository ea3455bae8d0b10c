package groups

import (
	"context"
	"sync"
	"time"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/broker/await"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/sys/clock"
)

const (
	// proposalsMax is the number of operations with commits that may be in flight. Below it no commit waits for another.
	proposalsMax = 4
	// A write of more than batchedBytesMax gets an operation of its own, and a batch is closed at batchBytesMax.
	batchedBytesMax = 16 << 10
	batchBytesMax   = 256 << 10
)

// batcher joins the commits of different groups that wait for the metadata log into one operation. It has no task of its
// own: the first writer of a batch proposes it. It is safe for concurrent use.
type batcher struct {
	cfg   *Config
	slots clock.Signal // has a value for each operation that may be proposed now

	mu   sync.Mutex
	open *writeBatch // takes further writes; may be nil
}

type writeBatch struct {
	writes metadata.GroupBatch
	bytes  int

	done    chan struct{} // closed when the fields below are set
	op      uint64
	code    galgo.Code             // of the operation as a whole
	results []metadata.GroupResult // if the code is CodeOK
}

func newBatcher(cfg *Config) *batcher {
	b := &batcher{cfg: cfg, slots: make(clock.Signal, proposalsMax)}
	for range proposalsMax {
		b.slots.Notify()
	}
	return b
}

// write is Config.writeGroup, in a batch if the write allows that. All callers must pass the same ctx, because that of one
// ends the wait of the others.
func (b *batcher) write(ctx context.Context, w metadata.UserWrite) (op uint64, _ metadata.GroupResult) {
	size := w.CommitsSize()
	if !w.OnlyCommits() || size > batchedBytesMax || !b.cfg.Backend.View().Level().Has(schema.GroupBatches) {
		return b.cfg.writeGroup(ctx, b.cfg.newWaiter(), &w)
	}
	batch, i := b.add(w, size)
	if i == 0 {
		b.lead(ctx, batch)
	} else {
		b.cfg.Clock.Wait(context.Background(), batch.done, time.Time{})
	}
	switch batch.code {
	case galgo.CodeOK:
		return batch.op, batch.results[i]
	case galgo.CodeInvalidCommand: // The batch was not logged, and the invalid write may be that of another group.
		return b.cfg.writeGroup(ctx, b.cfg.newWaiter(), &w)
	}
	return 0, metadata.GroupResult{Code: batch.code}
}

func (b *batcher) add(w metadata.UserWrite, size int) (_ *writeBatch, index int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.open == nil || len(b.open.writes) == metadata.GroupBatchMax || b.open.bytes >= batchBytesMax {
		b.open = &writeBatch{done: make(chan struct{})}
	}
	b.open.writes, b.open.bytes = append(b.open.writes, w), b.open.bytes+size
	return b.open, len(b.open.writes) - 1
}

// lead waits for a slot, and proposes the writes that the batch has by then.
func (b *batcher) lead(ctx context.Context, batch *writeBatch) {
	defer close(batch.done)
	hasSlot := b.cfg.Clock.Wait(ctx, b.slots, b.cfg.Clock.Now().Add(b.cfg.Timeout))
	b.mu.Lock()
	if b.open == batch {
		b.open = nil
	}
	b.mu.Unlock()
	if !hasSlot {
		batch.code = galgo.CodeTransientNotAccepted
		return
	}
	defer b.slots.Notify()
	op, payload, code := b.cfg.propose(ctx, b.cfg.newWaiter(), metadata.Request{Operation: schema.OperationGroupBatch, Body: batch.writes.Encode()})
	if code == galgo.CodeOK {
		var err error
		if batch.results, err = batch.writes.Results(payload); err != nil {
			code = galgo.CodeTransientNotCommitted
		}
	}
	batch.op, batch.code = op, code
}

// writeGroup proposes a write of a coordinated group, and returns its op and its result.
func (c *Config) writeGroup(ctx context.Context, waiter *await.Waiter, w *metadata.UserWrite) (op uint64, r metadata.GroupResult) {
	op, r.Commits, r.Code = c.propose(ctx, waiter, metadata.Request{Operation: schema.OperationGroupWrite, User: w.User, Body: w.Encode()})
	return op, r
}

func (c *Config) propose(ctx context.Context, waiter *await.Waiter, request metadata.Request) (op uint64, payload []byte, code galgo.Code) {
	waiter.Begin()
	a, ok := await.Call(ctx, waiter, func(done func(metadata.Response)) { c.Backend.Metadata(request, done) }, nil)
	if !ok {
		return 0, nil, galgo.CodeTransientNotCommitted
	}
	payload, code = backend.Result(a, galgo.CodeError, galgo.CodeError)
	return a.Op, payload, code
}
