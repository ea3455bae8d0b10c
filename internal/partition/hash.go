package partition

import (
	"math"

	"github.com/zeebo/xxh3"
)

// Hash hashes the checkpoint that the machine would make now. It is the same on all replicas
// that have applied the same operations, whatever each has written so far.
func (m *Machine) Hash() [16]byte { return xxh3.Hash128(m.State().Append(nil)).Bytes() }

// corruptionKey is that of a consumer group which no simulation makes.
const corruptionKey = math.MaxUint32

// CorruptState changes the state as no operation has asked, for the simulator. The change outlasts
// purges and checkpoints, and Spoiled finds it again.
func (m *Machine) CorruptState(mark uint64) { m.ownerEpochs.set(corruptionKey, mark) }

// CorruptionMark returns the mark of Spoil; 0 if there is none.
func (m *Machine) CorruptionMark() uint64 { return m.ownerEpochs.epoch(corruptionKey) }
