package metadata

import (
	"slices"
	"strings"

	"galgo/internal/api/topicname"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/subjects"
)

// subjectRules are the rules on a topic of which one allows an operation on the subjects of that topic. They let serializers
// work with the rights that their producers and consumers have anyway.
var subjectRules = map[policy.ACLOperation][]Rule{
	policy.ACLRead:         {RulePoll, RuleSend, RuleDescribeConfigs},
	policy.ACLWrite:        {RuleSend},
	policy.ACLDelete:       {RuleDeleteTopic},
	policy.ACLAlterConfigs: {RuleConfigureTopic},
}

// MayUseSubject reports whether a user may Read, Write, Delete or AlterConfigs a subject. Unless an ACL on the subject decides,
// the rights on its topic do. For a subject of no topic, and for changes outside the default context, they must hold on all topics.
func (a authorizer) MayUseSubject(who schema.Actor, op policy.ACLOperation, n subjects.Name) bool {
	return a.s.users.exists(who) && !a.DeniesSubject(who, op, n) && a.grantsSubject(who, op, n)
}

func (a authorizer) grantsSubject(who schema.Actor, op policy.ACLOperation, n subjects.Name) bool {
	allowed, _ := a.match(who.User, policy.ACLOnSubject, n.String())
	if allowed&(1<<op) != 0 || op == policy.ACLRead && allowed&(1<<policy.ACLWrite) != 0 { // A serializer reads what it registers.
		return true
	}
	if original, ok := strings.CutSuffix(n.Subject, subjects.StandInSuffix); ok && op == policy.ACLRead {
		return a.grantsSubject(who, op, subjects.Name{Context: n.Context, Subject: original})
	}
	topic, hasTopic := n.Topic()
	for _, rule := range subjectRules[op] {
		everywhere := a.passes(who.User, rule, policy.Wildcard, a.AllowsEverywhere(who, rule))
		if !hasTopic && everywhere || hasTopic && a.allowsByName(who, rule, topic) && (everywhere || n.Context == "" || op == policy.ACLRead) {
			return true
		}
	}
	return false
}

// DeniesSubject reports whether an ACL denies an operation on a subject, or on one of which a restore may have made it a copy.
func (a authorizer) DeniesSubject(who schema.Actor, op policy.ACLOperation, n subjects.Name) bool {
	names := deniableNames(n)
	return slices.ContainsFunc(names, func(name string) bool { return a.denies(who.User, op.On(policy.ACLOnSubject, name)) })
}

// deniableNames returns the name of a subject with and without its context, and so for each subjects.StandInSuffix less.
func deniableNames(n subjects.Name) (names []string) {
	full := n.String()
	context := len(full) - len(n.Subject)
	for more := true; more; full, more = strings.CutSuffix(full, subjects.StandInSuffix) {
		names = append(names, full, full[context:])
	}
	return slices.Compact(names)
}

// CheckSubject is MayUseSubject with a *subjects.Error that says what the user lacks.
func (a authorizer) CheckSubject(who schema.Actor, op policy.ACLOperation, n subjects.Name) error {
	if a.MayUseSubject(who, op, n) {
		return nil
	}
	if a.DeniesSubject(who, op, n) {
		return subjects.Errorf(subjects.Forbidden, "an ACL denies the user %v on %s; see galgo acl list", op, n.Describe())
	}
	right, on := "manage", "all topics"
	switch op {
	case policy.ACLRead:
		right = "read or send to"
	case policy.ACLWrite:
		right = "send to"
	}
	if _, hasTopic := n.Topic(); hasTopic && (n.Context == "" || op == policy.ACLRead) {
		on = "its topic"
	}
	return subjects.Errorf(subjects.Forbidden, "the user needs the ACL %v on %s, or the right to %s %s; see galgo acl --help", op, n.Describe(), right, on)
}

// CheckSubjectChange returns a *subjects.Error if a user may not make a change. An import chooses ids, which all subjects of a
// context share, so like the settings of a context it is for administrators.
func (a authorizer) CheckSubjectChange(who schema.Actor, change subjects.Change) error {
	var op policy.ACLOperation
	var name subjects.Name
	var shared bool
	switch c := change.(type) {
	case *subjects.Registration:
		op, name, shared = policy.ACLWrite, c.Name, c.ID != 0
	case *subjects.Reservation:
		shared = true
	case *subjects.Deletion:
		op, name = policy.ACLDelete, c.Name
	case *subjects.Configuration:
		op, name, shared = policy.ACLAlterConfigs, c.Name, c.Name.Subject == "" || c.To.Mode == subjects.Import && c.From.Mode != subjects.Import
	}
	switch {
	case shared && !a.Allows(who, RuleManageServer, 0, 0):
		return subjects.Errorf(subjects.Forbidden, "imports, and the settings of a whole context, need the permission manage_servers")
	case name.Subject == "" && shared:
		return nil
	}
	err := a.CheckSubject(who, op, name)
	if d, deletes := change.(*subjects.Deletion); deletes && err == nil {
		return a.s.checkSchemaProtection(d)
	}
	return err
}

// reachesSubjectsOf reports whether an ACL on subjects may match one of a topic, in any context. An empty topic means any
// that the stream could have.
func reachesSubjectsOf(acl policy.ACL, stream, topic string) bool {
	n, name := subjects.ParseName(acl.Name), topicname.Join(stream, topic)
	own, _ := n.Topic()
	if acl.Name = n.Subject; topic == "" {
		return acl.ReachesInto(stream)
	}
	return own == name || acl.Matches(name+"-")
}
