package txn

import (
	"encoding/binary"
	"iter"
	"math"
	"slices"

	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/stored"
)

// Limits of transactions. They affect the result of Apply.
const (
	// TransactionPartitionsMax limits the partitions of one transaction.
	TransactionPartitionsMax = 10_000
	// TransactionTimeoutMax is the longest timeout in ms. One hour is the default of Flink.
	TransactionTimeoutMax = 3_600_000
	// transactionBytes limits the table. A user may add to it while their part is no larger than what is free, so the
	// first user can take half of it, the next one half of the rest, and so on.
	transactionBytes = 64 << 20
	// epochMax is the last epoch of a producer id, as in Kafka.
	epochMax = math.MaxInt16 - 1
)

// Producer is one instance of a program with a transactional id. A higher epoch fences it.
type Producer struct {
	ID    int64
	Epoch int16
}

// NoProducer is named by a new instance.
var NoProducer = Producer{-1, -1}

// TransactionState is the state of the current or the last transaction of an id. Its numbers are stored.
type TransactionState uint8

const (
	TransactionNone TransactionState = iota
	TransactionOpen
	TransactionCommitted
	TransactionAborted
)

// epochCause says what has raised the epoch of an id. Its numbers are stored.
type epochCause uint8

const (
	raisedByOther epochCause = iota // The previous producer is fenced for good.
	raisedByInit
	raisedByEnd
	raisedByAbort // after the timeout, or by an operator
)

// TransactionalID is the name under which a program runs one transaction at a time, and by which a new instance of the
// program fences the old one.
type TransactionalID struct {
	Name     string
	Owner    schema.Actor
	Producer Producer
	Timeout  uint32 // ms
	State    TransactionState
	Begun    uint64 // identifies its current or last transaction; 0 if there is none
	Version  uint64 // the op of the last init or decision
	Used     uint64 // its timestamp, in µs

	// previous may repeat the request that has raised its epoch, or go on after an abort.
	previous Producer
	cause    epochCause
}

// OpenTransaction returns Begun if the transaction is open, and otherwise 0.
func (id *TransactionalID) OpenTransaction() uint64 {
	if id == nil || id.State != TransactionOpen {
		return 0
	}
	return id.Begun
}

// Transaction is a transaction that is open, or is decided and has not reached all its partitions.
type Transaction struct {
	Begun      uint64 // the op that began it
	BegunAt    uint64 // µs
	Name       string // of its id, which may have gone on to later transactions
	Owner      schema.Actor
	Producer   Producer
	Decided    uint64 // the op that decided it; 0 while it is open
	Committed  bool
	Partitions []uint64 // their consensus groups, ascending
}

// Includes reports whether a partition was added to the transaction.
func (t *Transaction) Includes(group uint64) bool {
	_, found := slices.BinarySearch(t.Partitions, group)
	return found
}

// PendingOffset is an offset of a coordinated group that an open transaction will commit.
type PendingOffset struct {
	Group     string
	Partition uint64 // its consensus group
	Purges    uint64
	Offset    schema.CommittedOffset

	begun, op uint64
}

func orderedKey(n uint64) string { return string(binary.BigEndian.AppendUint64(nil, n)) }

// pendingPrefix begins the keys of pendingIndex for a partition and a group.
func pendingPrefix(partition uint64, group string) string {
	return orderedKey(partition) + string(stored.AppendName(nil, group))
}

func (p *PendingOffset) key() string {
	return orderedKey(p.begun) + pendingPrefix(p.Partition, p.Group)
}
func (p *PendingOffset) indexKey() string {
	return pendingPrefix(p.Partition, p.Group) + orderedKey(p.begun)
}

// View holds the transactional ids, the unfinished transactions, and their offsets.
type View struct {
	ids          cow.Map[string, *TransactionalID]
	unfinished   cow.Map[uint64, *Transaction] // by Begun
	pending      cow.Map[string, *PendingOffset]
	pendingIndex cow.Map[string, *PendingOffset]
	charged      cow.Map[uint64, int] // bytes, by the Born of the owner
}

// Table is a View with the methods that change and store it. Only the state machine has one.
type Table struct{ View }

// New returns an empty table.
func New() Table {
	return Table{View{
		ids:          cow.NewSized[string]((*TransactionalID).size),
		unfinished:   cow.NewSized[uint64]((*Transaction).size),
		pending:      cow.NewSized[string]((*PendingOffset).size),
		pendingIndex: cow.New[string, *PendingOffset](),
		charged:      cow.New[uint64, int](),
	}}
}

// Clone copies the table in O(1); see cow.Clone.
func (tt *Table) Clone() Table {
	return Table{View{cow.Clone(tt.ids), cow.Clone(tt.unfinished), cow.Clone(tt.pending), cow.Clone(tt.pendingIndex), cow.Clone(tt.charged)}}
}

func (tt *View) totalBytes() int {
	return tt.ids.Bytes + tt.unfinished.Bytes + tt.pending.Bytes
}

func (tt *Table) charge(owner schema.Actor, bytes int) {
	if before, _ := cow.Get(tt.charged, owner.Born); before+bytes > 0 {
		cow.Set(&tt.charged, owner.Born, before+bytes)
	} else {
		cow.Delete(&tt.charged, owner.Born)
	}
}

// TransactionBytes returns the bytes that the ids, transactions and pending offsets of a user take, and at how many that
// user is refused more.
func (tt *View) TransactionBytes(owner schema.Actor) (used, most int) {
	used, _ = cow.Get(tt.charged, owner.Born)
	return used, (used + max(transactionBytes-tt.totalBytes(), 0)) / 2
}

// MostTransactionBytes is TransactionBytes for the user who has the most.
func (tt *View) MostTransactionBytes() (used, most int) {
	var highest schema.Actor
	cow.Each(tt.charged, func(born uint64, bytes int) bool {
		if bytes > used {
			highest.Born, used = born, bytes
		}
		return true
	})
	return tt.TransactionBytes(highest)
}

func (tt *Table) putID(id *TransactionalID) {
	if old, ok := cow.Get(tt.ids, id.Name); !ok || old.Owner != id.Owner {
		tt.removeID(id.Name)
		tt.charge(id.Owner, id.size())
	}
	cow.Set(&tt.ids, id.Name, id)
}

func (tt *Table) removeID(name string) {
	if old, ok := cow.Get(tt.ids, name); ok {
		tt.charge(old.Owner, -old.size())
		cow.Delete(&tt.ids, name)
	}
}

func (tt *Table) putTransaction(t *Transaction) {
	before := tt.unfinished.Bytes
	cow.Set(&tt.unfinished, t.Begun, t)
	tt.charge(t.Owner, tt.unfinished.Bytes-before)
}

// finish removes a decided transaction.
func (tt *Table) finish(begun uint64) {
	if t, ok := cow.Get(tt.unfinished, begun); ok && t.Decided > 0 {
		tt.charge(t.Owner, -t.size())
		cow.Delete(&tt.unfinished, begun)
	}
}

// putPending stores an offset of an open transaction.
func (tt *Table) putPending(p *PendingOffset) {
	t, _ := cow.Get(tt.unfinished, p.begun)
	before := tt.pending.Bytes
	cow.Set(&tt.pending, p.key(), p)
	cow.Set(&tt.pendingIndex, p.indexKey(), p)
	tt.charge(t.Owner, tt.pending.Bytes-before)
}

func (tt *Table) removePending(p *PendingOffset) {
	t, _ := cow.Get(tt.unfinished, p.begun)
	cow.Delete(&tt.pending, p.key())
	cow.Delete(&tt.pendingIndex, p.indexKey())
	tt.charge(t.Owner, -p.size())
}

func (tt *View) pendingIn(partition uint64, group string) iter.Seq[*PendingOffset] {
	prefix := pendingPrefix(partition, group)
	return cow.Values(tt.pendingIndex, prefix, prefix+orderedKey(math.MaxUint64))
}

// Supersede drops the pending offsets of a group in a partition that were written up to an op. As in Kafka, the offset that
// was written last wins, and not the one that was committed last.
func (tt *Table) Supersede(partition uint64, group string, op uint64) {
	if !tt.HasPendingOffsets() {
		return
	}
	for _, p := range slices.Collect(tt.pendingIn(partition, group)) {
		if p.op <= op {
			tt.removePending(p)
		}
	}
}

// HasPendingOffsets reports whether any open transaction would commit an offset.
func (tt *View) HasPendingOffsets() bool { return cow.Len(tt.pending) > 0 }

// HasPendingOffset reports whether an open transaction would commit an offset of a coordinated group in a partition.
func (tt *View) HasPendingOffset(partition uint64, group string) bool {
	for range tt.pendingIn(partition, group) {
		return true
	}
	return false
}

// pendingOf yields the offsets that an open transaction would commit.
func (tt *View) pendingOf(begun uint64) iter.Seq[*PendingOffset] {
	return cow.Values(tt.pending, orderedKey(begun), orderedKey(begun+1))
}

// HasOffsetsAfter reports whether an open transaction has got an offset after an op.
func (tt *View) HasOffsetsAfter(begun, op uint64) bool {
	for p := range tt.pendingOf(begun) {
		if p.op > op {
			return true
		}
	}
	return false
}

// PendingGroups returns the groups whose offsets an open transaction would commit, by name.
func (tt *View) PendingGroups(begun uint64) []string {
	groups := []string{}
	for p := range tt.pendingOf(begun) {
		groups = append(groups, p.Group)
	}
	slices.Sort(groups)
	return slices.Compact(groups)
}

// TransactionalID returns nil if there is no id of that name.
func (tt *View) TransactionalID(name string) *TransactionalID {
	id, _ := cow.Get(tt.ids, name)
	return id
}

// CountTransactionalIDs returns the number of ids.
func (tt *View) CountTransactionalIDs() int { return cow.Len(tt.ids) }

// TransactionalIDs yields the ids by name.
func (tt *View) TransactionalIDs() iter.Seq[*TransactionalID] {
	return func(yield func(*TransactionalID) bool) {
		cow.Each(tt.ids, func(_ string, id *TransactionalID) bool { return yield(id) })
	}
}

// Unfinished finds a transaction by the op that began it.
func (tt *View) Unfinished(begun uint64) (*Transaction, bool) {
	return cow.Get(tt.unfinished, begun)
}

// AllUnfinished yields the unfinished transactions, oldest first.
func (tt *View) AllUnfinished() iter.Seq[*Transaction] {
	return cow.Values(tt.unfinished, 0, math.MaxUint64)
}
