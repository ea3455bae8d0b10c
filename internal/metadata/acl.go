package metadata

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"
)

// ACL is an allow binding of Kafka, without its principal. Unlike a permission it refers to names, so it may precede its topic.
type ACL struct {
	Resource  ACLResource
	Prefixed  bool
	Name      string // Wildcard unless Prefixed: every resource
	Operation ACLOperation
}

// Wildcard is the name of every resource in an ACL, and of every user in a Principal.
const Wildcard = "*"

// ACLCluster is the name of the only resource of the kind ACLOnCluster.
const ACLCluster = "kafka-cluster"

// ACLResource and ACLOperation have Kafka's numbers, which are stored.
type (
	ACLResource  uint8
	ACLOperation uint8
)

const (
	ACLOnTopic ACLResource = 2 + iota
	ACLOnGroup
	ACLOnCluster
	ACLOnTransactionalID
)

const (
	ACLAll ACLOperation = 2 + iota
	ACLRead
	ACLWrite
	ACLCreate
	ACLDelete
	ACLAlter
	ACLDescribe
	_ // ClusterAction, for Kafka's own brokers
	ACLDescribeConfigs
	ACLAlterConfigs
	ACLIdempotentWrite
)

// aclOperations is a set with a bit for each ACLOperation.
type aclOperations uint16

var (
	aclResourceNames  = map[ACLResource]string{ACLOnTopic: "topic", ACLOnGroup: "group", ACLOnCluster: "cluster", ACLOnTransactionalID: "transactional id"}
	aclOperationNames = map[ACLOperation]string{
		ACLAll: "All", ACLRead: "Read", ACLWrite: "Write", ACLCreate: "Create", ACLDelete: "Delete", ACLAlter: "Alter", ACLDescribe: "Describe",
		ACLDescribeConfigs: "DescribeConfigs", ACLAlterConfigs: "AlterConfigs", ACLIdempotentWrite: "IdempotentWrite",
	}
)

func (r ACLResource) String() string {
	return cmp.Or(aclResourceNames[r], fmt.Sprint("type ", uint8(r)))
}
func (o ACLOperation) String() string {
	return cmp.Or(aclOperationNames[o], fmt.Sprint("operation ", uint8(o)))
}

// implied returns the operations that an ACL with this one allows, by Kafka's rules.
func (o ACLOperation) implied() aclOperations {
	switch o {
	case ACLAll:
		return ^aclOperations(0)
	case ACLRead, ACLWrite, ACLDelete, ACLAlter:
		return 1<<o | 1<<ACLDescribe
	case ACLAlterConfigs:
		return 1<<o | 1<<ACLDescribeConfigs
	}
	return 1 << o
}

func (a ACL) String() string {
	if a.Prefixed {
		return fmt.Sprintf("%v on %v prefix %q", a.Operation, a.Resource, a.Name)
	}
	return fmt.Sprintf("%v on %v %q", a.Operation, a.Resource, a.Name)
}

// Check says why an ACL cannot be stored.
func (a ACL) Check() error {
	switch {
	case aclResourceNames[a.Resource] == "":
		return fmt.Errorf("resources of %v are not supported; want a topic, a group, the cluster or a transactional id", a.Resource)
	case aclOperationNames[a.Operation] == "":
		return fmt.Errorf("%v is not supported: galgo has no request that it would allow", a.Operation)
	case len(a.Name) < 1 || len(a.Name) > NameMax || !utf8.ValidString(a.Name):
		return fmt.Errorf("the name of the %v has %d bytes, want 1 to %d of UTF-8", a.Resource, len(a.Name), NameMax)
	case a.Resource == ACLOnCluster && a.Name != ACLCluster:
		return fmt.Errorf("the name of the cluster is %q, want %s", a.Name, ACLCluster)
	}
	return nil
}

// Matches reports whether the ACL applies to a resource of its kind.
func (a ACL) Matches(name string) bool {
	if a.Prefixed {
		return strings.HasPrefix(name, a.Name)
	}
	return a.Name == name || a.Name == Wildcard
}

// reserves reports whether the ACL gives its user some groups or transactional ids. One for all names reserves none, because
// it would stop the new programs of all other users.
func (a ACL) reserves() bool {
	uses := a.Resource == ACLOnGroup && a.Operation.implied()&(1<<ACLRead) != 0 || a.Resource == ACLOnTransactionalID && a.Operation.implied()&(1<<ACLWrite) != 0
	return uses && (a.Prefixed || a.Name != Wildcard)
}

// CompareACLs is the order in which ACLs are stored.
func CompareACLs(a, b ACL) int {
	switch {
	case a.Resource != b.Resource:
		return cmp.Compare(a.Resource, b.Resource)
	case a.Prefixed != b.Prefixed && b.Prefixed:
		return -1
	case a.Prefixed != b.Prefixed:
		return 1
	}
	return cmp.Or(strings.Compare(a.Name, b.Name), cmp.Compare(a.Operation, b.Operation))
}

// aclList is sorted by CompareACLs. It is searched for each batch, and for each topic of a listing, so no lookup scans it.
type aclList []ACL

// granted returns the operations that the list allows on a resource.
func (l aclList) granted(resource ACLResource, name string) aclOperations {
	all := l.exactly(ACL{Resource: resource, Name: name}) | l.exactly(ACL{Resource: resource, Name: Wildcard})
	// Any shorter prefix of name that is in the list is also a prefix of the entry that sorts just before name.
	for name != "" {
		key := ACL{Resource: resource, Prefixed: true, Name: name}
		all |= l.exactly(key)
		i, _ := slices.BinarySearchFunc(l, key, CompareACLs)
		if i == 0 || l[i-1].Resource != resource || !l[i-1].Prefixed {
			break
		}
		before, n := l[i-1].Name, 0
		for n < len(before) && before[n] == name[n] {
			n++
		}
		name = name[:n]
	}
	return all
}

// exactly returns the operations of the ACLs that have the pattern of key, whose operation is 0.
func (l aclList) exactly(key ACL) (all aclOperations) {
	i, _ := slices.BinarySearchFunc(l, key, CompareACLs)
	for ; i < len(l) && l[i] == (ACL{key.Resource, key.Prefixed, key.Name, l[i].Operation}); i++ {
		all |= l[i].Operation.implied()
	}
	return all
}
