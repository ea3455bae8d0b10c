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
	// A write of more than batchedBytesMax gets an operation of its own, and a batch is closed at batchBytesMax.
	batchedBytesMax = 16 << 10
	batchBytesMax   = 256 << 10
)

// batcher joins the commits of different groups that wait for the metadata log into one operation. Only one is in
// flight: a second would carry a few commits, and make all others miss the next sync. The batcher has no task of its own, so the
// first writer of a batch proposes it. It is safe for concurrent use.
type batcher struct {
	cfg  *Config
	free clock.Signal // has a value while no operation is in flight

	mu   sync.Mutex
	open *writeBatch // takes further writes; may be nil
	// lastSize is that of the last batch that was closed, as a guess for the next one.
	lastSize int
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
	b := &batcher{cfg: cfg, free: clock.NewSignal()}
	b.free.Notify()
	return b
}

// write is Config.writeGroup, in a batch if the write allows that. All callers must pass the same ctx, because that of one
// ends the wait of the others.
func (b *batcher) write(ctx context.Context, w metadata.UserWrite) (op uint64, _ metadata.GroupResult) {
	size := w.CommitsSize()
	if !w.FitsBatch() || size > batchedBytesMax {
		return b.cfg.writeGroup(ctx, b.cfg.newWaiter(), &w)
	}
	batch, i := b.add(w, size)
	if i == 0 {
		b.lead(ctx, batch)
	} else {
		b.cfg.Clock.Wait(context.Background(), batch.done, time.Time{})
	}
	if batch.code != galgo.CodeOK {
		return 0, metadata.GroupResult{Code: batch.code}
	}
	return batch.op, batch.results[i]
}

func (b *batcher) add(w metadata.UserWrite, size int) (_ *writeBatch, index int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.open == nil || len(b.open.writes) == metadata.GroupBatchMax || b.open.bytes >= batchBytesMax {
		b.open = &writeBatch{writes: make(metadata.GroupBatch, 0, b.lastSize), done: make(chan struct{})}
	}
	b.open.writes, b.open.bytes = append(b.open.writes, w), b.open.bytes+size
	return b.open, len(b.open.writes) - 1
}

// lead waits for the operation in flight, and proposes the writes that the batch has by then.
func (b *batcher) lead(ctx context.Context, batch *writeBatch) {
	defer close(batch.done)
	isFree := b.cfg.Clock.Wait(ctx, b.free, b.cfg.Clock.Now().Add(b.cfg.Timeout))
	b.mu.Lock()
	if b.open == batch {
		b.open = nil
	}
	b.lastSize = len(batch.writes)
	b.mu.Unlock()
	if !isFree {
		batch.code = galgo.CodeTransientNotAccepted
		return
	}
	defer b.free.Notify()
	op, payload, code := b.cfg.propose(ctx, b.cfg.newWaiter(), metadata.Request{Operation: schema.OperationGroupBatch, Body: batch.writes.Encode(), Decodes: true})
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
