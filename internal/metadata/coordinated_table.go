package metadata

import (
	"iter"

	"galgo/internal/metadata/cow"
)

// coordinatedTable holds the coordinated groups by name, and their quota. The members and offsets that a
// group has in each topic are in the groupTable.
type coordinatedTable struct {
	records cow.Hashed[*CoordinatedGroup]
	quota   groupQuota
}

func newCoordinatedTable() coordinatedTable {
	return coordinatedTable{cow.NewHashed((*CoordinatedGroup).size), newGroupQuota()}
}

func (ct *coordinatedTable) copied() coordinatedTable {
	return coordinatedTable{cow.CloneHashed(ct.records), ct.quota.copied()}
}

// put stores a new or changed group, and charges its account to the quota.
func (ct *coordinatedTable) put(k *CoordinatedGroup) {
	old := cow.Put(&ct.records, k)
	if old != nil {
		ct.quota.replace(old, k)
	} else {
		ct.quota.add(k)
	}
}

func (ct *coordinatedTable) remove(name string) {
	if k, ok := cow.Find(&ct.records, name); ok {
		ct.quota.remove(k)
		cow.Remove(&ct.records, name)
	}
}

// CoordinatedGroup finds a group by its name.
func (ct *coordinatedTable) CoordinatedGroup(name string) (*CoordinatedGroup, bool) {
	return cow.Find(&ct.records, name)
}

// CoordinatedGroups yields all coordinated groups, by name.
func (ct *coordinatedTable) CoordinatedGroups() iter.Seq[*CoordinatedGroup] {
	return func(yield func(*CoordinatedGroup) bool) {
		cow.ByName(&ct.records, yield)
	}
}
