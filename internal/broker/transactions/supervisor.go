package transactions

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"galgo/internal/broker/await"
	"galgo/internal/metadata"
	"galgo/internal/metadata/txn"
	"galgo/internal/sys/clock"
)

const (
	// The supervisor looks at the transactions every activeInterval while there are any ids, and otherwise every idleInterval.
	activeInterval = 100 * time.Millisecond
	idleInterval   = time.Second
	// abortRetry is the time after which an abort that has had no effect is proposed again.
	abortRetry = time.Second
	// finishingMax bounds the transactions that the supervisor starts to finish at one look.
	finishingMax = 1024
)

// supervisor runs on the primary of the metadata. It aborts transactions at their timeouts, finishes those whose node has
// failed to, and forgets idle ids. It keeps nothing that a successor needs.
type supervisor struct {
	*Service
	deadlines map[uint64]time.Time // of the open transactions, by Begun
	looked    uint64               // the op of the last look
	next      uint64               // the transaction at which the next look starts to finish them
	expiry    expiry
	warned    time.Time // of ids that are forgotten early
}

// Run supervises the transactions whenever this node is the primary of the metadata, until ctx ends. Every node must run it.
func (s *Service) Run(ctx context.Context) {
	s.finisher.setStopped(false)
	defer s.finisher.setStopped(true)
	w := supervisor{Service: s}
	for interval := idleInterval; clock.Sleep(ctx, s.cfg.Clock, interval); {
		interval = idleInterval
		if view := s.cfg.Backend.View(); view.CountTransactionalIDs() == 0 && !hasUnfinished(view) {
			continue
		}
		if view, leading := s.cfg.Leading(); leading {
			interval = activeInterval
			w.look(view, s.cfg.Clock.Now())
		} else {
			w = supervisor{Service: s}
		}
	}
}

func hasUnfinished(view *metadata.View) bool {
	for range view.AllUnfinished() {
		return true
	}
	return false
}

func (w *supervisor) look(view *metadata.View, now time.Time) {
	deadlines, started, from := map[uint64]time.Time{}, 0, w.next
	w.next = 0
	for t := range view.AllUnfinished() {
		switch {
		case t.Decided == 0:
			deadlines[t.Begun] = w.checkTimeout(view, t, now)
		case t.Decided > w.looked, t.Begun < from: // The node of its producer is probably finishing it.
		case started < finishingMax:
			started++
			w.finisher.start(t)
		case w.next == 0: // Those that wait for an unavailable partition must not keep all later ones waiting.
			w.next = t.Begun
		}
	}
	w.deadlines, w.looked = deadlines, view.Op()
	forget, early := w.expiry.due(view, now)
	if early > 0 && (w.warned.IsZero() || now.Sub(w.warned) >= time.Hour) { // Flink stays at this limit for as long as it runs.
		w.warned = now
		w.cfg.Warn("a user has too many unused transactional ids, so the oldest are forgotten early; that is harmless if each id is used once, as in Flink",
			slog.String("example", forget[len(forget)-1].Name), slog.Int("ids", early), slog.Int("limit", idsKept))
	}
	for idle := range slices.Chunk(forget, txn.TransactionListMax) {
		propose(w.cfg.Backend, &txn.TransactionOp{Kind: txn.TransactionForget, Idle: idle}, func(metadata.Response) {})
	}
}

// checkTimeout aborts an open transaction if it is due, and returns when it is due next. The time before the first look is
// taken from the wall clock. Otherwise a transaction would never time out in a cluster that often changes its primary.
func (w *supervisor) checkTimeout(view *metadata.View, t *txn.Transaction, now time.Time) time.Time {
	timeout := time.Duration(view.TransactionalID(t.Name).Timeout) * time.Millisecond
	deadline, known := w.deadlines[t.Begun]
	if !known {
		deadline = now.Add(timeout - min(max(now.Sub(time.UnixMicro(int64(t.BegunAt))), 0), timeout))
	}
	if now.Before(deadline) {
		return deadline
	}
	op := txn.TransactionOp{Kind: txn.TransactionAbort}
	w.baseOn(&op, t.Name, view)
	propose(w.cfg.Backend, &op, func(a metadata.Response) {
		if result, ok := resultOf(a); ok && result.Outcome == txn.TransactionOK {
			w.counters.TimedOut.Add(1)
			w.cfg.Warn("a transaction has timed out and is aborted; if its program is still running, raise its transaction.timeout.ms",
				slog.String("transactional_id", t.Name), slog.Duration("timeout", timeout))
		}
	})
	return now.Add(abortRetry)
}

// Barrier makes the next view include every transaction that any node has acknowledged, also if this node has lost its
// role as the primary without noticing. It reports whether that has succeeded.
func (s *Service) Barrier(ctx context.Context, w *await.Waiter) bool {
	if s.cfg.Backend.View().CountTransactionalIDs() == 0 {
		return true
	}
	a, ok := await.Call(ctx, w, func(done func(metadata.Response)) {
		propose(s.cfg.Backend, &txn.TransactionOp{Kind: txn.TransactionFinish}, done)
	}, nil)
	_, committed := resultOf(a)
	return ok && committed && s.cfg.Backend.View().Op() >= a.Op
}
