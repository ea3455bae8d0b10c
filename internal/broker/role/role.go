// Package role defines the roles. A role is a named set of Kafka's ACLs, and nothing else is stored. So the package turns a
// grant into ACLs, and reads the roles of a user back from its ACLs. It decides no request.
package role

import (
	"fmt"
	"slices"
	"strings"

	"galgo/internal/metadata/policy"
)

type operations = []policy.ACLOperation

// Role is a row of All.
type Role struct {
	Name, Description string
	// NeedsTopic means that a grant must name its topics. Otherwise they default to all.
	NeedsTopic bool
	// NeedsGroup means that the role is of no use without a group, which for a worker is the name of its queue.
	NeedsGroup bool

	// named has the operations on the resources that a grant names.
	named map[policy.ACLResource]operations
	// implied comes with any topic, and withAllTopics only with all of them.
	implied, withAllTopics []policy.ACL
}

const (
	read, write, create       = policy.ACLRead, policy.ACLWrite, policy.ACLCreate
	describe, describeConfigs = policy.ACLDescribe, policy.ACLDescribeConfigs

	topic, group, transactionalID = policy.ACLOnTopic, policy.ACLOnGroup, policy.ACLOnTransactionalID
)

// All lists the roles in the order in which they are shown. No two have the same operations on a topic, or Held could not
// tell them apart. That is why some have Describe, although Read implies it.
var All = []Role{
	{
		Name: "producer", Description: "create the topic, send to it, and register its schemas", NeedsTopic: true,
		named: map[policy.ACLResource]operations{topic: {write, create, describeConfigs}, transactionalID: {write}},
	},
	{
		Name: "consumer", Description: "read the topic, and join and move the named groups", NeedsTopic: true,
		named: map[policy.ACLResource]operations{topic: {read, describeConfigs}, group: {read}},
	},
	{
		Name: "worker", Description: "read the topic, and receive and finish the jobs of the named queues", NeedsTopic: true, NeedsGroup: true,
		named: map[policy.ACLResource]operations{topic: {read, describe}, group: {read, describeConfigs}},
	},
	{
		Name: "viewer", Description: "see all that a monitor sees, read messages and jobs, and change nothing",
		named:   map[policy.ACLResource]operations{topic: {read, describe, describeConfigs}},
		implied: seeCluster, withAllTopics: on(policy.ACLOnCluster, read), // The audit log names every topic.
	},
	{
		Name: "monitor", Description: "see the cluster, its users and metrics, and sizes and lags, but no message",
		named:   map[policy.ACLResource]operations{topic: {describe, describeConfigs}},
		implied: seeCluster,
	},
	{
		Name: "admin", Description: "do everything with the topic and the named groups; on all topics, with the cluster too",
		named: map[policy.ACLResource]operations{topic: {policy.ACLAll}, group: {policy.ACLAll}, transactionalID: {policy.ACLAll}},
		withAllTopics: slices.Concat(on(policy.ACLOnCluster, policy.ACLAll), on(group, policy.ACLAll), on(transactionalID, policy.ACLAll),
			on(policy.ACLOnSubject, policy.ACLAll)),
	},
}

var seeCluster = slices.Concat(on(policy.ACLOnCluster, describe, describeConfigs), on(group, describe, describeConfigs), on(transactionalID, describe))

// on returns the ACLs that allow operations on all resources of a kind.
func on(resource policy.ACLResource, allowed ...policy.ACLOperation) []policy.ACL {
	pattern := policy.ACL{Resource: resource, Name: policy.Wildcard}
	if resource == policy.ACLOnCluster {
		pattern.Name = policy.ACLCluster
	}
	return allowing(pattern, allowed)
}

func allowing(pattern policy.ACL, allowed operations) (acls []policy.ACL) {
	for _, pattern.Operation = range allowed {
		acls = append(acls, pattern)
	}
	return acls
}

// Find returns the role with a name, in any case.
func Find(name string) (*Role, error) {
	var names []string
	for i := range All {
		if strings.EqualFold(All[i].Name, name) {
			return &All[i], nil
		}
		names = append(names, All[i].Name)
	}
	return nil, fmt.Errorf("%.100q is no role; want one of %s", name, strings.Join(names, ", "))
}

// Takes reports whether a grant of the role can name resources of a kind.
func (r *Role) Takes(resource policy.ACLResource) bool { return r.named[resource] != nil }

// allOn returns the role's ACLs on one pattern, and those that come with them.
func (r *Role) allOn(pattern policy.ACL) []policy.ACL {
	return append(allowing(pattern, r.named[pattern.Resource]), r.impliedBy(pattern)...)
}

// impliedBy returns the ACLs that come with the role on one pattern.
func (r *Role) impliedBy(pattern policy.ACL) []policy.ACL {
	switch {
	case pattern.Resource != topic:
		return nil
	case pattern.IsForAllNames():
		return slices.Concat(r.implied, r.withAllTopics)
	}
	return r.implied
}

// includes reports whether r has every ACL that other has on a kind of resource.
func (r *Role) includes(other *Role, resource policy.ACLResource) bool {
	return !slices.ContainsFunc(other.named[resource], func(op policy.ACLOperation) bool { return !slices.Contains(r.named[resource], op) })
}
