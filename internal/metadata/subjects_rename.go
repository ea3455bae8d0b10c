package metadata

import (
	"galgo"
	"galgo/internal/api/topicname"
	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/subjects"
)

// subjectCopies returns what a topic needs under new names, so that its records are still checked, encoded and decoded.
// Below level 5 the registry is empty.
func (s *state) subjectCopies(t *Topic, stream, name string) []subjects.Copy {
	if s.registry.ChangedOp() == 0 {
		return nil
	}
	from, to := s.authorizer().nameOf(t), topicname.Of(stream, name, topicname.NewID(t.CreatedAt, t.Stream, t.ID))
	if from == to {
		return nil
	}
	return s.registry.CopiesFor(from, to)
}

// copySubjects must be the last step of a rename that can fail. It returns refusal if the registry does not allow the copies.
func (s *state) copySubjects(c call, copies []subjects.Copy, refusal galgo.Code) galgo.Code {
	if len(copies) == 0 {
		return galgo.CodeOK
	}
	u, ok := cow.Get(s.users.records, c.user)
	if !ok || !s.authorizer().mayCopySubjects(c.user, copies) {
		return galgo.CodeUnauthorized
	}
	if !s.registry.CopySubjects(copies, subjects.Stamp{Op: c.op, Owner: subjects.Owner(u.Born)}) {
		return refusal
	}
	return galgo.CodeOK
}

// mayCopySubjects keeps a rename from escaping a denial, as mayRenameTopic does for those on the topic.
func (a authorizer) mayCopySubjects(user uint32, copies []subjects.Copy) bool {
	denials, may := a.denialsToKeep(user), true
	for _, c := range copies {
		for _, names := range [][2]string{{c.From.String(), c.To.String()}, {c.From.Subject, c.To.Subject}} {
			denials.Each(policy.ACLOnSubject, names[0], func(acl policy.ACL) { may = may && acl.Matches(names[1]) })
			may = may && !a.denies(user, policy.ACLWrite.On(policy.ACLOnSubject, names[1]))
		}
	}
	return may
}
