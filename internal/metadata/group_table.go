package metadata

import (
	"fmt"
	"iter"
	"slices"

	"galgo"
	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/stored"
)

// groupTable holds the consumer groups of all topics, with their members and subscriptions.
type groupTable struct {
	records cow.Map[groupKey, *ConsumerGroup]

	names           cow.Map[string, uint32]     // by groupName
	memberships     cow.Map[string, groupKey]   // by membershipKey
	revoking        cow.Map[groupKey, struct{}] // the groups that have a revoked partition
	subscriptions   cow.Map[string, groupKey]   // the groups that have a Subscription, by subscriptionKey
	coordinatorMade cow.Map[topicKey, uint32]   // the number of groups with OriginCoordinator in each topic
	unused          cow.Map[groupKey, struct{}] // see View.IsUnusedCopy
	starts          groupStarts
	owned           int // the partitions that have an owner, summed over all groups
	begun           int // the groups that have a BegunAt
	// edition is raised with each change of subscriptions; see subscriptionKeys.
	edition uint64
}

func newGroupTable() groupTable {
	return groupTable{
		records:         newTable[groupKey, *ConsumerGroup](),
		names:           cow.New[string, uint32](),
		memberships:     cow.New[string, groupKey](),
		revoking:        cow.New[groupKey, struct{}](),
		subscriptions:   cow.New[string, groupKey](),
		coordinatorMade: cow.New[topicKey, uint32](),
		unused:          cow.New[groupKey, struct{}](),
		starts:          groupStarts{lists: cow.New[groupKey, []Start]()},
		edition:         1,
	}
}

func (gt *groupTable) copied() groupTable {
	return groupTable{
		cow.Clone(gt.records), cow.Clone(gt.names), cow.Clone(gt.memberships),
		cow.Clone(gt.revoking), cow.Clone(gt.subscriptions), cow.Clone(gt.coordinatorMade), cow.Clone(gt.unused), gt.starts.copied(), gt.owned, gt.begun, gt.edition,
	}
}

// add stores a new group.
func (gt *groupTable) add(g *ConsumerGroup) {
	gt.put(g)
	cow.Set(&gt.names, groupName(g.topicKey(), g.Name), g.ID)
	if g.hasBegun() {
		gt.begun++
	}
}

// noteBeginning sets ConsumerGroup.BegunAt.
func (gt *groupTable) noteBeginning(old *ConsumerGroup, now uint64) {
	if !old.hasBegun() {
		gt.begun++
	}
	g := old.copied()
	g.BegunAt = max(now, 1)
	gt.put(g)
}

// remove removes a group with its memberships and its subscription. The caller updates the group count of the topic.
func (gt *groupTable) remove(g *ConsumerGroup) {
	for i := range g.Members {
		cow.Delete(&gt.memberships, membershipKey(g.Members[i].Client, g.key()))
	}
	cow.Delete(&gt.records, g.key())
	gt.owned -= len(g.owners)
	cow.Delete(&gt.revoking, g.key())
	cow.Delete(&gt.subscriptions, subscriptionKey(g))
	gt.edition++
	cow.Delete(&gt.unused, g.key())
	gt.starts.remove(g.key())
	if g.madeByCoordinator() {
		gt.countCoordinatorMade(g.topicKey(), -1)
	}
	if g.hasBegun() {
		gt.begun--
	}
	cow.Delete(&gt.names, groupName(g.topicKey(), g.Name))
}

// join adds a client to a group and rebalances its partitions. busy reports the partitions that must be revoked before they move.
func (gt *groupTable) join(old *ConsumerGroup, id galgo.ClientID, partitions uint32, now uint64, busy func(uint32) bool) {
	g := old.copied()
	g.add(id)
	g.rebalance(partitions, now, busy)
	gt.put(g)
	cow.Set(&gt.memberships, membershipKey(id, g.key()), g.key())
	cow.Delete(&gt.unused, g.key())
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
		cow.Delete(&gt.memberships, membershipKey(id, g.key()))
	}
}

// ConsumerGroups yields the consumer groups of a topic, by id.
func (gt *groupTable) ConsumerGroups(t *Topic) iter.Seq[*ConsumerGroup] {
	from, to := t.key().groups()
	return cow.Values(gt.records, from, to)
}

// Memberships yields the consumer groups that a client is a member of, by stream, topic and id.
func (gt *groupTable) Memberships(id galgo.ClientID) iter.Seq[*ConsumerGroup] {
	return func(yield func(*ConsumerGroup) bool) {
		from := string(id[:])
		cow.Between(gt.memberships, from, from+afterGroupKeys, func(_ string, k groupKey) bool {
			g, _ := cow.Get(gt.records, k)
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
	n, ok := resolve(id, func() (uint32, bool) { return cow.Get(gt.names, groupName(t.key(), id.Name)) })
	if !ok {
		return nil, false
	}
	return cow.Get(gt.records, t.key().group(n))
}

// put stores a group and updates the indexes, except for memberships, which the caller
// updates.
func (gt *groupTable) put(g *ConsumerGroup) {
	old, _ := cow.Get(gt.records, g.key())
	g.index(old)
	gt.owned += len(g.owners)
	if old != nil {
		gt.owned -= len(old.owners)
	}
	g.storedKey = g.key()
	cow.Set(&gt.records, g.storedKey, g)
	if g.revoking() {
		cow.Set(&gt.revoking, g.key(), struct{}{})
	} else {
		cow.Delete(&gt.revoking, g.key())
	}
}

// limitedCount counts the consumer groups of a topic that ConsumerGroupsAtOnceMax bounds.
func (gt *groupTable) limitedCount(t *Topic, level schema.Level) uint32 {
	if !level.Has(schema.GroupQuotas) {
		return t.ConsumerGroups
	}
	made, _ := cow.Get(gt.coordinatorMade, t.key())
	return t.ConsumerGroups - made
}

func (gt *groupTable) countCoordinatorMade(topic topicKey, delta int) {
	before, _ := cow.Get(gt.coordinatorMade, topic)
	if after := int(before) + delta; after > 0 {
		cow.Set(&gt.coordinatorMade, topic, uint32(after))
	} else {
		cow.Delete(&gt.coordinatorMade, topic)
	}
}

func (gt *groupTable) isMember(id galgo.ClientID, g *ConsumerGroup) bool {
	return cow.Has(gt.memberships, membershipKey(id, g.key()))
}

// membershipCount counts the consumer groups that a client is a member of.
func (gt *groupTable) membershipCount(id galgo.ClientID) (n int) {
	for range gt.Memberships(id) {
		n++
	}
	return n
}

// Subscriptions returns the consumer groups of a coordinated group, by topic.
func (gt *groupTable) Subscriptions(name string) (list []*ConsumerGroup) {
	gt.eachSubscription(name, func(g *ConsumerGroup) bool { list = append(list, g); return true })
	return list
}

// subscriptionKeys spares the commits of a coordinated group the search for its name. No snapshot has them.
type subscriptionKeys struct {
	keys    []groupKey
	edition uint64 // of the groupTable in which they were found
}

// appendSubscriptions appends the Subscriptions of a group that is about to be stored, and updates its keys.
func (gt *groupTable) appendSubscriptions(list []*ConsumerGroup, k *CoordinatedGroup) []*ConsumerGroup {
	if k.subscribed.edition != gt.edition {
		k.subscribed = subscriptionKeys{edition: gt.edition}
		for _, g := range gt.Subscriptions(k.Name) {
			k.subscribed.keys = append(k.subscribed.keys, g.storedKey)
		}
	}
	for _, key := range k.subscribed.keys {
		g, _ := cow.Get(gt.records, key)
		list = append(list, g)
	}
	return list
}

func (gt *groupTable) eachSubscription(name string, f func(*ConsumerGroup) bool) {
	bound := string(append(stored.AppendName(make([]byte, 0, 1+NameMax+1), name), 1))
	cow.Between(gt.subscriptions, bound[:len(bound)-1], bound, func(_ string, k groupKey) bool {
		g, _ := cow.Get(gt.records, k)
		return f(g)
	})
}

// setSubscription replaces the subscription of a stored consumer group, or removes it if k is nil.
func (gt *groupTable) setSubscription(old *ConsumerGroup, k *Subscription) {
	gt.setSubscriptionIn(new(ConsumerGroup), old, k)
}

// setSubscriptionIn is setSubscription with the memory for the new record.
func (gt *groupTable) setSubscriptionIn(g, old *ConsumerGroup, k *Subscription) {
	*g = *old
	g.Subscription = k
	replaced := cow.SetUntracked(&gt.records, g.storedKey, g)
	if replaced == nil {
		panic(fmt.Sprintf("metadata: consumer group %q gets a subscription, but is not stored; this is a bug in galgo", g.Name))
	}
	if g.madeByCoordinator() && !old.madeByCoordinator() {
		gt.countCoordinatorMade(g.topicKey(), 1)
	}
	if k == nil {
		cow.Delete(&gt.subscriptions, subscriptionKey(g))
		gt.edition++
	} else if old.Subscription == nil {
		cow.Set(&gt.subscriptions, subscriptionKey(g), g.storedKey)
		gt.edition++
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

// chargeAndExpiry returns what the account of a group with these subscriptions must have.
func (k *CoordinatedGroup) chargeAndExpiry(subscriptions []*ConsumerGroup) (charge uint64, _ expiryKind) {
	size, empty, shared := k.size(), len(subscriptions) == 0, false
	for _, g := range subscriptions {
		size, shared = size+g.size(), shared || !g.madeByCoordinator()
	}
	charge = uint64(max(size, chargeMin))
	switch {
	case k.Members > 0:
		return max(charge, chargeMinWithMembers), expiresNever
	case empty:
		return charge, expiresEmpty
	case shared:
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
	return cow.Get(gt.records, keyOfTopic(stream, topic).group(group))
}

// ConsumerGroupsFrom yields the consumer groups of a topic in the order of their names, beginning at a name.
func (gt *groupTable) ConsumerGroupsFrom(t *Topic, name string) iter.Seq[*ConsumerGroup] {
	return func(yield func(*ConsumerGroup) bool) {
		if t.ConsumerGroups == 0 {
			return
		}
		cow.Between(gt.names, groupName(t.key(), name), groupName(t.key()+1, ""), func(_ string, id uint32) bool {
			g, _ := cow.Get(gt.records, t.key().group(id))
			return yield(g)
		})
	}
}

// AllConsumerGroups yields every consumer group, by stream, topic and id.
func (gt *groupTable) AllConsumerGroups() iter.Seq[*ConsumerGroup] {
	return func(yield func(*ConsumerGroup) bool) {
		cow.Each(gt.records, func(_ groupKey, g *ConsumerGroup) bool { return yield(g) })
	}
}

// IsRevoking reports whether any consumer group has a revoked partition.
func (gt *groupTable) IsRevoking() bool { return cow.Len(gt.revoking) > 0 }

// Revoking yields the consumer groups that have revoked partitions, by stream, topic and id, beginning
// with the given one.
func (gt *groupTable) Revoking(stream, topic, group uint32) iter.Seq[*ConsumerGroup] {
	return func(yield func(*ConsumerGroup) bool) {
		cow.Between(gt.revoking, keyOfTopic(stream, topic).group(group), afterGroupKeys, func(k groupKey, _ struct{}) bool {
			g, _ := cow.Get(gt.records, k)
			return yield(g)
		})
	}
}
