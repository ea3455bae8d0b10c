package metadata

import (
	"galgo"
	"galgo/internal/api/topicname"
)

// topicACLs and clusterACLs have the ACL that comes closest to each rule.
var (
	topicACLs = []ruleACL{
		{RulePoll, ACLRead}, {RuleSend, ACLWrite}, {RuleCreateTopic, ACLCreate}, {RuleGetTopic, ACLDescribeConfigs},
		{RuleManageTopic, ACLDelete}, {RuleManageTopic, ACLAlter}, {RuleManageTopic, ACLAlterConfigs},
	}
	clusterACLs = []ruleACL{
		{RuleCreateStream, ACLCreate}, {RuleReadUsers, ACLDescribe}, {RuleServerInfo, ACLDescribeConfigs}, {RuleManageUsers, ACLAlter}, {RuleManageUsers, ACLAlterConfigs},
	}
)

type ruleACL struct {
	rule      Rule
	operation ACLOperation
}

// permissionsAsACLs describes the permissions of a user in Kafka's terms, for tools that show who may do what. Permissions
// on ids that are not in use have no name, and are left out.
func permissionsAsACLs(v *View, u *User) (acls []ACL) {
	add := func(on ACL, table []ruleACL, passes func(Rule) bool) {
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
	add(ACL{Resource: ACLOnCluster, Name: ACLCluster}, clusterACLs, globally)
	add(ACL{Resource: ACLOnTopic, Name: Wildcard}, topicACLs, globally)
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
			add(ACL{Resource: ACLOnTopic, Prefixed: true, Name: prefix}, topicACLs, inStream)
		}
		addTopic := func(t *Topic, passes func(Rule) bool) {
			add(ACL{Resource: ACLOnTopic, Name: v.nameOf(t)}, topicACLs, passes)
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
