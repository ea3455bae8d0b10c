package partition

import (
	"fmt"
	"sync/atomic"

	"galgo"
)

// Machine is the state of one partition. The package documentation says who may
// call what, and when.
type Machine struct {
	cfg Config

	op           uint64 // last applied
	next         uint64 // offset of the next message
	low          uint64 // first retained offset; next if nothing is retained
	deletedBelow uint64 // messages below it are not served, see first
	time         uint64 // µs, of the last batch; only grows, also across purges
	generation   uint64 // of the last purge applied
	bytes        uint64 // of all retained records
	arrived      uint64 // bytes of all records that came, see Follow
	messages     uint64 // retained

	// segments are oldest first, without a gap between their offsets. None is
	// empty, and only the last one may take more batches.
	segments    []*segment
	tail        tail
	consumers   consumers
	ownerEpochs ownerEpochs
	producers   producers
	reuse       reuse
	frontier    frontier

	job            job           // the one write or sync in flight; nil if none
	write          WriteJob      // reused
	directInFlight int           // PlaceJobs in flight
	directRanges   []directRange // oldest first
	sealedEarly    []*segment    // sealed early, see addTruncations
	unsynced       []*segment    // written since the last sync, oldest first
	patched        []*segment    // with patches that are not durable yet
	missing        []Position    // see Lacks
	dirMade        bool          // the directory exists, and its name is durable
	dirTried       bool          // the directory may exist, but its name may not be durable
	newNames       bool          // files were made since the directory was synced
	obsolete       []*segment    // purged or truncated, oldest first; their files still exist
	durableOp      uint64        // op of the last settled checkpoint
	removing       *RemoveJob    // in flight; nil if none
	failure        error         // a sync that failed: nothing is written after it
	closed         bool

	stats   Stats
	suspect atomic.Bool // a batch of the tail did not verify: see CheckTail
}

// job is a *WriteJob, a *SyncJob or a *RepairJob.
type job interface{ Run() error }

// Entry is a committed operation of the group's log.
type Entry struct {
	Op         uint64
	Timestamp  uint64 // µs, of the prepare
	Operation  uint8
	Client     galgo.ClientID
	Request    uint64   // the number that the client gave the request
	Idempotent bool     // the client uses that number for this request only
	Offset     uint64   // of the prepare: base offset of a send; else 0
	Body       []byte   // the machine keeps it: it must never change
	BodySum    [16]byte // its XXH3-128, as the prepare has it; zero: it is not verified again
	Direct     Extent   // of a batch that is in its segment already; else zero
}

// ContinueFrom has this machine count on from one that it takes the place of: who has seen what arrived there finds all that
// came with the checkpoint counted as well.
func (m *Machine) ContinueFrom(former *Machine) {
	m.arrived = former.arrived + m.bytes
	m.publish()
}

// Result is the answer to the client that asked for an operation.
type Result struct {
	Code galgo.Code
	Base uint64 // of OpSend: offset of the first message
}

// New makes the machine of a group that has no files on this disk. It touches no
// file; the directory is made with the first segment.
func New(cfg Config) (*Machine, error) {
	cfg, err := cfg.withDefaults()
	if err != nil {
		return nil, err
	}
	m := &Machine{
		cfg:       cfg,
		consumers: consumers{limit: cfg.Consumers},
		producers: newProducers(cfg.Producers, cfg.ProducerRing),
	}
	m.frontier.reset(m)
	m.publish()
	return m, nil
}

// Apply applies the next committed operation. It panics if an operation is
// missing or repeated, and on a body that does not decode: then the host or the
// log is broken.
func (m *Machine) Apply(e Entry) Result {
	if e.Op != m.op+1 {
		panic(fmt.Sprintf("partition: group %d: op %d applied after op %d", m.cfg.Group, e.Op, m.op))
	}
	m.op = e.Op
	result := m.dispatch(&e)
	m.frontier.applied(m, &e)
	m.publish()
	return result
}

func (m *Machine) dispatch(e *Entry) Result {
	switch e.Operation {
	case OpNone:
		return Result{}
	case OpSend:
		return m.applySend(e)
	case OpStoreOffset:
		return m.applyStoreOffset(e)
	case OpDeleteOffset:
		return m.applyDeleteOffset(e)
	case OpFence:
		return m.applyFence(e)
	case OpPurge:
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
	}
	panic(fmt.Sprintf("partition: group %d: op %d has operation %d, which this version does not know", m.cfg.Group, e.Op, e.Operation))
}

// applySend gives a batch its place in a segment. The primary has fixed its
// offsets before replication, so they are the same on every replica.
func (m *Machine) applySend(e *Entry) Result {
	r := m.checkSend(e)
	seg := m.active(r.base)
	pos := seg.append(r.length, r.base, r.count, r.time, m.cfg.IndexInterval)
	seg.sealed = seg.size >= m.cfg.SegmentSize
	seg.age.appendedHere = true
	placed := e.Direct.Size > 0
	if placed {
		m.checkExtent(e, seg, pos)
	}
	m.tail.push(tailBatch{op: e.Op, sum: e.BodySum, body: e.Body, base: r.base, count: r.count, time: r.time, seg: seg, pos: pos, direct: placed})
	m.markDirectWritten()
	m.next = r.base + uint64(r.count)
	m.time = r.time
	m.bytes += r.length
	m.arrived += r.length
	m.messages += uint64(r.count)
	m.producers.retired.expire(r.time)
	if e.Idempotent {
		m.producers.record(e.Op, e.Client, e.Request, r.base)
	}
	m.tail.evict(m.cfg.TailBytes)
	return Result{Base: r.base}
}

func (m *Machine) checkSend(e *Entry) recordHead {
	r, err := peekRecord(e.Body)
	switch {
	case err != nil:
		panic(fmt.Sprintf("partition: group %d: op %d is no batch: %v", m.cfg.Group, e.Op, err))
	case r.length != uint64(len(e.Body)) || r.count == 0:
		panic(fmt.Sprintf("partition: group %d: op %d: batch of %d messages and %d bytes in a body of %d", m.cfg.Group, e.Op, r.count, r.length, len(e.Body)))
	case r.base != m.next || e.Offset != m.next:
		panic(fmt.Sprintf("partition: group %d: op %d: batch at offset %d, prepare at %d, partition at %d", m.cfg.Group, e.Op, r.base, e.Offset, m.next))
	case r.time != e.Timestamp || r.time <= m.time:
		panic(fmt.Sprintf("partition: group %d: op %d: batch stamped %d, prepare %d, batch before %d", m.cfg.Group, e.Op, r.time, e.Timestamp, m.time))
	case r.partition != uint64(m.cfg.Partition):
		panic(fmt.Sprintf("partition: group %d: op %d: batch of partition %d in partition %d", m.cfg.Group, e.Op, r.partition, m.cfg.Partition))
	}
	return r
}

// active returns the segment that takes the next batch, a new one if need be.
func (m *Machine) active(base uint64) *segment {
	if s := m.newest(); s != nil && !s.sealed {
		return s
	}
	seg := newSegment(&m.cfg, m.generation, base)
	if seg.directEnd = m.cfg.directEnd(m.generation, base); seg.directEnd > 0 { // Open has kept its file
		seg.created, seg.nameDurable = true, true
	}
	m.segments = append(m.segments, seg)
	m.reuse.begun++
	return seg
}

// decoded reads the body of an operation. It panics on one that does not decode,
// since bodies are checked before they enter the log.
func decoded[T any](m *Machine, e *Entry, decode func([]byte) (T, error)) T {
	body, err := decode(e.Body)
	if err != nil {
		panic(fmt.Sprintf("partition: group %d: op %d: %v", m.cfg.Group, e.Op, err))
	}
	return body
}

func (m *Machine) applyStoreOffset(e *Entry) Result {
	s := decoded(m, e, DecodeStoreOffset)
	code := m.fence(s.Kind, s.Key, s.OwnerEpoch)
	if code == galgo.CodeOK {
		code = m.CheckStore(s.Kind, s.Key, s.Offset)
	}
	if code == galgo.CodeOK {
		m.consumers.store(s, m.storeTime(e))
	}
	return Result{Code: code}
}

func (m *Machine) applyFence(e *Entry) Result {
	c := decoded(m, e, DecodeFence)
	return Result{Code: m.fence(galgo.ConsumerGroup, c.Key, c.OwnerEpoch)}
}

func (m *Machine) applyDeleteOffset(e *Entry) Result {
	d := decoded(m, e, DecodeDeleteOffset)
	claimed := false
	if d.OwnerEpoch == GroupDeleted {
		claimed = m.ownerEpochs.forget(d.Key)
	} else if code := m.fence(d.Kind, d.Key, d.OwnerEpoch); code != galgo.CodeOK {
		return Result{Code: code}
	}
	if stored := m.consumers.remove(d.Kind, d.Key); !stored && !claimed {
		return Result{Code: galgo.CodeConsumerOffsetNotFound}
	}
	return Result{}
}

// applyPurge empties the partition: offsets start at 0 again, and stored offsets
// and producers are forgotten. Claims of consumer groups' members stay. The old
// files stay until a checkpoint made after the purge is settled; new files have
// other names, as the generation is part of a name.
func (m *Machine) applyPurge(e *Entry) Result {
	generation := decoded(m, e, DecodePurge)
	if generation <= m.generation {
		return Result{}
	}
	if m.next > 0 {
		m.stats.purged.Store(&PurgedLog{m.generation, m.next})
	}
	m.discard(m.segments)
	m.segments = nil
	m.DropSpares()
	m.tail.clear()
	m.consumers.clear()
	m.producers.clear()
	m.generation = generation
	m.next, m.low, m.bytes, m.messages = 0, 0, 0, 0
	m.deletedBelow = 0
	return Result{}
}

func (m *Machine) applyTruncate(e *Entry) Result {
	m.dropUpTo(decoded(m, e, DecodeTruncate))
	return Result{}
}

// dropUpTo drops leading sealed segments that end at or below an offset.
func (m *Machine) dropUpTo(upTo uint64) {
	n := 0
	for n < len(m.segments) && m.segments[n].sealed && m.segments[n].last <= upTo {
		seg := m.segments[n]
		m.bytes -= seg.size
		m.messages -= seg.messages()
		m.low = seg.last + 1
		n++
	}
	if n == 0 {
		return
	}
	m.discard(m.segments[:n])
	m.segments = append([]*segment(nil), m.segments[n:]...)
	m.tail.dropBelow(m.low)
}

// discard marks segments as gone since the current op.
func (m *Machine) discard(segments []*segment) {
	for _, s := range segments {
		s.droppedAt = m.op
		s.gone.Store(true)
		m.dropDirectRanges(s, s.size)
		m.obsolete = append(m.obsolete, s)
	}
}

// Op returns the last applied operation.
func (m *Machine) Op() uint64 { return m.op }

// NextOffset returns the offset that the next committed batch will start with.
func (m *Machine) NextOffset() uint64 { return m.next }

// Arrived returns Figures.Arrived.
func (m *Machine) Arrived() uint64 { return m.arrived }

// Generation returns the generation of the last purge that was applied.
func (m *Machine) Generation() uint64 { return m.generation }

// LastTimestamp returns the time of the last batch in µs, 0 if there was none
// since the group was made. It survives purges.
func (m *Machine) LastTimestamp() uint64 { return m.time }

// Config returns the settings with their defaults filled in.
func (m *Machine) Config() Config { return m.cfg }

// StoredOffset returns the offset of a consumer or group; ok is false if none is
// stored.
func (m *Machine) StoredOffset(kind galgo.ConsumerKind, key uint32) (offset uint64, ok bool) {
	return m.consumers.get(kind, key)
}

// Unwritten returns the bytes of committed batches that no file has yet.
func (m *Machine) Unwritten() uint64 { return m.tail.unwrittenBytes }

// WrittenBelow returns the offset below which the files have the committed messages. What they
// have behind it may never be committed.
func (m *Machine) WrittenBelow() uint64 {
	if unwritten := m.tail.unwritten(); len(unwritten) > 0 {
		return unwritten[0].base
	}
	return m.next
}

// CurrentOffset returns the offset of the last committed message. If there was
// none since the last purge, ok is false and offset is 0, which is what clients
// are shown then.
func (m *Machine) CurrentOffset() (offset uint64, ok bool) {
	if m.next == 0 {
		return 0, false
	}
	return m.next - 1, true
}

// SegmentInfo describes a segment.
type SegmentInfo struct {
	Base, Last uint64 // offsets of the first and last message
	Size       uint64 // bytes of its log
	Time       uint64 // µs, of the last batch
	Sealed     bool
}

// Segments returns the retained segments, oldest first.
func (m *Machine) Segments() []SegmentInfo {
	infos := make([]SegmentInfo, len(m.segments))
	for i, s := range m.segments {
		infos[i] = SegmentInfo{Base: s.base, Last: s.last, Size: s.size, Time: s.time, Sealed: s.sealed}
	}
	return infos
}
