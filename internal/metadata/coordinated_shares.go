package metadata

import (
	"cmp"
	"slices"

	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/stored"
)

// share is the part of a group's charge that one user has added. From Level5 on a user's charge grows only by its own writes,
// so no user can exhaust the quota of another through a group that both use.
type share struct{ payer, bytes uint64 }

const shareSize = 8 + 8

// shares returns all parts of the charge, the largest first.
func (a *account) shares() []share {
	all := append([]share{{a.payer, a.charge}}, a.others...)
	for _, other := range a.others {
		all[0].bytes -= other.bytes
	}
	return all
}

// resize sets the charge. The difference goes to the share of a user, and what that cannot give up comes from the largest.
func (a *account) resize(charge, user uint64) {
	if charge == a.charge {
		return
	}
	all := a.shares()
	own := slices.IndexFunc(all, func(s share) bool { return s.payer == user })
	if own < 0 {
		own, all = len(all), append(all, share{payer: user})
	}
	freed := a.charge - min(a.charge, charge)
	refund := func(s *share) {
		n := min(freed, s.bytes)
		s.bytes, freed = s.bytes-n, freed-n
	}
	all[own].bytes += charge - min(a.charge, charge)
	refund(&all[own])
	for i := range all {
		refund(&all[i])
	}
	all = slices.DeleteFunc(all, func(s share) bool { return s.bytes == 0 })
	slices.SortStableFunc(all, func(x, y share) int { return cmp.Compare(y.bytes, x.bytes) })
	a.charge, a.payer, a.others = charge, all[0].payer, append([]share(nil), all[1:]...)
}

// sharesSize is the size of a group's entry in appendGroupShares.
func (k *CoordinatedGroup) sharesSize() int {
	if len(k.account.others) == 0 {
		return 0
	}
	return 1 + len(k.Name) + 4 + shareSize*len(k.account.others)
}

// appendGroupShares appends
//
//	size  field
//	   4  groups     count of those that are charged to several users; each, ascending:
//	 1+n    name
//	   4    shares   count, without the group's payer, who has the rest; each, the largest first:
//	   8      payer  born of a user
//	   8      bytes
func (s *state) appendGroupShares(b []byte) []byte {
	shared := slices.DeleteFunc(slices.Collect(s.coordinated.CoordinatedGroups()), func(k *CoordinatedGroup) bool { return len(k.account.others) == 0 })
	return stored.AppendList(b, shared, func(b []byte, k *CoordinatedGroup) []byte {
		return stored.AppendList(stored.AppendName(b, k.Name), k.account.others, func(b []byte, s share) []byte { return stored.AppendUint64s(b, s.payer, s.bytes) })
	})
}

func (s *state) decodeGroupShares(r *stored.Reader) {
	before := ""
	for range r.Count(CoordinatedGroupsMax, shareSize) {
		name, sum := r.Name(1, NameMax), uint64(0)
		others := stored.ReadList(r, StateMax, shareSize, func() share { return share{r.Uint64(), r.Uint64()} })
		for _, other := range others {
			sum += min(other.bytes, SnapshotMax)
		}
		k, ok := cow.Find(&s.coordinated.records, name)
		if !ok || !s.level.Has(schema.SharedCharges) || name <= before || sum == 0 || sum >= k.account.charge {
			r.Fail(stored.ErrCorrupt, "the shares of coordinated group %q are out of order, lack their group, do not fit its charge, or are recorded below level 5", name)
			return
		}
		k, before = new(*k), name
		k.account.others = others
		s.coordinated.put(k)
	}
}
