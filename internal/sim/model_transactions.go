package sim

import (
	"fmt"
	"math"
	"slices"

	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/txn"
	"galgo/internal/partition"
	"galgo/internal/vsr"
)

// transactionLedger compares the decisions of the metadata with what the programs meant and were told. Its maps are keyed
// by the op that began a transaction, or by a transactional id, and are never iterated.
type transactionLedger struct {
	sent      map[uint64]*sentTransaction
	committed map[uint64]bool // of those that are decided
	decidedAt map[uint64]vsr.Op
	pending   map[uint64][]metadata.Commit
	fencedAt  map[string]int64 // when the last acknowledged init of a new instance began
	acked     []*sentTransaction
}

func newTransactionLedger() transactionLedger {
	return transactionLedger{
		sent: map[uint64]*sentTransaction{}, committed: map[uint64]bool{}, decidedAt: map[uint64]vsr.Op{},
		pending: map[uint64][]metadata.Commit{}, fencedAt: map[string]int64{},
	}
}

func (l *transactionLedger) fence(name string, began int64) {
	l.fencedAt[name] = max(l.fencedAt[name], began)
}

// decided returns the transaction that an op has decided, or 0.
func decided(p *vsr.Prepare, before, after *metadata.View) (begun uint64, committed bool) {
	if p.Operation != uint8(schema.OperationTransaction) {
		return 0, false
	}
	op, _ := txn.DecodeTransactionOp(p.Body)
	begun, id := before.TransactionalID(op.Name).OpenTransaction(), after.TransactionalID(op.Name)
	if begun == 0 || id.OpenTransaction() == begun {
		return 0, false
	}
	return begun, id.State == txn.TransactionCommitted
}

// learn follows an op of the metadata. It stores the offsets of a commit in now.
func (l *transactionLedger) learn(m *model, p *vsr.Prepare, before *metadata.View, now commits) {
	begun, committed := decided(p, before, m.metadata.View())
	if begun == 0 {
		return
	}
	l.committed[begun], l.decidedAt[begun] = committed, p.Op
	switch x := l.sent[begun]; {
	case !committed:
		m.w.cover.TransactionsAborted++
		return
	case x == nil:
	case !x.commits || x.aborted:
		m.w.fail("told", "op %d commits transaction %d, whose program has not asked for that, or was told that it is aborted", p.Op, begun)
	case x.instance.since < l.fencedAt[x.instance.name]:
		m.w.fail("fenced", "op %d commits transaction %d, although a later instance of %q has been acknowledged", p.Op, begun, x.instance.name)
	}
	m.w.cover.TransactionsCommitted++
	for _, c := range l.pending[begun] {
		in, exists := before.PartitionOf(c.Group)
		if !exists || in.PurgeGeneration != c.Purges {
			continue
		}
		key := commitKeyIn(countingGroup, in)
		if old, kept := now[key]; kept {
			if now[key] = c.CommittedOffset; old.Next > 0 && c.Next != old.Next+1 {
				m.w.fail("copy", "op %d moves the count from %d to %d, so an input was processed twice or not at all", p.Op, old.Next, c.Next)
			}
			m.w.cover.OffsetsInTransactions++
		}
	}
}

// takePending removes the offsets of transactions from a write of a group and from its outcomes.
func (l *transactionLedger) takePending(w *metadata.GroupWrite, outcomes []byte, before *metadata.View, now commits) (left []byte) {
	var plain []metadata.Commit
	for i, c := range w.Commits {
		if c.Transaction == 0 {
			plain, left = append(plain, c), append(left, outcomes[i])
		} else if p, _ := before.PartitionOf(c.Group); outcomes[i] == uint8(metadata.CommitDone) {
			l.pending[c.Transaction] = append(l.pending[c.Transaction], c)
			if _, ok := now[commitKeyIn(w.Name, p)]; !ok {
				now[commitKeyIn(w.Name, p)] = schema.CommittedOffset{Partition: p.ID, Next: -1, Epoch: metadata.NoEpoch}
			}
		}
	}
	w.Commits = plain
	return left
}

// told checks the response to an end.
func (l *transactionLedger) told(w *world, x *sentTransaction, commit bool) {
	committed, isDecided := l.committed[x.begun]
	if x.aborted = !commit; x.begun > 0 && (!isDecided || committed != commit) {
		w.fail("told", "the program was told that transaction %d has ended with commit %v, but it is decided: %v, committed: %v", x.begun, commit, isDecided, committed)
	}
	if commit {
		l.acked = append(l.acked, x)
	}
}

// stored checks that a batch has joined the transaction that its program meant, and in time.
func (l *transactionLedger) stored(w *world, g *groupModel, p *vsr.Prepare, s *sendRecord) {
	x, begun := s.transaction, p.Session
	if x == nil && begun == 0 {
		return
	}
	if other := l.sent[begun]; x == nil || begun == 0 || other != nil && other != x || x.begun != 0 && x.begun != begun {
		w.fail("atomic", "op %d of group %d stores batch %d in transaction %d, which is not the one of its program", p.Op, g.id, s.serial, begun)
		return
	}
	if end, ended := g.ends[begun]; ended {
		w.fail("ends", "op %d of group %d stores batch %d after the end of its transaction at op %d, so nothing will end it", p.Op, g.id, s.serial, end.op)
	}
	x.begun, l.sent[begun] = begun, x
}

// storedEnd is the first end of a transaction in the log of a partition.
type storedEnd struct {
	op        vsr.Op
	committed bool
}

func (m *model) learnEnd(g *groupModel, p *vsr.Prepare) error {
	end, err := partition.DecodeTransactionEnd(p.Body)
	if _, again := g.ends[end.Begun]; again || err != nil {
		return err
	}
	if committed, isDecided := m.transactions.committed[end.Begun]; !isDecided || committed != end.Committed {
		m.w.fail("atomic", "op %d of group %d ends transaction %d with commit %v, but it is decided: %v, committed: %v", p.Op, g.id, end.Begun, end.Committed, isDecided, committed)
	}
	if g.ends == nil {
		g.ends = map[uint64]storedEnd{}
	}
	g.ends[end.Begun], g.transactional = storedEnd{p.Op, end.Committed}, true
	return nil
}

// fate returns whether the transaction of a batch is open or aborted as of an op of its partition.
func (g *groupModel) fate(op vsr.Op, s *storedSend) (open, aborted bool) {
	if s.begun == 0 {
		return false, false
	}
	end, ended := g.ends[s.begun]
	ended = ended && end.op <= op
	return !ended && s.begun != hiddenAtPromotion, ended && !end.committed
}

// abortedInBackup stands for all transactions that a backup has not committed. Their own numbers would not do, because
// the original may still commit them, and a restored cluster gives the numbers out again.
const abortedInBackup = math.MaxUint64

// backedUp returns the batches of a partition as of an op, with the transactions ended as of an op of the metadata.
func (l *transactionLedger) backedUp(g *groupModel, op, metadataOp vsr.Op) []storedSend {
	sends, _ := g.at(op)
	sends = slices.Clone(sends)
	for i, s := range sends {
		if s.begun == hiddenAtPromotion && g.ends[s.begun].op > op {
			s.begun = 0
		}
		if sends[i].begun = 0; s.begun > 0 && (!l.committed[s.begun] || l.decidedAt[s.begun] > metadataOp) {
			sends[i].begun = abortedInBackup
		}
	}
	return sends
}

// isAborted reports whether the message at an offset is known to be aborted as of an op.
func (g *groupModel) isAborted(op vsr.Op, offset uint64) bool {
	if !g.transactional {
		return false
	}
	sends, _ := g.at(op)
	i, _ := slices.BinarySearchFunc(sends, offset, func(s storedSend, offset uint64) int {
		if s.base+uint64(s.send.count) <= offset {
			return -1
		}
		return 1
	})
	if i == len(sends) {
		return false
	}
	_, aborted := g.fate(op, &sends[i])
	return aborted
}

// readableEnd returns the offset after the last message that a reader of committed messages may get as of an op.
func (g *groupModel) readableEnd(op vsr.Op) uint64 { return g.readableEndWith(op, nil) }

// readableEndWith is readableEnd if the committed ones of the open transactions count as ended.
func (g *groupModel) readableEndWith(op vsr.Op, committed map[uint64]bool) (end uint64) {
	sends, next := g.at(op)
	if !g.transactional && g.copy == nil {
		return next
	}
	for i := range sends {
		open, aborted := g.fate(op, &sends[i])
		if open && !committed[sends[i].begun] {
			break
		}
		if !aborted {
			end = sends[i].base + uint64(sends[i].send.count)
		}
	}
	return max(end, g.lowAt(op))
}

// abortedIn checks a rewritten record, and returns the offsets of the aborted messages that it omits. It must omit all of
// them, because a block hides none, and may not have a message of an open transaction.
func (m *model) abortedIn(g *groupModel, op vsr.Op, from, to uint64, kept map[uint64]bool) (omitted []uint64) {
	sends, _ := g.at(op)
	for i := range sends {
		open, aborted := g.fate(op, &sends[i])
		for offset := max(sends[i].base, from); (open || aborted) && offset < min(sends[i].base+uint64(sends[i].send.count), to); offset++ {
			if !open && kept[offset] && g.queues.applied > 0 { // Its batch is spared for a queue, and polls must still hide it.
				continue
			}
			if open || kept[offset] {
				m.w.fail("hidden", "op %d of group %d rewrites offset %d, whose transaction is open or aborted", op, g.id, offset)
			}
			if g.has(op, offset) && offset >= g.lowAt(op) {
				omitted = append(omitted, offset)
				m.w.cover.AbortedRemoved++
			}
		}
	}
	return omitted
}

// unfinished describes a transaction that has not ended everywhere, or returns "".
func (l *transactionLedger) unfinished(m *model) string {
	for t := range m.metadata.View().AllUnfinished() {
		return fmt.Sprintf("transaction %d of %q is not finished", t.Begun, t.Name)
	}
	for _, g := range m.order {
		sends, _ := g.at(g.head())
		for i := 0; g.transactional && i < len(sends); i++ {
			if open, _ := g.fate(g.head(), &sends[i]); open && m.exists(g.id) {
				return fmt.Sprintf("transaction %d is still open in group %d", sends[i].begun, g.id)
			}
		}
	}
	return ""
}

// checkComplete checks that no power loss has taken a batch of a committed transaction.
func (l *transactionLedger) checkComplete(w *world) {
	for _, x := range l.acked {
		for _, s := range x.acked {
			if len(s.stored) == 0 {
				w.fail("atomic", "transaction %d is committed, but its batch %d is lost", x.begun, s.serial)
			}
		}
	}
}
