package metadata

import "iter"

// coordinatedTable holds the coordinated groups by name, and their quota. The members and offsets that a
// group has in each topic are in the groupTable.
type coordinatedTable struct {
	table[string, *CoordinatedGroup]
	quota groupQuota
}

func newCoordinatedTable() coordinatedTable {
	return coordinatedTable{newTable[string, *CoordinatedGroup](), newGroupQuota()}
}

func (ct *coordinatedTable) copied() coordinatedTable {
	return coordinatedTable{ct.table.copied(), ct.quota.copied()}
}

// put stores a new or changed group, and charges its account to the quota.
func (ct *coordinatedTable) put(k *CoordinatedGroup) {
	ct.remove(k.Name)
	ct.set(k.Name, k)
	ct.quota.add(k)
}

func (ct *coordinatedTable) remove(name string) {
	if k, ok := ct.get(name); ok {
		ct.quota.remove(k)
		ct.delete(name)
	}
}

// CoordinatedGroup finds a group by its name.
func (ct *coordinatedTable) CoordinatedGroup(name string) (*CoordinatedGroup, bool) {
	return ct.get(name)
}

// CoordinatedGroups yields all coordinated groups, by name.
func (ct *coordinatedTable) CoordinatedGroups() iter.Seq[*CoordinatedGroup] {
	return func(yield func(*CoordinatedGroup) bool) {
		ct.all(func(_ string, k *CoordinatedGroup) bool { return yield(k) })
	}
}
