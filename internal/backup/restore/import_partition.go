package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"galgo/internal/backup/archive"
	"galgo/internal/message/batch"
	"galgo/internal/partition"
)

// opSize is the size in bytes up to which batches share an operation.
const opSize = archive.BlockSize

// errOtherMessages means that a backup does not continue what has been imported.
var errOtherMessages = errors.New("the partition has other messages than the backup")

// partitionImport is one attempt to import the rest of a task.
type partitionImport struct {
	importRun
	task *Task

	// The batches that were imported, proposed or gathered end at this offset and time. Each is 0 while it is unknown.
	end, time uint64
	gathered  partition.ImportRequest // small batches, or uploads, that wait for more
	adopted   bool                    // The partition may have uploads.

	mu       sync.Mutex
	inFlight int
	err      error // of the first request that has failed
	answered chan struct{}
}

// importFrom imports the rest of a task into a partition that ends at an offset.
func (r importRun) importFrom(ctx context.Context, t *Task, end uint64) error {
	p := &partitionImport{importRun: r, task: t, end: end, adopted: end > 0 && t.adopter != nil, answered: make(chan struct{}, 1)}
	err := r.readExtents(ctx, t, end, func(e taskExtent, blocks [][]byte) (more bool, err error) {
		if e.isUpload() {
			err = p.adopt(ctx, e)
			return err == nil, err
		}
		for _, block := range blocks {
			if more, err = p.addBlock(ctx, e, block); !more {
				return false, err
			}
		}
		return true, nil
	})
	if err == nil {
		err = p.flush(ctx)
	}
	if err == nil {
		err = p.checkEnd(ctx)
	}
	if err == nil {
		err = p.addQueues(ctx)
	}
	if err == nil {
		err = p.propose(ctx, t.last(p.end))
	}
	return cmp.Or(p.drain(ctx), err)
}

// addBlock takes the wanted batches of a block, and reports whether the task goes on.
func (p *partitionImport) addBlock(ctx context.Context, e taskExtent, block []byte) (more bool, err error) {
	t, after, from, to := p.task, p.end, 0, 0
	more = true
	for b := range batch.All(block) {
		next, end := max(p.end, t.start().Partition.First), b.BaseOffset()+uint64(b.MessageCount())
		if end <= next {
			from, to = to+len(b), to+len(b)
			continue
		}
		continues := b.BaseOffset() == next && b.BaseTimestamp() > p.time
		if e.source != t.start() {
			more = continues && b.BaseTimestamp() > t.Earlier.Partition.Time && (b.Messages() == b.MessageCount() || b.IsGap())
		} else if p.end > 0 && !continues {
			return false, fmt.Errorf("%w: it ends at offset %d, and the next batch starts at %d with time %d", errOtherMessages, p.end, b.BaseOffset(), b.BaseTimestamp())
		}
		if more = more && !t.isLate(e.source, b.BaseTimestamp()); !more {
			break
		}
		p.end, p.time, to = end, b.BaseTimestamp(), to+len(b)
	}
	if batches := block[from:to:to]; len(batches) > 0 {
		// The segments keep their borders, because retention drops whole segments by the age of their last batch.
		err = p.add(ctx, partition.ImportRequest{Group: t.Group, After: after, Seal: batch.Batch(batches).BaseOffset() == e.segment.Base, Batches: batches})
	}
	return more && err == nil, err
}

// add proposes a large request as it is, and gathers small ones.
func (p *partitionImport) add(ctx context.Context, req partition.ImportRequest) error {
	large := len(req.Batches) >= opSize/2
	if large || req.Seal || p.gathered.Adopt != nil || len(p.gathered.Batches)+len(req.Batches) > opSize {
		if err := p.flush(ctx); err != nil {
			return err
		}
	}
	if large {
		return p.propose(ctx, req)
	}
	if p.gathered.Batches == nil {
		p.gathered = partition.ImportRequest{Group: req.Group, After: req.After, Seal: req.Seal}
	}
	p.gathered.Batches = append(p.gathered.Batches, req.Batches...)
	return nil
}

func (p *partitionImport) flush(ctx context.Context) error {
	req := p.gathered
	if p.gathered = (partition.ImportRequest{}); req.Batches == nil && req.Adopt == nil {
		return nil
	}
	return p.propose(ctx, req)
}

// propose sends a request without waiting for its result. It returns the error of an earlier one.
func (p *partitionImport) propose(ctx context.Context, req partition.ImportRequest) error {
	size := uint64(len(req.Batches))
	if err := p.limiter.Wait(ctx, len(req.Batches)); err != nil {
		return err
	}
	if err := p.proposed.Acquire(ctx, size); err != nil {
		return err
	}
	p.mu.Lock()
	p.inFlight++
	err := p.err
	p.mu.Unlock()
	done := func(err error) {
		p.proposed.Release(size)
		if err == nil {
			p.delay.Store(nil)
		}
		p.mu.Lock()
		defer p.mu.Unlock()
		p.inFlight, p.err = p.inFlight-1, cmp.Or(p.err, err)
		select {
		case p.answered <- struct{}{}:
		default:
		}
	}
	if err != nil {
		done(err)
	} else {
		p.Local.Import(req, done)
	}
	return err
}

// drain waits for the requests in flight, and returns the first error.
func (p *partitionImport) drain(ctx context.Context) error {
	for {
		p.mu.Lock()
		inFlight, err := p.inFlight, p.err
		p.mu.Unlock()
		if inFlight == 0 {
			return err
		}
		if !p.Clock.Wait(ctx, p.answered, time.Time{}) {
			return context.Cause(ctx)
		}
	}
}
