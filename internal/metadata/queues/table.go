package queues

import (
	"encoding/binary"
	"iter"

	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/schema"
)

// Queue is a way to read a topic in which workers lease single messages. It shares its names and ids with the consumer groups
// of the topic, so an id is never reused there.
type Queue struct {
	Stream, Topic, ID uint32
	Name              string
	CreatedAt         uint64 // µs since the Unix epoch
	Start             Start
	// ShareGroup is set if a share group of Kafka's protocol has created the queue.
	ShareGroup bool
	// Own lacks the group configs that override it. metadata.View.QueueSettings returns the effective settings.
	Own Settings
	// Creator is charged for the queue. If Owned, it may use the queue with only the permission to poll.
	Creator schema.Actor
	Owned   bool
	// Exporter has set the dead-letter topic. Dead letters are read and sent with its permissions, and not at all if it is zero.
	Exporter schema.Actor
	// Target is the topic that Own.DeadLetterTopic named when it was set. Another user may take that name later.
	Target TopicID
}

// TopicID tells a topic from all that have had its name or its numbers.
type TopicID struct {
	Stream, Topic uint32
	CreatedAt     uint64
}

// Start is where a queue begins. The zero value is the first message.
type Start struct {
	Latest bool   // after the messages that were there at Queue.CreatedAt
	Time   uint64 // µs since the Unix epoch
}

// View is the table at one op. Callers must not change what it returns.
type View struct {
	byTopic cow.Map[string, *Queue]   // by topic and name
	byID    cow.Map[string, *Queue]   // by topic and id
	byName  cow.Map[string, *Queue]   // by name and topic
	created cow.Map[uint64, int]      // the number of queues by Creator.Born
	deleted cow.Map[string, *Deleted] // by topic and name
	ordered cow.Map[uint64, int]      // the number of ordered queues by topicOf
}

// afterAll is above every name, because it is not UTF-8, and above the key of every topic.
const afterAll = "\xff"

func keyOf(numbers ...uint32) string {
	b := make([]byte, 0, 12)
	for _, n := range numbers {
		b = binary.BigEndian.AppendUint32(b, n)
	}
	return string(b)
}

func namePrefix(name string) string { return keyOf(uint32(len(name))) + name }

func (q *Queue) key() string     { return keyOf(q.Stream, q.Topic) + q.Name }
func (q *Queue) idKey() string   { return keyOf(q.Stream, q.Topic, q.ID) }
func (q *Queue) nameKey() string { return namePrefix(q.Name) + keyOf(q.Stream, q.Topic) }

// Get finds a queue by its name.
func (v *View) Get(stream, topic uint32, name string) (*Queue, bool) {
	if v.Len() == 0 { // Consumer groups ask too, and the key is an allocation.
		return nil, false
	}
	return cow.Get(v.byTopic, keyOf(stream, topic)+name)
}

// Has reports whether a topic has a queue of a name.
func (v *View) Has(stream, topic uint32, name string) bool {
	_, ok := v.Get(stream, topic, name)
	return ok
}

func topicOf(stream, topic uint32) uint64 { return uint64(stream)<<32 | uint64(topic) }

// AnyOrdered reports whether any topic has an ordered queue.
func (v *View) AnyOrdered() bool { return cow.Len(v.ordered) > 0 }

// HasOrdered reports whether a topic has an ordered queue. Every send asks, so it does not allocate.
func (v *View) HasOrdered(stream, topic uint32) bool {
	return v.AnyOrdered() && cow.Has(v.ordered, topicOf(stream, topic))
}

// At finds a queue by its id.
func (v *View) At(stream, topic, id uint32) (*Queue, bool) {
	return cow.Get(v.byID, keyOf(stream, topic, id))
}

// All yields the queues by stream, topic and name.
func (v *View) All() iter.Seq[*Queue] { return cow.From(v.byTopic, "") }

// OfTopic yields the queues of a topic by name.
func (v *View) OfTopic(stream, topic uint32) iter.Seq[*Queue] {
	return withPrefix(v.byTopic, keyOf(stream, topic))
}

// Named yields the queues of a name by stream and topic.
func (v *View) Named(name string) iter.Seq[*Queue] { return withPrefix(v.byName, namePrefix(name)) }

func withPrefix(m cow.Map[string, *Queue], prefix string) iter.Seq[*Queue] {
	return cow.Values(m, prefix, prefix+afterAll)
}

// Len returns the number of queues.
func (v *View) Len() int { return cow.Len(v.byTopic) }

// Table is a View with the methods that change and store it. Only the state machine has one.
type Table struct{ View }

// New returns an empty table.
func New() Table {
	return Table{View{cow.NewSized[string]((*Queue).size), cow.New[string, *Queue](), cow.New[string, *Queue](), cow.New[uint64, int](), cow.NewSized[string]((*Deleted).size), cow.New[uint64, int]()}}
}

// Clone copies the table in O(1); see cow.Clone.
func (t *Table) Clone() Table {
	return Table{View{cow.Clone(t.byTopic), cow.Clone(t.byID), cow.Clone(t.byName), cow.Clone(t.created), cow.Clone(t.deleted), cow.Clone(t.ordered)}}
}

// Put adds a queue, or replaces the one of its name.
func (t *Table) Put(q *Queue) {
	if old, ok := cow.Get(t.byTopic, q.key()); ok {
		t.Remove(old)
	}
	cow.Delete(&t.deleted, q.key())
	cow.Set(&t.byTopic, q.key(), q)
	cow.Set(&t.byID, q.idKey(), q)
	cow.Set(&t.byName, q.nameKey(), q)
	t.charge(q, 1)
}

// Remove removes a queue that is in the table.
func (t *Table) Remove(q *Queue) {
	cow.Delete(&t.byTopic, q.key())
	cow.Delete(&t.byID, q.idKey())
	cow.Delete(&t.byName, q.nameKey())
	t.charge(q, -1)
}

func (t *Table) charge(q *Queue, added int) {
	count(&t.created, q.Creator.Born, added)
	if q.Own.Ordered {
		count(&t.ordered, topicOf(q.Stream, q.Topic), added)
	}
}

func count(counts *cow.Map[uint64, int], key uint64, added int) {
	if n, _ := cow.Get(*counts, key); n+added > 0 {
		cow.Set(counts, key, n+added)
	} else {
		cow.Delete(counts, key)
	}
}
