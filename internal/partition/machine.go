package partition

import (
	"fmt"

	"galgo"
	"galgo/internal/partition/queue"
	"galgo/internal/storage/segment"
	"galgo/internal/sys/buffer"
	"galgo/internal/vsr/membership"
)

// Machine is the replicated state of one partition. The package comment says who calls which methods, and when.
type Machine struct {
	group, incarnation uint64
	partition          uint32

	op          uint64 // last applied operation
	log         messageLog
	consumers   consumers
	ownerEpochs ownerEpochs
	producers   producers
	cleaned     cleanerState
	imports     importPhase
	history     historyState
	purges      purgeRecord

	Transactions Transactions
	Queues       queue.Table

	// These fields are local to the replica.
	frontier       Frontier
	scanWait       retentionWait
	compactionWait compactionWait
	rests          struct{ review, aborted rest }
	arrived        uint64 // see Snapshot.Arrived
	stats          Stats
}

// Store returns the store of the partition's messages, for its jobs, its scrub and its memory limits. Only the machine
// may call Append, Seal, DropThrough and Purge, or change its Rewriter, since they change the replicated state.
func (m *Machine) Store() *segment.Store { return m.log.store }

// Entry is a committed operation of the group's log.
type Entry struct {
	Op         uint64
	Timestamp  uint64 // of the prepare, in µs
	Operation  uint8
	Client     galgo.ClientID
	Request    uint64         // the client's request number, or how many batches an OpSends has
	Idempotent bool           // the number is unique, so retries are deduplicated
	Begun      uint64         // of a batch of a transaction: see TransactionProof; otherwise 0
	Offset     uint64         // base offset of a batch, the edition of OpRewritten, or what an import continues; otherwise 0
	Body       []byte         // the machine keeps it, so it must never change; but see Memory
	BodySum    [16]byte       // see segment.Batch.Sum
	Direct     segment.Extent // see segment.Batch.Direct
	Memory     *buffer.Buffer // has Body, or is nil. The machine holds that of OpSend and OpSends while it uses it, and no other.
}

// Batch returns the batches of an OpSend, an OpSends, an OpRewritten or an OpImport in the form that the store takes.
func (e *Entry) Batch() segment.Batch {
	if e.Operation == OpSends {
		return segment.Batch{Op: e.Op, Body: e.Body[:len(e.Body)-int(e.Request)*SenderSize], OpSize: len(e.Body)}
	}
	return segment.Batch{Op: e.Op, Body: e.Body, Sum: e.BodySum, Direct: e.Direct}
}

// ContinueFrom carries Snapshot.Arrived over from the machine that m replaces after a state
// transfer, and counts all of m's bytes as new, so that waiting fetches wake up.
func (m *Machine) ContinueFrom(former *Machine) {
	m.arrived = former.arrived + m.log.store.Bytes() + m.log.store.Shrinkage()
	m.publish()
}

// Result is the outcome of an operation, for the response to the client.
type Result struct {
	Code  galgo.Code
	Base  uint64       // of OpSend and OpSends: offset of the first message
	Queue *queue.Reply // of OpQueue
}

// Apply applies the next committed operation. It panics if an op is skipped or repeated, or if a
// body does not decode, because either means a bug in the caller or a corrupt log.
func (m *Machine) Apply(e Entry) Result {
	if e.Op != m.op+1 {
		panic(fmt.Sprintf("partition: group %d: op %d applied after op %d, but ops must be applied without gaps or repeats; this is a bug in galgo", m.group, e.Op, m.op))
	}
	m.op = e.Op
	result := m.dispatch(&e)
	m.Transactions.forgetDropped()
	if e.Idempotent && result.Code == galgo.CodeOK {
		m.producers.retired.expire(e.Timestamp)
		m.producers.record(e.Op, e.Client, e.Request, result.Base)
	}
	m.frontier.applied(&e, m.log.store)
	m.publish()
	return result
}

func (m *Machine) dispatch(e *Entry) Result {
	switch e.Operation {
	case OpNone, membership.OperationReconfigure:
		return Result{}
	case OpSend:
		return m.applySend(e)
	case OpSends:
		return m.applySends(e)
	case OpStoreOffset:
		return m.applyStoreOffset(e)
	case OpDeleteOffset:
		return m.applyDeleteOffset(e)
	case OpFence:
		return m.applyFence(e)
	case OpQueue:
		return m.applyQueue(e)
	case OpHistory:
		m.history.History = decoded(m, e, DecodeHistory)
		return Result{}
	case OpPurge, OpPurgeMessages:
		return m.applyPurge(e)
	case OpSeal:
		return m.applySeal(e)
	case OpDeleteRecords:
		return m.applyDeleteRecords(e)
	case OpTruncate:
		return m.applyTruncate(e)
	case OpRaise:
		return m.applyRaise(e)
	case OpForget:
		return m.applyForget(e)
	case OpForgetSessions:
		return m.applyForgetSessions(e)
	case OpRewrite:
		return m.applyRewrite(e)
	case OpRewritten:
		return m.applyRewritten(e)
	case OpCleaned:
		return m.applyCleaned(e)
	case OpUploaded:
		return applyUploaded(m, e)
	case OpImport, OpAdopt, OpImportQueue, OpImported, OpSource:
		return applyImport(m, e)
	case OpEndTransaction:
		if m.Transactions.end(decoded(m, e, DecodeTransactionEnd), e.Timestamp) {
			m.arrived++ // This wakes the readers that wait at the stable offset.
		}
		return Result{}
	case OpAbortedRemoved:
		removed := decoded(m, e, DecodeAbortedRemoved)
		if removed.Generation != m.Generation() {
			return Result{Code: CodeOutdated}
		}
		m.Transactions.forgetRemoved(removed.Below, removed.Kept)
		return Result{}
	}
	panic(fmt.Sprintf("partition: group %d: op %d has operation %d, which this version does not know", m.group, e.Op, e.Operation))
}

// decoded decodes the body of an operation. It panics on an error, because bodies are validated
// before they enter the replicated log.
func decoded[T any](m *Machine, e *Entry, decode func([]byte) (T, error)) T {
	body, err := decode(e.Body)
	if err != nil {
		panic(fmt.Sprintf("partition: group %d: op %d: %v", m.group, e.Op, err))
	}
	return body
}

func (m *Machine) applyStoreOffset(e *Entry) Result {
	s := decoded(m, e, DecodeStoreOffset)
	code := m.ownerEpochs.fence(s.Kind, s.Key, s.OwnerEpoch)
	if code == galgo.CodeOK {
		code = m.CheckStore(s.Kind, s.Key, s.Offset, s.Payer)
	}
	if code == galgo.CodeOK {
		m.consumers.noteReplaced(s, e.Op)
		m.consumers.store(s, m.storeTime(e))
		m.purges.forget(s.Kind, s.Key)
	}
	return Result{Code: code}
}

func (m *Machine) applyFence(e *Entry) Result {
	c := decoded(m, e, DecodeFence)
	return Result{Code: m.ownerEpochs.fence(galgo.ConsumerGroup, c.Key, c.OwnerEpoch)}
}

func (m *Machine) applyDeleteOffset(e *Entry) Result {
	d := decoded(m, e, DecodeDeleteOffset)
	claimed := false
	if d.OwnerEpoch == GroupDeleted {
		claimed = m.ownerEpochs.forget(d.Key)
		claimed = m.deleteQueue(d.Key) || claimed
	} else if code := m.ownerEpochs.fence(d.Kind, d.Key, d.OwnerEpoch); code != galgo.CodeOK {
		return Result{Code: code}
	}
	m.purges.forget(d.Kind, d.Key)
	if stored := m.consumers.remove(d.Kind, d.Key); !stored && !claimed {
		return Result{Code: galgo.CodeConsumerOffsetNotFound}
	}
	return Result{}
}

// applyPurge empties the partition: offsets start at 0 again, and stored offsets are forgotten. OpPurge forgets the
// producers too. Owner epochs stay, so former members of consumer groups remain fenced.
func (m *Machine) applyPurge(e *Entry) Result {
	p := decoded(m, e, DecodePurge)
	generation := p.Generation
	if generation <= m.Generation() {
		return Result{}
	}
	m.notePurge(p)
	m.Queues.Purge(m.QueueLog(e.Timestamp))
	m.log.purge(generation, e.Op)
	m.consumers.clear()
	m.scanWait, m.compactionWait = retentionWait{}, compactionWait{}
	m.history.ResumeAt, m.history.producersKept = 0, e.Operation == OpPurgeMessages
	if !m.history.producersKept {
		m.producers.clear()
	}
	m.Transactions.purge()
	m.history.losses = Losses{}
	m.cleaned, m.imports = cleanerState{}, m.imports.purged()
	return Result{}
}

func (m *Machine) applyTruncate(e *Entry) Result {
	last := decoded(m, e, DecodeTruncate)
	if m.Queues.Len() > 0 {
		below := m.truncateQueues(e, last)
		if below == 0 {
			return Result{}
		}
		last = below - 1
	}
	if m.log.dropThrough(last, e.Op); m.log.store.Len() > 0 && m.log.splits(0, last+1) {
		m.log.deletedBelow = last + 1
	}
	return Result{}
}

// Op returns the last applied operation.
func (m *Machine) Op() uint64 { return m.op }

// NextOffset returns the offset that the next committed batch will start with.
func (m *Machine) NextOffset() uint64 { return m.log.store.Next() }

// SealedBelow returns the offset after the sealed segments.
func (m *Machine) SealedBelow() uint64 {
	if s, ok := m.log.active(); ok {
		return s.Base
	}
	return m.NextOffset()
}

// Arrived returns the bytes of all batches appended since the node started. The value never
// decreases.
func (m *Machine) Arrived() uint64 { return m.arrived }

// Generation returns the generation of the last purge that was applied.
func (m *Machine) Generation() uint64 { return m.log.store.Generation() }

// CurrentOffset returns the offset of the last message that readers get. If there has been none since the
// last purge, ok is false and offset is 0, which is the value that clients see.
func (m *Machine) CurrentOffset() (offset uint64, ok bool) {
	end, _ := m.Transactions.ends()
	return max(end, 1) - 1, end > 0
}
