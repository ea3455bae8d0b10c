package policy

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"unicode/utf8"

	"galgo"
	"galgo/internal/api/topicname"
)

// ACL is a binding of Kafka, without its principal. Unlike a permission it refers to names, so it may precede its topic.
type ACL struct {
	Resource  ACLResource
	Prefixed  bool
	Name      string // Wildcard unless Prefixed: every resource
	Operation ACLOperation
	Deny      bool
	Host      string // an IP address or a network; empty for all hosts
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
	ACLOnDelegationToken
	ACLOnUser

	// ACLOnSubject is galgo's own. Kafka's protocol neither shows nor changes such ACLs, because its clients fail at an unknown number.
	ACLOnSubject ACLResource = 128
)

const (
	ACLAll ACLOperation = 2 + iota
	ACLRead
	ACLWrite
	ACLCreate
	ACLDelete
	ACLAlter
	ACLDescribe
	ACLClusterAction
	ACLDescribeConfigs
	ACLAlterConfigs
	ACLIdempotentWrite
	ACLCreateTokens
	ACLDescribeTokens
	ACLTwoPhaseCommit
)

// ACLOperations is a set with a bit for each ACLOperation.
type ACLOperations uint16

var (
	aclResourceNames = map[ACLResource]string{
		ACLOnTopic: "topic", ACLOnGroup: "group", ACLOnCluster: "cluster", ACLOnTransactionalID: "transactional id",
		ACLOnDelegationToken: "delegation token", ACLOnUser: "user", ACLOnSubject: "subject",
	}
	aclOperationNames = map[ACLOperation]string{
		ACLAll: "All", ACLRead: "Read", ACLWrite: "Write", ACLCreate: "Create", ACLDelete: "Delete", ACLAlter: "Alter", ACLDescribe: "Describe",
		ACLDescribeConfigs: "DescribeConfigs", ACLAlterConfigs: "AlterConfigs", ACLIdempotentWrite: "IdempotentWrite",
		ACLClusterAction: "ClusterAction", ACLCreateTokens: "CreateTokens", ACLDescribeTokens: "DescribeTokens", ACLTwoPhaseCommit: "TwoPhaseCommit",
	}
)

func (r ACLResource) String() string {
	return cmp.Or(aclResourceNames[r], fmt.Sprint("type ", uint8(r)))
}
func (o ACLOperation) String() string {
	return cmp.Or(aclOperationNames[o], fmt.Sprint("operation ", uint8(o)))
}

// ParseACLResource ignores case, spaces, hyphens and underscores.
func ParseACLResource(text string) (ACLResource, error) {
	return parseACLWord(text, "kind of resource", aclResourceNames)
}

// ParseACLOperation ignores case, spaces, hyphens and underscores.
func ParseACLOperation(text string) (ACLOperation, error) {
	return parseACLWord(text, "operation", aclOperationNames)
}

func parseACLWord[T ~uint8](text, what string, names map[T]string) (T, error) {
	bare := strings.NewReplacer(" ", "", "-", "", "_", "").Replace
	var known []string
	for _, word := range slices.Sorted(maps.Keys(names)) {
		if strings.EqualFold(bare(text), bare(names[word])) {
			return word, nil
		}
		known = append(known, names[word])
	}
	return 0, fmt.Errorf("%.100q is no %s; want one of %s", text, what, strings.Join(known, ", "))
}

// Operations returns what the ACL allows or denies. A denial implies no other operation.
func (a ACL) Operations() ACLOperations {
	if a.Deny && a.Operation != ACLAll {
		return 1 << a.Operation
	}
	return a.Operation.implied()
}

// implied returns the operations that an ACL with this one allows, by Kafka's rules.
func (o ACLOperation) implied() ACLOperations {
	switch o {
	case ACLAll:
		return ^ACLOperations(0)
	case ACLRead, ACLWrite, ACLDelete, ACLAlter:
		return 1<<o | 1<<ACLDescribe
	case ACLAlterConfigs:
		return 1<<o | 1<<ACLDescribeConfigs
	}
	return 1 << o
}

func (a ACL) String() string {
	var deny, prefix, host string
	if a.Deny {
		deny = "Deny "
	}
	if a.Prefixed {
		prefix = " prefix"
	}
	if a.Host != "" {
		host = fmt.Sprintf(" from host %q", a.Host)
	}
	return fmt.Sprintf("%s%v on %v%s %q%s", deny, a.Operation, a.Resource, prefix, a.Name, host)
}

// needsLevel5 reports whether earlier levels cannot store the ACL.
func (a ACL) needsLevel5() bool {
	return a.Deny || a.Host != "" || a.Resource > ACLOnTransactionalID || a.Operation == ACLClusterAction || a.Operation > ACLIdempotentWrite
}

// network returns the addresses of Host. It is not valid, and contains nothing, for a host name.
func (a ACL) network() netip.Prefix {
	if strings.Contains(a.Host, "/") {
		network, _ := netip.ParsePrefix(a.Host)
		return network
	}
	address, _ := netip.ParseAddr(a.Host)
	return netip.PrefixFrom(address.Unmap(), address.Unmap().BitLen())
}

// Check says why an ACL cannot be stored.
func (a ACL) Check() error {
	switch {
	case aclResourceNames[a.Resource] == "":
		return fmt.Errorf("resources of %v are not supported; want a topic, a group, the cluster or a transactional id", a.Resource)
	case aclOperationNames[a.Operation] == "":
		return fmt.Errorf("%v cannot be allowed or denied", a.Operation)
	case len(a.Name) < 1 || len(a.Name) > galgo.NameMax || !utf8.ValidString(a.Name):
		return fmt.Errorf("the name of the %v has %d bytes, want 1 to %d of UTF-8", a.Resource, len(a.Name), galgo.NameMax)
	case a.Resource == ACLOnCluster && a.Name != ACLCluster:
		return fmt.Errorf("the name of the cluster is %q, want %s", a.Name, ACLCluster)
	case len(a.Host) > galgo.NameMax || !utf8.ValidString(a.Host) || a.Host == Wildcard, strings.Contains(a.Host, "/") && (!a.network().IsValid() || a.network().Addr().Is4In6()):
		return fmt.Errorf("the host is %.100q, want an IP address, or a network such as 10.0.0.0/8", a.Host)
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

// ReachesInto reports whether the ACL applies to some topic that a stream could have.
func (a ACL) ReachesInto(stream string) bool {
	name := a.Name
	if a.Prefixed {
		name += "x"
	}
	of, _, _ := topicname.Split(name)
	return of == stream || !strings.Contains(stream, ".") && a.Matches(stream+".x")
}

func (a ACL) IsForAllNames() bool { return !a.Prefixed && a.Name == Wildcard }

// reserves reports whether the ACL gives its user some groups or transactional ids. One for all names reserves none, because
// it would stop the new programs of all other users.
func (a ACL) reserves() bool { return a.AllowsUseOfName() && !a.IsForAllNames() }

func (a ACL) AllowsUseOfName() bool {
	uses := a.Resource == ACLOnGroup && a.Operation.implied()&(1<<ACLRead) != 0 || a.Resource == ACLOnTransactionalID && a.Operation.implied()&(1<<ACLWrite) != 0
	return uses && !a.Deny
}

// CompareACLs is the order in which ACLs are stored.
func CompareACLs(a, b ACL) int {
	if pattern := cmp.Or(cmp.Compare(a.Resource, b.Resource), cmp.Compare(a.flags()&aclPrefixed, b.flags()&aclPrefixed), strings.Compare(a.Name, b.Name)); pattern != 0 {
		return pattern
	}
	return cmp.Or(cmp.Compare(a.Operation, b.Operation), cmp.Compare(a.flags(), b.flags()), strings.Compare(a.Host, b.Host))
}

// The flags of a stored ACL.
const (
	aclPrefixed = 1 << iota
	aclDenies
	aclHasHost
)

func (a ACL) flags() (flags uint8) {
	for bit, set := range [...]bool{a.Prefixed, a.Deny, a.Host != ""} {
		if set {
			flags |= 1 << bit
		}
	}
	return flags
}

// ACLList is sorted by CompareACLs. It is searched for each batch, and for each topic of a listing, so no lookup scans it.
type ACLList []ACL

// Each visits the ACLs whose pattern matches a resource.
func (l ACLList) Each(resource ACLResource, name string, visit func(ACL)) {
	if l.exactly(ACL{Resource: resource, Name: name}, visit); name != Wildcard {
		l.exactly(ACL{Resource: resource, Name: Wildcard}, visit)
	}
	// Any shorter prefix of name that is in the list is also a prefix of the entry that sorts just before name.
	for name != "" {
		key := ACL{Resource: resource, Prefixed: true, Name: name}
		l.exactly(key, visit)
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
}

// exactly visits the ACLs that have the pattern of key, whose operation is 0.
func (l ACLList) exactly(key ACL, visit func(ACL)) {
	i, _ := slices.BinarySearchFunc(l, key, CompareACLs)
	for ; i < len(l) && l[i].Resource == key.Resource && l[i].Prefixed == key.Prefixed && l[i].Name == key.Name; i++ {
		visit(l[i])
	}
}

// DeniesUnescaped reports whether the ACL denies a prefix that the full name of a topic would have if it were not escaped.
func (a ACL) DeniesUnescaped(stream, topic string) bool {
	return a.Deny && a.Prefixed && a.Matches(topicname.Unescaped(stream, topic))
}
