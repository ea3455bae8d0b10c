package metadata

import (
	"galgo"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/subjects"
)

// addRestoredSchemas leaves no marks: a restore that does not complete keeps its schemas, since clients may have written
// their ids to other topics meanwhile.
func (s *state) addRestoredSchemas(b *subjects.Batch) error {
	if err := s.level.Require(schema.Schemas); err != nil {
		return err
	}
	r := &s.restore.last
	if !r.Whole() {
		s.registry.RaiseFloor(s.firstSchemaFloor(), s.applied)
	}
	switch err := s.registry.AddBatch(b, subjects.Restore{Number: r.Number, Op: s.applied, Whole: r.Whole(), LostIDs: subjects.IDsLost(r.Time, r.Started)}); {
	case subjects.CodeOf(err) == subjects.NotPermitted:
		return galgo.Errorf(galgo.CodeInvalidOptionValue, "cannot restore the schemas: %v; if a client has changed the registry meanwhile, start the restore again", err)
	case err != nil:
		return galgo.Errorf(galgo.CodeInvalidOptionValue, "cannot restore the schemas: %v", err)
	}
	return nil
}

// passLostSchemaIDs skips the ids that a lost history may have given since a time. For a registry that has never been used
// firstSchemaFloor does that later, so that it takes no room in snapshots, and also if the cluster lacks its level.
func (s *state) passLostSchemaIDs(since uint64) {
	if s.registry.ChangedOp() > 0 {
		s.registry.PassLostIDs(subjects.IDsLost(since, s.timestamp), s.applied)
	}
}

// firstSchemaFloor returns the floor that the first change gives the registry, and 0 for any later change.
func (s *state) firstSchemaFloor() uint32 {
	switch r := &s.restore.last; {
	case s.registry.ChangedOp() > 0:
	case s.applied >= counterJump || r.Number > 1: // The state has neither the time of a recovery nor the kind of an earlier restore.
		return subjects.IDsLost(0, s.timestamp)
	case r.Number == 1 && r.Whole():
		return subjects.IDsLost(r.Time, s.timestamp)
	}
	return 0
}
