package batch

// CutChunks returns the first batch in the chunks of a poll response, and the remaining chunks. A
// batch is either one chunk, or the two that Batch.Slice produces: header and frames.
func CutChunks(chunks [][]byte) (header Batch, frames []byte, rest [][]byte) {
	first := chunks[0]
	if len(first) > HeaderSize {
		return first[:HeaderSize], first[HeaderSize:], chunks[1:]
	}
	return first, chunks[1], chunks[2:]
}
