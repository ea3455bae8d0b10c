package partition

import (
	"math"

	"github.com/zeebo/xxh3"
)

// Hash returns the hash of the encoded State. It is equal on all replicas that have applied the
// same operations, whatever each of them has written so far.
func (m *Machine) Hash() [16]byte { return xxh3.Hash128(m.State().Append(nil)).Bytes() }

// corruptionKey is the key of a consumer group that no simulation creates.
const corruptionKey = math.MaxUint32

// CorruptState changes the state without an operation, so that the simulator can test the detection
// of diverged replicas. The change survives purges and checkpoints.
func (m *Machine) CorruptState(mark uint64) { m.ownerEpochs.set(corruptionKey, mark) }

// CorruptionMark returns the mark that CorruptState has set, or 0.
func (m *Machine) CorruptionMark() uint64 { return m.ownerEpochs.epoch(corruptionKey) }
