package metadata

import (
	"maps"
	"slices"

	"galgo"
	"galgo/internal/metadata/cow"
)

// transactor applies schema.OperationTransaction. It checks no permissions: the broker has checked them on the version of
// the id that the op names. See "Transactions" in docs/internals/partitions.md.
type transactor struct{ *state }

func (m *Machine) onTransaction(in *Input) Output {
	op := decoded(in, DecodeTransactionOp)
	res := result{payload: transactor{&m.s}.apply(&op).append(nil)}
	return Output{Body: res.body()}
}

func (x transactor) apply(op *TransactionOp) TransactionResult {
	tt := &x.transactions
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
		outcome = x.init(&id, op)
	case stored == nil:
	case op.Kind == TransactionAdd, op.Kind == TransactionVerify:
		outcome = x.add(&id, op)
	case id.OpenTransaction() != op.Begun:
		outcome = TransactionOutdated
	case op.Kind == TransactionEnd:
		outcome = x.end(&id, op)
	default:
		outcome = x.abort(&id, op)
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
func (x transactor) hasRoom(owner Actor, bytes int) bool {
	used, most := x.transactions.TransactionBytes(owner)
	return used+bytes <= most && x.size() < StateMax-growthMax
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

func (x transactor) init(id *TransactionalID, op *TransactionOp) TransactionOutcome {
	resumes := id.Version > 0 && op.Producer != NoProducer
	// An operator who fences a producer leaves the id to its owner.
	takes := id.Version == 0 || x.users.isDeleted(id.Owner) || authorizerOf(x.state).takesTransactionalID(op.By, id)
	switch {
	case takes && !x.hasRoom(op.By, id.size()):
		return TransactionsFull
	case resumes && id.isPrevious(op.Producer) && id.cause == raisedByInit:
		return TransactionOK
	case resumes && op.Producer != id.Producer && !id.isPrevious(op.Producer):
		return TransactionFenced
	}
	if id.State == TransactionOpen {
		x.decide(id, false)
	}
	if id.raise(op.Spare, raisedByOther); resumes {
		id.previous, id.cause = op.Producer, raisedByInit
	}
	if id.Timeout, id.State, id.Version, id.Used = op.Timeout, TransactionNone, x.applied, x.timestamp; takes {
		id.Owner = op.By
	}
	return TransactionOK
}

func (x transactor) add(id *TransactionalID, op *TransactionOp) TransactionOutcome {
	if op.Producer != id.Producer {
		return id.refuse(op.Producer)
	}
	tt := &x.transactions
	last, unfinished := cow.Get(tt.unfinished, id.Begun)
	t := Transaction{Begun: x.applied, BegunAt: x.timestamp, Name: id.Name, Owner: id.Owner, Producer: id.Producer}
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
	case !x.hasRoom(id.Owner, grows):
		return TransactionsFull
	case follows:
		tt.finish(id.Begun)
	}
	tt.putTransaction(&t)
	id.State, id.Begun, id.previous, id.cause = TransactionOpen, t.Begun, NoProducer, raisedByOther
	return TransactionOK
}

func (x transactor) end(id *TransactionalID, op *TransactionOp) TransactionOutcome {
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
		x.decide(id, op.Commit)
	case op.Raise && !previous && !op.Commit: // A batch of this epoch may still be on its way, and would open a transaction.
		id.State, id.Begun, id.Version, id.Used = TransactionAborted, 0, x.applied, x.timestamp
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

func (x transactor) abort(id *TransactionalID, op *TransactionOp) TransactionOutcome {
	if id.State != TransactionOpen {
		return TransactionWrongState
	}
	x.decide(id, false)
	id.raise(op.Spare, raisedByAbort)
	return TransactionOK
}

// decide gives the open transaction of an id its outcome, and commits its offsets in the same op. It cannot fail.
func (x transactor) decide(id *TransactionalID, commit bool) {
	tt := &x.transactions
	edits := map[string]*subscriptionEdit{}
	for _, p := range slices.Collect(tt.pendingOf(id.Begun)) {
		tt.removePending(p)
		if g := x.groupOf(p); commit && g != nil {
			if edits[p.group] == nil {
				edits[p.group] = &subscriptionEdit{s: x.state, name: p.group}
			}
			edits[p.group].of(g).store(p.offset)
			tt.supersede(p.partition, p.group, p.op-1)
		}
	}
	open, _ := cow.Get(tt.unfinished, id.Begun)
	for _, name := range slices.Sorted(maps.Keys(edits)) {
		edits[name].finish()
		if k, ok := cow.Get(x.coordinated.records, name); ok { // If this exceeds the user's quota, their next write of a group is refused.
			x.putCoordinatedAs(new(*k), open.Owner.Born)
		}
	}
	t := *open
	t.Decided, t.Committed = x.applied, commit
	tt.putTransaction(&t)
	if len(t.Partitions) == 0 {
		tt.finish(t.Begun)
	}
	if id.State, id.Version, id.Used = TransactionAborted, x.applied, x.timestamp; commit {
		id.State = TransactionCommitted
	}
}

// groupOf returns nil if the partition of a pending offset was deleted or purged, or its group deleted.
func (x transactor) groupOf(o *pendingOffset) *ConsumerGroup {
	p, ok := x.catalog.PartitionOf(o.partition)
	if !ok || p.PurgeGeneration != o.purges {
		return nil
	}
	t, _ := x.catalog.TopicOf(p)
	if g, ok := x.groups.ConsumerGroup(t, galgo.NamedID(o.group)); ok && g.KeepsOffsets() {
		return g
	}
	return nil
}

// checkPending returns the result of a commit as far as its transaction, if it has one, decides it.
func (x transactor) checkPending(c *Commit, group string) CommitResult {
	if c.Transaction == 0 {
		return CommitDone
	}
	t, ok := cow.Get(x.transactions.unfinished, c.Transaction)
	switch {
	case !ok || t.Decided > 0:
		return CommitTransactionEnded
	case !x.hasRoom(t.Owner, (&pendingOffset{group: group, offset: c.CommittedOffset}).size()):
		return CommitTransactionsFull
	}
	return CommitDone
}

// storePending stores the offset of an open transaction. A partition without an offset gets -1, which means none to all
// clients. That keeps the group from being removed as empty, so that the decision finds it.
func (x transactor) storePending(k *Subscription, c *Commit, group string) {
	if _, ok := k.Offset(c.Partition); !ok {
		k.store(CommittedOffset{Partition: c.Partition, Next: -1, Epoch: NoEpoch})
	}
	x.transactions.putPending(&pendingOffset{c.Transaction, x.applied, group, c.Group, c.Purges, c.CommittedOffset})
}

// fenceAll aborts the open transactions and fences all producers, after a recovery from a lost majority. Any partition may
// have lost batches, and the ids may have lost epochs that their producers still use.
func (x transactor) fenceAll() {
	for _, stored := range slices.Collect(x.transactions.TransactionalIDs()) {
		id := *stored
		if id.State == TransactionOpen {
			x.decide(&id, false)
		}
		id.Producer.Epoch, id.previous, id.cause, id.Version = epochMax+1, NoProducer, raisedByOther, x.applied
		x.transactions.putID(&id)
	}
}
