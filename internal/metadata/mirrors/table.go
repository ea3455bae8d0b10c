package mirrors

import (
	"encoding/binary"
	"iter"
	"slices"

	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/schema"
)

// The limits affect the result of an op, so they must not change within a feature level.
const (
	MirrorsMax  = 16
	TopicsMax   = 1 << 16 // of one mirror, since one op closes them all
	BatchMax    = 1000    // stops, commits, ends or first offsets in one op
	DetailMax   = 512     // bytes, as are the following
	SettingsMax = 256 << 10
	SealedMax   = 32 << 10
)

// The names of the limits in metrics and errors.
const (
	LimitMirrors = "mirrors"
	LimitTopics  = "topics_per_mirror"
)

// Mirror copies topics from another cluster.
type Mirror struct {
	Name string
	// ID is the op that created the mirror, and Version that of its last change of any kind.
	ID, Version uint64
	// At CompleteAt the source had nothing that is missing here. It is 0 if no such time is known. Both are in µs.
	CreatedAt, CompleteAt uint64
	ClusterID             string // of the source
	IsGalgo               bool
	// Promoted is set once the mirror is promoted as a whole. It then takes no new topics.
	Promoted bool
	Creator  schema.Actor
	// Settings and Sealed are opaque here. Sealed has the encrypted credentials.
	Settings, Sealed string
	// ACLs are those that it claims, ascending.
	ACLs []ACLSum
	// PointAt is the time in µs of the point that the copied commits and the ends belong to, or 0 if they belong to none (M20).
	PointAt uint64
	// WasCompleteAt keeps the last CompleteAt after MarkIncomplete has cleared that, from level 7 on. A partition that is older was
	// complete once, so it must stop at a loss, where a first copy would only begin later (M7).
	WasCompleteAt uint64
}

// Phase says how far the promotion of a topic is. The numbers are stored.
type Phase uint8

// The phases, in their order. Only an Open topic takes sends.
const (
	Following Phase = iota
	Closing
	Open
)

// Reason says why a copy has stopped (M7). The numbers are stored.
type Reason uint8

// The reasons.
const (
	Deleted Reason = 1 + iota
	Recreated
	Truncated
	Purged
	Expired
	Tombstones
	Unreadable
	// Unverified is always accepted. It lasts until the keys of a copy that has reached Stop.To are compared (M24).
	Unverified
	// Promoted means that the copy has ended, and a recovery has taken that promotion from the metadata (M13).
	Promoted
)

func (r Reason) String() string {
	return [...]string{"none", "deleted", "recreated", "truncated", "purged", "expired", "tombstones", "unreadable", "unverified", "promoted"}[r]
}

// Topic is a topic that a mirror has created. If it is deleted here before it is Open, it leaves the table and so is copied again.
type Topic struct {
	Mirror        uint64
	Name          string // at the source, and the full name here
	SourceID      [16]byte
	Stream, Topic uint32
	Added         uint64 // the op that created it
	Phase         Phase
	Gone          Reason // 0, or what has happened at the source: Deleted or Recreated
	// Lost and EndSum are those of its Close.
	Lost   bool
	EndSum uint64
	// AtPoint means that its promotion hides all that is not in the point (M23).
	AtPoint bool
}

// TopicRef tells a topic from earlier and later copies of the same name.
type TopicRef struct {
	Name  string
	Added uint64
}

// Ref returns the reference by which changes name the topic.
func (t *Topic) Ref() TopicRef { return TopicRef{t.Name, t.Added} }

// Stop says why a partition is not copied, or what it lacks if that has been accepted.
type Stop struct {
	Group      uint64
	Reason     Reason
	Offset, To uint64
	Detail     string
	AcceptedAt uint64 // µs, or 0
}

// View is the table at one op. Callers must not change what it returns.
type View struct {
	mirrors  cow.Map[uint64, *Mirror]
	topics   cow.Map[string, *Topic] // by keyOf
	stops    cow.Map[uint64, *Stop]  // except for those in unreadable
	readOnly cow.Map[uint64, *Topic] // those that are not Open, by placeOf
	counts   cow.Map[uint64, int]    // of topics, by mirror
	ends     cow.Map[uint64, *End]
	// unreadable has the stops with that reason. They can end without a loss, so they must not replace an earlier loss or doubt.
	unreadable cow.Map[uint64, *Stop]
	queues     cow.Map[string, *Queue]
}

func keyOf(mirror uint64, name string) string {
	return string(binary.BigEndian.AppendUint64(nil, mirror)) + name
}

func placeOf(stream, topic uint32) uint64 { return uint64(stream)<<32 | uint64(topic) }

// All yields the mirrors, the oldest first.
func (v *View) All() iter.Seq[*Mirror] { return cow.From(v.mirrors, 0) }

// Len returns the number of mirrors.
func (v *View) Len() int { return cow.Len(v.mirrors) }

// Get finds a mirror by its id.
func (v *View) Get(id uint64) (*Mirror, bool) { return cow.Get(v.mirrors, id) }

// Named finds a mirror by its name.
func (v *View) Named(name string) (*Mirror, bool) {
	for m := range v.All() {
		if m.Name == name {
			return m, true
		}
	}
	return nil, false
}

// Topics yields the topics of a mirror by name.
func (v *View) Topics(id uint64) iter.Seq[*Topic] {
	return cow.Values(v.topics, keyOf(id, ""), keyOf(id+1, ""))
}

// CountTopics returns the length of Topics.
func (v *View) CountTopics(id uint64) int {
	n, _ := cow.Get(v.counts, id)
	return n
}

// MostTopics returns the highest CountTopics.
func (v *View) MostTopics() (most int) {
	for n := range cow.From(v.counts, 0) {
		most = max(most, n)
	}
	return most
}

// Topic finds a topic of a mirror.
func (v *View) Topic(id uint64, name string) (*Topic, bool) {
	return cow.Get(v.topics, keyOf(id, name))
}

// Resolve returns nil if the topic has left the table.
func (v *View) Resolve(id uint64, ref TopicRef) *Topic {
	if t, ok := v.Topic(id, ref.Name); ok && t.Added == ref.Added {
		return t
	}
	return nil
}

// ReadOnly yields the topics that are not Open, by their ids here.
func (v *View) ReadOnly() iter.Seq[*Topic] { return cow.From(v.readOnly, 0) }

// HasReadOnly reports whether any topic is not Open.
func (v *View) HasReadOnly() bool { return cow.Len(v.readOnly) > 0 }

// ReadOnlyAt finds a topic that is not Open by its ids here.
func (v *View) ReadOnlyAt(stream, topic uint32) (*Topic, bool) {
	return cow.Get(v.readOnly, placeOf(stream, topic))
}

// ReadOnlyIn finds any topic of a stream that is not Open.
func (v *View) ReadOnlyIn(stream uint32) (*Topic, bool) {
	_, t, ok := cow.Before(v.readOnly, placeOf(stream+1, 0))
	return t, ok && t.Stream == stream
}

// StopOf finds the stop of a partition by its consensus group. An unreadable batch covers an accepted stop while it lasts.
func (v *View) StopOf(group uint64) (*Stop, bool) {
	s, ok := cow.Get(v.stops, group)
	if covering, covered := cow.Get(v.unreadable, group); covered && (!ok || s.AcceptedAt != 0) {
		return covering, true
	}
	return s, ok
}

// StopsOf yields what StopOf finds, and then the accepted stop that it covers.
func (v *View) StopsOf(group uint64) iter.Seq[*Stop] {
	return func(yield func(*Stop) bool) {
		if first, ok := v.StopOf(group); ok && yield(first) {
			if covered, ok := cow.Get(v.stops, group); ok && covered != first {
				yield(covered)
			}
		}
	}
}

// Table is a View with the methods that change and store it. Only the state machine has one.
type Table struct{ View }

// New returns an empty table.
func New() Table {
	return Table{View{
		cow.NewSized[uint64]((*Mirror).size), cow.NewSized[string]((*Topic).size), cow.NewSized[uint64]((*Stop).size),
		cow.New[uint64, *Topic](), cow.New[uint64, int](), cow.NewSized[uint64]((*End).size), cow.NewSized[uint64]((*Stop).size),
		cow.NewSized[string]((*Queue).Size),
	}}
}

// Clone copies the table in O(1); see cow.Clone.
func (t *Table) Clone() Table {
	return Table{View{
		cow.Clone(t.mirrors), cow.Clone(t.topics), cow.Clone(t.stops), cow.Clone(t.readOnly), cow.Clone(t.counts), cow.Clone(t.ends), cow.Clone(t.unreadable),
		cow.Clone(t.queues),
	}}
}

// Put adds or replaces a mirror.
func (t *Table) Put(m Mirror) { cow.Set(&t.mirrors, m.ID, &m) }

// MarkIncomplete records that an op has taken away something which a mirror had copied. latest bounds WasCompleteAt, so with 0
// nothing is kept.
func (t *Table) MarkIncomplete(id, op, latest uint64) {
	old, _ := t.Get(id)
	m := *old
	if m.CompleteAt > 0 {
		m.WasCompleteAt = min(m.CompleteAt, latest)
	}
	m.Version, m.CompleteAt, m.PointAt = op, 0, 0
	t.Put(m)
}

// Remove removes a mirror with its topics.
func (t *Table) Remove(id uint64) {
	for _, topic := range slices.Collect(t.Topics(id)) {
		t.RemoveTopic(topic)
	}
	cow.Delete(&t.mirrors, id)
	cow.Delete(&t.counts, id)
}

// PutTopic adds or replaces a topic.
func (t *Table) PutTopic(topic Topic) {
	if old, ok := t.Topic(topic.Mirror, topic.Name); ok {
		t.RemoveTopic(old)
	}
	cow.Set(&t.topics, keyOf(topic.Mirror, topic.Name), &topic)
	cow.Set(&t.counts, topic.Mirror, t.CountTopics(topic.Mirror)+1)
	if topic.Phase != Open {
		cow.Set(&t.readOnly, placeOf(topic.Stream, topic.Topic), &topic)
	}
}

// RemoveTopic removes a topic that is in the table.
func (t *Table) RemoveTopic(topic *Topic) {
	cow.Delete(&t.topics, keyOf(topic.Mirror, topic.Name))
	cow.Set(&t.counts, topic.Mirror, t.CountTopics(topic.Mirror)-1)
	if topic.Phase != Open { // The ids of an open one may belong to another by now.
		cow.Delete(&t.readOnly, placeOf(topic.Stream, topic.Topic))
	}
}

// PutStop replaces the stop of a partition. Without a reason it only has an unreadable batch tried again, as any other reason does too.
// Unreadable and Unverified replace no loss, and nothing replaces Promoted.
func (t *Table) PutStop(s Stop) {
	if s.Reason == Unreadable {
		cow.Set(&t.unreadable, s.Group, &s)
		return
	}
	cow.Delete(&t.unreadable, s.Group)
	switch old, had := t.StopOf(s.Group); {
	case s.Reason == 0, had && old.Reason == Promoted, had && s.Reason == Unverified && old.Reason != Unverified:
		return
	case had && s.Reason == Unverified:
		s.To = max(s.To, old.To)
	}
	cow.Set(&t.stops, s.Group, &s)
}

// PutVerdict ends an Unverified stop. If that has been extended since the comparison began, only a difference does.
func (t *Table) PutVerdict(c Verdict) {
	switch old, had := t.StopOf(c.Group); {
	case !had || old.Reason != Unverified:
	case c.Difference != "":
		t.PutStop(Stop{Group: c.Group, Reason: Tombstones, Offset: old.Offset, Detail: c.Difference})
	case old.To == c.To:
		cow.Delete(&t.stops, c.Group)
	}
}

// RemovePartition removes the stop, the end and the queues of a partition.
func (t *Table) RemovePartition(group uint64) {
	cow.Delete(&t.stops, group)
	cow.Delete(&t.unreadable, group)
	t.RemoveEnd(group)
	t.RemoveQueues(group)
}
