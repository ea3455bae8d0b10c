package batch

import "math"

// RecordBlock precedes the compressed records in a batch with EncodingRecordBlock, and is not compressed itself. With it
// and the header, a fetch can give the records to a Kafka client without reading them.
//
//	off  size  field
//	  0     4  first   offset of the first message, as the difference from the base offset
//	  4     4  last    the same for the last message; less than 2^31 after the first
//	  8     4  length  of the table
//	 12     n  table   the batches that the records are from
type RecordBlock struct {
	First, Last uint32
	Table       []byte // see package compression
}

const offBlockTable = CompressedHeaderSize + 12

// RecordBlockSpan bounds Last-First, because the offset deltas of Kafka's records are signed.
const RecordBlockSpan = math.MaxInt32

// Append encodes k, and appends it to b.
func (k RecordBlock) Append(b []byte) []byte {
	b = le.AppendUint32(le.AppendUint32(b, k.First), k.Last)
	return append(le.AppendUint32(b, uint32(len(k.Table))), k.Table...)
}

// RecordBlock returns false unless the batch has EncodingRecordBlock. The batch must have passed ValidateStoredLayout.
func (b Batch) RecordBlock() (_ RecordBlock, ok bool) {
	if !b.IsCompressed() || Encoding(b[offEncoding]) != EncodingRecordBlock {
		return RecordBlock{}, false
	}
	return RecordBlock{le.Uint32(b[CompressedHeaderSize:]), le.Uint32(b[CompressedHeaderSize+4:]), b[offBlockTable:b.recordsOfBlock()]}, true
}

// recordsOfBlock returns where the records begin, which is beyond the end of a malformed batch.
func (b Batch) recordsOfBlock() uint64 {
	if len(b) < offBlockTable {
		return offBlockTable
	}
	return offBlockTable + uint64(le.Uint32(b[offBlockTable-4:]))
}

func (b Batch) validateRecordBlock() error {
	if b.recordsOfBlock() > uint64(len(b)) {
		return headerFault("end of the block's table", b.recordsOfBlock(), uint64(len(b)))
	}
	k, _ := b.RecordBlock()
	switch {
	case k.First > k.Last || k.Last >= b.MessageCount() || k.Last-k.First > RecordBlockSpan:
		return headerFault("last offset of the block", uint64(k.Last), uint64(b.MessageCount()-1))
	case b.Messages() == 0 || b.Messages()-1 > k.Last-k.First:
		return headerFault("messages in a block", uint64(b.Messages()), uint64(k.Last-k.First)+1)
	}
	return nil
}
