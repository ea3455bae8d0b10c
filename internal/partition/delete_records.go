package partition

import (
	"encoding/binary"
	"fmt"
	"math"

	"galgo"
)

// DeleteAllRecords is the offset with which OpDeleteRecords deletes all messages.
const DeleteAllRecords = math.MaxUint64

const deleteRecordsSize = 8

// AppendDeleteRecords appends the body of OpDeleteRecords: an offset, u64. Polls no longer return
// the messages below it, even to consumers that have not read them. Their disk space is freed when
// their segment is dropped.
func AppendDeleteRecords(b []byte, below uint64) []byte {
	return binary.LittleEndian.AppendUint64(b, below)
}

// DecodeDeleteRecords reads the body of OpDeleteRecords.
func DecodeDeleteRecords(b []byte) (below uint64, err error) {
	if len(b) != deleteRecordsSize {
		return 0, fmt.Errorf("partition: delete records body has %d bytes, want %d", len(b), deleteRecordsSize)
	}
	return binary.LittleEndian.Uint64(b), nil
}

func (m *Machine) applyDeleteRecords(e *Entry) Result {
	below := decoded(m, e, DecodeDeleteRecords)
	if below == DeleteAllRecords {
		below = m.NextOffset()
	}
	if below > m.NextOffset() {
		return Result{Code: galgo.CodeInvalidOffset}
	}
	m.Queues.RemoveBelow(below, m.QueueLog(e.Timestamp))
	m.log.deletedBelow = max(m.log.deletedBelow, below)
	if m.log.deletedBelow > 0 {
		m.log.dropThrough(m.log.deletedBelow-1, e.Op)
	}
	return Result{}
}
