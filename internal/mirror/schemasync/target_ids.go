package schemasync

import (
	"context"

	"galgo/internal/metadata/subjects"
	"galgo/internal/mirror/schemacopy"
)

// idsAhead is the least distance between the ids of the source and those that the cluster gives.
const idsAhead = 1_000_000

// farAbove returns an id that the source does not reach, neither during the move nor unseen before it is lost. It depends on the
// time, because the source may be a former standby, which gives such ids too.
func farAbove(last uint32, createdAt uint64) uint32 {
	ahead := max(subjects.IDsLost(0, createdAt), (last/idsAhead+2)*idsAhead) // It is rounded, or each schema would cost another op.
	return min(ahead, last+(subjects.NumberMax-min(last, subjects.NumberMax))/2)
}

// reserveIDs keeps the ids that the cluster gives far from those that the source has given, or gives next. It reserves no more than
// that, because two clusters that follow each other would outbid each other until no id is left.
func (t target) reserveIDs(ctx context.Context, from *schemacopy.Source) error {
	here, reserved := t.View().Registry(), map[string]uint32{}
	for _, v := range from.Versions() {
		id := idOf(v)
		if !t.hasSinceItsStart(here, id) {
			reserved[id.context] = max(reserved[id.context], farAbove(id.number, t.createdAt))
		}
	}
	for name, theirs := range from.NextIDs {
		ours := max(here.LastID(name), reserved[name]) + 1
		if max(ours, theirs)-min(ours, theirs) < idsAhead {
			reserved[name] = max(reserved[name], farAbove(theirs, t.createdAt))
		}
	}
	for name, last := range reserved {
		if last <= here.LastID(name) {
			delete(reserved, name)
		}
	}
	return schemacopy.Reserve(ctx, t, reserved)
}

// hasSinceItsStart reports whether the cluster has got an id while the mirror existed. It has then given it itself, or has reserved
// the following ones before it copied it.
func (t target) hasSinceItsStart(here *subjects.View, id schemaID) bool {
	s := here.Schema(id.context, id.number)
	if s == nil {
		return false
	}
	for v := range here.Holders(s, subjects.WithDeleted) {
		if v.CreatedAt <= t.createdAt {
			return false
		}
	}
	return true
}
