package admin

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/api/permission"
	"galgo/internal/api/topicname"
	"galgo/internal/broker"
	"galgo/internal/metadata"
	"galgo/internal/metadata/policy"
)

// checkAccess says whether a user may do something, and why. Users may ask about themselves.
func (c Caller) checkAccess(r adminapi.AccessCheck) (none adminapi.AccessDecision, _ error) {
	u, exists := c.View().User(galgo.NamedID(r.User))
	switch {
	case !c.allows(metadata.RuleReadUsers) && (!exists || u.Actor() != c.Session().Actor):
		return none, broker.ErrorOf(galgo.CodeUnauthorized)
	case !exists:
		return none, galgo.Errorf(galgo.CodeResourceNotFound, "there is no user %.255q", r.User)
	}
	e, err := c.explainCheck(u, r)
	if _, coded := galgo.CodeOf(err); err != nil && !coded {
		err = galgo.Errorf(galgo.CodeInvalidFormat, "%v", err)
	}
	if err != nil || !c.Reserve(len(e.Bindings)*aclRowSize) {
		return none, cmp.Or(err, broker.ErrorOf(galgo.CodeTransientNotAccepted))
	}
	d := adminapi.AccessDecision{Allowed: e.Allowed, Tolerated: e.Tolerated, Reason: e.Reason, ACLs: []adminapi.ACL{}}
	for _, b := range e.Bindings {
		d.ACLs = append(d.ACLs, aclRowOf(c.View(), b))
	}
	return d, nil
}

func (c Caller) explainCheck(u *metadata.User, r adminapi.AccessCheck) (none metadata.Explanation, _ error) {
	host, err := netip.ParseAddr(r.Host)
	if err != nil && r.Host != "" {
		return none, fmt.Errorf("the host is %.100q, want an IP address", r.Host)
	}
	host = host.Unmap().WithZone("")
	x, err := parseAction(r.Operation, r.Resource, r.Name)
	if !slices.ContainsFunc(permission.All, func(p permission.Permission) bool { return r.Operation == string(p.Name) || r.Operation == p.Short }) {
		if err != nil {
			return none, fmt.Errorf("%w; or ask for a permission, such as poll_messages", err)
		}
		return c.explainAction(u, host, x)
	}
	var path []string
	switch stream, topic, ok := topicname.Split(r.Name); {
	case x.Resource == policy.ACLOnTopic && ok:
		path = []string{stream, topic}
	case r.Resource == "stream" && r.Name != "":
		path = []string{r.Name}
	case x.Resource != policy.ACLOnCluster || x.Name != policy.ACLCluster:
		return none, errors.New("a permission applies to the cluster, or to a stream or topic with a name; for other resources, ask for an operation such as Read")
	}
	return c.View().ExplainPermission(u, host, r.Operation, path)
}

// explainAction says whether a user may take an action from a host, which may be zero.
func (c Caller) explainAction(u *metadata.User, host netip.Addr, x policy.Action) (none metadata.Explanation, _ error) {
	if stream, topic, ok := topicname.Split(x.Name); ok && x.Resource == policy.ACLOnTopic {
		x.Name = topicname.Join(stream, topic) // People type names without escapes.
	}
	switch err := x.ACL().Check(); {
	case err != nil:
		return none, err
	case !slices.Contains(x.Resource.Operations(), x.Operation):
		return none, galgo.Errorf(galgo.CodeInvalidFormat, "no request needs %v on a %v; want one of %v", x.Operation, x.Resource, x.Resource.Operations())
	}
	return c.View().Explain(u, host, x), nil
}

// getACLReport is Tolerated in words, with all that users could lose.
func (c Caller) getACLReport(adminapi.None) (adminapi.ACLReport, error) {
	all, nodes, err := c.Tolerated()
	r := adminapi.ACLReport{Enforced: c.View().ACLsEnforced(), Missing: []adminapi.MissingACL{}, Nodes: nodes}
	for _, t := range all {
		b := policy.Binding{Principal: policy.PrincipalOf(t.User), ACL: t.Action.ACL()}
		host, _ := t.Host.MarshalText() // It never fails, and is empty for an unknown host.
		r.Missing = append(r.Missing, adminapi.MissingACL{ACL: aclRowOf(c.View(), b), LastHost: string(host), LastTime: adminapi.Time{Time: t.Time}})
	}
	if err != nil {
		return r, err
	}
	r.Lost = c.lostAccess()
	return r, nil
}

// lostUsersMax limits the users that a report lists as losing access.
const lostUsersMax = 1000

func (c Caller) lostAccess() (all []adminapi.LostAccess) {
	for lost := range c.View().LostAccess() {
		all = append(all, adminapi.LostAccess(lost))
		if len(all) == lostUsersMax {
			break
		}
	}
	return all
}
