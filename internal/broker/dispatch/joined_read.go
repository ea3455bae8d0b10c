package dispatch

import (
	"math"
	"slices"

	"galgo/internal/broker/fetch"
	"galgo/internal/message/batch"
	"galgo/internal/partition/queue"
)

// An ordered queue leases only the first job of each key, so its runs can be many and short. A read has a fixed cost, and a
// further one for each frame of the batch before its first message. So runs that are close together are read at once.
const (
	// joinedBytesMax bounds such a read, and so the memory that it takes beyond what its caller has reserved.
	joinedBytesMax = 256 << 10
	// gapBytesMax is about as much as can be passed over at the cost of another read.
	gapBytesMax = 32 << 10
)

// joinedRuns returns how many of the runs one read should cover, if a message has a size. That is at least the first.
func joinedRuns(runs []queue.Run, size int64) int {
	each := uint64(max(size, batch.FrameHeaderSize))
	count := 1
	for count < len(runs) && runs[count].From-runs[count-1].To <= gapBytesMax/each && runs[count].To-runs[0].From <= joinedBytesMax/each {
		count++
	}
	return count
}

// selection is the part of a joined read that is in the runs, so that a worker gets no more than from a read for each.
type selection struct {
	runs    []queue.Run // from the next offset on
	room    int
	isFirst bool // Nothing has been read yet, so one message or compressed batch fits in any case.

	chunks [][]byte
	bytes  int
	count  uint32
	end    uint64 // the first offset for which there is no room
}

func selectRuns(m *fetch.Messages, runs []queue.Run, room int, isFirst bool) selection {
	s := selection{runs: runs, room: room, isFirst: isFirst, end: math.MaxUint64}
	for b, frames := range m.Batches {
		if frames != nil {
			s.addFrames(b, frames)
		} else if s.takes(b.BaseOffset(), b.MessageCount(), len(b)) { // A compressed batch cannot be divided.
			s.chunks = append(s.chunks, b)
		}
		if s.isFull() {
			break
		}
	}
	return s
}

func (s *selection) isFull() bool { return s.end != math.MaxUint64 }

// takes accounts for consecutive messages, if a run has any of them and they fit.
func (s *selection) takes(offset uint64, count uint32, bytes int) bool {
	for len(s.runs) > 0 && s.runs[0].To <= offset {
		s.runs = s.runs[1:]
	}
	switch {
	case len(s.runs) == 0 || s.runs[0].From >= offset+uint64(count):
		return false
	case s.bytes+bytes > s.room && !s.isFirst:
		s.end = offset
		return false
	}
	s.bytes, s.count, s.isFirst = s.bytes+bytes, s.count+count, false
	return true
}

// addFrames makes one batch of the wanted frames, which keep their offset deltas, as after compaction. It copies only if it
// leaves one out, so a single message that exceeds joinedBytesMax is not copied.
func (s *selection) addFrames(header batch.Batch, frames []byte) {
	var copied batch.Batch
	kept, overhead, before := 0, batch.HeaderSize, s.count
	for it := batch.FramesIn(frames); !s.isFull() && it.Next(); {
		f := it.Frame()
		isTaken := s.takes(header.BaseOffset()+uint64(f.OffsetDelta()), 1, overhead+len(f))
		switch {
		case isTaken && copied == nil:
			kept, overhead = kept+len(f), 0
		case isTaken:
			copied, overhead = append(copied, f...), 0
		case copied == nil:
			copied = slices.Concat(header, frames[:kept])
		}
	}
	switch {
	case copied == nil:
		s.chunks = append(s.chunks, header, frames)
	case s.count > before:
		copied.Resize(s.count - before)
		s.chunks = append(s.chunks, copied)
	}
}

// replace leaves only the selection in the result of its read.
func (s *selection) replace(m *fetch.Messages) {
	m.Chunks, m.Bytes, m.Count, m.Memos = s.chunks, s.bytes, s.count, nil
}
