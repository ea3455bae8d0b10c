package metadata

import (
	"maps"
	"slices"

	"galgo"
	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/txn"
)

func (m *Machine) onTransaction(in *Input) Output {
	op := decoded(in, txn.DecodeTransactionOp)
	res := result{payload: m.s.transactions.Apply(&m.s, &op).Append(nil)}
	return Output{Body: res.body()}
}

// Now implements txn.Env.
func (s *state) Now() (op, timestamp uint64) { return s.applied, s.timestamp }

// PassesTo implements txn.Env.
func (s *state) PassesTo(by schema.Actor, id *txn.TransactionalID) bool {
	return s.users.isDeleted(id.Owner) || s.authorizer().takesTransactionalID(by, id)
}

// CanCommit implements txn.Env.
func (s *state) CanCommit(p txn.PendingOffset) bool { return s.groupOfPending(p) != nil }

// CommitOffsets implements txn.Env.
func (s *state) CommitOffsets(owner schema.Actor, offsets []txn.PendingOffset) {
	edits := map[string]*subscriptionEdit{}
	for _, p := range offsets {
		if edits[p.Group] == nil {
			edits[p.Group] = &subscriptionEdit{s: s, name: p.Group}
		}
		edits[p.Group].of(s.groupOfPending(p)).store(p.Offset)
	}
	for _, name := range slices.Sorted(maps.Keys(edits)) {
		edits[name].finish()
		if k, ok := cow.Find(&s.coordinated.records, name); ok { // If this exceeds the user's quota, their next write of a group is refused.
			s.putCoordinatedAs(new(*k), owner.Born)
		}
	}
}

// groupOfPending returns nil if the partition of a pending offset was deleted or purged, or its group deleted.
func (s *state) groupOfPending(o txn.PendingOffset) *ConsumerGroup {
	p, ok := s.catalog.PartitionOf(o.Partition)
	if !ok || p.PurgeGeneration != o.Purges {
		return nil
	}
	t, _ := s.catalog.TopicOf(p)
	if g, ok := s.groups.ConsumerGroup(t, galgo.NamedID(o.Group)); ok && g.KeepsOffsets() {
		return g
	}
	return nil
}

// checkPending returns the result of a commit as far as its transaction, if it has one, decides it.
func (s *state) checkPending(c *Commit, group string) CommitResult {
	if c.Transaction == 0 {
		return CommitDone
	}
	t, ok := s.transactions.Unfinished(c.Transaction)
	switch {
	case !ok || t.Decided > 0:
		return CommitTransactionEnded
	case !s.transactions.HasRoomFor(s, t, c.pendingIn(group)):
		return CommitTransactionsFull
	}
	return CommitDone
}

// storePending stores the offset of an open transaction. A partition without an offset gets -1, which means none to all
// clients. That keeps the group from being removed as empty, so that the decision finds it.
func (s *state) storePending(k *Subscription, c *Commit, group string) {
	if _, ok := k.Offset(c.Partition); !ok {
		k.store(schema.CommittedOffset{Partition: c.Partition, Next: -1, Epoch: NoEpoch})
	}
	s.transactions.AddOffset(s, c.Transaction, c.pendingIn(group))
}

func (c *Commit) pendingIn(group string) txn.PendingOffset {
	return txn.PendingOffset{Group: group, Partition: c.Group, Purges: c.Purges, Offset: c.CommittedOffset}
}
