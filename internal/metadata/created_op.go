package metadata

import "galgo/internal/metadata/schema"

// createdOp returns the CreatedOp of a stream or topic that the current op creates. Snapshots below Level3 have no place
// for it, and a replica that replays the log must reach the same state as one that loads a snapshot.
func (s *state) createdOp() uint64 {
	if s.level < schema.Level3 {
		return 0
	}
	return s.applied
}

func (s *state) appendCreatedOp(b []byte, op uint64) []byte {
	if s.level < schema.Level3 {
		return b
	}
	return le.AppendUint64(b, op)
}

func (s *state) decodeCreatedOp(r *reader) uint64 {
	if s.level < schema.Level3 {
		return 0
	}
	op := r.u64()
	if op > s.applied {
		r.fail(ErrCorrupt, "a stream or topic was created at op %d, after the last applied op %d", op, s.applied)
	}
	return op
}
