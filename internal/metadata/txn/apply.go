package txn

import (
	"slices"

	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/schema"
)

// Env is what the table needs from the rest of the metadata.
type Env interface {
	// Now returns the op that is being applied, and its timestamp in µs.
	Now() (op, timestamp uint64)
	// IsFull reports whether the metadata may grow no further.
	IsFull() bool
	// PassesTo reports whether a user who initialises an existing id becomes its owner.
	PassesTo(by schema.Actor, id *TransactionalID) bool
	// CanCommit reports whether the group and the partition of an offset are still those that it was written for.
	CanCommit(PendingOffset) bool
	// CommitOffsets stores offsets that have passed CanCommit in their groups, and charges a user for them.
	CommitOffsets(owner schema.Actor, offsets []PendingOffset)
}

// Apply runs an op. See "Transactions" in docs/internals/partitions.md.
func (tt *Table) Apply(env Env, op *TransactionOp) TransactionResult {
	switch op.Kind {
	case TransactionFinish:
		for _, begun := range op.Finished {
			tt.finish(begun)
		}
		return TransactionResult{}
	case TransactionForget:
		for _, idle := range op.Idle {
			if id := tt.TransactionalID(idle.Name); id != nil && id.Version == idle.Version && id.State != TransactionOpen {
				tt.removeID(idle.Name)
			}
		}
		return TransactionResult{}
	}
	id := TransactionalID{Name: op.Name, Producer: NoProducer, previous: NoProducer}
	stored := tt.TransactionalID(op.Name)
	if stored != nil {
		id = *stored
	}
	outcome := TransactionUnknownProducer
	switch {
	case id.Version != op.After: // The op was delayed, or its node is behind. It may be meant for an earlier transaction.
		outcome = TransactionOutdated
	case op.Kind == TransactionInit:
		outcome = tt.init(env, &id, op)
	case stored == nil:
	case op.Kind == TransactionAdd, op.Kind == TransactionVerify:
		outcome = tt.add(env, &id, op)
	case id.OpenTransaction() != op.Begun:
		outcome = TransactionOutdated
	case op.Kind == TransactionEnd:
		outcome = tt.end(env, &id, op)
	default:
		outcome = tt.abort(env, &id, op)
	}
	if outcome != TransactionOK {
		return TransactionResult{Outcome: outcome}
	}
	if stored == nil || id != *stored {
		tt.putID(&id)
	}
	return TransactionResult{Producer: id.Producer, Begun: id.Begun}
}

// hasRoom reports whether the table may grow by some bytes of a user.
func (tt *Table) hasRoom(env Env, owner schema.Actor, bytes int) bool {
	used, most := tt.TransactionBytes(owner)
	return used+bytes <= most && !env.IsFull()
}

// refuse returns the outcome for a producer that is not the current one.
func (id *TransactionalID) refuse(p Producer) TransactionOutcome {
	if p.ID != id.Producer.ID && p != id.previous {
		return TransactionUnknownProducer
	}
	return TransactionFenced
}

// isPrevious reports whether a producer has lost its epoch to a request of its own, or to an abort.
func (id *TransactionalID) isPrevious(p Producer) bool {
	return id.cause != raisedByOther && p == id.previous
}

// raise fences the producer of an id. spare is a producer id that has never been used.
func (id *TransactionalID) raise(spare int64, cause epochCause) {
	id.previous, id.cause = id.Producer, cause
	if id.Producer.ID < 0 || id.Producer.Epoch >= epochMax {
		id.Producer = Producer{ID: spare}
	} else {
		id.Producer.Epoch++
	}
}

func (tt *Table) init(env Env, id *TransactionalID, op *TransactionOp) TransactionOutcome {
	resumes := id.Version > 0 && op.Producer != NoProducer
	// An operator who fences a producer leaves the id to its owner.
	takes := id.Version == 0 || env.PassesTo(op.By, id)
	switch {
	case takes && !tt.hasRoom(env, op.By, id.size()):
		return TransactionsFull
	case resumes && id.isPrevious(op.Producer) && id.cause == raisedByInit:
		return TransactionOK
	case resumes && op.Producer != id.Producer && !id.isPrevious(op.Producer):
		return TransactionFenced
	}
	if id.State == TransactionOpen {
		tt.decide(env, id, false)
	}
	if id.raise(op.Spare, raisedByOther); resumes {
		id.previous, id.cause = op.Producer, raisedByInit
	}
	applied, timestamp := env.Now()
	if id.Timeout, id.State, id.Version, id.Used = op.Timeout, TransactionNone, applied, timestamp; takes {
		id.Owner = op.By
	}
	return TransactionOK
}

func (tt *Table) add(env Env, id *TransactionalID, op *TransactionOp) TransactionOutcome {
	if op.Producer != id.Producer {
		return id.refuse(op.Producer)
	}
	applied, timestamp := env.Now()
	last, unfinished := cow.Get(tt.unfinished, id.Begun)
	t := Transaction{Begun: applied, BegunAt: timestamp, Name: id.Name, Owner: id.Owner, Producer: id.Producer}
	grows := t.size()
	if id.State == TransactionOpen {
		t, grows = *last, 0
	}
	before := len(t.Partitions)
	t.Partitions = slices.Compact(slices.Sorted(slices.Values(slices.Concat(t.Partitions, op.Partitions))))
	grows += 8 * (len(t.Partitions) - before)
	// Without a new epoch, a node with old metadata takes a batch of the next transaction for one of the last. Its partition
	// refuses it only if it has the end of the last one.
	follows := id.State != TransactionOpen && unfinished && last.Producer == id.Producer
	switch {
	case grows == 0:
		return TransactionOK
	case op.Kind == TransactionVerify:
		return TransactionWrongState
	case follows && !slices.Contains(op.Finished, id.Begun):
		return TransactionOutdated
	case len(t.Partitions) > TransactionPartitionsMax:
		return TransactionTooLarge
	case !tt.hasRoom(env, id.Owner, grows):
		return TransactionsFull
	case follows:
		tt.finish(id.Begun)
	}
	tt.putTransaction(&t)
	id.State, id.Begun, id.previous, id.cause = TransactionOpen, t.Begun, NoProducer, raisedByOther
	return TransactionOK
}

func (tt *Table) end(env Env, id *TransactionalID, op *TransactionOp) TransactionOutcome {
	wanted := TransactionAborted
	if op.Commit {
		wanted = TransactionCommitted
	}
	switch previous := id.isPrevious(op.Producer); {
	case previous && id.cause == raisedByAbort && !op.Commit:
		return TransactionOK
	case op.Producer != id.Producer && !(previous && id.cause == raisedByEnd):
		return id.refuse(op.Producer)
	case id.State == TransactionOpen:
		tt.decide(env, id, op.Commit)
	case op.Raise && !previous && !op.Commit: // A batch of this epoch may still be on its way, and would open a transaction.
		id.State, id.Begun = TransactionAborted, 0
		id.Version, id.Used = env.Now()
	case id.State == wanted && op.Raise == previous: // This is a retry.
		return TransactionOK
	default:
		return TransactionWrongState
	}
	if op.Raise {
		id.raise(op.Spare, raisedByEnd)
	}
	return TransactionOK
}

func (tt *Table) abort(env Env, id *TransactionalID, op *TransactionOp) TransactionOutcome {
	if id.State != TransactionOpen {
		return TransactionWrongState
	}
	tt.decide(env, id, false)
	id.raise(op.Spare, raisedByAbort)
	return TransactionOK
}

// decide gives the open transaction of an id its outcome, and commits its offsets in the same op. It cannot fail.
func (tt *Table) decide(env Env, id *TransactionalID, commit bool) {
	var offsets []PendingOffset
	for _, p := range slices.Collect(tt.pendingOf(id.Begun)) {
		tt.removePending(p)
		if commit && env.CanCommit(*p) {
			offsets = append(offsets, *p)
			tt.Supersede(p.Partition, p.Group, p.op-1)
		}
	}
	open, _ := cow.Get(tt.unfinished, id.Begun)
	env.CommitOffsets(open.Owner, offsets)
	applied, timestamp := env.Now()
	t := *open
	t.Decided, t.Committed = applied, commit
	tt.putTransaction(&t)
	if len(t.Partitions) == 0 {
		tt.finish(t.Begun)
	}
	if id.State, id.Version, id.Used = TransactionAborted, applied, timestamp; commit {
		id.State = TransactionCommitted
	}
}

// FenceAll aborts the open transactions and fences all producers, after a recovery from a lost majority. Any partition may
// have lost batches, and the ids may have lost epochs that their producers still use.
func (tt *Table) FenceAll(env Env) {
	applied, _ := env.Now()
	for _, stored := range slices.Collect(tt.TransactionalIDs()) {
		id := *stored
		if id.State == TransactionOpen {
			tt.decide(env, &id, false)
		}
		id.Producer.Epoch, id.previous, id.cause, id.Version = epochMax+1, NoProducer, raisedByOther, applied
		tt.putID(&id)
	}
}

// HasRoomFor reports whether the owner of a transaction may add an offset to it.
func (tt *Table) HasRoomFor(env Env, t *Transaction, p PendingOffset) bool {
	return tt.hasRoom(env, t.Owner, p.size())
}

// AddOffset adds an offset to the open transaction that an op has begun.
func (tt *Table) AddOffset(env Env, begun uint64, p PendingOffset) {
	p.begun = begun
	p.op, _ = env.Now()
	tt.putPending(&p)
}

// Release takes an existing id from its owner.
func (tt *Table) Release(name string) {
	released := *tt.TransactionalID(name)
	released.Owner.Born = 0 // No user has that, so the id counts as that of a deleted one.
	tt.putID(&released)
}
