// Package validation decides whether records have the schemas that their topic demands.
//
// A batch is first compared with the ids that its topic has accepted before, which takes no lock and allocates nothing.
// Only if that does not settle it does it wait for a turn on a CPU, in which ids are looked up and values are read.
package validation

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"galgo/internal/message/batch"
	"galgo/internal/message/payload"
	"galgo/internal/message/record"
	"galgo/internal/metadata/schema"
)

// Rules are the demands of a topic, with the schemas that it has accepted. They hold for one state of the registry,
// and are safe for concurrent use.
type Rules struct {
	Topic      string // as Kafka's clients, and so their serializers, name it
	key, value partRules
	warnedAt   atomic.Int64 // Unix seconds
}

type partRules struct {
	name, header string
	validation   schema.Validation
	strategy     string

	accepted sync.Map      // reference -> *subjects.Schema; the registry bounds its size
	newest   atomic.Uint32 // the highest accepted id, which most records have
}

// NewRules returns nil if the topic demands nothing.
func NewRules(topic string, configs schema.TopicConfigs) *Rules {
	r := &Rules{Topic: topic}
	for i, p := range []*partRules{&r.key, &r.value} {
		part := &schema.RecordParts[i]
		p.name, p.header, p.validation, p.strategy = part.Name, payload.RefHeader(p == &r.key), part.Validation(configs), part.Strategy(configs)
	}
	if r.key.validation == schema.ValidationOff && r.value.validation == schema.ValidationOff {
		return nil
	}
	return r
}

// Knows reports whether a record passes by ids that were accepted before. If not, it takes Checker.Check to decide.
func (r *Rules) Knows(e record.Encoded) bool {
	return (r.key.skips(e.Key) || r.key.knows(e.Key, e.LastHeader(r.key.header))) &&
		(r.value.skips(e.Value) || r.value.knows(e.Value, e.LastHeader(r.value.header)))
}

// KnowsAll is Knows for a batch. It is false for a compressed one.
func (r *Rules) KnowsAll(b batch.Batch) bool {
	if b.IsCompressed() {
		return false
	}
	s := scanners.Get().(*scanner)
	defer s.release(b)
	return s.frames(r, b.Frames(), func(_ int, p *partRules, data, header []byte) bool { return p.knows(data, header) })
}

// skips is true for a tombstone and for an absent key.
func (p *partRules) skips(data []byte) bool {
	return data == nil || p.validation == schema.ValidationOff
}

func (p *partRules) knows(data, header []byte) bool {
	ref, _, ok := cutReference(data, header)
	if !ok || p.validation == schema.ValidationFull {
		return false
	}
	if ref.id != 0 && ref.id == p.newest.Load() {
		return true
	}
	_, ok = p.accepted.Load(ref)
	return ok
}

// IsWarningDue is true every ten seconds at most, so that the refusals of one topic do not crowd other warnings out of the log.
func (r *Rules) IsWarningDue(now time.Time) bool {
	last := r.warnedAt.Load()
	return now.Unix()/10 != last/10 && r.warnedAt.CompareAndSwap(last, now.Unix())
}

// Mismatch is the first record of a batch that its topic refuses.
type Mismatch struct {
	Record int // from 0
	Reason string
	// Unregistered means that a newer view of the registry might accept the record.
	Unregistered bool
}

func (m *Mismatch) Error() string {
	return fmt.Sprintf("record %d of the batch: %s", m.Record, m.Reason)
}
