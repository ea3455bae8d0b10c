package classic

import (
	"slices"

	"github.com/zeebo/xxh3"

	"galgo/internal/message/batch"
	"galgo/internal/protocol/iggy/wire"
)

// Polled is the result of a poll.
type Polled struct {
	PartitionID   uint32
	CurrentOffset uint64 // of the last committed message, 0 if there is none
	// Batches are the stored batches in order, cut to the messages that are wanted. A batch is
	// one slice, or two: its header, and the frames that batch.Batch.Slice has left of it.
	Batches [][]byte
}

// AppendPoll appends the whole response to a poll, with the messages that fit into sizeMax bytes.
// The first message is always included, so that a consumer does not get stuck. count is the number
// of messages written, and last the offset of the last one, which auto commit stores.
//
//	off  size  field
//	  0     8  header
//	  8     4  partition
//	 12     8  current offset
//	 20     4  messages count
//	 24        messages
func AppendPoll(b []byte, g Generation, p *Polled, sizeMax int) (reply []byte, count uint32, last uint64) {
	start := len(b)
	b = slices.Grow(b, min(p.size(g), sizeMax))
	b = append(b, make([]byte, ReplyHeaderSize+wire.PollPrefixSize)...)
	full := false
	for batches := p.Batches; len(batches) > 0 && !full; {
		var header batch.Batch
		var frames []byte
		header, frames, batches = batch.CutChunks(batches)
		for it := batch.FramesIn(frames); !full && it.Next(); {
			f := it.Frame()
			full = count > 0 && len(b)-start+g.messageSize(f) > sizeMax
			if !full {
				b = g.appendMessage(b, header, f)
				last = header.BaseOffset() + uint64(f.OffsetDelta())
				count++
			}
		}
	}
	wire.PollPrefix{PartitionID: g.idOut(p.PartitionID), CurrentOffset: p.CurrentOffset, Count: count}.Put(b[start+ReplyHeaderSize:])
	setReplyLength(b[start:])
	return b, count, last
}

// size returns an upper bound of the response's length with all messages, in bytes.
func (p *Polled) size(g Generation) int {
	n := ReplyHeaderSize + wire.PollPrefixSize
	for batches := p.Batches; len(batches) > 0; {
		var header batch.Batch
		var frames []byte
		header, frames, batches = batch.CutChunks(batches)
		n += len(frames) + int(header.MessageCount())*(g.messageHeaderSize()-batch.FrameHeaderSize)
	}
	return n
}

// messageSize returns an upper bound of a message's encoded length, in bytes.
func (g Generation) messageSize(f batch.Frame) int {
	return len(f) - batch.FrameHeaderSize + g.messageHeaderSize()
}

// appendMessage appends a message; see messageHeaderSize for its header.
func (g Generation) appendMessage(b []byte, batch batch.Batch, f batch.Frame) []byte {
	start := len(b)
	b = append(b, make([]byte, g.messageHeaderSize())...)
	b = append(b, f.Payload()...)
	headers := len(b)
	if g.hasKeyKinds() {
		b = append(b, f.UserHeaders()...)
	} else {
		b = appendTextKeys(b, f.UserHeaders())
	}
	m, id := b[start:], f.ID()
	copy(m[8:], id[:])
	le.PutUint64(m[24:], batch.BaseOffset()+uint64(f.OffsetDelta()))
	le.PutUint64(m[32:], batch.BaseTimestamp())
	le.PutUint64(m[40:], batch.OriginTimestamp()+uint64(f.TimestampDelta()))
	le.PutUint32(m[48:], uint32(len(b)-headers))
	le.PutUint32(m[52:], uint32(headers-start-g.messageHeaderSize()))
	le.PutUint64(m, xxh3.Hash(m[8:]))
	return b
}
