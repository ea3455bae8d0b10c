package queue

import "math"

// A node checks the keys of the jobs that a seek takes on. If their topic is fenced before the seek arrives, a change that moves
// keys may have found no unfinished job. So the primary voids the step, and the rest of its op goes on.

// voidEpoch is one that no queue reaches.
const voidEpoch = math.MaxUint64

// GuardedSeek returns a Seek with a partition.SendRequest.Placement. With 0, no primary voids it.
func GuardedSeek(from uint64, placement uint32) Step {
	if placement == 0 {
		return Step{Action: Seek, From: from}
	}
	return Step{Action: Seek, From: from, To: End, Count: placement} // A refusal returns To.
}

// Placement returns that of a GuardedSeek, and 0 for any other step.
func (s *Step) Placement() uint32 {
	if s.Action != Seek {
		return 0
	}
	return s.Count
}

// Void makes the step change nothing.
func (s *Step) Void() { s.Epoch = voidEpoch }

// WasVoid reports whether the step is a GuardedSeek that has changed nothing, according to its result.
func (s *Step) WasVoid(r Result) bool { return s.Placement() != 0 && r.Next == End }
