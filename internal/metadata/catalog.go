package metadata

import (
	"iter"
	"slices"
	"sort"

	"galgo"
	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/schema"
)

// catalog holds the streams, topics and partitions, with their indexes.
type catalog struct {
	streams    cow.Map[uint32, *Stream]
	topics     cow.Map[topicKey, *Topic]
	partitions cow.Map[partitionKey, *Partition]
	// nextGroup is the id of the next partition's consensus group. It starts at 1, and ids are never reused.
	nextGroup uint64

	streamNames cow.Map[string, uint32]
	topicNames  cow.Map[string, uint32]       // by topicName
	byGroup     cow.Map[uint64, partitionKey] // by the id of the consensus group
	closed      int                           // topics for which isClosed holds
}

func newCatalog() catalog {
	return catalog{
		streams:     newTable[uint32, *Stream](),
		topics:      newTable[topicKey, *Topic](),
		partitions:  newTable[partitionKey, *Partition](),
		nextGroup:   1,
		streamNames: cow.New[string, uint32](),
		topicNames:  cow.New[string, uint32](),
		byGroup:     cow.New[uint64, partitionKey](),
	}
}

func (c *catalog) copied() catalog {
	return catalog{
		cow.Clone(c.streams), cow.Clone(c.topics), cow.Clone(c.partitions), c.nextGroup,
		cow.Clone(c.streamNames), cow.Clone(c.topicNames), cow.Clone(c.byGroup), c.closed,
	}
}

// size is the number of bytes that the catalog takes in a snapshot at the given feature level.
func (c *catalog) size(level schema.Level) int {
	n := c.streams.Bytes + c.topics.Bytes + c.partitions.Bytes
	if level.Has(schema.OffsetEpochs) {
		n += 4 * (cow.Len(c.topics) + cow.Len(c.partitions)) // offset epochs
	}
	if level >= schema.Level5 {
		n += cow.Len(c.topics) // the flags
	}
	return n
}

// putStream stores a new or changed stream, which may have been renamed.
func (c *catalog) putStream(s *Stream) {
	if old, ok := cow.Get(c.streams, s.ID); ok && old.Name != s.Name {
		cow.Delete(&c.streamNames, old.Name)
	}
	cow.Set(&c.streams, s.ID, s)
	cow.Set(&c.streamNames, s.Name, s.ID)
}

// removeStream removes a stream whose topics have been removed.
func (c *catalog) removeStream(s *Stream) {
	cow.Delete(&c.streams, s.ID)
	cow.Delete(&c.streamNames, s.Name)
}

// putTopic stores a new or changed topic, which may have been renamed.
func (c *catalog) putTopic(t *Topic) {
	old, ok := cow.Get(c.topics, t.key())
	if ok && old.Name != t.Name {
		cow.Delete(&c.topicNames, topicName(old.Stream, old.Name))
	}
	c.countClosed(old, t)
	cow.Set(&c.topics, t.key(), t)
	cow.Set(&c.topicNames, topicName(t.Stream, t.Name), t.ID)
}

// removeTopic removes a topic and its partitions, and appends a change for each partition. The caller
// updates the topic count of the stream.
func (c *catalog) removeTopic(t *Topic, changes []Change) []Change {
	for _, p := range slices.Collect(c.Partitions(t)) {
		c.removePartition(p)
		changes = append(changes, p.change(GroupRemoved))
	}
	old, _ := cow.Get(c.topics, t.key())
	c.countClosed(old, nil)
	cow.Delete(&c.topics, t.key())
	cow.Delete(&c.topicNames, topicName(t.Stream, t.Name))
	return changes
}

// purge raises the purge generation of each partition of a topic, and appends a Change for
// each.
func (c *catalog) purge(t *Topic, level schema.Level, changes []Change) []Change {
	for _, old := range slices.Collect(c.Partitions(t)) {
		p := *old
		skipped := t.epochsToSkip(old)
		p.PurgeGeneration += 1 + uint64(skipped) // EpochBaseAt and recoveries rely on equal steps of generation and epoch.
		p.OffsetEpoch = old.nextEpoch(level) + skipped
		p.DeletedBelow, p.DeletedUntil = 0, 0
		cow.Set(&c.partitions, p.key(), &p)
		changes = append(changes, p.change(GroupPurged))
	}
	return changes
}

// Topics yields the topics of a stream, by id.
func (c *catalog) Topics(s *Stream) iter.Seq[*Topic] {
	from, to := topicsOf(s.ID)
	return cow.Values(c.topics, from, to)
}

// Partitions yields the partitions of a topic, by id.
func (c *catalog) Partitions(t *Topic) iter.Seq[*Partition] {
	from, to := t.key().partitions()
	return cow.Values(c.partitions, from, to)
}

// Stream finds a stream by number or name.
func (c *catalog) Stream(id galgo.Identifier) (*Stream, bool) {
	n, ok := resolve(id, func() (uint32, bool) { return cow.Get(c.streamNames, id.Name) })
	if !ok {
		return nil, false
	}
	return cow.Get(c.streams, n)
}

// topic finds a topic. The code is CodeOK, CodeStreamIDNotFound or CodeTopicIDNotFound.
func (c *catalog) topic(stream, id galgo.Identifier) (*Topic, galgo.Code) {
	owner, ok := c.Stream(stream)
	if !ok {
		return nil, galgo.CodeStreamIDNotFound
	}
	if t, ok := c.topicIn(owner.ID, id); ok {
		return t, galgo.CodeOK
	}
	return nil, galgo.CodeTopicIDNotFound
}

func (c *catalog) topicIn(stream uint32, id galgo.Identifier) (*Topic, bool) {
	n, ok := resolve(id, func() (uint32, bool) { return cow.Get(c.topicNames, topicName(stream, id.Name)) })
	if !ok || n >= TopicsMax {
		return nil, false
	}
	return cow.Get(c.topics, keyOfTopic(stream, n))
}

func (c *catalog) Partition(t *Topic, id uint32) (*Partition, bool) {
	if id >= t.Partitions {
		return nil, false
	}
	return cow.Get(c.partitions, t.key().partition(id))
}

func (c *catalog) PartitionOf(group uint64) (*Partition, bool) {
	key, ok := cow.Get(c.byGroup, group)
	if !ok {
		return nil, false
	}
	return cow.Get(c.partitions, key)
}

func (c *catalog) TopicOfGroup(g *ConsumerGroup) *Topic {
	t, _ := cow.Get(c.topics, keyOfTopic(g.Stream, g.Topic))
	return t
}

// lowestFreeTopic returns the smallest unused topic id of a stream. The stream must be below its
// topic limit.
func (c *catalog) lowestFreeTopic(stream *Stream) uint32 {
	from, _ := topicsOf(stream.ID)
	first := sort.Search(cow.Len(c.topics), func(i int) bool { key, _, _ := cow.At(c.topics, i); return key >= from })
	// The stream's i-th topic has the id i if and only if no lower id is free.
	return uint32(sort.Search(int(stream.Topics), func(i int) bool { key, _, _ := cow.At(c.topics, first+i); return key.topic() != uint32(i) }))
}

// addPartitions appends count partitions to the topic, each with a new group id. The caller has
// increased the revision, which becomes their CreatedRevision, and stores t.
func (c *catalog) addPartitions(t *Topic, count uint32, timestamp, revision uint64) []Change {
	changes := make([]Change, 0, count)
	for range count {
		p := &Partition{
			Stream: t.Stream, Topic: t.ID, ID: t.Partitions,
			Group: c.nextGroup, CreatedAt: timestamp, CreatedRevision: revision, OffsetEpoch: t.OffsetEpoch,
		}
		c.nextGroup++
		t.Partitions++
		cow.Set(&c.partitions, p.key(), p)
		cow.Set(&c.byGroup, p.Group, p.key())
		changes = append(changes, p.change(GroupCreated))
	}
	return changes
}

// dropPartitions removes the last count partitions of the topic, which must have that many. The caller
// stores t.
func (c *catalog) dropPartitions(t *Topic, count uint32, level schema.Level) []Change {
	changes := make([]Change, 0, count)
	for range count {
		t.Partitions--
		p, _ := cow.Get(c.partitions, t.key().partition(t.Partitions))
		c.removePartition(p)
		t.OffsetEpoch = max(t.OffsetEpoch, p.nextEpoch(level))
		changes = append(changes, p.change(GroupRemoved))
	}
	return changes
}

func (c *catalog) removePartition(p *Partition) {
	cow.Delete(&c.partitions, p.key())
	cow.Delete(&c.byGroup, p.Group)
}

func (c *catalog) withoutDangling(p *galgo.Permissions) (streams []galgo.StreamPermissions) {
	for _, in := range p.Streams {
		if !cow.Has(c.streams, in.StreamID) {
			continue
		}
		in.Topics = slices.DeleteFunc(slices.Clone(in.Topics), func(t galgo.TopicPermissions) bool {
			_, exists := c.topicIn(in.StreamID, galgo.NumericID(t.TopicID))
			return !exists
		})
		streams = append(streams, in)
	}
	return streams
}

// Topic finds a topic by number or name. The error is a *galgo.Error with
// CodeStreamIDNotFound or CodeTopicIDNotFound.
func (c *catalog) Topic(stream, topic galgo.Identifier) (*Topic, error) {
	t, code := c.topic(stream, topic)
	switch code {
	case galgo.CodeOK:
		return t, nil
	case galgo.CodeStreamIDNotFound:
		return nil, galgo.Errorf(code, "there is no stream %s", stream)
	}
	return nil, galgo.Errorf(code, "there is no topic %s in stream %s", topic, stream)
}

// PartitionAt finds a partition by stream id, topic id and partition id.
func (c *catalog) PartitionAt(stream, topic, id uint32) (*Partition, bool) {
	if topic >= TopicsMax || id >= PartitionsMax {
		return nil, false
	}
	return cow.Get(c.partitions, keyOfTopic(stream, topic).partition(id))
}

// TopicOf finds the topic of a partition.
func (c *catalog) TopicOf(p *Partition) (*Topic, bool) {
	return cow.Get(c.topics, keyOfTopic(p.Stream, p.Topic))
}

// HasTopic reports whether a topic, which may be from another view, exists in this one. Another topic may have reused its id.
func (c *catalog) HasTopic(t *Topic) bool {
	current, ok := cow.Get(c.topics, t.key())
	return ok && current.CreatedAt == t.CreatedAt
}

// GroupsIssued returns the highest consensus group id ever assigned to a partition, or 0. A file or
// message with a higher id does not belong to this metadata.
func (c *catalog) GroupsIssued() uint64 { return c.nextGroup - 1 }

// Streams yields all streams, by id.
func (c *catalog) Streams() iter.Seq[*Stream] {
	return func(yield func(*Stream) bool) {
		cow.Each(c.streams, func(_ uint32, s *Stream) bool { return yield(s) })
	}
}

// StreamsFrom yields streams in the order of their names, beginning at a name.
func (c *catalog) StreamsFrom(name string) iter.Seq[*Stream] {
	return func(yield func(*Stream) bool) {
		cow.From(c.streamNames, name)(func(id uint32) bool {
			s, _ := cow.Get(c.streams, id)
			return yield(s)
		})
	}
}

// TopicsFrom yields the topics of a stream in the order of their names, beginning at a name.
func (c *catalog) TopicsFrom(s *Stream, name string) iter.Seq[*Topic] {
	return func(yield func(*Topic) bool) {
		cow.Between(c.topicNames, topicName(s.ID, name), topicName(s.ID+1, ""), func(_ string, id uint32) bool {
			t, _ := cow.Get(c.topics, keyOfTopic(s.ID, id))
			return yield(t)
		})
	}
}

// AllPartitions yields every partition, by stream, topic and id.
func (c *catalog) AllPartitions() iter.Seq[*Partition] {
	return func(yield func(*Partition) bool) {
		cow.Each(c.partitions, func(_ partitionKey, p *Partition) bool { return yield(p) })
	}
}

// PartitionGroups implements topology.Catalog.
func (c *catalog) PartitionGroups() iter.Seq[uint64] {
	return func(yield func(uint64) bool) {
		cow.Each(c.partitions, func(_ partitionKey, p *Partition) bool { return yield(p.Group) })
	}
}

// CreatedRevisionOf implements topology.Catalog.
func (c *catalog) CreatedRevisionOf(group uint64) (uint64, bool) {
	if p, ok := c.PartitionOf(group); ok {
		return p.CreatedRevision, true
	}
	return 0, false
}
