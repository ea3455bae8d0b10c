// Package schemas is the schema registry, for every protocol. The replicated table is package metadata/subjects. This package
// adds what must stay outside the state machine: it parses schemas, checks their compatibility, and decides who may read them.
package schemas

import (
	"crypto/sha256"
	"sync"
	"sync/atomic"

	"galgo/internal/broker/limits"
	"galgo/internal/message/payload"
	"galgo/internal/metadata/subjects"
)

// cacheMax limits the memory of parsed schemas, by their own estimates.
const cacheMax = 64 << 20

// Service has what the requests of a node share. It is safe for concurrent use.
type Service struct {
	limits *limits.Registry
	// turns lets each user parse and compare on one CPU at a time, so that large schemas delay only their own user.
	turns *limits.PerUser
	// lastChecked is the bytes of the last transitive check, which grow with each version of its subject.
	lastChecked atomic.Uint64
	spellings   spellings

	mu     sync.Mutex
	parsed map[subjects.Hash]outcome // A sum covers the references too, so no entry is ever stale.
	size   int
}

// outcome is a parsed schema, or why an imported one cannot be parsed. Finding that out costs as much.
type outcome struct {
	schema *payload.Schema
	err    error
}

func (o outcome) size() int {
	const ofError = 1 << 10
	if o.err != nil {
		return ofError
	}
	return o.schema.Size()
}

// New returns a Service that reports refusals to the limits of its node.
func New(l *limits.Registry) *Service {
	s := &Service{limits: l, turns: limits.NewPerUser(1), parsed: map[subjects.Hash]outcome{}}
	l.Watch(func() []limits.Limit {
		return []limits.Limit{{Name: limitCheckedBytes, Used: s.lastChecked.Load(), Max: checkedBytesMax}}
	})
	return s
}

// Parse returns a stored schema with its references resolved. It checks no permission.
func (s *Service) Parse(view *subjects.View, schema *subjects.Schema) (*payload.Schema, error) {
	s.mu.Lock()
	o, isKnown := s.parsed[schema.Sum]
	s.mu.Unlock()
	if !isKnown {
		o.schema, o.err = parse(view, schema)
		s.remember(schema.Sum, o)
	}
	return o.schema, o.err
}

func (s *Service) remember(sum subjects.Hash, parsed outcome) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, isKnown := s.parsed[sum]; isKnown {
		return
	}
	s.size += parsed.size()
	for other, evicted := range s.parsed { // in random order
		if s.size <= cacheMax {
			break
		}
		s.size -= evicted.size()
		delete(s.parsed, other)
	}
	s.parsed[sum] = parsed
}

func parse(view *subjects.View, schema *subjects.Schema) (*payload.Schema, error) {
	sources, err := Sources(view, schema)
	if err != nil {
		return nil, err
	}
	parsed, err := payload.Parse(payload.FormatOf(schema.Type.String()), sources)
	return parsed, invalid(schema.Type, err)
}

func invalid(t subjects.Type, err error) error {
	if err == nil {
		return nil
	}
	return subjects.Errorf(subjects.InvalidSchema, "invalid %v schema: %v", t, err)
}

// Sources returns the texts that a schema needs, each after those that it refers to, and its own last. If two references have
// one name, the first counts. The schema need not be stored, but what it refers to must be.
func Sources(view *subjects.View, schema *subjects.Schema) (sources []payload.Source, _ error) {
	named, size := map[string]bool{}, 0
	var add func(name string, s *subjects.Schema)
	add = func(name string, s *subjects.Schema) {
		for _, r := range s.References {
			if !named[r.Name] && len(named) <= subjects.ReferencesMax {
				named[r.Name] = true
				add(r.Name, view.SchemaOf(view.Target(s, r)))
			}
		}
		sources, size = append(sources, payload.Source{Name: name, Text: s.Text}), size+len(s.Text)
	}
	if add("", schema); len(named) > subjects.ReferencesMax || size > subjects.TextMax {
		return nil, subjects.Errorf(subjects.TooLarge, "with all that it refers to, the schema exceeds the limit of %d references or that of %d MiB", subjects.ReferencesMax, subjects.TextMax>>20)
	}
	return sources, nil
}

// sumOf computes subjects.Schema.Sum. Sums are stored, so it must never change.
func sumOf(view *subjects.View, s *subjects.Schema) subjects.Hash {
	b := subjects.AppendDefinition(nil, &s.Definition)
	for _, r := range s.References {
		b = append(b, view.SchemaOf(view.Target(s, r)).Sum[:]...)
	}
	sum := sha256.Sum256(b)
	return subjects.Hash(sum[:])
}
