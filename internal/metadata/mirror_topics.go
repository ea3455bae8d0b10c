package metadata

import (
	"cmp"
	"iter"
	"slices"

	"galgo"
	"galgo/internal/api/topicname"
	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/mirrors"
	"galgo/internal/metadata/schema"
)

// SourceTopic is a topic as the source of a mirror describes it.
type SourceTopic struct {
	Name string
	ID   [16]byte
	// Firsts has the first offset of each partition. That of a new one gives it its offset epoch (M1).
	Firsts []uint64
	// Configs are the effective ones, and Set names those that somebody has set.
	Configs map[string]string
	Set     []string
	// LocalRetention is the setting of the mirror.
	LocalRetention string
}

// Defaults has what PlanMirroredTopic needs from a node.
type Defaults = mirrors.Defaults

// PlanMirroredTopic returns the change that makes a topic here follow its source, or nil if none is needed. mirror is 0 if it is
// not created yet. omitted describes the configs that cannot follow, and the error says why the topic cannot.
func (v *View) PlanMirroredTopic(mirror uint64, source SourceTopic, d Defaults) (_ mirrors.Change, omitted []string, err error) {
	c := mirrors.PutTopic{Topic: mirrors.TopicRef{Name: source.Name}, SourceID: source.ID}
	configs := mirrors.Translation{Defaults: d, Level: v.s.level, Rules: v.ReplicaRules(1, d.MinReplicas), Values: source.Configs, Set: source.Set, LocalRetention: source.LocalRetention}
	switch e, exists := v.s.mirrors.Topic(mirror, source.Name); {
	case !exists:
		if c.From, err = configs.Initial(); err != nil {
			return nil, nil, err
		}
	case !isFollowing(e) || e.SourceID != source.ID: // The configs of a recreated topic must not delete the old one's records.
		return nil, nil, nil
	default:
		t, _ := v.TopicOfMirror(e)
		c.Topic, c.Partitions, c.From = e.Ref(), t.Partitions, t.Options
	}
	for i := int(c.Partitions); i < len(source.Firsts); i++ {
		if source.Firsts[i]/epochOffsets >= epochsMax {
			return nil, nil, galgo.Errorf(galgo.CodeInvalidOffset, "partition %d begins at offset %d, which is too high for galgo; exclude the topic", i, source.Firsts[i])
		}
		c.Epochs = append(c.Epochs, uint32(source.Firsts[i]/epochOffsets))
	}
	if c.To, omitted, err = configs.Follow(c.From, c.Partitions+uint32(len(c.Epochs))); err != nil {
		return nil, nil, withCode(err)
	}
	sameTier := c.From.Configs.LocalRetention() == c.To.Configs.LocalRetention() && c.From.Configs.MirrorSetsTier() == c.To.Configs.MirrorSetsTier()
	sameNotes := c.From.Configs.IsProtectedAtSource() == c.To.Configs.IsProtectedAtSource() &&
		c.From.Configs.MayHideKeys() == c.To.Configs.MayHideKeys() && c.From.HiddenKeysMovedAt() == c.To.HiddenKeysMovedAt()
	if c.Topic.Added > 0 && len(c.Epochs) == 0 && !mirrors.Overwrites(&c.From, &c.To, v.s.level) && sameTier && sameNotes {
		return nil, omitted, nil
	}
	m, _ := v.s.mirrors.Get(mirror)
	if err := v.s.checkMirroredTopic(cmp.Or(m, new(mirrors.Mirror)), &c); err != nil {
		return nil, nil, err
	}
	return c, omitted, nil
}

func (s *state) checkMirroredTopic(m *mirrors.Mirror, c *mirrors.PutTopic) error {
	if len(c.Epochs) > mirrors.PartitionsMax || uint64(c.Partitions)+uint64(len(c.Epochs)) > PartitionsMax {
		return galgo.Errorf(galgo.CodeTooManyPartitions, "topic %q has %d new partitions, and a mirror adds at most %d; exclude the topic", c.Topic.Name, len(c.Epochs), mirrors.PartitionsMax)
	}
	e, exists := s.mirrors.Topic(m.ID, c.Topic.Name)
	if !exists && c.Topic.Added == 0 {
		return s.checkNewMirroredTopic(m, c.Topic.Name)
	}
	if !isFollowing(e) || e.Ref() != c.Topic {
		return errMirrorOutdated
	}
	if t, _ := s.topicOfMirror(e); t.Partitions != c.Partitions || t.Options != c.From {
		return errMirrorOutdated
	}
	return nil
}

func (s *state) checkNewMirroredTopic(m *mirrors.Mirror, name string) error {
	stream, topic, ok := topicname.Split(name)
	owner, hasStream := s.catalog.Stream(galgo.NamedID(stream))
	switch restore := &s.restore.last; {
	case m.Promoted:
		return galgo.Errorf(mirrors.CodeOutdated, "mirror %q is promoted, and takes no new topics; create another one for topic %.249q", m.Name, name)
	case !ok || !topicname.IsLegal(name) || s.isReserved(stream, topic):
		return galgo.Errorf(galgo.CodeInvalidTopicName, "no topic here can have the name %.249q; exclude it", name)
	case s.topicNamed(name) != nil:
		return galgo.Errorf(galgo.CodeTopicNameAlreadyExists, "topic %q exists here, and a mirror overwrites nothing; delete it here, or exclude it", name)
	case restore.Running() && (restore.Whole() || hasStream && s.restore.touches(owner)): // The restore may need the ids.
		return galgo.Errorf(CodeRestoring, "topic %q is copied when the restore has ended; galgo restore status shows its progress", name)
	case s.mirrors.CountTopics(m.ID) >= mirrors.TopicsMax:
		return mirrorExceeds(galgo.CodeTooManyTopics, mirrors.LimitTopics, mirrors.TopicsMax)
	case hasStream && owner.Topics >= TopicsMax:
		return mirrorExceeds(galgo.CodeTooManyTopics, LimitTopicsPerStream, TopicsMax)
	case !hasStream && cow.Len(s.catalog.streams) >= StreamsMax:
		return mirrorExceeds(galgo.CodeTooManyStreams, LimitStreams, StreamsMax)
	}
	return nil
}

// newMirroredPartitions counts none for an op that is going to be refused, such as a retry.
func (s *state) newMirroredPartitions(body []byte) NewPartitions {
	o, err := mirrors.DecodeOp(body)
	if c, ok := o.Change.(mirrors.PutTopic); ok && err == nil && s.checkMirror(o) == nil {
		return NewPartitions{Topic: s.topicNamed(c.Topic.Name), Options: c.To, Count: len(c.Epochs)}
	}
	return NewPartitions{}
}

func (s *state) putMirroredTopic(mirror uint64, c *mirrors.PutTopic, placed topicPlacement) (changes []Change, _ error) {
	if !placed.fits(s, len(c.Epochs)) {
		return nil, errUnplaced
	}
	if c.Topic.Added == 0 {
		s.createMirroredTopic(mirror, c)
	}
	e, _ := s.mirrors.Topic(mirror, c.Topic.Name)
	old, _ := s.topicOfMirror(e)
	t := *old
	s.revision++
	for _, t.OffsetEpoch = range c.Epochs { // A new partition gets the epoch of its topic.
		changes = append(changes, s.catalog.addPartitions(&t, 1, s.timestamp, s.revision)...)
	}
	s.addPlaced(changes, placed)
	t.OffsetEpoch, t.Options = old.OffsetEpoch, s.normalized(c.To, t.Partitions)
	s.catalog.putTopic(&t)
	if len(c.Epochs) > 0 {
		s.groups.reassign(&t, s.level)
	}
	if t.Options != old.Options {
		changes = append(changes, Change{Kind: TopicUpdated, Stream: t.Stream, Topic: t.ID})
	}
	return changes, nil
}

func (s *state) createMirroredTopic(mirror uint64, c *mirrors.PutTopic) {
	in, name, _ := topicname.Split(c.Topic.Name)
	stream := Stream{ID: cow.LowestFree(s.catalog.streams), Name: in, CreatedAt: s.timestamp, CreatedOp: s.applied}
	if old, ok := s.catalog.Stream(galgo.NamedID(in)); ok {
		stream = *old
	}
	t := &Topic{Stream: stream.ID, ID: s.catalog.lowestFreeTopic(&stream), Name: name, CreatedAt: s.timestamp, CreatedOp: s.applied, Options: c.To}
	stream.Topics++
	s.catalog.putStream(&stream)
	s.catalog.putTopic(t)
	s.mirrors.PutTopic(mirrors.Topic{Mirror: mirror, Name: c.Topic.Name, SourceID: c.SourceID, Stream: t.Stream, Topic: t.ID, Added: s.applied})
}

func (s *state) trimMirrored(mirror uint64, firsts []mirrors.First) (changes []Change) {
	s.revision++
	for _, first := range firsts {
		if old, ok := s.followingPartition(mirror, first.Group); ok && first.Offset > old.DeletedBelow {
			p := *old
			p.DeletedBelow, p.DeletedUntil = first.Offset, max(p.DeletedUntil, s.timestamp)
			cow.Set(&s.catalog.partitions, p.key(), &p)
			changes = append(changes, p.change(GroupTruncated))
		}
	}
	return changes
}

func (s *state) closeMirrored(m *mirrors.Mirror, c *mirrors.Close) {
	for _, t := range c.Topics {
		if e := *s.mirrors.Resolve(m.ID, t.Topic); isFollowing(&e) {
			s.createCopiedQueues(m, &e)
			e.Phase, e.Lost, e.EndSum = mirrors.Closing, c.Lost, t.EndSum
			e.AtPoint = c.AtPoint && e.Gone != mirrors.Deleted
			s.mirrors.PutTopic(e)
		}
	}
}

func (s *state) openMirrored(mirror uint64, topics []mirrors.Closed) (changes []Change) {
	for _, closed := range topics {
		e := s.mirrors.Resolve(mirror, closed.Topic)
		if e == nil || e.Phase == mirrors.Open {
			continue
		}
		for _, g := range s.copiedGroups(e) { // Their programs get the whole retention of offsets to move here.
			k := *g.Subscription
			k.Copied, k.Used = false, s.timestamp
			s.groups.setSubscription(g, &k)
		}
		old, _ := s.topicOfMirror(e)
		for p := range s.catalog.Partitions(old) {
			s.mirrors.RemoveQueues(p.Group)
		}
		t, opened := *old, *e
		t.Options.Configs, opened.Phase = t.Options.Configs.CopiedUntil(s.timestamp), mirrors.Open
		if opened.Lost = e.Lost || int64(closed.EndSum-e.EndSum) < 0; !opened.Lost {
			opened.EndSum = closed.EndSum
		}
		s.catalog.putTopic(&t)
		s.mirrors.PutTopic(opened)
		changes = append(changes, Change{Kind: TopicUpdated, Stream: t.Stream, Topic: t.ID})
	}
	return changes
}

// forgetMirrored lets the mirror of a deleted topic copy it again.
func (s *state) forgetMirrored(t *Topic) {
	if e, ok := s.mirrors.ReadOnlyAt(t.Stream, t.ID); ok {
		s.mirrors.RemoveTopic(e)
		s.markIncomplete(e.Mirror)
	}
}

// MirrorStopsInForce yields the reasons why a topic or its partitions are not copied.
func (v *View) MirrorStopsInForce(e *mirrors.Topic) iter.Seq[mirrors.Reason] {
	return func(yield func(mirrors.Reason) bool) {
		t, exists := v.TopicOfMirror(e)
		if e.Gone != 0 && !yield(e.Gone) || !exists {
			return
		}
		for p := range v.Partitions(t) {
			stop, stopped := v.Mirrors().StopOf(p.Group)
			if stopped && stop.AcceptedAt == 0 && !yield(stop.Reason) {
				return
			}
		}
	}
}

// MirrorHasStopped reports whether there is any such reason.
func (v *View) MirrorHasStopped(e *mirrors.Topic) bool {
	for range v.MirrorStopsInForce(e) {
		return true
	}
	return false
}

// markIncomplete keeps only a time before this op. CompleteAt is from another node's clock, and if that is ahead, the partitions
// that are created from now on would count as complete.
func (s *state) markIncomplete(mirror uint64) {
	var latest uint64
	if s.level.Has(schema.WholeCopies) {
		latest = max(s.timestamp, 1) - 1
	}
	s.mirrors.MarkIncomplete(mirror, s.applied, latest)
}

// HasMirrorStop reports whether a partition of a topic that is not open has a stop with a reason.
func (v *View) HasMirrorStop(e *mirrors.Topic, reason mirrors.Reason) bool {
	return v.s.hasStop(e, reason)
}

func (s *state) hasStop(e *mirrors.Topic, reason mirrors.Reason) bool {
	t, _ := s.topicOfMirror(e)
	for p := range s.catalog.Partitions(t) {
		for stop := range s.mirrors.StopsOf(p.Group) {
			if stop.Reason == reason {
				return true
			}
		}
	}
	return false
}

// recoverMirrors also has all copies compared, because a partition may have outlasted its Unverified stop, and its source may
// have been compacted only for a time (M24).
func (s *state) recoverMirrors() {
	for _, mirror := range slices.Collect(s.mirrors.All()) {
		s.markIncomplete(mirror.ID)
	}
	for e := range s.mirrors.ReadOnly() {
		if t, _ := s.topicOfMirror(e); isFollowing(e) {
			for p := range s.catalog.Partitions(t) {
				s.mirrors.PutStop(mirrors.Stop{Group: p.Group, Reason: mirrors.Unverified, AcceptedAt: s.timestamp})
			}
		}
	}
}
