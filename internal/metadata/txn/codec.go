package txn

import (
	"encoding/binary"
	"math"
	"slices"

	"galgo"
	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/stored"
)

var le = binary.LittleEndian

// TransactionOpKind is the type of a TransactionOp. Its numbers are stored.
type TransactionOpKind uint8

const (
	// TransactionInit creates an id or raises its epoch, and aborts its open transaction.
	TransactionInit TransactionOpKind = 1 + iota
	// TransactionAdd begins a transaction unless one is open, and adds partitions to it.
	TransactionAdd
	// TransactionVerify succeeds if TransactionAdd would change nothing.
	TransactionVerify
	// TransactionEnd is the producer's commit or abort.
	TransactionEnd
	// TransactionAbort aborts a transaction for its timeout or for an operator, and raises the epoch.
	TransactionAbort
	// TransactionFinish removes the decided transactions whose partitions all have the outcome.
	TransactionFinish
	// TransactionForget removes idle ids.
	TransactionForget
)

// TransactionListMax limits Finished and Idle in a TransactionOp.
const TransactionListMax = 4096

// TransactionOp is the body of schema.OperationTransaction. Fields that its kind does not use are zero.
//
//	size  field
//	   1  version     1
//	   1  kind
//	 1+n  name        of the id
//	   8  after
//	   8  begun
//	  10  producer    id i64, epoch i16
//	   8  spare
//	  12  by          user u32, born u64
//	   4  timeout     ms
//	   2  commit, raise
//	 4+n  partitions  count; u64 each
//	 4+n  finished    count; u64 each
//	 4+n  idle        count; each a name and a version u64
type TransactionOp struct {
	Kind TransactionOpKind
	Name string
	// After is the Version of the id on which the broker has based the op, or 0 if it has seen none. Begun is the open
	// transaction that an end or an abort is meant for, or 0 if the broker has seen none.
	After, Begun uint64
	Producer     Producer
	Spare        int64        // a random producer id, in case the epochs are used up
	By           schema.Actor // of an init
	Timeout      uint32
	Commit       bool
	Raise        bool // The end raises the epoch, as in version 2 of Kafka's transactions.
	Partitions   []uint64
	Finished     []uint64 // by Begun. An add names the previous transaction of its epoch here.
	Idle         []IdleID
}

// IdleID names an id that is forgotten unless it has been used since.
type IdleID struct {
	Name    string
	Version uint64
}

func appendProducer(b []byte, p Producer) []byte {
	return le.AppendUint16(le.AppendUint64(b, uint64(p.ID)), uint16(p.Epoch))
}

func readProducer(r *stored.Reader) Producer { return Producer{int64(r.Uint64()), int16(r.Uint16())} }

func (o *TransactionOp) Encode() []byte {
	b := stored.AppendUint64s(stored.AppendName([]byte{stored.BodyVersion, uint8(o.Kind)}, o.Name), o.After, o.Begun)
	b = le.AppendUint32(stored.AppendActor(le.AppendUint64(appendProducer(b, o.Producer), uint64(o.Spare)), o.By), o.Timeout)
	b = stored.AppendList(stored.AppendList(stored.AppendBool(stored.AppendBool(b, o.Commit), o.Raise), o.Partitions, le.AppendUint64), o.Finished, le.AppendUint64)
	return stored.AppendList(b, o.Idle, func(b []byte, id IdleID) []byte { return le.AppendUint64(stored.AppendName(b, id.Name), id.Version) })
}

// DecodeTransactionOp reads the body of schema.OperationTransaction.
func DecodeTransactionOp(body []byte) (TransactionOp, error) {
	r := stored.NewReader("transaction body", body)
	r.Version(stored.BodyVersion)
	o := TransactionOp{
		Kind: TransactionOpKind(r.Uint8()), Name: r.Name(0, galgo.NameMax), After: r.Uint64(), Begun: r.Uint64(), Producer: readProducer(r), Spare: int64(r.Uint64()),
		By: stored.ReadActor(r), Timeout: r.Uint32(), Commit: r.Bool(), Raise: r.Bool(),
		Partitions: stored.ReadList(r, TransactionPartitionsMax, 8, r.Uint64), Finished: stored.ReadList(r, TransactionListMax, 8, r.Uint64),
		Idle: stored.ReadList(r, TransactionListMax, 1+1+8, func() IdleID { return IdleID{r.Name(1, galgo.NameMax), r.Uint64()} }),
	}
	switch {
	case o.Kind < TransactionInit || o.Kind > TransactionForget:
		r.Fail(stored.ErrVersion, "kind %d", o.Kind)
	case (o.Name == "") != (o.Kind >= TransactionFinish), o.Spare < 0, o.Producer.Epoch > epochMax, o.Timeout > TransactionTimeoutMax:
		r.Fail(stored.ErrCorrupt, "the name, a producer or the timeout is out of range")
	}
	return o, r.End()
}

// TransactionOutcome says whether a TransactionOp has had its effect. Its numbers are sent between nodes.
type TransactionOutcome uint8

const (
	TransactionOK              TransactionOutcome = iota
	TransactionOutdated                           // The broker looks at the id again. No client gets this outcome.
	TransactionUnknownProducer                    // There is no such id, or it has another producer id.
	TransactionFenced
	TransactionWrongState // The transaction is not open, lacks a partition, or has ended the other way.
	TransactionTooLarge   // see TransactionPartitionsMax
	TransactionsFull      // see metadata.LimitTransactionBytes
)

// TransactionResult is the payload of the response to a TransactionOp: the outcome u8, the producer, and begun u64. With
// TransactionOK it has those of the id after the op.
type TransactionResult struct {
	Outcome  TransactionOutcome
	Producer Producer
	Begun    uint64
}

func (t TransactionResult) Append(b []byte) []byte {
	return le.AppendUint64(appendProducer(append(b, uint8(t.Outcome)), t.Producer), t.Begun)
}

// DecodeTransactionResult reads the payload of a response.
func DecodeTransactionResult(payload []byte) (TransactionResult, error) {
	r := stored.NewReader("result of a transaction op", payload)
	return TransactionResult{TransactionOutcome(r.Uint8()), readProducer(r), r.Uint64()}, r.End()
}

const (
	transactionalIDSizeMin = 2 + 12 + 10 + 4 + 1 + 3*8 + 10 + 1
	transactionSizeMin     = 3*8 + 2 + 12 + 10 + 1 + 4
	pendingOffsetSizeMin   = 4*8 + 2 + stored.CommittedOffsetSizeMin
)

func (id *TransactionalID) size() int { return transactionalIDSizeMin - 1 + len(id.Name) }
func (t *Transaction) size() int      { return transactionSizeMin - 1 + len(t.Name) + 8*len(t.Partitions) }
func (p *PendingOffset) size() int {
	return pendingOffsetSizeMin - 1 + len(p.Group) + len(p.Offset.Text)
}

// Size is the number of bytes that the section of AppendSection adds to a snapshot.
func (tt *Table) Size() int {
	if n := tt.totalBytes(); n > 0 {
		return 1 + 1 + 3*4 + n
	}
	return 0
}

// AppendSection appends
//
//	size  field
//	   4  ids            count; each, ascending by name:
//	 1+n    name
//	  12    owner        user u32, born u64
//	  10    producer     id i64, epoch i16
//	   4    timeout      ms
//	   1    state        0 none, 1 open, 2 committed, 3 aborted
//	  24    begun, version, used
//	  10    previous     producer
//	   1    cause        of its last epoch: 0 another instance, 1 init, 2 end, 3 timeout or operator
//	   4  transactions   count; each, ascending:
//	  24    begun, begun at, decided
//	 1+n    name
//	  22    owner, producer
//	   1    committed    0 or 1
//	 4+n    partitions   count; their consensus groups, ascending, u64 each
//	   4  offsets        count; each, ascending by transaction, partition, length of the group's name, and name:
//	  32    begun, op, partition, purges
//	 1+n    group
//	18+n    offset       as AppendCommittedOffset says
func (tt *Table) AppendSection(b []byte) []byte {
	b = stored.AppendList(b, slices.Collect(tt.TransactionalIDs()), func(b []byte, id *TransactionalID) []byte {
		b = le.AppendUint32(appendProducer(stored.AppendActor(stored.AppendName(b, id.Name), id.Owner), id.Producer), id.Timeout)
		return append(appendProducer(stored.AppendUint64s(append(b, uint8(id.State)), id.Begun, id.Version, id.Used), id.previous), uint8(id.cause))
	})
	b = stored.AppendList(b, slices.Collect(tt.AllUnfinished()), func(b []byte, t *Transaction) []byte {
		b = appendProducer(stored.AppendActor(stored.AppendName(stored.AppendUint64s(b, t.Begun, t.BegunAt, t.Decided), t.Name), t.Owner), t.Producer)
		return stored.AppendList(stored.AppendBool(b, t.Committed), t.Partitions, le.AppendUint64)
	})
	return stored.AppendList(b, slices.Collect(cow.Values(tt.pending, "", orderedKey(math.MaxUint64))), func(b []byte, p *PendingOffset) []byte {
		return stored.AppendCommittedOffset(stored.AppendName(stored.AppendUint64s(b, p.begun, p.op, p.Partition, p.Purges), p.Group), p.Offset)
	})
}

// DecodeSection fills an empty table.
func (tt *Table) DecodeSection(env Env, r *stored.Reader) {
	open := tt.decodeTransactionalIDs(r)
	if open != tt.decodeUnfinished(env, r) {
		r.Fail(stored.ErrCorrupt, "a transactional id lacks its open transaction")
	}
	before := ""
	for range r.Count(transactionBytes, pendingOffsetSizeMin) {
		p := &PendingOffset{begun: r.Uint64(), op: r.Uint64(), Partition: r.Uint64(), Purges: r.Uint64(), Group: r.Name(1, galgo.NameMax), Offset: stored.ReadCommittedOffset(r)}
		if t, ok := cow.Get(tt.unfinished, p.begun); r.Err() != nil || !ok || t.Decided > 0 || p.key() <= before {
			r.Fail(stored.ErrCorrupt, "a pending offset is out of order, or has no open transaction")
			return
		}
		tt.putPending(p)
		before = p.key()
	}
}

// decodeTransactionalIDs returns the number of those with an open transaction.
func (tt *Table) decodeTransactionalIDs(r *stored.Reader) (open int) {
	before := ""
	for range r.Count(transactionBytes, transactionalIDSizeMin) {
		id := &TransactionalID{
			r.Name(1, galgo.NameMax), stored.ReadActor(r), readProducer(r), r.Uint32(), TransactionState(r.Uint8()), r.Uint64(), r.Uint64(), r.Uint64(), readProducer(r), epochCause(r.Uint8()),
		}
		if id.Name <= before || id.State > TransactionAborted || id.cause > raisedByAbort || id.Version == 0 {
			r.Fail(stored.ErrCorrupt, "the transactional id %q is out of order, or has an unknown state", id.Name)
			break
		}
		if tt.putID(id); id.State == TransactionOpen {
			open++
		}
		before = id.Name
	}
	return open
}

// decodeUnfinished returns the number of open transactions.
func (tt *Table) decodeUnfinished(env Env, r *stored.Reader) (open int) {
	applied, _ := env.Now()
	before := uint64(0)
	for range r.Count(transactionBytes, transactionSizeMin) {
		t := &Transaction{
			Begun: r.Uint64(), BegunAt: r.Uint64(), Decided: r.Uint64(), Name: r.Name(1, galgo.NameMax), Owner: stored.ReadActor(r), Producer: readProducer(r), Committed: r.Bool(),
			Partitions: stored.ReadList(r, TransactionPartitionsMax, 8, r.Uint64),
		}
		isOpen := tt.TransactionalID(t.Name).OpenTransaction() == t.Begun
		if t.Begun <= before || t.Begun > applied || isOpen != (t.Decided == 0) || !slices.IsSorted(t.Partitions) {
			r.Fail(stored.ErrCorrupt, "the transaction of op %d is out of order, or does not match its id", t.Begun)
			break
		}
		if tt.putTransaction(t); isOpen {
			open++
		}
		before = t.Begun
	}
	return open
}
