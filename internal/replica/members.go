package replica

import (
	"iter"

	"galgo/internal/vsr"
)

// Members is the membership of one group. Replicas are numbered from 0.
type Members struct {
	Self  uint8 // the replica on this node
	Count int
}

// Single reports whether the group has no other replica.
func (m Members) Single() bool { return m.Count == 1 }

// Others yields the other replicas in ascending order.
func (m Members) Others() iter.Seq[uint8] {
	return func(yield func(uint8) bool) {
		for r := range uint8(m.Count) {
			if r != m.Self && !yield(r) {
				return
			}
		}
	}
}

// IsPeer reports whether r is another replica of the group.
func (m Members) IsPeer(r uint8) bool { return int(r) < m.Count && r != m.Self }

// Preferred returns the preferred primary of a group. It is the first of vsr.Ranking, and leads the first view.
func (m Members) Preferred(id vsr.GroupID) uint8 { return uint8(uint64(id) % uint64(m.Count)) }
