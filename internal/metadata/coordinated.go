package metadata

import (
	"cmp"
	"slices"

	"galgo/internal/metadata/schema"
)

// Limits of coordinated groups. Like the limits in limits.go, they affect the result of Apply and
// must not change within a feature level.
const (
	// CoordinatedGroupsMax limits the number of groups. In practice the quota is reached first.
	CoordinatedGroupsMax       = quotaBytes / chargeMin
	coordinatedGroupsMaxLevel2 = 10_000
	// SubscribersMax limits the members of a group.
	SubscribersMax = 4096
	// CoordinatorStateMax limits Rebalance.CoordinatorState, in bytes.
	CoordinatorStateMax = 8 << 20
	// GroupWriteMax bounds an encoded GroupWrite, in bytes.
	GroupWriteMax = 32 << 20
	// coordinatedStateMax is the state size beyond which coordinated groups may not grow. A user
	// who may only poll must not use up the space for topics and users.
	coordinatedStateMax = StateMax / 2
	// coordinatedReserve is extra space beyond coordinatedStateMax for existing groups, which must
	// still be able to complete a rebalance.
	coordinatedReserve = StateMax / 8

	// These are the times, in µs, for which an unused group without members is kept. After that, a
	// write of another group removes it: always if it has no offsets, and otherwise only if there
	// are many groups or its space is needed.
	emptyGroupRetention = 10 * 60 * 1e6
	OffsetsRetention    = 7 * 24 * 60 * 60 * 1e6
)

// CoordinatedGroup is a consumer group whose membership is managed by a group coordinator outside
// the log, as in Kafka's protocol. It may span topics: in each of them, the ConsumerGroup of the
// same name has a Subscription. See docs/internals/decisions/0032-kafka-groups.md.
type CoordinatedGroup struct {
	Name string
	// Version is the op of the group's last GroupWrite, or of the purge or deletion that removed
	// its members.
	Version uint64
	// Used is the time of the group's last write, in µs.
	Used uint64
	Rebalance

	account account
	// listedAt is the time under which groupQuota.expiring has the group. It is at most Used, and no snapshot has it.
	listedAt   uint64
	subscribed subscriptionKeys
}

// Key implements cow.Named.
func (k *CoordinatedGroup) Key() string { return k.Name }

// Rebalance is the result of a group's last rebalance, as its coordinator has stored it.
type Rebalance struct {
	Generation       uint32
	Members          uint32
	By               schema.Actor // the user of the oldest member
	CoordinatorState []byte       // opaque; the next coordinator restores the group from it
}

// Origin says how a consumer group became part of a coordinated group.
type Origin uint8

// The origins. A group never returns to OriginExisting.
const (
	// OriginExisting: the consumer group already existed, and no subscriber has committed. Its
	// offsets are stored in the partitions.
	OriginExisting Origin = iota
	// OriginAdopted: the consumer group already existed, and its offsets have moved to the
	// metadata.
	OriginAdopted
	// OriginCoordinator: the coordinator created the consumer group. It is removed when it has
	// neither members nor offsets.
	OriginCoordinator
)

// Subscription is a coordinated group's members and committed offsets in one topic.
type Subscription struct {
	Origin  Origin
	Used    uint64 // when it last had a commit or members, µs
	Members []Subscriber
	Offsets []schema.CommittedOffset // ascending by partition; see rewoundFrom for deleted partitions
	Owner   schema.Actor             // see OwnsGroup; zero below Level3, and unless the origin is OriginCoordinator
	// Copied is set while the topic is mirrored, and only its mirror has stored or forgotten offsets. They do not expire then.
	Copied bool
}

// Subscriber is a member of a coordinated group that reads a topic. It is stored for display.
type Subscriber struct {
	Client, Address string
	Partitions      []uint32
}

// NoEpoch is the leader epoch of an offset that was not committed by a Kafka client.
const NoEpoch = -1

// KeepsOffsets reports whether the group's offsets are stored in the metadata instead of in the
// partitions.
func (g *ConsumerGroup) KeepsOffsets() bool {
	return g.Subscription != nil && g.Subscription.Origin != OriginExisting
}

// isAbandoned reports whether the subscription has been unused for longer than Kafka retains
// offsets. A subscription with OriginAdopted is never abandoned.
func (g *ConsumerGroup) isAbandoned(now uint64) bool {
	return g.Subscription.Origin == OriginCoordinator && g.isIdle(now)
}

func (g *ConsumerGroup) isIdle(now uint64) bool {
	return g.MemberCount() == 0 && g.Subscription.Used+OffsetsRetention <= now && !g.isCopied()
}

// HoldsMessages reports whether retention waits for a group that keeps its offsets in the metadata. now is in µs.
func (v *View) HoldsMessages(g *ConsumerGroup, now uint64) bool {
	if v.TopicOfGroup(g).IdleGroupsHold() {
		return !g.isAbandoned(now)
	}
	return !g.isIdle(now)
}

// Subscribers returns the members that joined through the coordinator.
func (g *ConsumerGroup) Subscribers() []Subscriber {
	if g.Subscription == nil {
		return nil
	}
	return g.Subscription.Members
}

// MemberCount counts the members of all protocols.
func (g *ConsumerGroup) MemberCount() int { return len(g.Members) + len(g.Subscribers()) }

// SubscriberID returns the member id that is shown for the i-th subscriber. It is above the ids of
// all Members.
func (g *ConsumerGroup) SubscriberID(i int) uint32 {
	if n := len(g.Members); n > 0 {
		return g.Members[n-1].ID + 1 + uint32(i)
	}
	return uint32(i)
}

// Offset returns the committed offset of a partition.
func (k *Subscription) Offset(partition uint32) (schema.CommittedOffset, bool) {
	if i, ok := k.find(partition); ok {
		return k.Offsets[i], true
	}
	return schema.CommittedOffset{}, false
}

func (k *Subscription) find(partition uint32) (int, bool) {
	if partition < uint32(len(k.Offsets)) && k.Offsets[partition].Partition == partition { // Most groups read all partitions.
		return int(partition), true
	}
	return slices.BinarySearchFunc(k.Offsets, partition, func(o schema.CommittedOffset, p uint32) int { return cmp.Compare(o.Partition, p) })
}

func (k *Subscription) store(o schema.CommittedOffset) {
	k.Copied = false
	if i, ok := k.find(o.Partition); ok {
		k.Offsets[i] = o
	} else {
		k.Offsets = slices.Insert(k.Offsets, i, o)
	}
}

func (k *Subscription) forget(partition uint32) {
	k.Copied = false
	if i, ok := k.find(partition); ok {
		k.Offsets = slices.Delete(k.Offsets, i, i+1)
	}
}

// copied returns a copy whose offsets may be modified.
func (k *Subscription) copied() *Subscription {
	return &Subscription{k.Origin, k.Used, k.Members, slices.Clone(k.Offsets), k.Owner, k.Copied}
}

// rewindSubscriptions resets committed offsets to 0 after a purge, which restarts the topic at
// offset 0. It does not delete them: a client without an offset may start at the end, and would
// skip the messages sent since the purge.
func (s *state) rewindSubscriptions(t *Topic) {
	for _, g := range slices.Collect(s.groups.ConsumerGroups(t)) {
		if g.KeepsOffsets() {
			k := g.Subscription.copied()
			for i, o := range k.Offsets {
				k.Offsets[i] = schema.CommittedOffset{Partition: o.Partition, Epoch: NoEpoch}
			}
			s.groups.setSubscription(g, k)
		}
		if len(g.Subscribers()) > 0 { // they would commit positions from before the purge
			s.removeSubscribers(g.Name)
		}
	}
}

// rewoundFrom returns the subscription with the offsets of deleted partitions reset to 0. They are
// kept for the same reason as in rewindSubscriptions, and apply again if such a partition is added
// again.
func (k *Subscription) rewoundFrom(partitions uint32) *Subscription {
	if k == nil {
		return nil
	}
	first, _ := k.find(partitions)
	if first == len(k.Offsets) {
		return k
	}
	k = k.copied()
	for i := first; i < len(k.Offsets); i++ {
		k.Offsets[i] = schema.CommittedOffset{Partition: k.Offsets[i].Partition, Epoch: NoEpoch}
	}
	return k
}

// within returns the subscription without the offsets of deleted partitions.
func (k *Subscription) within(partitions uint32) *Subscription {
	if k == nil {
		return nil
	}
	n, _ := k.find(partitions)
	return &Subscription{k.Origin, k.Used, k.Members, k.Offsets[:n], k.Owner, k.Copied}
}

// Abandoned reports whether the group has been unused for longer than Kafka retains offsets. now is
// in µs.
func (g *ConsumerGroup) Abandoned(now uint64) bool {
	return g.Subscription != nil && g.isAbandoned(now)
}

// ChoosesStart reports whether the group's clients choose their own start in a partition without a
// committed offset, as with Kafka's auto.offset.reset. Other clients start at the first message.
func (g *ConsumerGroup) ChoosesStart() bool {
	return g.Subscription != nil && len(g.Members) == 0 && (g.Subscription.Origin == OriginCoordinator || len(g.Subscription.Members) > 0)
}
