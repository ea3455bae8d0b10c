// Package transactions turns the requests of transactional producers into ops of the metadata, which decides them, and takes
// each decision to the partitions. Any node serves any request. "Transactions" in docs/internals/partitions.md has the rules and their
// reasons.
//
// Every result that a client acts on is that of a committed op, also for a retry and for a refusal. A node whose metadata
// is out of date can therefore neither report a commit nor fence a producer.
package transactions

import (
	"context"
	"log/slog"
	"math"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/broker/await"
	"galgo/internal/broker/limits"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/txn"
	"galgo/internal/partition"
	"galgo/internal/sys/clock"
)

// Config holds what the service needs of its node.
type Config struct {
	Backend backend.Backend
	Clock   clock.Clock
	Limits  *limits.Registry
	Warn    func(message string, attrs ...slog.Attr)
	Random  func() uint64 // must be safe for concurrent use
	// Leading returns the metadata, and whether this node is its primary.
	Leading func() (*metadata.View, bool)
}

// Service runs the transactions of a node's clients. It is safe for concurrent use.
type Service struct {
	cfg      Config
	finisher *finisher
	counters Counters
}

func New(cfg Config) *Service {
	return &Service{cfg: cfg, finisher: newFinisher(cfg.Backend, cfg.Clock)}
}

// Counters returns the numbers of transactions that this node has ended.
func (s *Service) Counters() *Counters { return &s.counters }

// finishWait is how long a response waits for the partitions to get the outcome, so that its client can read what it has
// committed. The outcome is certain whether or not they do.
const finishWait = time.Second

// attemptsMax bounds how often one request is decided again on newer metadata.
const attemptsMax = 4

// Call is one request about a transactional id. Only the goroutine that serves the request may use it.
type Call struct {
	service *Service
	ctx     context.Context
	waiter  *await.Waiter
	by      schema.Actor
	name    string
	checked bool // the caller has checked the right to the id
	views   Views
}

// Views has the metadata as it decides for a client.
type Views interface{ View() *metadata.View }

// ReservedPrefix begins the ids that galgo uses itself, for the transformations of its Go client. No producer may use them.
const ReservedPrefix = "galgo-transform-"

// NewCall returns a request of a user, which has the timeout of the waiter.
func (s *Service) NewCall(ctx context.Context, w *await.Waiter, by schema.Actor, name string) Call {
	return Call{s, ctx, w, by, name, false, s.cfg.Backend}
}

// From returns the request of a client whose host is known.
func (c Call) From(views Views) Call {
	c.views = views
	return c
}

// Reserved returns a request about an id with ReservedPrefix, for a user whose right the caller has checked.
func (c Call) Reserved() Call {
	c.checked = true
	return c
}

func (c Call) isAllowed(view *metadata.View, kind txn.TransactionOpKind) bool {
	if c.checked || kind != txn.TransactionAbort && strings.HasPrefix(c.name, ReservedPrefix) {
		return c.checked
	}
	return kind == txn.TransactionAbort && view.MayAbortAnyTransaction(c.by) ||
		view.MayUseTransactionalID(c.by, c.name, kind == txn.TransactionInit || kind == txn.TransactionAbort)
}

// Authorize checks only that the user may produce under the id.
func (c Call) Authorize() Refusal {
	_, refusal := c.view(txn.TransactionAdd)
	return refusal
}

// view returns metadata in which the user may make a request of a kind about the id.
func (c Call) view(kind txn.TransactionOpKind) (*metadata.View, Refusal) {
	b := c.service.cfg.Backend
	if galgo.ValidateName(c.name) != nil {
		return nil, InvalidID
	}
	if view := c.views.View(); b.Current() && c.isAllowed(view, kind) {
		return view, 0
	}
	if !await.True(c.ctx, c.waiter, b.Fresh) {
		return nil, Unavailable
	}
	view := c.views.View()
	if !c.isAllowed(view, kind) {
		return nil, Unauthorized
	}
	return view, 0
}

// run commits an op about the id. complete fills it in from the metadata on which it is based, and may refuse it.
func (c Call) run(op txn.TransactionOp, complete func(*txn.TransactionOp, *metadata.View) Refusal) (_ txn.TransactionResult, at uint64, _ Refusal) {
	var none txn.TransactionResult
	if op.Producer.Epoch == math.MaxInt16 { // No producer ever gets this epoch.
		return none, 0, Fenced
	}
	for range attemptsMax {
		view, refusal := c.view(op.Kind)
		if refusal == 0 && complete != nil {
			refusal = complete(&op, view)
		}
		if refusal != 0 {
			return none, 0, refusal
		}
		c.service.baseOn(&op, c.name, view)
		a, ok := await.Call(c.ctx, c.waiter, func(done func(metadata.Response)) { propose(c.service.cfg.Backend, &op, done) }, nil)
		result, decoded := resultOf(a)
		if !ok || !decoded {
			return none, 0, Unavailable
		}
		if result.Outcome == txn.TransactionsFull {
			c.service.cfg.Limits.Refused(metadata.LimitTransactionBytes, slog.String("transactional_id", c.name), slog.String("advice", Full.String()))
		}
		if result.Outcome != txn.TransactionOutdated {
			return result, a.Op, refusals[result.Outcome]
		}
		if op.Kind == txn.TransactionInit { // Its client may have given up and succeeded elsewhere, and would be fenced.
			break
		}
	}
	return none, 0, Busy
}

// baseOn makes an op apply only to the version that an id has in a view.
func (s *Service) baseOn(op *txn.TransactionOp, name string, view *metadata.View) {
	id := view.TransactionalID(name)
	op.Name, op.After, op.Begun, op.Spare = name, 0, id.OpenTransaction(), int64(s.cfg.Random()>>1)
	if id != nil {
		op.After = id.Version
	}
}

func propose(b backend.Backend, op *txn.TransactionOp, done func(metadata.Response)) {
	b.Metadata(metadata.Request{Operation: schema.OperationTransaction, Body: op.Encode()}, done)
}

func resultOf(a metadata.Response) (_ txn.TransactionResult, ok bool) {
	payload, code := backend.Result(a, galgo.CodeError, galgo.CodeError)
	result, err := txn.DecodeTransactionResult(payload)
	return result, code == galgo.CodeOK && err == nil
}

// finish takes the outcome of a transaction to its partitions, and reports whether all have it in time.
func (c Call) finish(begun uint64) bool {
	cfg := &c.service.cfg
	t, ok := cfg.Backend.View().Unfinished(begun)
	if !ok || t.Decided == 0 || !cfg.Backend.Current() {
		return !ok
	}
	return cfg.Clock.Wait(c.ctx, c.service.finisher.start(t), cfg.Clock.Now().Add(finishWait))
}

// Init starts an instance of a producer, which fences all earlier ones and aborts their transaction. An instance that only
// wants a new epoch names its current one as resumed, and any other txn.NoProducer.
func (c Call) Init(resumed txn.Producer, timeout time.Duration) (txn.Producer, Refusal) {
	if timeout < time.Millisecond || timeout > txn.TransactionTimeoutMax*time.Millisecond {
		return txn.NoProducer, InvalidTimeout
	}
	result, _, refusal := c.run(txn.TransactionOp{Kind: txn.TransactionInit, Producer: resumed, By: c.by, Timeout: uint32(timeout.Milliseconds())}, nil)
	if refusal != 0 {
		return txn.NoProducer, refusal
	}
	c.finish(result.Begun)
	return result.Producer, 0
}

// Add begins a transaction unless one is open, and adds partitions to it. The caller has checked that the user may send to them.
func (c Call) Add(p txn.Producer, partitions []uint64) (partition.TransactionProof, Refusal) {
	return c.add(txn.TransactionAdd, p, partitions)
}

func (c Call) add(kind txn.TransactionOpKind, p txn.Producer, partitions []uint64) (partition.TransactionProof, Refusal) {
	if partitions = slices.Compact(slices.Sorted(slices.Values(partitions))); len(partitions) > txn.TransactionPartitionsMax {
		return partition.TransactionProof{}, TooManyPartitions
	}
	result, at, refusal := c.run(txn.TransactionOp{Kind: kind, Producer: p, Partitions: partitions}, func(op *txn.TransactionOp, view *metadata.View) Refusal {
		id := view.TransactionalID(c.name)
		if id == nil || kind == txn.TransactionVerify {
			return 0
		}
		if last, ok := view.Unfinished(id.Begun); ok && last.Decided > 0 && last.Producer == p {
			if op.Finished = []uint64{last.Begun}; !c.finish(last.Begun) {
				return Busy
			}
		}
		return 0
	})
	return partition.TransactionProof{Begun: result.Begun, Seen: at}, refusal
}

// Join returns the proof for batches to some partitions, or for offsets if there are none. With adds it is Add, and without
// it the producer must have called Add. It needs no op if this node knows that the transaction has the partitions.
func (c Call) Join(p txn.Producer, partitions []uint64, adds bool) (partition.TransactionProof, Refusal) {
	view, refusal := c.view(txn.TransactionVerify)
	if refusal != 0 {
		return partition.TransactionProof{}, refusal
	}
	t, open := view.Unfinished(view.TransactionalID(c.name).OpenTransaction())
	switch {
	case open && t.Producer == p && !slices.ContainsFunc(partitions, func(group uint64) bool { return !t.Includes(group) }):
		return partition.TransactionProof{Begun: t.Begun, Seen: view.Op()}, 0
	case adds:
		return c.Add(p, partitions)
	}
	return c.add(txn.TransactionVerify, p, partitions)
}

// End commits or aborts, and returns the producer of the next transaction.
//
// With a nil connection the end raises the epoch, so that it can only apply to the transaction for which it was sent.
// Without a new epoch, its connection has to show that.
func (c Call) End(p txn.Producer, commit bool, on *Connection) (txn.Producer, Refusal) {
	open := false
	result, _, refusal := c.run(txn.TransactionOp{Kind: txn.TransactionEnd, Producer: p, Commit: commit, Raise: on == nil}, func(_ *txn.TransactionOp, view *metadata.View) Refusal {
		id := view.TransactionalID(c.name)
		if open = id.OpenTransaction() > 0; open && on != nil && id.Producer == p {
			return on.mayEnd(id.Begun)
		}
		return 0
	})
	if refusal != 0 {
		return txn.NoProducer, refusal
	}
	if open {
		c.service.counters.ended(commit)
	}
	c.finish(result.Begun)
	return result.Producer, 0
}

// Abort aborts an open transaction for an operator. Its producer loses its epoch, as after a timeout. Unless begun is 0, it
// must be that transaction.
func (c Call) Abort(begun uint64) Refusal {
	result, _, refusal := c.run(txn.TransactionOp{Kind: txn.TransactionAbort}, func(_ *txn.TransactionOp, view *metadata.View) Refusal {
		open := view.TransactionalID(c.name).OpenTransaction()
		if begun > 0 && open > 0 && open != begun {
			return WrongState
		}
		begun = max(begun, open) // A second attempt must not abort the next transaction.
		return 0
	})
	if refusal == 0 {
		c.service.counters.ended(false)
		c.finish(result.Begun)
	}
	return refusal
}

// AwaitCommits returns when a partition has the ends of the commits that a reader may have got, as far as this node's metadata
// has them. It sends those ends itself, because the node that was sending them may have failed.
func (s *Service) AwaitCommits(ctx context.Context, w *await.Waiter, group uint64) galgo.Code {
	b := s.cfg.Backend
	view := b.View()
	stats, _ := b.Stats(group)
	if oldest, ok := view.Unfinished(stats.OldestOpen); ok && oldest.Decided == 0 { // No reader has passed it.
		return galgo.CodeOK
	}
	var ends []partition.TransactionEnd
	for t := range view.AllUnfinished() {
		if t.Committed && t.Includes(group) {
			ends = append(ends, endOf(t))
		}
	}
	if len(ends) == 0 || await.True(ctx, w, func(done func(bool)) { writeEnds(b, group, ends, done) }) {
		return galgo.CodeOK
	}
	return galgo.CodeTransientNotAccepted
}

// writeEnds writes ends to a partition concurrently, and reports whether it has taken all.
func writeEnds(b backend.Backend, group uint64, ends []partition.TransactionEnd, done func(bool)) {
	var replies atomic.Int64
	var failed atomic.Bool
	for _, end := range ends {
		b.Write(partition.WriteHeader{Group: group}, end, func(r partition.OffsetReply) {
			if r.Code != galgo.CodeOK {
				failed.Store(true)
			}
			if replies.Add(1) == int64(len(ends)) {
				done(!failed.Load())
			}
		})
	}
}
