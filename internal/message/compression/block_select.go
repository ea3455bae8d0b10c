package compression

import "galgo/internal/message/batch"

// BlockSelection selects the first messages of a block that are at or after an offset and a time.
type BlockSelection struct {
	Group        uint64 // of the partition that stores the block
	Offset, Time uint64
	Count        uint32
	Bytes        int  // limits the size of the result
	AtLeastOne   bool // includes the first message even if it exceeds Bytes
}

// BlockResult describes the messages that were read from a block.
type BlockResult struct {
	Messages    uint32
	First, Last uint64 // offsets, if there are messages
	More        bool   // a limit has ended the read
}

// AppendBlock appends the selected messages of a block that has passed ValidateStored to dst, as batches for a poll.
func (p *Pool) AppendBlock(dst []byte, b batch.Batch, want BlockSelection) (_ []byte, got BlockResult, err error) {
	err = p.withBody(b, want.Group, max(want.Offset, b.BaseOffset()), func(y body) (inPart bool, err error) {
		dst, got, err = appendBlock(dst, b, y, want)
		return got.More, err
	})
	return dst, got, err
}

func appendBlock(dst []byte, b batch.Batch, y body, want BlockSelection) (_ []byte, got BlockResult, _ error) {
	r, begin := y.blockReader(b), len(dst)
	var open batchFields // of the batch that is being appended, at dst[start:]
	start, messages := 0, uint32(0)
	finish := func() {
		if messages > 0 {
			batch.Batch(dst[start:]).WriteStampedHeader(b.PartitionID(), open.base, open.time, open.origin, messages)
		}
	}
	for r.scan() {
		if r.offset() < want.Offset || r.time < want.Time {
			continue
		}
		size, begins := r.frameSize(), messages == 0 || r.batchFields != open
		if begins {
			size += batch.HeaderSize
		}
		if got.More = got.Messages == want.Count || len(dst)-begin+size > want.Bytes && !(want.AtLeastOne && got.Messages == 0); got.More {
			break
		}
		if begins {
			finish()
			open, start, messages = r.batchFields, len(dst), 0
			dst = append(dst, make([]byte, batch.HeaderSize)...)
		}
		dst = r.appendFrame(dst)
		if got.Messages == 0 {
			got.First = r.offset()
		}
		messages, got.Messages, got.Last = messages+1, got.Messages+1, r.offset()
	}
	if err := r.err(); err != nil {
		return dst[:begin], BlockResult{}, err
	}
	if y.cut && !got.More {
		return dst[:begin], BlockResult{}, errCut
	}
	finish()
	return dst, got, nil
}

// AppendOffsets appends the offsets of the messages in a block that has passed ValidateStored.
func (p *Pool) AppendOffsets(offsets []uint64, b batch.Batch, group uint64) ([]uint64, error) {
	err := p.withBody(b, group, b.BaseOffset(), func(y body) (inPart bool, _ error) {
		if y.cut {
			return false, errCut
		}
		r := y.blockReader(b)
		for r.scan() {
			offsets = append(offsets, r.offset())
		}
		return true, r.err() // A read of some of the messages follows.
	})
	return offsets, err
}
