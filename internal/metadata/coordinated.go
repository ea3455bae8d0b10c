package metadata

import (
	"cmp"
	"slices"
)

// Limits of the groups of Kafka clients. Like those in limits.go they are part of the log's meaning.
const (
	// CoordinatedGroupsMax is how many there can be at a time. The quota refuses them earlier.
	CoordinatedGroupsMax       = quotaBytes / chargeMin
	coordinatedGroupsMaxLevel2 = 10_000
	// SubscribersMax bounds the members of one.
	SubscribersMax = 4096
	// CoordinatorStateMax bounds what a coordinator leaves for its successor, in bytes.
	CoordinatorStateMax = 8 << 20
	// CommitTextMax bounds the text of a commit, in bytes.
	CommitTextMax = 4096
	// GroupWriteMax bounds an encoded GroupWrite, in bytes.
	GroupWriteMax = 32 << 20
	// coordinatedStateMax is the size beyond which they do not make the state grow: whoever may only
	// poll must not take the room for topics and users.
	coordinatedStateMax = StateMax / 2
	// coordinatedReserve is beyond that, for groups that exist: they must still end a rebalance.
	coordinatedReserve = StateMax / 8

	// A group without members that nobody has used for so many µs goes when another one is written:
	// at any time if it has no offsets, else only if there are many or its room is needed.
	emptyGroupRetention = 10 * 60 * 1e6
	offsetsRetention    = 7 * 24 * 60 * 60 * 1e6
)

// CoordinatedGroup is a group of Kafka clients. It may span topics: in each of them the consumer group of
// the same name has a Subscription. See docs/decisions/0032-kafka-groups.md.
type CoordinatedGroup struct {
	Name string
	// Version is the op of its last GroupWrite, or of a purge that ended its members.
	Version uint64
	// Used is when it was last written, µs.
	Used uint64
	Rebalance

	account account
}

// Rebalance is what a coordinator has last said of the members of a group.
type Rebalance struct {
	Generation       uint32
	Members          uint32
	By               Actor  // the user of the oldest member
	CoordinatorState []byte // only coordinators read it
}

// Origin says how a consumer group has come to be part of a Kafka group.
type Origin uint8

// The origins. A group never goes back to OriginExisting.
const (
	// OriginExisting: it was there before, and no Kafka client has committed. The partitions have its offsets.
	OriginExisting Origin = iota
	// OriginAdopted: it was there before, and its offsets have moved here.
	OriginAdopted
	// OriginCoordinator: Kafka clients made it. It goes when it has neither members nor offsets.
	OriginCoordinator
)

// Subscription is what a Kafka group has in one topic.
type Subscription struct {
	Origin  Origin
	Used    uint64 // when it last had a commit or members, µs
	Members []Subscriber
	Offsets []CommittedOffset // ascending by partition; see rewoundFrom for those of partitions that are gone
	Owner   Actor             // see MayUseGroup; zero below Level3, and unless the origin is OriginCoordinator
}

// Subscriber is a Kafka client that reads a topic, as people are shown it.
type Subscriber struct {
	Client, Address string
	Partitions      []uint32
}

// CommittedOffset is a commit.
type CommittedOffset struct {
	Partition uint32
	Next      int64 // the offset to read next; Kafka's clients may commit any number
	Epoch     int32
	Text      string
}

// NoEpoch is the epoch of a commit that no Kafka client has made.
const NoEpoch = -1

// KeepsOffsets reports whether the metadata has the offsets of the group, and not its partitions.
func (g *ConsumerGroup) KeepsOffsets() bool {
	return g.Subscription != nil && g.Subscription.Origin != OriginExisting
}

// isAbandoned reports whether Kafka would have forgotten a share by now. What was adopted never is.
func (g *ConsumerGroup) isAbandoned(now uint64) bool {
	return g.Subscription.Origin == OriginCoordinator && g.MemberCount() == 0 && g.Subscription.Used+offsetsRetention <= now
}

// Subscribers are the Kafka clients in the group.
func (g *ConsumerGroup) Subscribers() []Subscriber {
	if g.Subscription == nil {
		return nil
	}
	return g.Subscription.Members
}

// MemberCount counts the members of all protocols.
func (g *ConsumerGroup) MemberCount() int { return len(g.Members) + len(g.Subscribers()) }

// SubscriberID is the number under which the i-th of Subscribers is shown: behind all others.
func (g *ConsumerGroup) SubscriberID(i int) uint32 {
	if n := len(g.Members); n > 0 {
		return g.Members[n-1].ID + 1 + uint32(i)
	}
	return uint32(i)
}

// Offset finds the commit in a partition.
func (k *Subscription) Offset(partition uint32) (CommittedOffset, bool) {
	if i, ok := k.find(partition); ok {
		return k.Offsets[i], true
	}
	return CommittedOffset{}, false
}

func (k *Subscription) find(partition uint32) (int, bool) {
	return slices.BinarySearchFunc(k.Offsets, partition, func(o CommittedOffset, p uint32) int { return cmp.Compare(o.Partition, p) })
}

func (k *Subscription) store(o CommittedOffset) {
	if i, ok := k.find(o.Partition); ok {
		k.Offsets[i] = o
	} else {
		k.Offsets = slices.Insert(k.Offsets, i, o)
	}
}

func (k *Subscription) forget(partition uint32) {
	if i, ok := k.find(partition); ok {
		k.Offsets = slices.Delete(k.Offsets, i, i+1)
	}
}

// copied returns a share whose offsets may be changed.
func (k *Subscription) copied() *Subscription {
	return &Subscription{k.Origin, k.Used, k.Members, slices.Clone(k.Offsets), k.Owner}
}

// FirstUnread is the least commit above 0 in a partition, for retention; 0 if there is none. Programs
// leave commits behind, since Kafka forgets them after a week: those do not count. now is in µs.
func (v *View) FirstUnread(partition, now uint64) (least uint64) {
	p, ok := v.s.catalog.PartitionOf(partition)
	if !ok || v.s.coordinated.len() == 0 {
		return 0
	}
	t, _ := v.TopicOf(p)
	for g := range v.ConsumerGroups(t) {
		if !g.KeepsOffsets() {
			continue
		}
		if o, _ := g.Subscription.Offset(p.ID); o.Next > 0 && (least == 0 || uint64(o.Next) < least) && !g.isAbandoned(now) {
			least = uint64(o.Next)
		}
	}
	return least
}

// rewindSubscriptions follows a purge, after which offsets begin at 0 again. Commits are not dropped: a
// client without one may begin at the end, and would pass over what was sent since the purge.
func (s *state) rewindSubscriptions(t *Topic) {
	for _, g := range slices.Collect(s.groups.ConsumerGroups(t)) {
		if g.KeepsOffsets() {
			k := g.Subscription.copied()
			for i, o := range k.Offsets {
				k.Offsets[i] = CommittedOffset{Partition: o.Partition, Epoch: NoEpoch}
			}
			s.groups.setSubscription(g, k)
		}
		if len(g.Subscribers()) > 0 { // they would commit their positions among the purged messages
			s.removeSubscribers(g.Name)
		}
	}
}

// rewoundFrom returns the share with the commits of partitions that are gone at 0. They count again when a partition is
// added, for the same reason as in rewindSubscriptions.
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
		k.Offsets[i] = CommittedOffset{Partition: k.Offsets[i].Partition, Epoch: NoEpoch}
	}
	return k
}

// within returns the share without the commits of partitions that are gone.
func (k *Subscription) within(partitions uint32) *Subscription {
	if k == nil {
		return nil
	}
	n, _ := k.find(partitions)
	return &Subscription{k.Origin, k.Used, k.Members, k.Offsets[:n], k.Owner}
}

// Abandoned reports whether Kafka would have forgotten the group at a time, in µs.
func (g *ConsumerGroup) Abandoned(now uint64) bool {
	return g.Subscription != nil && g.isAbandoned(now)
}

// ChoosesStart reports whether the group's clients decide themselves where they begin in a partition without a
// commit, as Kafka's do. Other clients begin with the first message.
func (g *ConsumerGroup) ChoosesStart() bool {
	return g.Subscription != nil && len(g.Members) == 0 && (g.Subscription.Origin == OriginCoordinator || len(g.Subscription.Members) > 0)
}
