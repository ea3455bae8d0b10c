package partition

import (
	"encoding/binary"
	"fmt"
	"math"

	"galgo"
)

// DeleteAllRecords is the offset of a trim that takes all messages.
const DeleteAllRecords = math.MaxUint64

const deleteRecordsSize = 8

// AppendDeleteRecords appends the body of OpDeleteRecords: an offset, u64. Messages below it are no longer served, whoever has still
// to read them. Their bytes go with their segment.
func AppendDeleteRecords(b []byte, below uint64) []byte {
	return binary.LittleEndian.AppendUint64(b, below)
}

// DecodeDeleteRecords reads the body of OpDeleteRecords.
func DecodeDeleteRecords(b []byte) (below uint64, err error) {
	if len(b) != deleteRecordsSize {
		return 0, fmt.Errorf("partition: trim body has %d bytes, want %d", len(b), deleteRecordsSize)
	}
	return binary.LittleEndian.Uint64(b), nil
}

func (m *Machine) applyDeleteRecords(e *Entry) Result {
	below := decoded(m, e, DecodeDeleteRecords)
	if below == DeleteAllRecords {
		below = m.next
	}
	if below > m.next {
		return Result{Code: galgo.CodeInvalidOffset}
	}
	if m.deletedBelow = max(m.deletedBelow, below); m.deletedBelow > 0 {
		m.dropUpTo(m.deletedBelow - 1)
	}
	return Result{}
}

// first is the offset of the first message that is served.
func (m *Machine) first() uint64 { return max(m.low, m.deletedBelow) }

// version is the lowest that can hold the checkpoint, so that earlier releases read all that they can.
func (c *Checkpoint) version() uint32 {
	switch {
	case c.retired != nil:
		return checkpointRaised
	case c.deleted > 0:
		return checkpointDeleted
	}
	return checkpointVersion
}

func (d *decoder) deleted() uint64 {
	n := d.uint64()
	d.bad = d.bad || n == 0
	return n
}
