package batch

// CutChunks takes the first batch off the chunks of a poll. A batch is one chunk, or two: the
// header and the frames that Batch.Slice has made of it.
func CutChunks(chunks [][]byte) (header Batch, frames []byte, rest [][]byte) {
	first := chunks[0]
	if len(first) > HeaderSize {
		return first[:HeaderSize], first[HeaderSize:], chunks[1:]
	}
	return first, chunks[1], chunks[2:]
}
