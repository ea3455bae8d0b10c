package metadata

import (
	"iter"
	"slices"

	"galgo"
	"galgo/internal/metadata/schema"
)

// groupTable holds the consumer groups of all topics, with their members and subscriptions.
type groupTable struct {
	table[groupKey, *ConsumerGroup]

	names           cow[string, uint32]     // by groupName
	memberships     cow[string, groupKey]   // by membershipKey
	revoking        cow[groupKey, struct{}] // the groups that have a revoked partition
	subscriptions   cow[string, groupKey]   // the groups that have a Subscription, by subscriptionKey
	coordinatorMade cow[topicKey, uint32]   // the number of groups with OriginCoordinator in each topic
	unused          cow[groupKey, struct{}] // see View.IsUnusedCopy
	owned           int                     // the partitions that have an owner, summed over all groups
}

func newGroupTable() groupTable {
	return groupTable{
		table:           newTable[groupKey, *ConsumerGroup](),
		names:           newCow[string, uint32](),
		memberships:     newCow[string, groupKey](),
		revoking:        newCow[groupKey, struct{}](),
		subscriptions:   newCow[string, groupKey](),
		coordinatorMade: newCow[topicKey, uint32](),
		unused:          newCow[groupKey, struct{}](),
	}
}

func (gt *groupTable) copied() groupTable {
	return groupTable{
		gt.table.copied(), gt.names.copied(), gt.memberships.copied(),
		gt.revoking.copied(), gt.subscriptions.copied(), gt.coordinatorMade.copied(), gt.unused.copied(), gt.owned,
	}
}

// add stores a new group.
func (gt *groupTable) add(g *ConsumerGroup) {
	gt.put(g)
	gt.names.set(groupName(g.topicKey(), g.Name), g.ID)
}

// remove removes a group with its memberships and its subscription. The caller updates the group count of the topic.
func (gt *groupTable) remove(g *ConsumerGroup) {
	for i := range g.Members {
		gt.memberships.delete(membershipKey(g.Members[i].Client, g.key()))
	}
	gt.delete(g.key())
	gt.owned -= len(g.owners)
	gt.revoking.delete(g.key())
	gt.subscriptions.delete(subscriptionKey(g))
	gt.unused.delete(g.key())
	if g.madeByCoordinator() {
		gt.countCoordinatorMade(g.topicKey(), -1)
	}
	gt.names.delete(groupName(g.topicKey(), g.Name))
}

// join adds a client to a group and rebalances its partitions. busy reports the partitions that must be revoked before they move.
func (gt *groupTable) join(old *ConsumerGroup, id galgo.ClientID, partitions uint32, now uint64, busy func(uint32) bool) {
	g := old.copied()
	g.add(id)
	g.rebalance(partitions, now, busy)
	gt.put(g)
	gt.memberships.set(membershipKey(id, g.key()), g.key())
	gt.unused.delete(g.key())
}

// leave removes members from a group and reassigns all partitions to the remaining members.
func (gt *groupTable) leave(old *ConsumerGroup, partitions uint32, gone ...galgo.ClientID) {
	g := old.copied()
	left := make(map[galgo.ClientID]bool, len(gone))
	for _, id := range gone {
		left[id] = true
	}
	g.Members = slices.DeleteFunc(g.Members, func(m Member) bool { return left[m.Client] })
	g.assignRoundRobin(partitions)
	gt.put(g)
	for _, id := range gone {
		gt.memberships.delete(membershipKey(id, g.key()))
	}
}

// ConsumerGroups yields the consumer groups of a topic, by id.
func (gt *groupTable) ConsumerGroups(t *Topic) iter.Seq[*ConsumerGroup] {
	return gt.values(t.key().groups())
}

// Memberships yields the consumer groups that a client is a member of, by stream, topic and id.
func (gt *groupTable) Memberships(id galgo.ClientID) iter.Seq[*ConsumerGroup] {
	return func(yield func(*ConsumerGroup) bool) {
		from := string(id[:])
		gt.memberships.between(from, from+afterGroupKeys, func(_ string, k groupKey) bool {
			g, _ := gt.get(k)
			return yield(g)
		})
	}
}

// reassign reassigns the partitions in all consumer groups of a topic, after its partition count
// has changed.
func (gt *groupTable) reassign(t *Topic, level schema.Level) {
	for _, old := range slices.Collect(gt.ConsumerGroups(t)) {
		g := old.copied()
		g.assignRoundRobin(t.Partitions)
		if level < schema.Level3 {
			g.Subscription = g.Subscription.within(t.Partitions)
		} else {
			g.Subscription = g.Subscription.rewoundFrom(t.Partitions)
		}
		gt.put(g)
	}
}

func (gt *groupTable) ConsumerGroup(t *Topic, id galgo.Identifier) (*ConsumerGroup, bool) {
	n, ok := resolve(id, func() (uint32, bool) { return gt.names.get(groupName(t.key(), id.Name)) })
	if !ok {
		return nil, false
	}
	return gt.get(t.key().group(n))
}

// put stores a group and updates the indexes, except for memberships, which the caller
// updates.
func (gt *groupTable) put(g *ConsumerGroup) {
	old, _ := gt.get(g.key())
	g.index(old)
	gt.owned += len(g.owners)
	if old != nil {
		gt.owned -= len(old.owners)
	}
	gt.set(g.key(), g)
	if g.revoking() {
		gt.revoking.set(g.key(), struct{}{})
	} else {
		gt.revoking.delete(g.key())
	}
}

// limitedCount counts the consumer groups of a topic that ConsumerGroupsAtOnceMax bounds.
func (gt *groupTable) limitedCount(t *Topic, level schema.Level) uint32 {
	if level < schema.Level3 {
		return t.ConsumerGroups
	}
	made, _ := gt.coordinatorMade.get(t.key())
	return t.ConsumerGroups - made
}

func (gt *groupTable) countCoordinatorMade(topic topicKey, delta int) {
	before, _ := gt.coordinatorMade.get(topic)
	if after := int(before) + delta; after > 0 {
		gt.coordinatorMade.set(topic, uint32(after))
	} else {
		gt.coordinatorMade.delete(topic)
	}
}

func (gt *groupTable) isMember(id galgo.ClientID, g *ConsumerGroup) bool {
	return gt.memberships.has(membershipKey(id, g.key()))
}

// membershipCount counts the consumer groups that a client is a member of.
func (gt *groupTable) membershipCount(id galgo.ClientID) (n int) {
	for range gt.Memberships(id) {
		n++
	}
	return n
}

func (gt *groupTable) Subscriptions(name string) (list []*ConsumerGroup) {
	gt.eachSubscription(name, func(g *ConsumerGroup) bool { list = append(list, g); return true })
	return list
}

func (gt *groupTable) eachSubscription(name string, f func(*ConsumerGroup) bool) {
	from := string(appendName(nil, name))
	gt.subscriptions.between(from, from+"\x01", func(_ string, k groupKey) bool {
		g, _ := gt.get(k)
		return f(g)
	})
}

// setSubscription replaces the subscription of a consumer group, or removes it if k is nil.
func (gt *groupTable) setSubscription(old *ConsumerGroup, k *Subscription) {
	g := *old
	g.Subscription = k
	gt.set(g.key(), &g)
	if g.madeByCoordinator() && !old.madeByCoordinator() {
		gt.countCoordinatorMade(g.topicKey(), 1)
	}
	if k == nil {
		gt.subscriptions.delete(subscriptionKey(&g))
	} else {
		gt.subscriptions.set(subscriptionKey(&g), g.key())
	}
}

func (gt *groupTable) hasMembers(k *CoordinatedGroup) bool {
	return k.Members > 0 || slices.ContainsFunc(gt.Subscriptions(k.Name), func(g *ConsumerGroup) bool { return g.MemberCount() > 0 })
}

func (gt *groupTable) isEmpty(k *CoordinatedGroup) bool {
	bare := k.Members == 0
	gt.eachSubscription(k.Name, func(*ConsumerGroup) bool { bare = false; return false })
	return bare
}

func (gt *groupTable) chargeAndExpiry(k *CoordinatedGroup) (charge uint64, _ expiryKind) {
	subscriptions, size := gt.Subscriptions(k.Name), k.size()
	for _, g := range subscriptions {
		size += g.size()
	}
	charge = uint64(max(size, chargeMin))
	switch {
	case k.Members > 0:
		return max(charge, chargeMinWithMembers), expiresNever
	case len(subscriptions) == 0:
		return charge, expiresEmpty
	case slices.ContainsFunc(subscriptions, func(g *ConsumerGroup) bool { return !g.madeByCoordinator() }):
		return charge, expiresNever
	}
	return charge, expiresWithOffsets
}

// recordOwners makes the oldest member's user the owner of each consumer group that the coordinator
// created and that has members. It runs when the feature level is raised to Level3.
func (gt *groupTable) recordOwners(k *CoordinatedGroup) {
	for _, g := range gt.Subscriptions(k.Name) {
		if g.madeByCoordinator() && len(g.Subscription.Members) > 0 {
			sub := *g.Subscription
			sub.Owner = k.By
			gt.setSubscription(g, &sub)
		}
	}
}

// ConsumerGroupAt finds a consumer group by stream id, topic id and group id.
func (gt *groupTable) ConsumerGroupAt(stream, topic, group uint32) (*ConsumerGroup, bool) {
	if topic >= TopicsMax {
		return nil, false
	}
	return gt.get(keyOfTopic(stream, topic).group(group))
}

// ConsumerGroupsFrom yields the consumer groups of a topic in the order of their names, beginning at a name.
func (gt *groupTable) ConsumerGroupsFrom(t *Topic, name string) iter.Seq[*ConsumerGroup] {
	return func(yield func(*ConsumerGroup) bool) {
		if t.ConsumerGroups == 0 {
			return
		}
		gt.names.between(groupName(t.key(), name), groupName(t.key()+1, ""), func(_ string, id uint32) bool {
			g, _ := gt.get(t.key().group(id))
			return yield(g)
		})
	}
}

// AllConsumerGroups yields every consumer group, by stream, topic and id.
func (gt *groupTable) AllConsumerGroups() iter.Seq[*ConsumerGroup] {
	return func(yield func(*ConsumerGroup) bool) {
		gt.all(func(_ groupKey, g *ConsumerGroup) bool { return yield(g) })
	}
}

// IsRevoking reports whether any consumer group has a revoked partition.
func (gt *groupTable) IsRevoking() bool { return gt.revoking.len() > 0 }

// Revoking yields the consumer groups that have revoked partitions, by stream, topic and id, beginning
// with the given one.
func (gt *groupTable) Revoking(stream, topic, group uint32) iter.Seq[*ConsumerGroup] {
	return func(yield func(*ConsumerGroup) bool) {
		gt.revoking.between(keyOfTopic(stream, topic).group(group), afterGroupKeys, func(k groupKey, _ struct{}) bool {
			g, _ := gt.get(k)
			return yield(g)
		})
	}
}
