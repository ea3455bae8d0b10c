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
	total  uint64
	byUser cow.Map[uint64, uint64] // charges by share.payer
	// expiring has the groups of each expiryKind but expiresNever, by expiryOrder.
	expiring [expiresWithOffsets + 1]cow.Map[string, struct{}]

	sharesSize int // the sum of CoordinatedGroup.sharesSize
}

func newGroupQuota() groupQuota {
	q := groupQuota{byUser: cow.New[uint64, uint64]()}
	for kind := range q.expiring {
		q.expiring[kind] = cow.New[string, struct{}]()
	}
	return q
}

func (q *groupQuota) copied() groupQuota {
	c := *q
	c.byUser = cow.Clone(q.byUser)
	for kind := range q.expiring {
		c.expiring[kind] = cow.Clone(q.expiring[kind])
	}
	return c
}

// expiryOrder sorts groups by the time at which they were listed.
func expiryOrder(k *CoordinatedGroup) string {
	return string(binary.BigEndian.AppendUint64(make([]byte, 0, expiryOrderPrefix), k.listedAt)) + k.Name
}

const expiryOrderPrefix = 8

// relistAfter is by how many µs the last use of a group may be later than its place among the expiring ones. To move it with each
// commit would cost more than the commit. Expiry corrects the rest, so the value affects no result.
const relistAfter = 60 * 60 * 1e6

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
		q.list(k)
	}
}

// list puts a group among the expiring ones, at its last use.
func (q *groupQuota) list(k *CoordinatedGroup) {
	k.listedAt = k.Used
	cow.Set(&q.expiring[k.account.expiry], expiryOrder(k), struct{}{})
}

func (q *groupQuota) unlist(k *CoordinatedGroup) {
	cow.Delete(&q.expiring[k.account.expiry], expiryOrder(k))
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
	q.unlist(k)
}

// replace is remove and add. Most writes change only the time of the last use.
func (q *groupQuota) replace(old, k *CoordinatedGroup) {
	switch a, b := &old.account, &k.account; {
	case a.charge == 0, a.charge != b.charge, a.payer != b.payer, a.expiry != b.expiry, !slices.Equal(a.others, b.others):
		q.remove(old)
		q.add(k)
	case a.expiry == expiresNever:
	case k.Used < old.listedAt || k.Used > old.listedAt+relistAfter:
		q.unlist(old)
		q.list(k)
	default:
		k.listedAt = old.listedAt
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

// expired returns the least recently used group with a kind of expiry, or nil unless it was last used by a time.
func (ct *coordinatedTable) expired(expiry expiryKind, by uint64) *CoordinatedGroup {
	for cow.Len(ct.quota.expiring[expiry]) > 0 {
		key, _, _ := cow.At(ct.quota.expiring[expiry], 0)
		if expiryOf(key) > by {
			return nil
		}
		k, _ := cow.Find(&ct.records, key[expiryOrderPrefix:])
		if k.listedAt == k.Used {
			return k
		}
		moved := new(*k)
		ct.quota.unlist(k)
		ct.quota.list(moved)
		cow.Put(&ct.records, moved)
	}
	return nil
}

// putCoordinated stores a group and updates its account. Its subscriptions must be stored first.
func (s *state) putCoordinated(k *CoordinatedGroup) {
	s.putCoordinatedAs(k, k.account.payer)
}

// putCoordinatedAs is putCoordinated, and charges any growth to writer. Otherwise
// one user could exhaust another's quota by inflating that user's groups.
func (s *state) putCoordinatedAs(k *CoordinatedGroup, writer uint64) {
	s.putCoordinatedWith(k, writer, s.groups.Subscriptions(k.Name))
}

// putCoordinatedWith is putCoordinatedAs for a caller that has the subscriptions of the group.
func (s *state) putCoordinatedWith(k *CoordinatedGroup, writer uint64, subscriptions []*ConsumerGroup) {
	if s.level.Has(schema.GroupQuotas) {
		charge, expiry := k.chargeAndExpiry(subscriptions)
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
	if k, ok := cow.Find(&s.coordinated.records, name); ok && s.groups.isEmpty(k) {
		s.putCoordinated(new(*k))
	}
}

// sweepExpired removes a few expired groups. Groups with offsets are kept as long as there are no
// more groups than Level2 allowed.
func (s *state) sweepExpired() {
	for range sweepMax {
		if !s.expire(expiresEmpty) && (cow.Count(&s.coordinated.records) <= coordinatedGroupsMaxLevel2 || !s.expire(expiresWithOffsets)) {
			return
		}
	}
}

// expire checks the least recently used group with the given kind of expiry, and reports whether
// its retention time had passed.
func (s *state) expire(expiry expiryKind) bool {
	kept := uint64(OffsetsRetention)
	if expiry == expiresEmpty {
		kept = emptyGroupRetention
	}
	if s.timestamp < kept {
		return false
	}
	switch k := s.coordinated.expired(expiry, s.timestamp-kept); {
	case k == nil:
		return false
	case s.mayEvict(k):
		s.removeCoordinated(k.Name)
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
	cow.ByName(&s.coordinated.records, func(k *CoordinatedGroup) bool { all = append(all, *k); return true })
	for _, k := range all {
		s.groups.recordOwners(&k)
		k.account.creator, k.account.payer = k.By.Born, k.By.Born
		s.putCoordinated(&k)
	}
}
