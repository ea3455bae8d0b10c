package partition

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/zeebo/xxh3"

	"galgo"
	"galgo/internal/message/codec"
	"galgo/internal/partition/queue"
	"galgo/internal/storage/segment"
)

// ErrCheckpoint means that the bytes are not a valid checkpoint.
var ErrCheckpoint = errors.New("partition: checkpoint is not valid")

// Checkpoint is the state of a partition at one operation. It does not contain the messages: its manifest lists the
// segments that hold them. Replicas that have applied the same operations encode the same bytes.
type Checkpoint struct {
	Group       uint64
	Incarnation uint64
	Op          uint64 // last operation that it includes
	segment.Manifest

	consumers   []storedOffset
	producers   []producerState
	ownerEpochs []ownerEpoch
	deleted     uint64        // number of messages from Low on that OpDeleteRecords has deleted
	retired     *retiredState // nil before OpRaise
	cleaned     cleanerState
	imports     importPhase
	history     historyState
	purges      purgeRecord

	transactions TransactionState
	queues       []byte // see queue.Table.Append
}

// Format of a checkpoint. The limits in config.go bound the counts.
//
//	off  size  field
//	  0     4  magic         "GPCK"
//	  4     4  version       1; 2 if records are deleted; 3 after OpRaise; 4 after compaction; 5 after an import;
//	                         6 after a transaction; 7 after an operation of level 5; 8 with charged offsets; 9 with queues;
//	                         10 after OpSource, a gap or thinning; 11 with uploads; 12 after a recorded purge;
//	                         13 with batches that a node has compressed
//	  8     8  length        of the whole checkpoint, bytes
//	 16     8  group
//	 24     8  incarnation
//	 32     8  op
//	 40     8  next          offset of the next message
//	 48     8  low           first retained offset
//	 56     8  time          of the last batch, µs
//	 64     8  generation    of the last purge
//	 72     4  segments      count
//	 76     4  consumers     count
//	 80     4  producers     count
//	 84     4  owner epochs  count
//	 88        segments, oldest first, 48 bytes each:
//	             base u64, size u64, last offset u64, time of last batch u64,
//	             indexed position u64, index entries u32, sealed u8, zero 3 bytes
//	           consumers, ascending, 16 bytes each:
//	             kind u8, zero 3 bytes, key u32, offset u64
//	           producers, by their last batches, 40 bytes each and their request numbers:
//	             client 16 bytes, last op u64, floor u64, numbers u32,
//	             floor is known u8, zero 3 bytes, then oldest first
//	             { number u64, base offset u64 }
//	           owner epochs, ascending, 12 bytes each:
//	             key of a consumer group u32, owner epoch u64
//	           from version 2: deleted u64, messages from low on that are deleted
//	           from version 3: for each consumer, when its offset was stored, µs, u64;
//	             then two tables of retired producers, the sessionless ones second, shared sessions first:
//	             count u32, and each as a producer with its time of retirement, µs, u64
//	           from version 4: for each segment, edition u64, removed messages u64; the replacement, or
//	             zeros, as a segment with these two; the last offset of its inputs u64;
//	             cleaned below u64, tombstones below u64, time of the last pass u64, marks u64,
//	             and each as { below u64, time u64 }
//	           from version 5: u64, 1 during the import and 2 after it, or from version 6 also 0
//	           from version 6: as TransactionState.Append says
//	           from version 7: the last History, or zeros; u8, 1 if the last purge has kept the producers
//	           from version 8: for each consumer, its payer or 0, u64
//	           from version 9: the length of the queues u64, and as queue.DecodeTable says
//	           from version 10: the last Source, or zeros; the end of the gap before the last, the start and end of the last,
//	             the end of thinning and its last time, u64 each; u8, 1 if the last rewrite thins and has not swapped
//	           from version 11: for each segment its upload, or zeros, 72 bytes
//	           from version 12: the generation that the last purge of messages has ended, and its end, u64 each; the consumers that
//	             purges have left without an offset: count u32, and ascending { kind u8, key u32, missed offsets u64 }
//	           version 13: for each segment, and for the replacement, its shrinkage u64
//	end-8   8  checksum      XXH3-64 of all preceding bytes
const (
	checkpointMagic      = 0x4b435047 // "GPCK"
	checkpointVersion    = 1
	checkpointDeleted    = 2
	checkpointRaised     = 3
	checkpointCompacted  = 4
	checkpointImported   = 5
	checkpointTransacted = 6
	checkpointHistory    = 7
	checkpointCharged    = 8
	checkpointQueues     = 9
	checkpointCopied     = 10
	checkpointUploaded   = 11
	checkpointPurged     = 12
	checkpointShrunk     = 13
	checkpointHeader     = 88
	checkpointTrailer    = 8
	segmentStateSize     = 48
	consumerStateSize    = 16
	ownerEpochStateSize  = 12
	producerStateSize    = 40
	sentSize             = 16
)

// State returns a copy of the state at the last applied operation. It writes nothing; see BeginCheckpoint.
func (m *Machine) State() *Checkpoint {
	return &Checkpoint{
		Group: m.group, Incarnation: m.incarnation, Op: m.op,
		Manifest:    m.log.store.Manifest(),
		consumers:   slices.Clone(m.consumers.sorted),
		producers:   m.producers.export(),
		ownerEpochs: slices.Clone(m.ownerEpochs.sorted),
		deleted:     m.log.first() - m.log.store.Low(),
		retired:     m.producers.retired.export(),
		cleaned:     m.cleaned.export(),
		imports:     m.imports,
		history:     m.history,
		purges:      m.purges.clone(),

		transactions: m.Transactions.State(),
		queues:       m.Queues.Append(nil),
	}
}

// Outline returns a checkpoint with the same manifest, but without producers and queues, which can be far larger. It shares
// the memory of c.
func (c *Checkpoint) Outline() *Checkpoint {
	o := *c
	o.producers, o.queues = nil, nil
	if o.retired != nil {
		o.retired = new(retiredState)
	}
	return &o
}

// Size returns the encoded length in bytes.
func (c *Checkpoint) Size() int {
	n := checkpointHeader + checkpointTrailer
	n += len(c.Segments)*segmentStateSize + len(c.consumers)*consumerStateSize + len(c.ownerEpochs)*ownerEpochStateSize
	for i := range c.producers {
		n += producerStateSize + len(c.producers[i].ring)*sentSize
	}
	switch c.version() {
	case checkpointDeleted:
		n += deleteRecordsSize
	case checkpointRaised:
		n += c.raisedSize()
	case checkpointCompacted:
		n += c.raisedSize() + c.compactedSize()
	case checkpointImported:
		n += c.raisedSize() + c.compactedSize() + 8
	case checkpointTransacted:
		n += c.raisedSize() + c.compactedSize() + 8 + c.transactions.Size()
	case checkpointShrunk:
		n += 8 * (len(c.Segments) + 1)
		fallthrough
	case checkpointPurged:
		n += c.purges.size()
		fallthrough
	case checkpointUploaded:
		n += len(c.Segments) * UploadSize
		fallthrough
	case checkpointCopied:
		n += sourceAndLossesSize
		fallthrough
	case checkpointQueues:
		n += 8 + len(c.queues)
		fallthrough
	case checkpointCharged:
		n += 8 * len(c.consumers)
		fallthrough
	case checkpointHistory:
		n += c.raisedSize() + c.compactedSize() + 8 + c.transactions.Size() + historyStateSize
	}
	return n
}

func (c *Checkpoint) Append(b []byte) []byte {
	le := binary.LittleEndian
	b = slices.Grow(b, c.Size())
	start := len(b)
	b = le.AppendUint32(b, checkpointMagic)
	b = le.AppendUint32(b, c.version())
	b = le.AppendUint64(b, uint64(c.Size()))
	for _, v := range []uint64{c.Group, c.Incarnation, c.Op, c.Next, c.Low, c.Time, c.Generation} {
		b = le.AppendUint64(b, v)
	}
	for _, n := range []int{len(c.Segments), len(c.consumers), len(c.producers), len(c.ownerEpochs)} {
		b = le.AppendUint32(b, uint32(n))
	}
	for i := range c.Segments {
		b = appendSegment(b, &c.Segments[i])
	}
	for _, s := range c.consumers {
		b = append(b, byte(s.kind), 0, 0, 0)
		b = le.AppendUint32(b, s.key)
		b = le.AppendUint64(b, s.offset)
	}
	for i := range c.producers {
		b = c.producers[i].append(b)
	}
	for _, t := range c.ownerEpochs {
		b = le.AppendUint64(le.AppendUint32(b, t.key), t.epoch)
	}
	switch c.version() {
	case checkpointDeleted:
		b = le.AppendUint64(b, c.deleted)
	case checkpointRaised:
		b = c.appendRaised(b)
	case checkpointCompacted:
		b = c.appendCompacted(c.appendRaised(b))
	case checkpointImported:
		b = le.AppendUint64(c.appendCompacted(c.appendRaised(b)), uint64(c.imports))
	case checkpointTransacted, checkpointHistory, checkpointCharged, checkpointQueues, checkpointCopied, checkpointUploaded, checkpointPurged, checkpointShrunk:
		b = c.transactions.Append(le.AppendUint64(c.appendCompacted(c.appendRaised(b)), uint64(c.imports)))
	}
	if c.version() >= checkpointHistory {
		b = c.history.append(b)
	}
	if c.version() >= checkpointCharged {
		b = c.appendPayers(b)
	}
	if c.version() >= checkpointQueues {
		b = append(le.AppendUint64(b, uint64(len(c.queues))), c.queues...)
	}
	if c.version() >= checkpointCopied {
		b = c.history.appendSourceAndLosses(b)
	}
	if c.version() >= checkpointUploaded {
		for i := range c.Segments {
			b = c.Segments[i].Upload.Append(b)
		}
	}
	if c.version() >= checkpointPurged {
		b = c.purges.append(b)
	}
	if c.version() >= checkpointShrunk {
		b = le.AppendUint64(appendShrinkages(b, c.Segments), c.Replacement.Shrinkage)
	}
	return le.AppendUint64(b, xxh3.Hash(b[start:]))
}

func appendSegment(b []byte, s *segment.Info) []byte {
	for _, v := range []uint64{s.Base, s.Size, s.Last, s.Time, s.Indexed} {
		b = binary.LittleEndian.AppendUint64(b, v)
	}
	b = binary.LittleEndian.AppendUint32(b, s.Entries)
	return append(b, boolByte(s.Sealed), 0, 0, 0)
}

func appendShrinkages(b []byte, segments []segment.Info) []byte {
	for i := range segments {
		b = binary.LittleEndian.AppendUint64(b, segments[i].Shrinkage)
	}
	return b
}

func (d *decoder) shrinkages(segments []segment.Info) {
	for i := range segments {
		segments[i].Shrinkage = d.Uint64("shrinkage")
	}
}

func (p *producerState) append(b []byte) []byte {
	le := binary.LittleEndian
	b = append(b, p.client[:]...)
	b = le.AppendUint64(b, p.lastOp)
	b = le.AppendUint64(b, p.floor)
	b = le.AppendUint32(b, uint32(len(p.ring)))
	b = append(b, boolByte(p.anyForgotten), 0, 0, 0)
	for _, s := range p.ring {
		b = le.AppendUint64(b, s.number)
		b = le.AppendUint64(b, s.base)
	}
	return b
}

func boolByte(v bool) byte {
	if v {
		return 1
	}
	return 0
}

// DecodeCheckpoint decodes and validates a checkpoint. The error wraps ErrCheckpoint. Every
// checkpoint that it accepts encodes back to the same bytes. It shares the memory of b.
func DecodeCheckpoint(b []byte) (*Checkpoint, error) {
	return decodeCheckpoint(b, (*Checkpoint).Validate)
}

// SkimCheckpoint is DecodeCheckpoint for an event loop. It does not validate the queues, which can take seconds.
func SkimCheckpoint(b []byte) (*Checkpoint, error) {
	return decodeCheckpoint(b, (*Checkpoint).validateWithoutQueues)
}

func decodeCheckpoint(b []byte, validate func(*Checkpoint) error) (*Checkpoint, error) {
	if err := checkFrame(b); err != nil {
		return nil, err
	}
	le := binary.LittleEndian
	c := &Checkpoint{
		Group: le.Uint64(b[16:]), Incarnation: le.Uint64(b[24:]), Op: le.Uint64(b[32:]),
		Manifest: segment.Manifest{Next: le.Uint64(b[40:]), Low: le.Uint64(b[48:]), Time: le.Uint64(b[56:]), Generation: le.Uint64(b[64:])},
	}
	segments, consumers, producers, ownerEpochs := le.Uint32(b[72:]), le.Uint32(b[76:]), le.Uint32(b[80:]), le.Uint32(b[84:])
	if segments > SegmentsMax || consumers > ConsumersMax || producers > ProducersMax || ownerEpochs > ownerEpochsMax {
		return nil, fmt.Errorf("%w: %d segments, %d consumers, %d producers, %d owner epochs exceed the limits", ErrCheckpoint, segments, consumers, producers, ownerEpochs)
	}
	d := decoder{codec.NewReader("checkpoint", b[checkpointHeader:len(b)-checkpointTrailer])}
	c.Segments = d.segments(segments)
	c.consumers = d.consumers(consumers)
	c.producers = d.producers(producers)
	c.ownerEpochs = d.ownerEpochs(ownerEpochs)
	switch le.Uint32(b[4:]) {
	case checkpointDeleted:
		c.deleted = d.deleted()
	case checkpointRaised:
		d.raised(c)
	case checkpointCompacted:
		d.raised(c)
		d.compacted(c)
		d.FailIf("compaction", !c.compacted())
	case checkpointImported, checkpointTransacted, checkpointHistory, checkpointCharged, checkpointQueues, checkpointCopied, checkpointUploaded, checkpointPurged, checkpointShrunk:
		d.raised(c)
		d.compacted(c)
		if c.imports = d.importPhase(); le.Uint32(b[4:]) >= checkpointTransacted {
			c.transactions = d.transactions(c.Next)
		}
		if le.Uint32(b[4:]) >= checkpointHistory {
			c.history = d.history()
		}
		if le.Uint32(b[4:]) >= checkpointCharged {
			d.payers(c)
		}
		if le.Uint32(b[4:]) >= checkpointQueues {
			c.queues = slices.Clip(d.Bytes("queues", d.Uint64("queues")))
		}
		if le.Uint32(b[4:]) >= checkpointCopied {
			d.sourceAndLosses(c)
		}
		if le.Uint32(b[4:]) >= checkpointUploaded {
			for i := range c.Segments {
				c.Segments[i].Upload = d.upload()
			}
		}
		if le.Uint32(b[4:]) >= checkpointPurged {
			d.purges(c)
		}
		if le.Uint32(b[4:]) >= checkpointShrunk {
			d.shrinkages(c.Segments)
			c.Replacement.Shrinkage = d.Uint64("shrinkage")
		}
		d.FailIf("version", c.version() != le.Uint32(b[4:]))
	}
	if d.End() != nil {
		return nil, fmt.Errorf("%w: group %d op %d: the sections do not match its length, or reserved bytes are not zero", ErrCheckpoint, c.Group, c.Op)
	}
	if err := validate(c); err != nil {
		return nil, fmt.Errorf("%w: group %d op %d: %v", ErrCheckpoint, c.Group, c.Op, err)
	}
	return c, nil
}

// checkFrame verifies magic, version, length and checksum.
func checkFrame(b []byte) error {
	le := binary.LittleEndian
	if len(b) < checkpointHeader+checkpointTrailer {
		return fmt.Errorf("%w: its %d bytes are too few for a header and a checksum", ErrCheckpoint, len(b))
	}
	if got := le.Uint32(b); got != checkpointMagic {
		return fmt.Errorf("%w: magic %#x, want %#x", ErrCheckpoint, got, checkpointMagic)
	}
	if got := le.Uint32(b[4:]); got < checkpointVersion || got > checkpointShrunk {
		return fmt.Errorf("%w: version %d, this release supports up to %d", ErrCheckpoint, got, checkpointShrunk)
	}
	if got := le.Uint64(b[8:]); got != uint64(len(b)) {
		return fmt.Errorf("%w: it has %d bytes, want %d as in its header", ErrCheckpoint, len(b), got)
	}
	end := len(b) - checkpointTrailer
	if got, want := xxh3.Hash(b[:end]), le.Uint64(b[end:]); got != want {
		return fmt.Errorf("%w: checksum %x, want %x", ErrCheckpoint, got, want)
	}
	return nil
}

// decoder reads the sections of a checkpoint.
type decoder struct{ codec.Reader }

// fits reports whether n items of the given size are left. Call it before allocating anything of length n.
func (d *decoder) fits(n uint32, size int) bool {
	d.FailIf("count", uint64(n)*uint64(size) > uint64(d.Left()))
	return d.Err() == nil
}

// flag decodes a boolean byte that is followed by three zero bytes.
func (d *decoder) flag(b []byte) bool {
	d.FailIf("flag", b[0] > 1 || b[1] != 0 || b[2] != 0 || b[3] != 0)
	return b[0] == 1
}

func (d *decoder) segments(n uint32) []segment.Info {
	if !d.fits(n, segmentStateSize) {
		return nil
	}
	le := binary.LittleEndian
	out := make([]segment.Info, n)
	for i := range out {
		b := d.Fixed("segment", segmentStateSize)
		out[i] = segment.Info{
			Base: le.Uint64(b), Size: le.Uint64(b[8:]), Last: le.Uint64(b[16:]), Time: le.Uint64(b[24:]),
			Indexed: le.Uint64(b[32:]), Entries: le.Uint32(b[40:]), Sealed: d.flag(b[44:]),
		}
	}
	return out
}

func (d *decoder) consumers(n uint32) []storedOffset {
	if !d.fits(n, consumerStateSize) {
		return nil
	}
	le := binary.LittleEndian
	out := make([]storedOffset, n)
	for i := range out {
		b := d.Fixed("consumer", consumerStateSize)
		out[i] = storedOffset{kind: galgo.ConsumerKind(b[0]), key: le.Uint32(b[4:]), offset: le.Uint64(b[8:])}
		d.FailIf("consumer kind", checkKind(out[i].kind) != nil || b[1] != 0 || b[2] != 0 || b[3] != 0)
	}
	return out
}

func (d *decoder) ownerEpochs(n uint32) []ownerEpoch {
	if !d.fits(n, ownerEpochStateSize) {
		return nil
	}
	out := make([]ownerEpoch, n)
	for i := range out {
		out[i] = ownerEpoch{d.Uint32("group"), d.Uint64("owner epoch")}
	}
	return out
}

func (d *decoder) producers(n uint32) []producerState {
	// This check only avoids a large allocation; producer checks each entry again.
	if !d.fits(n, producerStateSize) {
		return nil
	}
	out := make([]producerState, n)
	for i := range out {
		out[i] = d.producer()
	}
	return out
}

func (d *decoder) producer() producerState {
	le := binary.LittleEndian
	b := d.Fixed("producer", producerStateSize)
	p := producerState{client: galgo.ClientID(b[:16]), lastOp: le.Uint64(b[16:]), floor: le.Uint64(b[24:]), anyForgotten: d.flag(b[36:])}
	n := le.Uint32(b[32:])
	d.FailIf("sends", n == 0 || n > ProducerRingMax)
	if !d.fits(n, sentSize) {
		return p
	}
	p.ring = make([]sent, n)
	for i := range p.ring {
		p.ring[i] = sent{d.Uint64("number"), d.Uint64("base")}
	}
	return p
}

// Validate returns an error if no sequence of operations can lead to this state.
func (c *Checkpoint) Validate() error {
	if _, err := queue.DecodeTable(c.queues, c.Next); err != nil {
		return err
	}
	return c.validateWithoutQueues()
}

func (c *Checkpoint) validateWithoutQueues() error {
	if err := c.Manifest.Validate(); err != nil {
		return err
	}
	if c.deleted > c.Next-c.Low {
		return fmt.Errorf("%d of %d messages are deleted, which is more than the partition holds", c.deleted, c.Next-c.Low)
	}
	if err := c.validateCompacted(); err != nil {
		return err
	}
	if err := c.validateImported(); err != nil {
		return err
	}
	return c.validateTables()
}

func (c *Checkpoint) validateTables() error {
	for i, s := range c.consumers {
		if i > 0 && compareConsumer(c.consumers[i-1], s) >= 0 {
			return fmt.Errorf("stored offset %d is not sorted by consumer", i)
		}
		if s.offset >= c.Next && s.kind != galgo.ConsumerExternal {
			return fmt.Errorf("consumer %v %d is at offset %d, the partition ends at %d", s.kind, s.key, s.offset, c.Next)
		}
	}
	for i, t := range c.ownerEpochs {
		if i > 0 && t.key <= c.ownerEpochs[i-1].key {
			return fmt.Errorf("owner epoch %d is not sorted by consumer group", i)
		}
	}
	clients := make(map[galgo.ClientID]struct{}, len(c.producers))
	if err := c.validateProducers(c.producers, clients); err != nil {
		return err
	}
	return c.validateRetired(clients)
}

// validateProducers checks one producer table, and adds its ids to clients, the set of ids seen so
// far.
func (c *Checkpoint) validateProducers(table []producerState, clients map[galgo.ClientID]struct{}) error {
	for i, p := range table {
		if p.lastOp > c.Op || i > 0 && p.lastOp < table[i-1].lastOp {
			return fmt.Errorf("producer %v: last op %d is out of order", p.client, p.lastOp)
		}
		if _, twice := clients[p.client]; twice {
			return fmt.Errorf("producer %v appears twice", p.client)
		}
		clients[p.client] = struct{}{}
		if !p.anyForgotten && p.floor != 0 {
			return fmt.Errorf("producer %v has floor %d, but its flag says that it has none", p.client, p.floor)
		}
		for _, s := range p.ring {
			// An offset write of a shared session has base 0, and an external group may write to an empty partition.
			if s.base >= c.Next && !c.history.producersKept && (s.base != 0 || !ProducerOf(p.client).Shared()) {
				return fmt.Errorf("producer %v: number %d is at offset %d, the partition ends at %d", p.client, s.number, s.base, c.Next)
			}
		}
	}
	return nil
}

// version returns the lowest format version that can hold the checkpoint, because the replicas
// compare hashes of it with those of the previous release.
func (c *Checkpoint) version() uint32 {
	switch {
	case c.HasShrinkage():
		return checkpointShrunk
	case c.purges.last.End > 0:
		return checkpointPurged
	case c.HasUploads():
		return checkpointUploaded
	case c.history.source.Version > 0 || c.history.losses.Any() || c.history.thinningBegun:
		return checkpointCopied
	case len(c.queues) > 0:
		return checkpointQueues
	case c.hasPayers():
		return checkpointCharged
	case c.history != historyState{}:
		return checkpointHistory
	case c.transactions.Used():
		return checkpointTransacted
	case c.imports != notImported:
		return checkpointImported
	case c.retired != nil && c.compacted():
		return checkpointCompacted
	case c.retired != nil:
		return checkpointRaised
	case c.deleted > 0:
		return checkpointDeleted
	}
	return checkpointVersion
}

func (d *decoder) deleted() uint64 {
	n := d.Uint64("deleted")
	d.FailIf("deleted", n == 0)
	return n
}
