package partition

import (
	"encoding/binary"
	"fmt"
	"math"

	"galgo"
)

// Operations in the replicated log of a partition. OpNone changes nothing; its commit proves that
// the proposer is still the primary.
const (
	OpNone           uint8 = 0
	OpTruncate       uint8 = 68  // body: AppendTruncate
	OpPurge          uint8 = 112 // body: Purge
	OpSend           uint8 = 160 // body: the stamped batch record, as stored and polled
	OpStoreOffset    uint8 = 161 // body: StoreOffset
	OpDeleteOffset   uint8 = 162 // body: DeleteOffset
	OpFence          uint8 = 163 // body: Fence
	OpSeal           uint8 = 164 // body: AppendSeal
	OpDeleteRecords  uint8 = 165 // body: AppendDeleteRecords
	OpRaise          uint8 = 166 // no body; see raise.go
	OpForget         uint8 = 167 // body: Forget
	OpRewrite        uint8 = 168 // body: Rewrite
	OpRewritten      uint8 = 169 // body: the next record of a replacement, whose edition is the offset of the prepare
	OpCleaned        uint8 = 170 // body: Cleaned
	OpForgetSessions uint8 = 171 // body: ForgetSessions
	OpImport         uint8 = 172 // body: stored batches, back to back; see import.go
	OpImported       uint8 = 173 // body: ImportEnd
	OpEndTransaction uint8 = 174 // body: TransactionEnd
	OpAbortedRemoved uint8 = 175 // body: AbortedRemoved
	OpHistory        uint8 = 176 // body: History
	OpPurgeMessages  uint8 = 177 // body: Purge; an OpPurge that keeps the producers. It needs level 5, and OpRaise
	OpQueue          uint8 = 178 // body: QueueOp
	OpImportQueue    uint8 = 179 // body: queue.Part
	OpSource         uint8 = 180 // body: Source
	OpUploaded       uint8 = 181 // body: Uploaded
	OpAdopt          uint8 = 182 // body: Adoption
	OpSends          uint8 = 183 // body: Sends. It needs level 6
)

// Lengths in bytes of the encoded operations.
const (
	TruncateSize     = 8
	PurgeSize        = 8
	SealSize         = 8
	StoreOffsetSize  = 22
	DeleteOffsetSize = 13
	FenceSize        = 12
)

// GroupDeleted is the owner epoch of a DeleteOffset that is proposed because the consumer group was
// deleted.
const GroupDeleted = math.MaxUint64

// flagMonotone marks an offset commit that never moves the offset backwards.
const flagMonotone = 1

// StoreOffset is the body of OpStoreOffset.
//
//	off  size  field
//	  0     1  kind         1 consumer, 2 group, 3 external group (after OpRaise)
//	  1     1  flags        1: monotone, as in the auto-commit of a poll; else 0
//	  2     4  key
//	  6     8  offset       last processed message
//	 14     8  owner epoch  of the group's member, see Fence; 0 for a consumer
//	 22     8  payer        born of the user who is charged if the offset is new; left out if 0. It needs level 5, and OpRaise
type StoreOffset struct {
	Kind       galgo.ConsumerKind
	Monotone   bool
	Key        uint32
	Offset     uint64
	OwnerEpoch uint64
	Payer      uint64 // The primary sets it.
}

// Append encodes the operation as the body of a log entry, and appends it to b.
func (s StoreOffset) Append(b []byte) []byte {
	flags := byte(0)
	if s.Monotone {
		flags = flagMonotone
	}
	b = append(b, byte(s.Kind), flags)
	b = binary.LittleEndian.AppendUint32(b, s.Key)
	b = binary.LittleEndian.AppendUint64(b, s.Offset)
	b = binary.LittleEndian.AppendUint64(b, s.OwnerEpoch)
	if s.Payer != 0 {
		b = binary.LittleEndian.AppendUint64(b, s.Payer)
	}
	return b
}

// DecodeStoreOffset reads the body of OpStoreOffset.
func DecodeStoreOffset(b []byte) (StoreOffset, error) {
	var payer uint64
	if len(b) == StoreOffsetSize+8 {
		payer = binary.LittleEndian.Uint64(b[StoreOffsetSize:])
	}
	if len(b) != StoreOffsetSize && payer == 0 {
		return StoreOffset{}, fmt.Errorf("partition: store offset body has %d bytes, want %d, or 8 more with a payer", len(b), StoreOffsetSize)
	}
	if b[1] > flagMonotone {
		return StoreOffset{}, fmt.Errorf("partition: store offset body has flags %#x, which this version does not know", b[1])
	}
	s := StoreOffset{
		Kind:       galgo.ConsumerKind(b[0]),
		Monotone:   b[1] == flagMonotone,
		Key:        binary.LittleEndian.Uint32(b[2:]),
		Offset:     binary.LittleEndian.Uint64(b[6:]),
		OwnerEpoch: binary.LittleEndian.Uint64(b[14:]),
		Payer:      payer,
	}
	return s, checkOwnerEpoch(s.Kind, s.OwnerEpoch)
}

// DeleteOffset is the body of OpDeleteOffset.
//
//	off  size  field
//	  0     1  kind         as in StoreOffset
//	  1     4  key
//	  5     8  owner epoch  as in StoreOffset; all ones if the group is deleted
type DeleteOffset struct {
	Kind       galgo.ConsumerKind
	Key        uint32
	OwnerEpoch uint64
}

// Append encodes the operation as the body of a log entry, and appends it to b.
func (d DeleteOffset) Append(b []byte) []byte {
	b = binary.LittleEndian.AppendUint32(append(b, byte(d.Kind)), d.Key)
	return binary.LittleEndian.AppendUint64(b, d.OwnerEpoch)
}

// DecodeDeleteOffset reads the body of OpDeleteOffset.
func DecodeDeleteOffset(b []byte) (DeleteOffset, error) {
	if len(b) != DeleteOffsetSize {
		return DeleteOffset{}, fmt.Errorf("partition: delete offset body has %d bytes, want %d", len(b), DeleteOffsetSize)
	}
	d := DeleteOffset{Kind: galgo.ConsumerKind(b[0]), Key: binary.LittleEndian.Uint32(b[1:]), OwnerEpoch: binary.LittleEndian.Uint64(b[5:])}
	return d, checkOwnerEpoch(d.Kind, d.OwnerEpoch)
}

// Fence is the body of OpFence: a member of a consumer group takes over the partition. From then
// on, the partition rejects offset commits of earlier owners. After CodeOK, reads of this node include every offset that
// was accepted before. CodeResourceNotFound means that another member owns the partition.
//
//	off  size  field
//	  0     4  key          of the group
//	  4     8  owner epoch  generation of the group in which the member got the partition
type Fence struct {
	Key        uint32
	OwnerEpoch uint64
}

// Append encodes the operation as the body of a log entry, and appends it to b.
func (c Fence) Append(b []byte) []byte {
	return binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint32(b, c.Key), c.OwnerEpoch)
}

// DecodeFence reads the body of OpFence.
func DecodeFence(b []byte) (Fence, error) {
	if len(b) != FenceSize {
		return Fence{}, fmt.Errorf("partition: fence body has %d bytes, want %d", len(b), FenceSize)
	}
	return Fence{Key: binary.LittleEndian.Uint32(b), OwnerEpoch: binary.LittleEndian.Uint64(b[4:])}, nil
}

// Purge is the body of OpPurge and OpPurgeMessages. It takes effect only if its generation is above the last one applied, so
// proposing it again is harmless.
//
//	off  size  field
//	  0     8  generation
//	  8     1  recorded    1: the partition remembers what consumers have missed; else left out. It needs level 7, and OpRaise
type Purge struct {
	Generation uint64
	Recorded   bool
}

// Append encodes the operation as the body of a log entry, and appends it to b.
func (p Purge) Append(b []byte) []byte {
	b = binary.LittleEndian.AppendUint64(b, p.Generation)
	if p.Recorded {
		b = append(b, 1)
	}
	return b
}

// DecodePurge reads the body of OpPurge.
func DecodePurge(b []byte) (Purge, error) {
	recorded := len(b) == PurgeSize+1 && b[PurgeSize] == 1
	if len(b) != PurgeSize && !recorded {
		return Purge{}, fmt.Errorf("partition: purge body has %d bytes, want %d, or a last byte of 1 after them", len(b), PurgeSize)
	}
	return Purge{binary.LittleEndian.Uint64(b), recorded}, nil
}

// AppendTruncate appends the body of OpTruncate: an offset, u64. It drops the
// sealed segments whose last message is at or below that offset. If compaction has joined such a
// segment with the next one meanwhile, its messages are deleted as by OpDeleteRecords. Queues give up their backlog up to that
// offset, and the segments from their first pinned message on stay.
func AppendTruncate(b []byte, upTo uint64) []byte {
	return binary.LittleEndian.AppendUint64(b, upTo)
}

// DecodeTruncate reads the body of OpTruncate.
func DecodeTruncate(b []byte) (upTo uint64, err error) {
	if len(b) != TruncateSize {
		return 0, fmt.Errorf("partition: truncate body has %d bytes, want %d", len(b), TruncateSize)
	}
	return binary.LittleEndian.Uint64(b), nil
}

// AppendSeal appends the body of OpSeal: a base offset, u64. It seals the active segment only if
// that segment starts at the offset, so proposing it again is harmless.
func AppendSeal(b []byte, base uint64) []byte {
	return binary.LittleEndian.AppendUint64(b, base)
}

// DecodeSeal reads the body of OpSeal.
func DecodeSeal(b []byte) (base uint64, err error) {
	if len(b) != SealSize {
		return 0, fmt.Errorf("partition: seal body has %d bytes, want %d", len(b), SealSize)
	}
	return binary.LittleEndian.Uint64(b), nil
}

// checkOwnerEpoch rejects an owner epoch for a single consumer. Only members of consumer groups
// take partitions over from each other.
func checkOwnerEpoch(k galgo.ConsumerKind, epoch uint64) error {
	if (k == galgo.ConsumerSingle || k == galgo.ConsumerExternal) && epoch != 0 {
		return fmt.Errorf("partition: %v with owner epoch %d; only members of consumer groups have one", k, epoch)
	}
	return checkKind(k)
}

func checkKind(k galgo.ConsumerKind) error {
	if k < galgo.ConsumerSingle || k > galgo.ConsumerExternal {
		return fmt.Errorf("partition: consumer kind %d, want 1 to 3", k)
	}
	return nil
}
