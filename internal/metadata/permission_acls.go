package metadata

import (
	"galgo"
	"galgo/internal/api/topicname"
	"galgo/internal/metadata/policy"
)

// topicACLs and clusterACLs have the ACL that comes closest to each rule.
var (
	topicACLs = []ruleACL{
		{RulePoll, policy.ACLRead}, {RuleSend, policy.ACLWrite}, {RuleCreateTopic, policy.ACLCreate}, {RuleGetTopic, policy.ACLDescribeConfigs},
		{RuleManageTopic, policy.ACLDelete}, {RuleManageTopic, policy.ACLAlter}, {RuleManageTopic, policy.ACLAlterConfigs},
	}
	clusterACLs = []ruleACL{
		{RuleCreateStream, policy.ACLCreate}, {RuleReadUsers, policy.ACLDescribe}, {RuleServerInfo, policy.ACLDescribeConfigs}, {RuleManageUsers, policy.ACLAlter}, {RuleManageUsers, policy.ACLAlterConfigs},
	}
)

type ruleACL struct {
	rule      Rule
	operation policy.ACLOperation
}

// permissionsAsACLs describes the permissions of a user in Kafka's terms, for tools that show who may do what. Permissions
// on ids that are not in use have no name, and are left out.
func (v *View) permissionsAsACLs(u *User) (acls []policy.ACL) {
	add := func(on policy.ACL, table []ruleACL, passes func(Rule) bool) {
		for _, row := range table {
			if on.Operation = row.operation; passes(row.rule) {
				acls = append(acls, on)
			}
		}
	}
	if u.Permissions == nil {
		return nil
	}
	globally := func(rule Rule) bool { return permitsGlobally(&u.Permissions.Global, rule) }
	add(policy.ACL{Resource: policy.ACLOnCluster, Name: policy.ACLCluster}, clusterACLs, globally)
	add(policy.ACL{Resource: policy.ACLOnTopic, Name: policy.Wildcard}, topicACLs, globally)
	for _, in := range u.Permissions.Streams {
		stream, exists := v.Stream(galgo.NumericID(in.StreamID))
		if !exists {
			continue
		}
		// A prefix covers a stream only if the full names of its topics begin with its name.
		prefix := stream.Name + "."
		inStream := func(rule Rule) bool { return permitsInStream(&in, rule) }
		hasPrefix := topicname.Join(stream.Name, "x") == prefix+"x"
		if hasPrefix {
			add(policy.ACL{Resource: policy.ACLOnTopic, Prefixed: true, Name: prefix}, topicACLs, inStream)
		}
		addTopic := func(t *Topic, passes func(Rule) bool) {
			add(policy.ACL{Resource: policy.ACLOnTopic, Name: v.nameOf(t)}, topicACLs, passes)
		}
		if !hasPrefix && (inStream(RulePoll) || inStream(RuleSend)) { // Every permission on a stream includes one of the two.
			for t := range v.Topics(stream) {
				addTopic(t, inStream)
			}
		}
		for _, on := range in.Topics {
			if t, ok := v.s.catalog.topicIn(in.StreamID, galgo.NumericID(on.TopicID)); ok {
				addTopic(t, func(rule Rule) bool { return permitsInTopic(on, rule) })
			}
		}
	}
	return acls
}
