package acls

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"galgo/internal/api/adminapi"
	"galgo/internal/metadata/policy"
	"galgo/internal/mirror/source"
)

// The numbers of Kafka's protocol.
const (
	literal, prefixed = 3, 4
	deny, allow       = 2, 3
)

// entry is an ACL of the source.
type entry struct {
	policy.Binding
	unknown bool  // its pattern or permission; it then counts as a denial of all names, unless it says allow
	unfit   error // why it cannot work here
	refusal error // of the change that was to add it
}

func entryOf(a source.ACL) entry {
	e := entry{unknown: a.Pattern != literal && a.Pattern != prefixed || a.Permission != allow && a.Permission != deny}
	e.Principal, e.ACL = a.Principal, policy.ACL{
		Resource: policy.ACLResource(a.Resource), Prefixed: a.Pattern == prefixed, Name: a.Name, Operation: policy.ACLOperation(a.Operation), Deny: a.Permission != allow,
	}
	if a.Host != policy.Wildcard {
		e.Host = a.Host
	}
	switch {
	case e.unknown:
		e.unfit = fmt.Errorf("it has the pattern type %d and the permission type %d; want an allow or a deny binding with a literal or a prefixed pattern", a.Pattern, a.Permission)
	case a.Host == "":
		e.unfit = errors.New("its host is empty")
	case e.IsTombstone():
		e.unfit = errors.New("galgo reserves that name")
	case !strings.HasPrefix(a.Principal, policy.UserPrefix):
		e.unfit = errors.New("galgo has no roles or groups; give it to each of their users with galgo acl")
	default:
		e.unfit = e.Check()
	}
	return e
}

// limits reports whether a denial may take away something that a binding allows.
func (d *entry) limits(b policy.Binding) bool {
	isOneUser := func(principal string) bool { // Anybody may have a role.
		return strings.HasPrefix(principal, policy.UserPrefix) && principal != policy.UserPrefix+policy.Wildcard
	}
	switch {
	case b.Deny || d.Principal != b.Principal && isOneUser(d.Principal) && isOneUser(b.Principal):
		return false
	case d.Resource == policy.ACLOnSubject && b.Resource == policy.ACLOnTopic: // The rights on a topic cover its subjects.
		return true
	case d.Resource != b.Resource || d.Operations()&b.Operations() == 0:
		return false
	}
	return d.unknown || d.Matches(b.Name) || b.Matches(d.Name)
}

// choose returns the entries that belong here, and why the others do not. byHand reports whether an administrator has made one.
func choose(all []entry, byHand func(policy.Binding) bool) (wanted []*entry, omissions []adminapi.MirrorOmission) {
	var lacking []*entry
	for i := range all {
		if e := &all[i]; e.Deny && (e.unfit != nil || e.refusal != nil) {
			lacking = append(lacking, e)
		}
	}
	for i := range all {
		e, why := &all[i], all[i].unfit
		switch at := slices.IndexFunc(lacking, func(d *entry) bool { return d.limits(e.Binding) }); {
		case why != nil, byHand(e.Binding):
		case at >= 0:
			why = fmt.Errorf("it would allow too much without %.600v; add a narrower one with galgo acl", lacking[at].Binding)
		default:
			wanted, why = append(wanted, e), e.refusal
		}
		if why != nil {
			omissions = append(omissions, adminapi.MirrorOmission{Kind: "acl", Name: fmt.Sprintf("%.600v", e.Binding), Reason: why.Error()})
		}
	}
	return wanted, omissions
}
