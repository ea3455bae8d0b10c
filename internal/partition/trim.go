package partition

import (
	"encoding/binary"
	"fmt"
	"math"

	"galgo"
)

// DeleteAllRecords is the offset of a trim that takes all messages.
const DeleteAllRecords = math.MaxUint64

const trimSize = 8

// AppendDeleteRecords appends the body of OpDeleteRecords: an offset, u64. Messages below it are no longer served, whoever has still
// to read them. Their bytes go with their segment.
func AppendDeleteRecords(b []byte, below uint64) []byte {
	return binary.LittleEndian.AppendUint64(b, below)
}

// DecodeDeleteRecords reads the body of OpDeleteRecords.
func DecodeDeleteRecords(b []byte) (below uint64, err error) {
	if len(b) != trimSize {
		return 0, fmt.Errorf("partition: trim body has %d bytes, want %d", len(b), trimSize)
	}
	return binary.LittleEndian.Uint64(b), nil
}

func (m *Machine) applyTrim(e *Entry) Result {
	below := decoded(m, e, DecodeDeleteRecords)
	if below == DeleteAllRecords {
		below = m.next
	}
	if below > m.next {
		return Result{Code: galgo.CodeInvalidOffset}
	}
	if m.trimmed = max(m.trimmed, below); m.trimmed > 0 {
		m.dropUpTo(m.trimmed - 1)
	}
	return Result{}
}

// first is the offset of the first message that is served.
func (m *Machine) first() uint64 { return max(m.low, m.trimmed) }

// version is the lowest that can hold the checkpoint, so that earlier releases read all that they can.
func (c *Checkpoint) version() uint32 {
	switch {
	case c.retired != nil:
		return checkpointRaised
	case c.hidden > 0:
		return checkpointTrimmed
	}
	return checkpointVersion
}

func (d *decoder) hidden() uint64 {
	n := d.uint64()
	d.bad = d.bad || n == 0
	return n
}
