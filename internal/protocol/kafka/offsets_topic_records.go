package kafka

import (
	"bytes"
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/internal/api/topicname"
	"galgo/internal/broker"
	"galgo/internal/metadata"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/kafka/coordinator"
	"galgo/internal/protocol/kafka/records"
)

// The versions of Kafka's records in __consumer_offsets. The values have the last versions without tagged fields, which
// all monitors read.
const (
	offsetKeyVersion, offsetValueVersion = 1, 3
	groupKeyVersion, groupValueVersion   = 2, 3
)

// groupChange encodes a record. A page that starts within a large group skips many changes, and encodes none of those.
type groupChange func() records.Plain

// groupPosition identifies a change in the order of groupChanges.
type groupPosition struct {
	deleted bool // Deleted groups follow all others.
	group   string
	index   int
}

// groupChanges yields the records that lead from what a user may see in one view to what the user may see in another,
// beginning at start. from may be nil.
//
// An offset is yielded only if it has changed. Monitors take an offset that repeats for a consumer that is stuck.
func groupChanges(who schema.Actor, from, to *metadata.View, start groupPosition) iter.Seq2[groupPosition, groupChange] {
	return func(yield func(groupPosition, groupChange) bool) {
		visit := func(name string, deleted bool) bool {
			at := groupPosition{deleted, name, 0}
			resumes := deleted == start.deleted && name == start.group
			if deleted == start.deleted && name < start.group {
				return true
			}
			for change := range visibleGroupIn(to, who, name).changesSince(visibleGroupIn(from, who, name)) {
				if (!resumes || at.index >= start.index) && !yield(at, change) {
					return false
				}
				at.index++
			}
			return true
		}
		for k := range to.CoordinatedGroups() {
			if !start.deleted && !visit(k.Name, false) {
				return
			}
		}
		if from == nil {
			return
		}
		for k := range from.CoordinatedGroups() {
			if _, exists := to.CoordinatedGroup(k.Name); !exists && !visit(k.Name, true) {
				return
			}
		}
	}
}

// visibleGroup is what a user may see of a group in a view.
type visibleGroup struct {
	name   string
	view   *metadata.View
	stored *metadata.CoordinatedGroup         // nil if there is no such group for the user
	topics map[string]*metadata.ConsumerGroup // those with commits that the user may read, by Kafka name
}

func visibleGroupIn(view *metadata.View, who schema.Actor, name string) visibleGroup {
	g := visibleGroup{name: name, view: view}
	if view == nil {
		return g
	}
	all := view.Grants(who, policy.ACLRead.On(policy.ACLOnTopic, metadata.OffsetsTopic))
	if k, ok := view.CoordinatedGroup(name); ok && (all || view.AllowsCoordinatedGroup(who, policy.ACLDescribe, name)) {
		g.stored, g.topics = k, map[string]*metadata.ConsumerGroup{}
		for _, part := range view.Subscriptions(name) {
			if part.KeepsOffsets() && (all || seesOffsets(view, who, view.TopicOfGroup(part))) {
				g.topics[kafkaNameIn(view, view.TopicOfGroup(part))] = part
			}
		}
	}
	return g
}

func kafkaNameIn(view *metadata.View, t *metadata.Topic) string {
	stream, _ := view.Stream(galgo.NumericID(t.Stream))
	return broker.Entry{Stream: stream, Topic: t}.FullName()
}

// offsets yields the commits in a topic, as Kafka clients see them.
func (g visibleGroup) offsets(topic string) iter.Seq[schema.CommittedOffset] {
	return func(yield func(schema.CommittedOffset) bool) {
		if part := g.topics[topic]; part != nil {
			for _, stored := range part.Subscription.Offsets {
				if o, ok := g.offset(topic, stored.Partition); ok && !yield(o) {
					return
				}
			}
		}
	}
}

func (g visibleGroup) offset(topic string, partition uint32) (o schema.CommittedOffset, found bool) {
	if part := g.topics[topic]; part != nil {
		if p, ok := g.view.PartitionAt(part.Stream, part.Topic, partition); ok {
			o, found = part.Subscription.Offset(partition)
			o.Next = p.MonotonicOffset(o.Next)
		}
	}
	return o, found
}

// sameOffsets reports whether the commits in a topic are certainly those of old. Records of the metadata are immutable.
func (g visibleGroup) sameOffsets(old visibleGroup, topic string) bool {
	part := g.topics[topic]
	return part != nil && part == old.topics[topic] && g.view.TopicOfGroup(part) == old.view.TopicOfGroup(part)
}

func (g visibleGroup) changesSince(old visibleGroup) iter.Seq[groupChange] {
	return func(yield func(groupChange) bool) {
		topics := slices.AppendSeq(slices.Collect(maps.Keys(g.topics)), maps.Keys(old.topics))
		slices.Sort(topics)
		for _, topic := range slices.Compact(topics) {
			if g.sameOffsets(old, topic) {
				continue
			}
			for o := range g.offsets(topic) {
				if was, found := old.offset(topic, o.Partition); (!found || was != o) && !yield(func() records.Plain { return g.offsetRecord(topic, o) }) {
					return
				}
			}
			for o := range old.offsets(topic) {
				if _, found := g.offset(topic, o.Partition); !found && !yield(func() records.Plain { return tombstone(offsetKey(g.name, topic, o.Partition)) }) {
					return
				}
			}
		}
		if (g.stored == nil) != (old.stored == nil) || g.stored != nil && !bytes.Equal(g.stored.CoordinatorState, old.stored.CoordinatorState) {
			yield(g.groupRecord)
		}
	}
}

func offsetKey(group, topic string, partition uint32) []byte {
	return (&kmsg.OffsetCommitKey{Version: offsetKeyVersion, Group: group, Topic: topic, Partition: int32(partition)}).AppendTo(nil)
}

func tombstone(key []byte) records.Plain {
	return records.Plain{Key: key, Time: time.Now().UnixMilli()}
}

// noChange takes a reader to the end of a pass without records. It deletes an offset that no group can have. An empty
// batch would not do: some clients stand still at it, and some monitors count only records.
func noChange() records.Plain { return tombstone(offsetKey("", "", 0)) }

// offsetRecord has the time at which the group last used the topic, because commits have no time of their own.
func (g visibleGroup) offsetRecord(topic string, o schema.CommittedOffset) records.Plain {
	used := int64(g.topics[topic].Subscription.Used / 1000)
	value := kmsg.OffsetCommitValue{Version: offsetValueVersion, Offset: o.Next, LeaderEpoch: o.Epoch, Metadata: o.Text, CommitTimestamp: used}
	return records.Plain{Key: offsetKey(g.name, topic, o.Partition), Value: value.AppendTo(nil), Time: used}
}

// groupRecord presents a group of either protocol as a classic one, because monitors do not read Kafka's other records.
func (g visibleGroup) groupRecord() records.Plain {
	key := (&kmsg.GroupMetadataKey{Version: groupKeyVersion, Group: g.name}).AppendTo(nil)
	if g.stored == nil {
		return tombstone(key)
	}
	group := coordinator.Restore(coordinator.Env{Now: time.Now, TopicName: g.topicName}, int32(g.stored.Generation), g.stored.CoordinatorState)
	value := kmsg.GroupMetadataValue{Version: groupValueVersion, ProtocolType: group.Type, Generation: group.Generation, CurrentStateTimestamp: -1}
	for _, m := range group.Members {
		subscription, _ := m.Metadata(group.Protocol)
		if group.Assigns {
			subscription = (&kmsg.ConsumerMemberMetadata{Topics: m.Topics}).AppendTo(nil)
		}
		value.Protocol, value.Leader = &group.Protocol, &group.Members[0].ID
		value.Members = append(value.Members, kmsg.GroupMetadataValueMember{
			MemberID: m.ID, InstanceID: m.Instance, ClientID: m.Name, ClientHost: clientHost(m), Subscription: subscription, Assignment: group.ClassicAssignment(m),
			RebalanceTimeoutMillis: int32(m.Rebalance.Milliseconds()), SessionTimeoutMillis: int32(m.Session.Milliseconds()),
		})
	}
	encoded := value.AppendTo(nil)
	if encoded == nil { // A client has chosen a string that this version cannot hold, and nil would delete the group.
		encoded = (&kmsg.GroupMetadataValue{Version: groupValueVersion, Generation: group.Generation, CurrentStateTimestamp: -1}).AppendTo(nil)
	}
	return records.Plain{Key: key, Value: encoded, Time: int64(g.stored.Used / 1000)}
}

// topicName is coordinator.Env.TopicName. A user who may see a group may use it in all topics that its members read.
func (g visibleGroup) topicName(_ *coordinator.Member, id coordinator.TopicID) (string, bool) {
	stream, topic := topicname.Numbers(id)
	if t, err := g.view.Topic(galgo.NumericID(stream), galgo.NumericID(topic)); err == nil && topicID(t) == id {
		return kafkaNameIn(g.view, t), true
	}
	return "", false
}
