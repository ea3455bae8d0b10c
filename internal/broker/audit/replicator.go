package audit

import (
	"context"
	"slices"
	"sync"
	"time"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/sys/clock"
)

const (
	// batchDelay is how long records that nobody waits for are collected. Refusals thus cost few ops, however many there are.
	batchDelay = time.Second
	// syncTimeout limits the wait of a client for its record. It outlasts an election.
	syncTimeout = 5 * time.Second
	retryDelay  = 100 * time.Millisecond
	// stopTimeout limits the last attempt of a node that stops, which may be the last one of its cluster.
	stopTimeout = 500 * time.Millisecond
	// queueBytesMax limits the records of one owner that wait.
	queueBytesMax = 256 << 10
)

// replicator stores the records that no change carries in the metadata, with one op at a time.
type replicator struct {
	cfg            Config
	queued, wanted clock.Signal // there are records; somebody waits for them

	mu      sync.Mutex
	queue   []metadata.AuditRecord
	bytes   map[metadata.AuditOwner]int // in the queue
	stored  int                         // counts the records that have left the queue
	changed chan struct{}               // closed when stored grows
	stalled bool                        // a wait has timed out since then
}

func newReplicator(cfg Config) *replicator {
	return &replicator{cfg: cfg, queued: clock.NewSignal(), wanted: clock.NewSignal(), bytes: map[metadata.AuditOwner]int{}, changed: make(chan struct{})}
}

// add queues a record. It returns false if too many of its owner wait.
func (p *replicator) add(r metadata.AuditRecord) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.bytes[r.AuditOwner] >= queueBytesMax {
		return false
	}
	p.bytes[r.AuditOwner] += r.Size()
	p.queue = append(p.queue, r)
	p.queued.Notify()
	return true
}

// waiting returns the queue, which the caller must not modify.
func (p *replicator) waiting() []metadata.AuditRecord {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.queue
}

// sync waits until the queued records are stored. After a timeout nobody waits until the metadata commits again, because
// consumers must be able to store offsets without it.
func (p *replicator) sync() {
	deadline := p.cfg.Clock.Now().Add(syncTimeout)
	p.mu.Lock()
	defer p.mu.Unlock()
	for goal := p.stored + len(p.queue); p.stored < goal && !p.stalled; {
		changed := p.changed
		p.mu.Unlock()
		p.wanted.Notify()
		inTime := p.cfg.Clock.Wait(context.Background(), changed, deadline)
		if !inTime {
			p.cfg.Warn("audit records are not replicated yet, because the metadata does not commit; they are lost if this node stops: see galgo cluster status")
		}
		p.mu.Lock()
		p.stalled = p.stalled || !inTime && p.stored < goal
	}
}

func (p *replicator) run(ctx context.Context) {
	c := p.cfg.Clock
	for ctx.Err() == nil && c.Wait(ctx, p.queued, time.Time{}) {
		c.Wait(ctx, p.wanted, c.Now().Add(batchDelay))
		for ctx.Err() == nil && !p.store(ctx, c.Now().Add(syncTimeout)) {
			clock.Sleep(ctx, c, retryDelay)
		}
	}
}

// store reports whether it has stored the records that were queued at its start. After an unknown outcome a record may be
// stored twice, and is listed once.
func (p *replicator) store(ctx context.Context, deadline time.Time) bool {
	p.mu.Lock()
	records := p.queue
	p.mu.Unlock()
	for batch := range slices.Chunk(records, metadata.AuditRecordsPerOp) {
		request := metadata.Request{Operation: schema.OperationAudit, Body: metadata.AuditOp{Records: batch}.Encode()}
		response, ok := clock.Await(ctx, p.cfg.Clock, deadline, func(done func(metadata.Response)) { p.cfg.Propose(request, done) })
		if _, code := backend.Result(response, galgo.CodeError, galgo.CodeError); !ok || code != galgo.CodeOK {
			return false
		}
		p.remove(len(batch))
	}
	return true
}

func (p *replicator) remove(n int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, r := range p.queue[:n] {
		if p.bytes[r.AuditOwner] -= r.Size(); p.bytes[r.AuditOwner] == 0 {
			delete(p.bytes, r.AuditOwner)
		}
	}
	close(p.changed)
	p.queue, p.stored, p.changed, p.stalled = p.queue[n:], p.stored+n, make(chan struct{}), false
}
