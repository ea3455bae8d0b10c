package mirrors

import (
	"iter"
	"math"
	"slices"

	"galgo"
	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/stored"
)

const (
	// QueueBytesMax bounds the copied queues of all mirrors, because each snapshot of the metadata has them.
	QueueBytesMax   = 64 << 20
	LimitQueueBytes = "mirrored_queue_bytes"
	// QueueStateMax bounds Queue.State. Below level 7, none that is proposed has more than 1 MiB.
	QueueStateMax = 16 << 20
	// QueueConfigsMax bounds Queue.Configs, and a definition.
	QueueConfigsMax = 4 << 10
)

// Queue is a queue or a share group of the source in one partition. It becomes a queue here when its topic is closed (M10).
// Its definition and its state are opaque to this table.
type Queue struct {
	Group      uint64 // of the partition
	Name       string
	Definition string              // an encoded queues.Definition of that name; empty to remove the entry
	Configs    schema.TopicConfigs // Kafka's, of the group with that name
	State      string              // an encoded queue.Snapshot
}

// PutQueues adds, replaces and removes copied queues, if the mirror still has the Version. It skips partitions as PutStops does.
type PutQueues struct {
	Version uint64
	Queues  []Queue
}

func (PutQueues) kind() uint8 { return 15 }

func (c PutQueues) append(b []byte) []byte {
	return stored.AppendList(le.AppendUint64(b, c.Version), c.Queues, appendQueue)
}

// Size returns the bytes that the entry takes in a snapshot or an op.
func (q *Queue) Size() int {
	return 8 + 1 + len(q.Name) + 12 + len(q.Definition) + len(q.Configs) + len(q.State)
}

func (q *Queue) key() string { return keyOf(q.Group, q.Name) }

func appendQueue(b []byte, q Queue) []byte {
	return appendTexts(stored.AppendName(le.AppendUint64(b, q.Group), q.Name), q.Definition, string(q.Configs), q.State)
}

func readQueue(r *stored.Reader) Queue {
	return Queue{r.Uint64(), r.Name(1, galgo.NameMax), readText(r, QueueConfigsMax), schema.TopicConfigs(readText(r, QueueConfigsMax)), readText(r, QueueStateMax)}
}

// QueuesOf yields the copied queues of a partition by name.
func (v *View) QueuesOf(group uint64) iter.Seq[*Queue] {
	return cow.Values(v.queues, keyOf(group, ""), keyOf(group+1, ""))
}

// QueueBytes returns the sum of Queue.Size.
func (v *View) QueueBytes() int { return v.queues.Bytes }

// PutQueue adds, replaces or removes an entry.
func (t *Table) PutQueue(q Queue) {
	if q.Definition == "" {
		cow.Delete(&t.queues, q.key())
	} else {
		cow.Set(&t.queues, q.key(), &q)
	}
}

// RemoveQueues removes the entries of a partition.
func (t *Table) RemoveQueues(group uint64) {
	for _, q := range slices.Collect(t.QueuesOf(group)) {
		cow.Delete(&t.queues, q.key())
	}
}

// AppendQueues appends what DecodeQueues reads.
func (t *Table) AppendQueues(b []byte) []byte {
	return stored.AppendList(b, slices.Collect(cow.From(t.queues, "")), func(b []byte, q *Queue) []byte { return appendQueue(b, *q) })
}

// DecodeQueues reads a section of its own.
//
//	size  field
//	   4  count; each, ascending by group and name:
//	   8    group
//	 1+n    name
//	 4+n    definition
//	 4+n    configs
//	 4+n    state
func (t *Table) DecodeQueues(r *stored.Reader, isMirrored func(group uint64) bool) {
	before := ""
	for range r.Count(math.MaxUint32, 1) {
		q := readQueue(r)
		if q.key() <= before || q.Definition == "" || !isMirrored(q.Group) {
			r.Fail(stored.ErrCorrupt, "the copied queue %q of group %d is out of order, or in no mirrored topic", q.Name, q.Group)
			return
		}
		before = q.key()
		t.PutQueue(q)
	}
}
