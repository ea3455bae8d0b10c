package metadata

import (
	"encoding/binary"
	"slices"

	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/schema"
)

// From Level3 on, coordinated groups are limited by a per-user quota in bytes instead of by their
// total number. Otherwise an application that picks a new group.id at each start would exhaust the
// limit for all users.
//
// Each user is charged its share of a group, and below Level5 the whole group if it last made it grow.
// A user may create a group as long as
// their total charge is at most the free quota. So one user can take half of the quota, the next
// half of the rest, and a user with few groups is not rejected. Existing groups may grow further.
const (
	// quotaBytes limits the total charge of all groups.
	quotaBytes = coordinatedStateMax
	// A group is charged its size in a snapshot, but at least its approximate memory use. A group
	// with members also needs a host in its coordinator.
	chargeMin            = 1 << 10
	chargeMinWithMembers = 8 << 10
	// Existing groups may grow until their user's charge is quotaGrowthFactor times the free quota.
	quotaGrowthFactor = 3
	// sweepMax bounds the groups that one write examines for expiry.
	sweepMax = 8
)

// expiryKind says when a group may be removed.
type expiryKind uint8

const (
	// expiresNever: the group has members, or offsets that other protocols have stored.
	expiresNever expiryKind = iota
	// expiresEmpty: the group has no offsets, and is removed emptyGroupRetention after its last
	// use.
	expiresEmpty
	// expiresWithOffsets: the group may be removed OffsetsRetention after its last use, if there
	// are many groups.
	expiresWithOffsets
)

// account is a group's entry in the quota, updated at each write. It is zero below Level3.
type account struct {
	// Users are identified by User.Born. 0 means unknown, for a group from before Level3.
	creator uint64 // see MayReclaimGroup
	payer   uint64

	charge uint64
	expiry expiryKind
	others []share // the parts of charge that payer does not bear
}

const accountSize = 8 + 8 + 8 + 1

// groupQuota indexes the accounts of all groups.
type groupQuota struct {
	total    uint64
	byUser   cow.Map[uint64, uint64]   // charges by share.payer
	expiring cow.Map[string, struct{}] // by expiryOrder

	sharesSize int // the sum of CoordinatedGroup.sharesSize
}

func newGroupQuota() groupQuota {
	return groupQuota{byUser: cow.New[uint64, uint64](), expiring: cow.New[string, struct{}]()}
}

func (q *groupQuota) copied() groupQuota {
	return groupQuota{q.total, cow.Clone(q.byUser), cow.Clone(q.expiring), q.sharesSize}
}

// expiryOrder sorts groups by their kind of expiry, then by their last use.
func expiryOrder(k *CoordinatedGroup) string {
	prefix := [expiryOrderPrefix]byte{byte(k.account.expiry)}
	binary.BigEndian.PutUint64(prefix[1:], k.Used)
	return string(prefix[:]) + k.Name
}

const expiryOrderPrefix = 1 + 8

func (q *groupQuota) add(k *CoordinatedGroup) {
	if k.account.charge == 0 {
		return
	}
	for _, s := range k.account.shares() {
		charged, _ := cow.Get(q.byUser, s.payer)
		cow.Set(&q.byUser, s.payer, charged+s.bytes)
	}
	q.sharesSize += k.sharesSize()
	q.total += k.account.charge
	if k.account.expiry != expiresNever {
		cow.Set(&q.expiring, expiryOrder(k), struct{}{})
	}
}

func (q *groupQuota) remove(k *CoordinatedGroup) {
	if k.account.charge == 0 {
		return
	}
	for _, s := range k.account.shares() {
		if charged, _ := cow.Get(q.byUser, s.payer); charged > s.bytes {
			cow.Set(&q.byUser, s.payer, charged-s.bytes)
		} else {
			cow.Delete(&q.byUser, s.payer)
		}
	}
	q.sharesSize -= k.sharesSize()
	q.total -= k.account.charge
	cow.Delete(&q.expiring, expiryOrder(k))
}

// replace is remove and add. Most writes change only the time of the last use.
func (q *groupQuota) replace(old, k *CoordinatedGroup) {
	switch a, b := &old.account, &k.account; {
	case a.charge == 0, a.charge != b.charge, a.payer != b.payer, a.expiry != b.expiry, !slices.Equal(a.others, b.others):
		q.remove(old)
		q.add(k)
	case a.expiry != expiresNever:
		cow.Delete(&q.expiring, expiryOrder(old))
		cow.Set(&q.expiring, expiryOrder(k), struct{}{})
	}
}

// admits reports whether a writer may change a group from before to after. before is nil for a new group.
func (q *groupQuota) admits(before, after *CoordinatedGroup, writer uint64) bool {
	if after == nil || after.account.charge == 0 || before != nil && after.account.charge <= before.account.charge {
		return true
	}
	charged, _ := cow.Get(q.byUser, writer)
	if before == nil {
		return charged <= q.free()
	}
	return charged <= quotaGrowthFactor*q.free()
}

func (q *groupQuota) free() uint64 { return quotaBytes - min(q.total, quotaBytes) }

// usage returns the highest quota charge of any user, and the charge at which that user could
// create no more groups.
func (q *groupQuota) usage() (used, most uint64) {
	cow.Each(q.byUser, func(_, charged uint64) bool { used = max(used, charged); return true })
	return used, (used + q.free()) / 2
}

// oldest returns the least recently used group with the given kind of expiry.
func (q *groupQuota) oldest(expiry expiryKind) (name string, ok bool) {
	cow.Between(q.expiring, string(byte(expiry)), string(byte(expiry+1)), func(key string, _ struct{}) bool {
		name, ok = key[expiryOrderPrefix:], true
		return false
	})
	return name, ok
}

// putCoordinated stores a group and updates its account. Its subscriptions must be stored first.
func (s *state) putCoordinated(k *CoordinatedGroup) {
	s.putCoordinatedAs(k, k.account.payer)
}

// putCoordinatedAs is putCoordinated, and charges any growth to writer. Otherwise
// one user could exhaust another's quota by inflating that user's groups.
func (s *state) putCoordinatedAs(k *CoordinatedGroup, writer uint64) {
	if s.level.Has(schema.GroupQuotas) {
		charge, expiry := s.groups.chargeAndExpiry(k)
		if s.level.Has(schema.SharedCharges) {
			k.account.resize(charge, writer)
		} else if charge > k.account.charge {
			k.account.payer = writer
		}
		k.account.charge, k.account.expiry = charge, expiry
	}
	s.coordinated.put(k)
}

// rechargeIfEmpty updates the account of a group that has lost its last topic, so that it expires
// early.
func (s *state) rechargeIfEmpty(name string) {
	if k, ok := cow.Get(s.coordinated.records, name); ok && s.groups.isEmpty(k) {
		s.putCoordinated(new(*k))
	}
}

// sweepExpired removes a few expired groups. Groups with offsets are kept as long as there are no
// more groups than Level2 allowed.
func (s *state) sweepExpired() {
	for range sweepMax {
		if !s.expire(expiresEmpty) && (cow.Len(s.coordinated.records) <= coordinatedGroupsMaxLevel2 || !s.expire(expiresWithOffsets)) {
			return
		}
	}
}

// expire checks the least recently used group with the given kind of expiry, and reports whether
// its retention time had passed.
func (s *state) expire(expiry expiryKind) bool {
	name, ok := s.coordinated.quota.oldest(expiry)
	if !ok {
		return false
	}
	k, _ := cow.Get(s.coordinated.records, name)
	kept := uint64(OffsetsRetention)
	if expiry == expiresEmpty {
		kept = emptyGroupRetention
	}
	switch {
	case k.Used+kept > s.timestamp:
		return false
	case s.mayEvict(k):
		s.removeCoordinated(name)
	default: // members of another protocol use it, and their activity does not update the account
		used := *k
		used.Used = s.timestamp
		s.putCoordinated(&used)
	}
	return true
}

// upgradeCoordinatedGroups assigns owners and quota accounts to the existing groups when the
// feature level is raised to Level3.
func (s *state) upgradeCoordinatedGroups() {
	var all []CoordinatedGroup
	cow.Each(s.coordinated.records, func(_ string, k *CoordinatedGroup) bool { all = append(all, *k); return true })
	for _, k := range all {
		s.groups.recordOwners(&k)
		k.account.creator, k.account.payer = k.By.Born, k.By.Born
		s.putCoordinated(&k)
	}
}
