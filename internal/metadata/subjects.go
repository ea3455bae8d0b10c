package metadata

import (
	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/stored"
	"galgo/internal/metadata/subjects"
)

// Registry returns the table of the schema registry.
func (v *View) Registry() *subjects.View { return &v.s.registry.View }

// RegistrySize returns the bytes that the schema registry adds to a snapshot.
func (m *Machine) RegistrySize() int { return m.s.registry.Size() }

// alterSubject reports every refusal as outdated. The proposer has made the same checks on its view, so the state has changed
// since. It then checks again, and so finds the text of the refusal.
func (s *state) alterSubject(c call, change subjects.Change) result {
	u, ok := cow.Get(s.users.records, c.user)
	if !ok || checkSubjectLevel(s.level, change) != nil || s.authorizer().CheckSubjectChange(u.Actor(), change) != nil {
		return outdated()
	}
	switch version, err := s.registry.Apply(change, subjects.Stamp{Op: c.op, Timestamp: c.timestamp, Owner: subjects.Owner(u.Born), Floor: s.firstSchemaFloor()}); {
	case err != nil:
		return outdated()
	case version != nil:
		return result{payload: subjects.AppendResult(nil, version)}
	}
	return result{}
}

// checkSubjectLevel returns a *galgo.Error unless a cluster at a level can store a change of the registry.
func checkSubjectLevel(level schema.Level, change subjects.Change) error {
	if c, ok := change.(*subjects.Configuration); ok && c.To.ValidateNew != 0 {
		return level.Require(schema.LenientSchemas)
	}
	switch r, ok := change.(*subjects.Registration); {
	case ok && r.Apart:
		return level.Require(schema.IDsApart)
	case ok && r.Supersedes:
		return level.Require(schema.Superseding)
	}
	return level.Require(schema.Schemas)
}

func (s *state) decodeRegistry(r *stored.Reader) {
	if s.registry.DecodeSection(r); !s.level.Has(schema.Schemas) {
		r.Fail(stored.ErrCorrupt, "the snapshot has schemas below level %d", schema.Level5)
	}
}
