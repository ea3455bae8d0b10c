package broker

import (
	"iter"
	"strings"

	"galgo"
	"galgo/internal/api/topicname"
	"galgo/internal/broker/fetch"
	"galgo/internal/broker/groups"
	"galgo/internal/metadata"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
	"galgo/internal/vsr/membership"
)

// Path names a stream, a topic or a consumer group. A stream's path has no topic or group, and a topic's path has no
// group.
type Path struct{ Stream, Topic, Group string }

// Entry is a stream, a topic or a consumer group, with its parents. The fields for its descendants are nil.
type Entry struct {
	Stream *metadata.Stream
	Topic  *metadata.Topic
	Group  *metadata.ConsumerGroup
}

// Path returns the names of the entry.
func (e Entry) Path() Path {
	p := Path{Stream: e.Stream.Name}
	if e.Topic != nil {
		p.Topic = e.Topic.Name
	}
	if e.Group != nil {
		p.Group = e.Group.Name
	}
	return p
}

// FullName returns the full name of the entry's topic, such as "shop.orders".
func (e Entry) FullName() string {
	return topicname.Of(e.Stream.Name, e.Topic.Name, e.id())
}

// Level says whether an entry is a stream, a topic or a consumer group.
type Level uint8

const (
	LevelStream Level = iota
	LevelTopic
	LevelGroup
)

func LookUp(view *metadata.View, p Path) (e Entry, _ galgo.Code) {
	var ok bool
	if p.Stream != "" {
		if e.Stream, ok = view.Stream(galgo.NamedID(p.Stream)); !ok {
			return e, galgo.CodeStreamIDNotFound
		}
	}
	if p.Topic != "" {
		var code galgo.Code
		e.Topic, code = fetch.FindTopic(view, galgo.NamedID(p.Stream), galgo.NamedID(p.Topic))
		if code != galgo.CodeOK {
			return e, code
		}
	}
	if p.Group != "" {
		if e.Group, ok = view.ConsumerGroup(e.Topic, galgo.NamedID(p.Group)); !ok {
			return e, galgo.CodeConsumerGroupIDNotFound
		}
	}
	return e, galgo.CodeOK
}

// FindGroup is LookUp for the identifiers of Iggy's protocol.
func FindGroup(view *metadata.View, r schema.GroupRequest) (e Entry, exists bool) {
	t, err := view.Topic(r.Stream, r.Topic)
	if err != nil {
		return e, false
	}
	e.Stream, _ = view.Stream(r.Stream)
	e.Topic = t
	e.Group, exists = view.ConsumerGroup(t, r.Group)
	return e, exists
}

// Find looks up a path, and checks that the session may see it.
func (q *Query) Find(p Path) (Entry, galgo.Code) {
	e, code := LookUp(q.view, p)
	switch {
	case (code == galgo.CodeOK || e.Topic != nil) && !q.Sees(e): // Which groups exist is visible only with the topic.
		return Entry{}, galgo.CodeUnauthorized
	case code == galgo.CodeOK && e.Topic != nil && !q.Reserve(int(e.Topic.Partitions)*groupSize):
		return Entry{}, galgo.CodeTransientNotAccepted
	}
	return e, code
}

// May reports whether the session passes a permission rule on an entry, or on the server if the entry is zero.
func (q *Query) May(rule metadata.Rule, e Entry) bool {
	switch {
	case e.Topic != nil:
		return q.allows(rule, e.Stream.ID, e.Topic.ID)
	case e.Stream != nil:
		return q.allows(rule, e.Stream.ID, 0)
	}
	return q.allows(rule, 0, 0)
}

// Sees reports whether the session may know of an entry.
func (q *Query) Sees(e Entry) bool {
	switch {
	case e.Topic == nil:
		return q.view.MayDescribeStream(q.by.Actor, e.Stream)
	case e.Group != nil:
		return q.view.MayDescribeGroup(q.by.Actor, e.Group)
	}
	return q.seesTopic(e.Topic) || q.May(metadata.RulePoll, e) && q.view.MayInspectTopic(q.by.Actor, e.Topic) // A worker sees it without its settings.
}

// MayOnGroup reports whether the session may take an operation on the group of an entry.
func (q *Query) MayOnGroup(op policy.ACLOperation, e Entry) bool {
	return q.view.AllowsGroup(q.by.Actor, op, e.Topic, e.Group.Name)
}

// MayCreateTopicIn reports whether the session may create a topic of some name in a stream.
func (q *Query) MayCreateTopicIn(s *metadata.Stream) bool {
	return q.view.Unreported().MayCreateSomeTopicIn(q.by.Actor, s)
}

// MayCreateGroupIn reports whether the session may create a group of some name in a topic.
func (q *Query) MayCreateGroupIn(t *metadata.Topic) bool {
	return q.view.Unreported().MayCreateSomeGroup(q.by.Actor, t)
}

// seesTopic needs two of Kafka's operations, because galgo shows the options of a topic together with its partitions.
func (q *Query) seesTopic(t *metadata.Topic) bool {
	return q.allows(metadata.RuleDescribeConfigs, t.Stream, t.ID) && q.view.MayDescribeTopic(q.by.Actor, t)
}

// Listing selects entries.
type Listing struct {
	Of       Level
	In       Path   // a stream or a topic; zero for all
	After    Path   // the last entry of the previous page
	Contains string // a substring of any name in the path or of the full name of the topic, ignoring case
	Page     int    // the number of entries for which memory is reserved
}

// List yields the entries that the session may see, in the order of their paths. It is lazy.
func (q *Query) List(l Listing) (iter.Seq[Entry], galgo.Code) {
	if _, code := LookUp(q.view, l.In); code != galgo.CodeOK {
		return nil, code
	}
	if !q.Reserve(l.Page * topicSize) {
		return nil, galgo.CodeTransientNotAccepted
	}
	text := strings.ToLower(l.Contains)
	has := func(name string) bool { return text == "" || strings.Contains(strings.ToLower(name), text) }
	matches := func(e Entry) bool {
		p := e.Path()
		return has(p.Stream) || has(p.Topic) || has(p.Group) || e.Topic != nil && has(e.FullName())
	}
	return func(yield func(Entry) bool) {
		l.walk(q.view, func(e Entry) bool {
			return e.Path() == l.After || !q.Sees(e) || !matches(e) || yield(e)
		})
	}, galgo.CodeOK
}

// walk starts at l.After, inclusive.
func (l *Listing) walk(view *metadata.View, yield func(Entry) bool) {
	for s := range view.StreamsFrom(max(l.In.Stream, l.After.Stream)) {
		if l.In.Stream != "" && s.Name != l.In.Stream || !l.walkStream(view, s, yield) {
			return
		}
	}
}

func (l *Listing) walkStream(view *metadata.View, s *metadata.Stream, yield func(Entry) bool) bool {
	if l.Of == LevelStream {
		return yield(Entry{Stream: s})
	}
	from := l.After
	if s.Name != from.Stream {
		from = Path{}
	}
	for t := range view.TopicsFrom(s, max(l.In.Topic, from.Topic)) {
		if t.Name != from.Topic {
			from = Path{}
		}
		if l.In.Topic != "" && t.Name != l.In.Topic || !l.walkTopic(view, Entry{Stream: s, Topic: t}, from.Group, yield) {
			return false
		}
	}
	return true
}

func (l *Listing) walkTopic(view *metadata.View, e Entry, from string, yield func(Entry) bool) bool {
	if l.Of == LevelTopic {
		return yield(e)
	}
	for e.Group = range view.ConsumerGroupsFrom(e.Topic, from) {
		if !yield(e) {
			return false
		}
	}
	return true
}

// TopicCount counts the topics of a stream that the session may know of.
func (q *Query) TopicCount(s *metadata.Stream) uint32 {
	if q.allows(metadata.RuleGetStream, s.ID, 0) {
		return s.Topics
	}
	return uint32(len(q.describedTopics(s)))
}

// Size returns the bytes and messages in a topic, or in those of a stream that the session may know of. With catchingUp they are too low,
// because this node has yet to copy some.
func (q *Query) Size(e Entry) (bytes, messages uint64, catchingUp bool) {
	if e.Topic != nil {
		return q.sumOfTopic(e.Topic)
	}
	whole := q.May(metadata.RuleGetStream, e)
	for t := range q.view.Topics(e.Stream) {
		if !whole && !q.seesTopic(t) {
			continue
		}
		b, m, c := q.sumOfTopic(t)
		bytes, messages, catchingUp = bytes+b, messages+m, catchingUp || c
	}
	return bytes, messages, catchingUp
}

// PartitionStats yields the statistics of each partition of a topic, by id.
func (q *Query) PartitionStats(e Entry) iter.Seq[partition.Snapshot] {
	return each(q.view.Partitions(e.Topic), q.StatsOf)
}

// LocateMember returns the node (by replica id) that a group member is connected to, and the member's address if it is
// connected to this node. It requires the permission to see clients.
func (q *Query) LocateMember(m *metadata.Member) (replica membership.NodeID, address string, ok bool) {
	client, ok := q.view.Client(m.Client)
	if !ok || !q.allows(metadata.RuleServerInfo, 0, 0) {
		return 0, "", false
	}
	r := q.conn.broker.registry
	r.mu.Lock()
	defer r.mu.Unlock()
	if c := r.owners[m.Client]; c != nil {
		address = c.Address
	}
	return client.Home.Replica, address, true
}

// Activity returns a number that changes whenever the messages or the stored offsets of a partition
// change.
func (b *Broker) Activity() uint64 { return b.activity(b.backend.View().AllPartitions()) }

// Activity is Broker.Activity for the topics in a path that the session may see.
func (q *Query) Activity(in Path) (sum uint64) {
	l := Listing{Of: LevelTopic, In: in}
	l.walk(q.view, func(e Entry) bool {
		if q.Sees(e) {
			sum += q.conn.broker.activity(q.view.Partitions(e.Topic)) + groups.Activity(q.view, e.Topic)
		}
		return true
	})
	return sum
}

func (b *Broker) activity(partitions iter.Seq[*metadata.Partition]) (sum uint64) {
	for p := range partitions {
		f, _ := b.backend.Stats(p.Group)
		sum += f.Applied
	}
	return sum
}

// FindPartition returns the topic and the id of the partition that a consensus group replicates, if the session may see
// the topic.
func (q *Query) FindPartition(group uint64) (e Entry, id uint32, ok bool) {
	p, ok := q.view.PartitionOf(group)
	if !ok {
		return e, 0, false
	}
	e.Stream, _ = q.view.Stream(galgo.NumericID(p.Stream))
	e.Topic, _ = fetch.FindTopic(q.view, galgo.NumericID(p.Stream), galgo.NumericID(p.Topic))
	return e, p.ID, q.Sees(e)
}
