package batch

import "github.com/zeebo/xxh3"

const offMaxTime = HeaderSize + 24

// MaxTimestampDelta returns the highest timestamp delta in a batch of frames, and the length of its longest user headers.
// It runs for every batch on the event loop of every replica, so it reads only those two fields of a frame.
func (b Batch) MaxTimestampDelta() (delta, longestHeaders uint32) {
	for at := uint64(HeaderSize); at+FrameHeaderSize <= uint64(len(b)); {
		f := Frame(b[at : at+FrameHeaderSize])
		delta, longestHeaders = max(delta, f.TimestampDelta()), max(longestHeaders, f.headersLength())
		at += FrameHeaderSize + uint64(f.headersLength()) + uint64(f.payloadLength())
	}
	return delta, longestHeaders
}

// SetMaxTime sets Compressed.MaxTime in a valid compressed batch, and updates the checksums.
func (b Batch) SetMaxTime(ms int64) {
	le.PutUint64(b[offMaxTime:], uint64(ms))
	le.PutUint64(b[HeaderSize:], xxh3.Hash(b[HeaderSize+8:]))
	le.PutUint64(b[offBatchChecksum:], b.checksum())
}
