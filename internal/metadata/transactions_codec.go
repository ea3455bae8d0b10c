package metadata

import (
	"math"
	"slices"

	"galgo/internal/metadata/cow"
)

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
	Spare        int64 // a random producer id, in case the epochs are used up
	By           Actor // of an init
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

func readProducer(r *reader) Producer { return Producer{int64(r.u64()), int16(r.u16())} }

func appendOwner(b []byte, a Actor) []byte {
	return le.AppendUint64(le.AppendUint32(b, a.User), a.Born)
}
func readOwner(r *reader) Actor { return Actor{User: r.u32(), Born: r.u64()} }

func (o *TransactionOp) Encode() []byte {
	b := appendUint64s(appendName([]byte{internalVersion, uint8(o.Kind)}, o.Name), o.After, o.Begun)
	b = le.AppendUint32(appendOwner(le.AppendUint64(appendProducer(b, o.Producer), uint64(o.Spare)), o.By), o.Timeout)
	b = appendList(appendList(appendBool(appendBool(b, o.Commit), o.Raise), o.Partitions, le.AppendUint64), o.Finished, le.AppendUint64)
	return appendList(b, o.Idle, func(b []byte, id IdleID) []byte { return le.AppendUint64(appendName(b, id.Name), id.Version) })
}

// DecodeTransactionOp reads the body of schema.OperationTransaction.
func DecodeTransactionOp(body []byte) (TransactionOp, error) {
	r := &reader{part: "transaction body", b: body}
	r.version(internalVersion)
	o := TransactionOp{
		Kind: TransactionOpKind(r.u8()), Name: r.name(0, NameMax), After: r.u64(), Begun: r.u64(), Producer: readProducer(r), Spare: int64(r.u64()),
		By: readOwner(r), Timeout: r.u32(), Commit: r.bool(), Raise: r.bool(),
		Partitions: readList(r, TransactionPartitionsMax, 8, r.u64), Finished: readList(r, TransactionListMax, 8, r.u64),
		Idle: readList(r, TransactionListMax, 1+1+8, func() IdleID { return IdleID{r.name(1, NameMax), r.u64()} }),
	}
	switch {
	case o.Kind < TransactionInit || o.Kind > TransactionForget:
		r.fail(ErrVersion, "kind %d", o.Kind)
	case (o.Name == "") != (o.Kind >= TransactionFinish), o.Spare < 0, o.Producer.Epoch > epochMax, o.Timeout > TransactionTimeoutMax:
		r.fail(ErrCorrupt, "the name, a producer or the timeout is out of range")
	}
	return o, r.end()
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
	TransactionsFull      // see LimitTransactionBytes
)

// TransactionResult is the payload of the response to a TransactionOp: the outcome u8, the producer, and begun u64. With
// TransactionOK it has those of the id after the op.
type TransactionResult struct {
	Outcome  TransactionOutcome
	Producer Producer
	Begun    uint64
}

func (t TransactionResult) append(b []byte) []byte {
	return le.AppendUint64(appendProducer(append(b, uint8(t.Outcome)), t.Producer), t.Begun)
}

// DecodeTransactionResult reads the payload of a response.
func DecodeTransactionResult(payload []byte) (TransactionResult, error) {
	r := &reader{part: "result of a transaction op", b: payload}
	return TransactionResult{TransactionOutcome(r.u8()), readProducer(r), r.u64()}, r.end()
}

const (
	transactionalIDSizeMin = 2 + 12 + 10 + 4 + 1 + 3*8 + 10 + 1
	transactionSizeMin     = 3*8 + 2 + 12 + 10 + 1 + 4
	pendingOffsetSizeMin   = 4*8 + 2 + committedOffsetSizeMin
)

func (id *TransactionalID) size() int { return transactionalIDSizeMin - 1 + len(id.Name) }
func (t *Transaction) size() int      { return transactionSizeMin - 1 + len(t.Name) + 8*len(t.Partitions) }
func (p *pendingOffset) size() int {
	return pendingOffsetSizeMin - 1 + len(p.group) + len(p.offset.Text)
}

// transactionsSize is the number of bytes that the section of appendTransactions adds to a snapshot.
func transactionsSize(s *state) int {
	if n := s.transactions.totalBytes(); n > 0 {
		return 1 + 1 + 3*4 + n
	}
	return 0
}

// appendTransactions appends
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
//	18+n    offset       as appendCommittedOffset says
func appendTransactions(s *state, b []byte) []byte {
	tt := &s.transactions
	b = appendList(b, slices.Collect(tt.TransactionalIDs()), func(b []byte, id *TransactionalID) []byte {
		b = le.AppendUint32(appendProducer(appendOwner(appendName(b, id.Name), id.Owner), id.Producer), id.Timeout)
		return append(appendProducer(appendUint64s(append(b, uint8(id.State)), id.Begun, id.Version, id.Used), id.previous), uint8(id.cause))
	})
	b = appendList(b, slices.Collect(tt.AllUnfinished()), func(b []byte, t *Transaction) []byte {
		b = appendProducer(appendOwner(appendName(appendUint64s(b, t.Begun, t.BegunAt, t.Decided), t.Name), t.Owner), t.Producer)
		return appendList(appendBool(b, t.Committed), t.Partitions, le.AppendUint64)
	})
	return appendList(b, slices.Collect(cow.Values(tt.pending, "", orderedKey(math.MaxUint64))), func(b []byte, p *pendingOffset) []byte {
		return appendCommittedOffset(appendName(appendUint64s(b, p.begun, p.op, p.partition, p.purges), p.group), p.offset)
	})
}

func decodeTransactions(s *state, r *reader) {
	open := decodeTransactionalIDs(&s.transactions, r)
	if open != decodeUnfinished(s, r) {
		r.fail(ErrCorrupt, "a transactional id lacks its open transaction")
	}
	before := ""
	for range r.count(transactionBytes, pendingOffsetSizeMin) {
		p := &pendingOffset{begun: r.u64(), op: r.u64(), partition: r.u64(), purges: r.u64(), group: r.name(1, NameMax), offset: r.committedOffset()}
		if t, ok := cow.Get(s.transactions.unfinished, p.begun); r.err != nil || !ok || t.Decided > 0 || p.key() <= before {
			r.fail(ErrCorrupt, "a pending offset is out of order, or has no open transaction")
			return
		}
		s.transactions.putPending(p)
		before = p.key()
	}
}

// decodeTransactionalIDs returns the number of those with an open transaction.
func decodeTransactionalIDs(tt *transactionTable, r *reader) (open int) {
	before := ""
	for range r.count(transactionBytes, transactionalIDSizeMin) {
		id := &TransactionalID{
			r.name(1, NameMax), readOwner(r), readProducer(r), r.u32(), TransactionState(r.u8()), r.u64(), r.u64(), r.u64(), readProducer(r), epochCause(r.u8()),
		}
		if id.Name <= before || id.State > TransactionAborted || id.cause > raisedByAbort || id.Version == 0 {
			r.fail(ErrCorrupt, "the transactional id %q is out of order, or has an unknown state", id.Name)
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
func decodeUnfinished(s *state, r *reader) (open int) {
	before := uint64(0)
	for range r.count(transactionBytes, transactionSizeMin) {
		t := &Transaction{
			Begun: r.u64(), BegunAt: r.u64(), Decided: r.u64(), Name: r.name(1, NameMax), Owner: readOwner(r), Producer: readProducer(r), Committed: r.bool(),
			Partitions: readList(r, TransactionPartitionsMax, 8, r.u64),
		}
		isOpen := s.transactions.TransactionalID(t.Name).OpenTransaction() == t.Begun
		if t.Begun <= before || t.Begun > s.applied || isOpen != (t.Decided == 0) || !slices.IsSorted(t.Partitions) {
			r.fail(ErrCorrupt, "the transaction of op %d is out of order, or does not match its id", t.Begun)
			break
		}
		if s.transactions.putTransaction(t); isOpen {
			open++
		}
		before = t.Begun
	}
	return open
}
