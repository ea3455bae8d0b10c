package disk

import (
	"errors"
	"io"
)

// A call that bypasses the page cache must have its position, its length and its memory aligned to uncachedBlock. No
// common device needs more.
const uncachedBlock = 4 << 10

// blockWriteMax is the most bytes that one call gives the device.
const blockWriteMax = 2 << 20

// errPartialBlock means that a write ends in a block that the file does not have whole. To write that block would make the
// file longer.
var errPartialBlock = errors.New("the file ends within the last block of the write")

// blockWriter turns any write into one of whole blocks from aligned memory. The device so gets what the page cache would
// give it: the new bytes, and around them what their first and last block had before.
type blockWriter struct {
	file   io.ReaderAt // the same file as device, without its rules
	device io.WriterAt

	// last is the block in which the last write ended. The next write of a log begins there, and so needs no read.
	last      [uncachedBlock]byte
	lastAt    int64
	knowsLast bool
}

// forget must precede any other change of the file.
func (w *blockWriter) forget() { w.knowsLast = false }

// write writes the buffers back to back, and changes the elements of bufs. After an error any part may have been written.
func (w *blockWriter) write(bufs [][]byte, off int64) error {
	memory := blockBuffers.take()
	defer blockBuffers.put(memory)
	for left := Size(bufs); left > 0; {
		before := int(off % uncachedBlock)
		n := min(left, blockWriteMax-before)
		blocks, at := memory[:roundUp(before+n)], off-int64(before)
		if err := w.readEdges(blocks, at, before, before+n); err != nil {
			return err
		}
		bufs = moveInto(blocks[before:before+n], bufs)
		w.forget()
		if _, err := w.device.WriteAt(blocks, at); err != nil {
			return err
		}
		lastFrom := len(blocks) - uncachedBlock
		w.last, w.lastAt, w.knowsLast = [uncachedBlock]byte(blocks[lastFrom:]), at+int64(lastFrom), true
		off, left = off+int64(n), left-n
	}
	return nil
}

// readEdges fills the first and the last of the blocks at a position, unless the new bytes in from..to cover them.
func (w *blockWriter) readEdges(blocks []byte, at int64, from, to int) error {
	lastFrom := len(blocks) - uncachedBlock
	if from > 0 {
		if err := w.readBlock(blocks[:uncachedBlock], at); err != nil || lastFrom == 0 {
			return err
		}
	}
	if to == len(blocks) {
		return nil
	}
	return w.readBlock(blocks[lastFrom:], at+int64(lastFrom))
}

func (w *blockWriter) readBlock(block []byte, at int64) error {
	if w.knowsLast && w.lastAt == at {
		copy(block, w.last[:])
		return nil
	}
	n, err := w.file.ReadAt(block, at)
	switch {
	case n == len(block):
		return nil
	case errors.Is(err, io.EOF):
		return errPartialBlock
	}
	return err
}

// moveInto fills p from the front of bufs, and returns the rest.
func moveInto(p []byte, bufs [][]byte) [][]byte {
	for len(p) > 0 {
		n := copy(p, bufs[0])
		p, bufs[0] = p[n:], bufs[0][n:]
		bufs = skipEmpty(bufs)
	}
	return bufs
}

// roundUp rounds n up to whole blocks.
func roundUp(n int) int { return (n + uncachedBlock - 1) / uncachedBlock * uncachedBlock }

// skipEmpty drops leading empty buffers.
func skipEmpty(bufs [][]byte) [][]byte {
	for len(bufs) > 0 && len(bufs[0]) == 0 {
		bufs = bufs[1:]
	}
	return bufs
}

// Size returns the bytes of a write from several buffers.
func Size(bufs [][]byte) int {
	n := 0
	for _, b := range bufs {
		n += len(b)
	}
	return n
}
