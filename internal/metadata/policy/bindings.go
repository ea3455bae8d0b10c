package policy

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"galgo"
)

const (
	// UserPrefix begins the principal of a user.
	UserPrefix = "User:"
	// notAUser begins the stored name of a principal of another type. It is not UTF-8, so no user has such a name.
	notAUser = "\xff"
)

// PrincipalOf returns the principal, as Kafka writes it, of the name of a Principal.
func PrincipalOf(name string) string {
	if other, ok := strings.CutPrefix(name, notAUser); ok {
		return other
	}
	return UserPrefix + name
}

// StoredName is the inverse of PrincipalOf.
func StoredName(principal string) string {
	if name, ok := strings.CutPrefix(principal, UserPrefix); ok {
		return name
	}
	return notAUser + principal
}

// Binding is an ACL with its principal.
type Binding struct {
	Principal string // such as User:ann or User:*
	ACL
	// IsPermission marks a binding that is not stored, and shows a permission of the user.
	IsPermission bool
}

func (b Binding) String() string { return fmt.Sprintf("%v for %q", b.ACL, b.Principal) }

// Sum identifies a binding. It is stored, so it hashes an encoding that never changes.
func (b Binding) Sum() [16]byte {
	sum := sha256.Sum256(PrincipalChange{Name: StoredName(b.Principal), Add: []ACL{b.ACL}}.Append(nil))
	return [16]byte(sum[:])
}

// deniedPrefixMax is the least that Kafka's protocol keeps of a group name or transactional id above NameMax.
const deniedPrefixMax = 219

// Check says why a binding cannot be stored.
func (b Binding) Check() error {
	name := StoredName(b.Principal)
	if !strings.Contains(b.Principal, ":") || name == "" || len(name) > galgo.NameMax || !utf8.ValidString(b.Principal) {
		return fmt.Errorf("the principal is %.100q; want User:* or User: and a name of 1 to %d bytes", b.Principal, galgo.NameMax)
	}
	if b.Deny && b.Prefixed && b.Resource != ACLOnTopic && len(b.Name) > deniedPrefixMax {
		return fmt.Errorf("the prefix of a denial has %d bytes; want at most %d, because a long name keeps no more of its start", len(b.Name), deniedPrefixMax)
	}
	return b.ACL.Check()
}

// Warning says why a valid binding has no effect, or is empty.
func (b Binding) Warning() string {
	switch {
	case !strings.HasPrefix(b.Principal, UserPrefix):
		return "every client is a principal that begins with " + UserPrefix
	case b.Host != "" && !b.network().IsValid():
		return "its host is compared with the IP addresses of clients, and names are not resolved"
	case b.Resource == ACLOnDelegationToken || b.Resource == ACLOnUser:
		return "there are no delegation tokens"
	case b.Operation != ACLAll && !slices.Contains(b.Resource.Operations(), b.Operation) && (b.Resource == ACLOnSubject || b.Operations()&(1<<ACLDescribe) == 0):
		return fmt.Sprintf("no request needs %v on a %v", b.Operation, b.Resource)
	}
	return ""
}

// BindingsChange is one of the ops that add or remove some bindings.
type BindingsChange struct {
	PrincipalChange
	Indexes []int // of its bindings
	// Narrows means that it takes rights away. If it fails, the later ops must not run.
	Narrows bool
}

// ChangesOfBindings returns the ops that add or remove valid bindings. Those that take rights away come first, so that no
// allow binding is ever in force without the denial that limits it.
func ChangesOfBindings(bindings []Binding, remove bool) (changes []BindingsChange) {
	for _, narrows := range [...]bool{true, false} {
		open := map[string]int{}
		for i, b := range bindings {
			if (b.Deny != remove) != narrows {
				continue
			}
			if at, ok := open[b.Principal]; !ok || len(changes[at].Indexes) == ACLsPerChangeMax {
				open[b.Principal] = len(changes)
				changes = append(changes, BindingsChange{PrincipalChange: PrincipalChange{Name: StoredName(b.Principal)}, Narrows: narrows})
			}
			c := &changes[open[b.Principal]]
			if c.Indexes = append(c.Indexes, i); remove {
				c.Remove = append(c.Remove, b.ACL)
			} else {
				c.Add = append(c.Add, b.ACL)
			}
		}
	}
	return changes
}

// HasBinding reports whether exactly this binding is stored.
func (pt *View) HasBinding(b Binding) bool {
	_, found := slices.BinarySearchFunc(pt.Principal(StoredName(b.Principal)).ACLs, b.ACL, CompareACLs)
	return found
}
