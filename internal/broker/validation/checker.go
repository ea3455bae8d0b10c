package validation

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"time"

	"galgo/internal/broker/limits"
	"galgo/internal/broker/schemas"
	"galgo/internal/message/batch"
	"galgo/internal/message/compression"
	"galgo/internal/message/payload"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/subjects"
)

// waitMax limits the wait for a turn, during which a batch holds memory that other clients may need.
const waitMax = 5 * time.Second

var errBusy = errors.New("timed out waiting for a turn to validate the records")

// Checker checks the batches of a node. It is safe for concurrent use.
type Checker struct {
	schemas      *schemas.Service
	small, large *turns // A large batch takes long, so small ones do not wait for it.
}

// NewChecker returns a Checker that reports its waits to the limits of its node.
func NewChecker(s *schemas.Service, l *limits.Registry) *Checker {
	return &Checker{s, newTurns(max(runtime.GOMAXPROCS(0)/2, 1), l), newTurns(1, l)}
}

// Check returns no mismatch if the batch of a user passes, and an error if it has not been checked. The view must be the one
// for which the rules were made.
func (c *Checker) Check(ctx context.Context, user uint32, view *subjects.View, r *Rules, b batch.Batch) (found *Mismatch, err error) {
	turns := c.small
	if b.PolledSize() > compression.SmallMax {
		turns = c.large
	}
	if !turns.take(ctx, user) {
		return nil, errBusy
	}
	defer turns.release(user)
	k := check{schemas: c.schemas, view: view, topic: r.Topic, scanner: scanners.Get().(*scanner)}
	defer k.release(b)
	err = k.scan(r, b, func(index int, p *partRules, data, header []byte) bool {
		if found = k.part(p, data, header); found != nil {
			found.Record = index
		}
		return found == nil
	})
	return found, err
}

// check is the state of one call of Check.
type check struct {
	*scanner
	schemas *schemas.Service
	view    *subjects.View
	topic   string
	recent  [4]parsedSchema // the last first; they spare most records the lock of schemas.Service
}

type parsedSchema struct {
	stored *subjects.Schema
	parsed *payload.Schema
}

func mismatchf(format string, args ...any) *Mismatch {
	return &Mismatch{Reason: fmt.Sprintf(format, args...)}
}

func (k *check) part(p *partRules, data, header []byte) *Mismatch {
	ref, rest, ok := cutReference(data, header)
	switch {
	case !ok && header != nil:
		return mismatchf("the header %s has neither a schema id nor a GUID", p.header)
	case !ok:
		return mismatchf("the %s does not begin with a schema id, which topic %q demands; encode it with a schema of %s", p.name, k.topic, k.wanted(p))
	}
	stored := k.resolve(p, ref)
	if stored == nil {
		return k.unregistered(p, ref)
	}
	if p.validation != schema.ValidationFull {
		return nil
	}
	parsed, err := k.parse(stored)
	switch {
	case err != nil:
		return mismatchf("the %s names %v, which cannot be used: %v", p.name, ref, err)
	case header != nil:
		err = parsed.ValidateApart(rest, data, &k.joined)
	default:
		err = parsed.Validate(rest)
	}
	if err != nil {
		return mismatchf("the %s does not fit %v: %v", p.name, ref, err)
	}
	return nil
}

func (k *check) parse(stored *subjects.Schema) (*payload.Schema, error) {
	for _, s := range k.recent {
		if s.stored == stored {
			return s.parsed, nil
		}
	}
	parsed, err := k.schemas.Parse(k.view, stored)
	if err == nil {
		copy(k.recent[1:], k.recent[:])
		k.recent[0] = parsedSchema{stored, parsed}
	}
	return parsed, err
}

// resolve returns nil unless the schema belongs to the subject of the part. A softly deleted version counts, because
// consumers can still read its schema.
func (k *check) resolve(p *partRules, ref reference) *subjects.Schema {
	if s, ok := p.accepted.Load(ref); ok {
		return s.(*subjects.Schema)
	}
	for _, s := range ref.candidates(k.view, k.fixedSubject(p)) {
		if slices.ContainsFunc(k.subjectsFor(p, s), func(name string) bool { return k.view.VersionWith(s, name, subjects.WithDeleted) != nil }) {
			p.accepted.Store(ref, s)
			p.newest.Store(max(p.newest.Load(), ref.id))
			return s
		}
	}
	return nil
}

// fixedSubject is empty if the subject depends on the schema.
func (k *check) fixedSubject(p *partRules) string {
	if p.strategy != schema.TopicNameStrategy {
		return ""
	}
	return k.topic + "-" + p.name
}

// subjectsFor returns the subjects under which a serializer would register a schema.
func (k *check) subjectsFor(p *partRules, s *subjects.Schema) []string {
	if subject := k.fixedSubject(p); subject != "" {
		return []string{subject}
	}
	parsed, err := k.parse(s)
	if err != nil {
		return nil
	}
	names := parsed.RecordNames()
	if p.strategy == schema.TopicRecordNameStrategy {
		for i := range names {
			names[i] = k.topic + "-" + names[i]
		}
	}
	return names
}

// wanted describes the subject. It tells nothing of the schema that a record names, which the user may have no right to read.
func (k *check) wanted(p *partRules) string {
	if subject := k.fixedSubject(p); subject != "" {
		return fmt.Sprintf("subject %q", subject)
	}
	return "the subject that " + p.strategy + " gives it"
}

func (k *check) unregistered(p *partRules, ref reference) *Mismatch {
	m := mismatchf("the %s names %v, which is not a version of %s; register it there", p.name, ref, k.wanted(p))
	if subject := k.fixedSubject(p); subject != "" {
		if _, err := k.view.Subject(subjects.Name{Subject: subject}, subjects.WithDeleted); err != nil {
			m.Reason += " (the subject does not exist yet)"
		}
	}
	m.Unregistered = true
	return m
}
