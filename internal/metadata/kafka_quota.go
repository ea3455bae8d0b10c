package metadata

import (
	"encoding/binary"
	"slices"

	"galgo/internal/metadata/schema"
)

// From Level3 on, Kafka groups are bounded by a quota in bytes and not by their number. A program that
// takes a new group.id at each start would otherwise use up what all users share.
//
// Each group is charged to the user who last made it grow. A user may make a group while it is charged no more
// than is still free, so one user gets half of the quota, the next one half of the rest, and a user
// with few groups is not refused. Groups that exist may grow further.
const (
	// kafkaQuotaBytes is what all groups together may be charged.
	kafkaQuotaBytes = kafkaStateMax
	// A group is charged its size in a snapshot, and at least about the memory that it takes. One with
	// members also takes a goroutine of its coordinator.
	kafkaChargeMin        = 1 << 10
	kafkaChargeMinMembers = 8 << 10
	// kafkaGrowthFactor is how many times the free quota a user may be charged through groups that exist.
	kafkaGrowthFactor = 3
	// kafkaSweepMax bounds the groups that one write examines for expiry.
	kafkaSweepMax = 8
)

// kafkaExpiry says when a group may be removed.
type kafkaExpiry uint8

const (
	// expiresNever: it has members, or offsets that other protocols have stored.
	expiresNever kafkaExpiry = iota
	// expiresBare: it has no offsets, and goes kafkaBareKept after its last use.
	expiresBare
	// expiresWithOffsets: it may go kafkaOffsetsKept after its last use, if there are many groups.
	expiresWithOffsets
)

// kafkaAccount is what the quota records of a group at each write. It is zero below Level3.
type kafkaAccount struct {
	// Users by their Born; 0 while that is not known of a group that is older than Level3.
	creator uint64 // see MayReclaimGroup
	payer   uint64

	charge uint64
	expiry kafkaExpiry
}

const kafkaAccountSize = 8 + 8 + 8 + 1

// kafkaQuota indexes the accounts of all groups.
type kafkaQuota struct {
	total    uint64
	byUser   cow[uint64, uint64]   // charges by kafkaAccount.payer
	expiring cow[string, struct{}] // by expiryOrder
}

func newKafkaQuota() kafkaQuota {
	return kafkaQuota{byUser: newCow[uint64, uint64](), expiring: newCow[string, struct{}]()}
}

func (q *kafkaQuota) copied() kafkaQuota {
	return kafkaQuota{q.total, q.byUser.copied(), q.expiring.copied()}
}

// expiryOrder sorts groups by their kind of expiry, then by their last use.
func expiryOrder(k *CoordinatedGroup) string {
	return string(binary.BigEndian.AppendUint64([]byte{byte(k.account.expiry)}, k.Used)) + k.Name
}

const expiryOrderPrefix = 1 + 8

func (q *kafkaQuota) add(k *CoordinatedGroup) {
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

func (q *kafkaQuota) remove(k *CoordinatedGroup) {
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
func (q *kafkaQuota) admits(before, after *CoordinatedGroup) bool {
	if after == nil || after.account.charge == 0 || before != nil && after.account.charge <= before.account.charge {
		return true
	}
	charged, _ := q.byUser.get(after.account.payer)
	if before == nil {
		return charged <= q.free()
	}
	return charged <= kafkaGrowthFactor*q.free()
}

func (q *kafkaQuota) free() uint64 { return kafkaQuotaBytes - min(q.total, kafkaQuotaBytes) }

// usage is that of the user who is charged most, against the charge at which it would be refused.
func (q *kafkaQuota) usage() (used, most uint64) {
	q.byUser.all(func(_, charged uint64) bool { used = max(used, charged); return true })
	return used, (used + q.free()) / 2
}

// oldest names the group of a kind of expiry that was unused for longest.
func (q *kafkaQuota) oldest(expiry kafkaExpiry) (name string, ok bool) {
	q.expiring.between(string(byte(expiry)), string(byte(expiry+1)), func(key string, _ struct{}) bool {
		name, ok = key[expiryOrderPrefix:], true
		return false
	})
	return name, ok
}

// putKafkaGroup stores a group after its shares, and brings its account up to date.
func (s *state) putKafkaGroup(k *CoordinatedGroup) {
	s.putKafkaGroupAs(k, k.account.payer)
}

// putKafkaGroupAs charges the group to a user if it has grown. Else one user could use up the quota of another
// through that user's groups.
func (s *state) putKafkaGroupAs(k *CoordinatedGroup, writer uint64) {
	if s.level >= schema.Level3 {
		charged := k.account.charge
		k.account.charge, k.account.expiry = s.assess(k)
		if k.account.charge > charged {
			k.account.payer = writer
		}
	}
	s.deleteKafkaGroup(k.Name)
	s.kafkaGroups.set(k.Name, k)
	s.kafkaQuota.add(k)
}

func (s *state) deleteKafkaGroup(name string) {
	if k, ok := s.kafkaGroups.get(name); ok {
		s.kafkaQuota.remove(k)
		s.kafkaGroups.delete(name)
	}
}

// reassessIfBare lets a group expire early that has lost its last topic.
func (s *state) reassessIfBare(name string) {
	if k, ok := s.kafkaGroups.get(name); ok && s.isBare(k) {
		s.putKafkaGroup(new(*k))
	}
}

func (s *state) assess(k *CoordinatedGroup) (charge uint64, _ kafkaExpiry) {
	shares, size := s.sharesOf(k.Name), k.size()
	for _, g := range shares {
		size += g.size()
	}
	charge = uint64(max(size, kafkaChargeMin))
	switch {
	case k.Members > 0:
		return max(charge, kafkaChargeMinMembers), expiresNever
	case len(shares) == 0:
		return charge, expiresBare
	case slices.ContainsFunc(shares, func(g *ConsumerGroup) bool { return !g.madeByKafka() }):
		return charge, expiresNever
	}
	return charge, expiresWithOffsets
}

// sweepExpired removes a few groups whose time is over. Offsets stay for ever while there are no more
// groups than Level2 allowed.
func (s *state) sweepExpired() {
	for range kafkaSweepMax {
		if !s.expire(expiresBare) && (s.kafkaGroups.len() <= kafkaGroupsMaxLevel2 || !s.expire(expiresWithOffsets)) {
			return
		}
	}
}

// expire examines the group of a kind that was unused for longest, and reports whether its time was over.
func (s *state) expire(expiry kafkaExpiry) bool {
	name, ok := s.kafkaQuota.oldest(expiry)
	if !ok {
		return false
	}
	k, _ := s.kafkaGroups.get(name)
	kept := uint64(kafkaOffsetsKept)
	if expiry == expiresBare {
		kept = kafkaBareKept
	}
	switch {
	case k.Used+kept > s.timestamp:
		return false
	case s.mayEvict(k):
		s.removeKafkaGroup(name)
	default: // members of another protocol use it, which changes no account
		used := *k
		used.Used = s.timestamp
		s.putKafkaGroup(&used)
	}
	return true
}

// upgradeKafkaGroups gives the groups of Level2 their owners and accounts.
func (s *state) upgradeKafkaGroups() {
	var all []CoordinatedGroup
	s.kafkaGroups.all(func(_ string, k *CoordinatedGroup) bool { all = append(all, *k); return true })
	for _, k := range all {
		s.recordOwners(&k)
		k.account.creator, k.account.payer = k.By.Born, k.By.Born
		s.putKafkaGroup(&k)
	}
}
