package metadata

import (
	"encoding/binary"

	"galgo/internal/metadata/schema"
)

// From Level3 on, Kafka groups are bounded by a quota in bytes and not by their number. A program that
// takes a new group.id at each start would otherwise use up what all users share.
//
// Each group is charged to the user who last made it grow. A user may make a group while it is charged no more
// than is still free, so one user gets half of the quota, the next one half of the rest, and a user
// with few groups is not refused. Groups that exist may grow further.
const (
	// quotaBytes is what all groups together may be charged.
	quotaBytes = coordinatedStateMax
	// A group is charged its size in a snapshot, and at least about the memory that it takes. One with
	// members also takes a goroutine of its coordinator.
	chargeMin            = 1 << 10
	chargeMinWithMembers = 8 << 10
	// quotaGrowthFactor is how many times the free quota a user may be charged through groups that exist.
	quotaGrowthFactor = 3
	// sweepMax bounds the groups that one write examines for expiry.
	sweepMax = 8
)

// expiryKind says when a group may be removed.
type expiryKind uint8

const (
	// expiresNever: it has members, or offsets that other protocols have stored.
	expiresNever expiryKind = iota
	// expiresEmpty: it has no offsets, and goes emptyGroupRetention after its last use.
	expiresEmpty
	// expiresWithOffsets: it may go offsetsRetention after its last use, if there are many groups.
	expiresWithOffsets
)

// account is what the quota records of a group at each write. It is zero below Level3.
type account struct {
	// Users by their Born; 0 while that is not known of a group that is older than Level3.
	creator uint64 // see MayReclaimGroup
	payer   uint64

	charge uint64
	expiry expiryKind
}

const accountSize = 8 + 8 + 8 + 1

// groupQuota indexes the accounts of all groups.
type groupQuota struct {
	total    uint64
	byUser   cow[uint64, uint64]   // charges by account.payer
	expiring cow[string, struct{}] // by expiryOrder
}

func newGroupQuota() groupQuota {
	return groupQuota{byUser: newCow[uint64, uint64](), expiring: newCow[string, struct{}]()}
}

func (q *groupQuota) copied() groupQuota {
	return groupQuota{q.total, q.byUser.copied(), q.expiring.copied()}
}

// expiryOrder sorts groups by their kind of expiry, then by their last use.
func expiryOrder(k *CoordinatedGroup) string {
	return string(binary.BigEndian.AppendUint64([]byte{byte(k.account.expiry)}, k.Used)) + k.Name
}

const expiryOrderPrefix = 1 + 8

func (q *groupQuota) add(k *CoordinatedGroup) {
	if k.account.charge == 0 {
		return
	}
	charged, _ := q.byUser.get(k.account.payer)
	q.byUser.set(k.account.payer, charged+k.account.charge)
	q.total += k.account.charge
	if k.account.expiry != expiresNever {
		q.expiring.set(expiryOrder(k), struct{}{})
	}
}

func (q *groupQuota) remove(k *CoordinatedGroup) {
	if k.account.charge == 0 {
		return
	}
	if charged, _ := q.byUser.get(k.account.payer); charged > k.account.charge {
		q.byUser.set(k.account.payer, charged-k.account.charge)
	} else {
		q.byUser.delete(k.account.payer)
	}
	q.total -= k.account.charge
	q.expiring.delete(expiryOrder(k))
}

// admits reports whether a write may change a group from before to after. before is nil for a new group.
func (q *groupQuota) admits(before, after *CoordinatedGroup) bool {
	if after == nil || after.account.charge == 0 || before != nil && after.account.charge <= before.account.charge {
		return true
	}
	charged, _ := q.byUser.get(after.account.payer)
	if before == nil {
		return charged <= q.free()
	}
	return charged <= quotaGrowthFactor*q.free()
}

func (q *groupQuota) free() uint64 { return quotaBytes - min(q.total, quotaBytes) }

// usage is that of the user who is charged most, against the charge at which it would be refused.
func (q *groupQuota) usage() (used, most uint64) {
	q.byUser.all(func(_, charged uint64) bool { used = max(used, charged); return true })
	return used, (used + q.free()) / 2
}

// oldest names the group of a kind of expiry that was unused for longest.
func (q *groupQuota) oldest(expiry expiryKind) (name string, ok bool) {
	q.expiring.between(string(byte(expiry)), string(byte(expiry+1)), func(key string, _ struct{}) bool {
		name, ok = key[expiryOrderPrefix:], true
		return false
	})
	return name, ok
}

// putCoordinated stores a group after its shares, and brings its account up to date.
func (s *state) putCoordinated(k *CoordinatedGroup) {
	s.putCoordinatedAs(k, k.account.payer)
}

// putCoordinatedAs charges the group to a user if it has grown. Else one user could use up the quota of another
// through that user's groups.
func (s *state) putCoordinatedAs(k *CoordinatedGroup, writer uint64) {
	if s.level >= schema.Level3 {
		charged := k.account.charge
		k.account.charge, k.account.expiry = s.groups.chargeAndExpiry(k)
		if k.account.charge > charged {
			k.account.payer = writer
		}
	}
	s.coordinated.put(k)
}

// rechargeIfEmpty lets a group expire early that has lost its last topic.
func (s *state) rechargeIfEmpty(name string) {
	if k, ok := s.coordinated.get(name); ok && s.groups.isEmpty(k) {
		s.putCoordinated(new(*k))
	}
}

// sweepExpired removes a few groups whose time is over. Offsets stay for ever while there are no more
// groups than Level2 allowed.
func (s *state) sweepExpired() {
	for range sweepMax {
		if !s.expire(expiresEmpty) && (s.coordinated.len() <= coordinatedGroupsMaxLevel2 || !s.expire(expiresWithOffsets)) {
			return
		}
	}
}

// expire examines the group of a kind that was unused for longest, and reports whether its time was over.
func (s *state) expire(expiry expiryKind) bool {
	name, ok := s.coordinated.quota.oldest(expiry)
	if !ok {
		return false
	}
	k, _ := s.coordinated.get(name)
	kept := uint64(offsetsRetention)
	if expiry == expiresEmpty {
		kept = emptyGroupRetention
	}
	switch {
	case k.Used+kept > s.timestamp:
		return false
	case s.mayEvict(k):
		s.removeCoordinated(name)
	default: // members of another protocol use it, which changes no account
		used := *k
		used.Used = s.timestamp
		s.putCoordinated(&used)
	}
	return true
}

// upgradeCoordinatedGroups gives the groups of Level2 their owners and accounts.
func (s *state) upgradeCoordinatedGroups() {
	var all []CoordinatedGroup
	s.coordinated.all(func(_ string, k *CoordinatedGroup) bool { all = append(all, *k); return true })
	for _, k := range all {
		s.groups.recordOwners(&k)
		k.account.creator, k.account.payer = k.By.Born, k.By.Born
		s.putCoordinated(&k)
	}
}
