package topology

import (
	"math"

	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/stored"
)

// An operator who chooses the nodes of a partition pins it, so that the allocator does not move it back to even out the
// load. Any other reassignment of the group, and a cancellation, ends the pin.

// IsPinned reports whether an operator has chosen the members that a group has or should get.
func (at *assignmentTable) IsPinned(group uint64) bool { return cow.Has(at.pinned, group) }

// HasPins reports whether any group is pinned.
func (at *assignmentTable) HasPins() bool { return cow.Len(at.pinned) > 0 }

// PinNew pins a partition that was created on the nodes of an operator's choice.
func (t *Table) PinNew(group uint64) { t.setPinned(group, true) }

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
func (t *Table) pin(a Assignment, e *ReassignEntry) bool {
	if a.Group == metadataGroup || a.Reassigning() || !t.HasNodes(e.Nodes) {
		return false
	}
	requested := t.request(a, e.Nodes)
	return t.setPinned(a.Group, true) || requested
}

// pinsSize is the number of bytes that the section of AppendPins adds to a snapshot.
func (at *assignmentTable) pinsSize() int {
	if !at.HasPins() {
		return 0
	}
	return 1 + 4 + 8*cow.Len(at.pinned)
}

// AppendPins appends
//
//	size  field
//	   4  pinned   count; each, ascending:
//	   8    group  of a partition
func (t *Table) AppendPins(b []byte) []byte {
	b = le.AppendUint32(b, uint32(cow.Len(t.pinned)))
	cow.Each(t.pinned, func(group uint64, _ struct{}) bool {
		b = le.AppendUint64(b, group)
		return true
	})
	return b
}

// DecodePins follows DecodeSection.
func (t *Table) DecodePins(c Catalog, r *stored.Reader) {
	before := metadataGroup
	for range r.Count(math.MaxUint32, 8) {
		group := r.Uint64()
		if _, ok := t.Find(c, group); !ok || group <= before {
			r.Fail(stored.ErrCorrupt, "the pinned group %d is missing or out of order", group)
			return
		}
		t.setPinned(group, true)
		before = group
	}
}
