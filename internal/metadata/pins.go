package metadata

import (
	"math"

	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/schema"
)

// An operator who chooses the nodes of a partition pins it, so that the allocator does not move it back to even out the
// load. Any other reassignment of the group, and a cancellation, ends the pin.

// IsPinned reports whether an operator has chosen the members that a group has or should get.
func (at *assignmentTable) IsPinned(group uint64) bool { return cow.Has(at.pinned, group) }

// RequestStep returns the step with which the allocator requests other members for a group. A pin on the present members
// changes no epoch, so a plain request would undo one that was made after this view.
func (v *View) RequestStep(group uint64) ReassignStep {
	if v.s.level < schema.Level5 || v.IsPinned(group) {
		return ReassignRequest
	}
	return ReassignUnlessPinned
}

// setPinned reports whether it has changed anything.
func (at *assignmentTable) setPinned(group uint64, pinned bool) bool {
	switch {
	case at.IsPinned(group) == pinned:
		return false
	case pinned:
		cow.Set(&at.pinned, group, struct{}{})
	default:
		cow.Delete(&at.pinned, group)
	}
	return true
}

// pin is request for an operator. If the group has these members already, it is only pinned.
func (s reassigner) pin(a Assignment, e *ReassignEntry) bool {
	if a.Group == metadataGroup || a.Reassigning() || !s.nodes.hasAll(e.Nodes) {
		return false
	}
	requested := s.request(a, e.Nodes)
	return s.assignments.setPinned(a.Group, true) || requested
}

// pinsSize is the number of bytes that the section of appendPins adds to a snapshot.
func (at *assignmentTable) pinsSize() int {
	if cow.Len(at.pinned) == 0 {
		return 0
	}
	return 1 + 4 + 8*cow.Len(at.pinned)
}

// appendPins appends
//
//	size  field
//	   4  pinned   count; each, ascending:
//	   8    group  of a partition
func appendPins(s *state, b []byte) []byte {
	b = le.AppendUint32(b, uint32(cow.Len(s.assignments.pinned)))
	cow.Each(s.assignments.pinned, func(group uint64, _ struct{}) bool {
		b = le.AppendUint64(b, group)
		return true
	})
	return b
}

func decodePins(s *state, r *reader) {
	before := metadataGroup
	for range r.count(math.MaxUint32, 8) {
		group := r.u64()
		if _, ok := (reassigner{s}).find(group); !ok || group <= before {
			r.fail(ErrCorrupt, "the pinned group %d is missing or out of order", group)
			return
		}
		s.assignments.setPinned(group, true)
		before = group
	}
}
