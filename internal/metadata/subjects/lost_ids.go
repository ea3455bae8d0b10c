package subjects

import (
	"slices"

	"galgo/internal/metadata/cow"
)

// A history that a restore or a recovery has lost may have given ids, which clients still have. So the ids skip an estimate
// of them. It grows with the time, so that a second restore of one backup also passes the ids that the first has given.
const (
	idsPerLoss = 100_000
	// In the first hour an id is skipped for each millisecond. There are too few ids to go on like that.
	earlyMicrosPerID = 1000
	earlyIDsMax      = 3_600_000
	// Ten more are skipped for each second. This count wraps after 310 days: at a limit, two restores would skip to one id.
	microsPerID = 100_000
	lateIDsMax  = 1 << 28
)

// usualIDsMax is the least that IDsLost returns for the time since 1970. Registries that count from 1 or from 100,000 stay below it.
const usualIDsMax = idsPerLoss + earlyIDsMax

// IDsLost returns how many ids each context may have given between two times, in µs.
func IDsLost(since, until uint64) uint32 {
	micros := until - min(since, until)
	return uint32(idsPerLoss + min(micros/earlyMicrosPerID, earlyIDsMax) + micros/microsPerID%lateIDsMax)
}

// skipIDs leaves at least half of the ids above the last one.
func skipIDs(last, lost uint32) uint32 { return last + min(lost, (NumberMax-last)/2) }

// Floor returns the id above which all contexts give theirs, also those that do not exist yet.
func (v *View) Floor() uint32 { return v.floor }

// RaiseFloor is a change of an op, unless the floor is that high already.
func (t *Table) RaiseFloor(floor uint32, op uint64) {
	if floor > t.floor {
		t.floor, t.changedOp = floor, op
	}
}

// PassLostIDs makes every context skip some ids.
func (t *Table) PassLostIDs(lost uint32, op uint64) {
	for _, c := range slices.Collect(t.Contexts()) {
		t.raiseLastID(Context{Name: c.Name, LastID: skipIDs(c.LastID, lost)})
	}
	t.floor, t.changedOp = skipIDs(t.floor, lost), op
}

// idRange has the ids from low to high. It is zero if it has none.
type idRange struct{ low, high uint32 }

// noteRemoved remembers that an id has had a meaning.
func (t *Table) noteRemoved(s *Schema) {
	old, _ := cow.Get(t.contexts, s.Context)
	c := *old
	if c.removed.low == 0 || s.ID < c.removed.low {
		c.removed.low = s.ID
	}
	c.removed.high = max(c.removed.high, s.ID)
	cow.Set(&t.contexts, c.Name, &c)
}

func (v *View) mayHaveRemoved(context string, id uint32) bool {
	c, ok := cow.Get(v.contexts, context)
	return ok && c.removed.low <= id && id <= c.removed.high
}
