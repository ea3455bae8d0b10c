package sim

import (
	"fmt"
	"hash/crc32"
	"io"
)

// trace holds the hash of a run and its event log. The hash covers every event loop iteration,
// every mutating disk call with its bytes, every frame and every response. Events are formatted
// only on request; a failed run is repeated to get them.
type trace struct {
	hash uint64
	on   bool
	out  io.Writer // nil: only the last events are kept
	last []string
	next int
}

// traceKeep is how many of the last events are shown with a failure.
const traceKeep = 120

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// The kinds of events in the hash.
const (
	markTurn = iota + 1
	markDisk
	markFrame
	markDeliver
	markResponse
	markNode
	markTick
)

// mark adds numbers to the hash.
func (w *world) mark(kind int, words ...uint64) {
	h := w.trace.hash ^ uint64(kind) ^ uint64(w.now)<<8
	for _, x := range words {
		h = (h ^ x) * 0x9e3779b97f4a7c15
		h ^= h >> 29
	}
	w.trace.hash = h * 0xbf58476d1ce4e5b9
}

// markBytes adds the content of bytes to the hash.
func (w *world) markBytes(kind int, a uint64, b []byte) {
	w.mark(kind, a, uint64(len(b)), uint64(crc32.Checksum(b, castagnoli)))
}

func markText(s string) uint64 { return uint64(crc32.Checksum([]byte(s), castagnoli)) }

// logf adds a line to the event log. The text is not part of the hash.
func (w *world) logf(format string, args ...any) {
	t := &w.trace
	if !t.on {
		return
	}
	line := fmt.Sprintf("%8d %s  %s", w.steps, seconds(w.now), fmt.Sprintf(format, args...))
	if t.out != nil {
		fmt.Fprintln(t.out, line)
	}
	if len(t.last) < traceKeep {
		t.last = append(t.last, line)
		return
	}
	t.last[t.next] = line
	t.next = (t.next + 1) % traceKeep
}

// events returns the last events, oldest first.
func (t *trace) events() []string {
	return append(append([]string(nil), t.last[t.next:]...), t.last[:t.next]...)
}

// content is a checksum over the bytes of a write and its offset.
func content(bufs [][]byte, off int64) uint32 {
	sum := uint32(off)
	for _, b := range bufs {
		sum = crc32.Update(sum, castagnoli, b)
	}
	return sum
}
