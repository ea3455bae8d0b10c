package metadata

import (
	"slices"

	"galgo"
	"galgo/internal/api/topicname"
	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/subjects"
)

// newNames has the new full names of renamed topics, by their old ones.
type newNames map[string]string

// add does nothing while the registry is empty, as it is below level 5.
func (n newNames) add(s *state, t *Topic, stream, name string) {
	if s.registry.ChangedOp() == 0 {
		return
	}
	if from, to := s.authorizer().nameOf(t), topicname.Of(stream, name, topicname.NewID(t.CreatedAt, t.Stream, t.ID)); from != to {
		n[from] = to
	}
}

// copySubjects lets the records of renamed topics be checked, encoded and decoded as before. It must be the last step of a
// rename that can fail. It returns refusal if the registry or the size of the state does not allow the copies.
func (s *state) copySubjects(c call, renamed newNames, refusal galgo.Code) galgo.Code {
	if len(renamed) == 0 {
		return galgo.CodeOK
	}
	copies, ok := s.registry.CopiesFor(renamed)
	if !ok {
		return refusal
	}
	if len(copies) == 0 {
		return galgo.CodeOK
	}
	u, ok := cow.Get(s.users.records, c.user)
	if !ok || !s.authorizer().mayCopySubjects(c.user, copies) {
		return galgo.CodeUnauthorized
	}
	before := s.registry.Clone()
	if !s.registry.CopySubjects(copies, subjects.Stamp{Op: c.op, Owner: subjects.Owner(u.Born)}) {
		return refusal
	}
	if s.IsFull() && s.registry.Size() > before.Size() { // That leaves growthMax for the rest of the op.
		s.registry = before
		return refusal
	}
	return galgo.CodeOK
}

// mayCopySubjects keeps a rename from escaping a denial, as mayRenameTopic does for those on the topic.
func (a authorizer) mayCopySubjects(user uint32, copies []subjects.Copy) bool {
	denials, may := a.denialsToKeep(user), true
	for _, c := range copies {
		names, configures := deniableNames(c.To), a.s.registry.ChangesSettings(c)
		for _, from := range deniableNames(c.From) {
			denials.Each(policy.ACLOnSubject, from, func(acl policy.ACL) { may = may && slices.ContainsFunc(names, acl.Matches) })
		}
		for _, to := range names {
			if a.denies(user, policy.ACLWrite.On(policy.ACLOnSubject, to)) || configures && a.denies(user, policy.ACLAlterConfigs.On(policy.ACLOnSubject, to)) {
				return false
			}
		}
	}
	return may
}
