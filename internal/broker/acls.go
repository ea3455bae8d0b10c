package broker

import (
	"net/netip"
	"slices"

	"galgo"
	"galgo/internal/api/permission"
	"galgo/internal/api/topicname"
	"galgo/internal/broker/access"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/observe/problem"
)

// ACLs reads and changes ACLs for a session. Its errors are of the type *galgo.Error.
type ACLs struct{ q *Query }

// ACLsOf returns the part of a query that is about ACLs.
func ACLsOf(q *Query) ACLs { return ACLs{q} }

func (a ACLs) check(rule metadata.Rule, needed permission.Name) error {
	if !a.q.allows(rule, 0, 0) {
		return galgo.Errorf(galgo.CodeUnauthorized, "%s", permission.Lacking(needed))
	}
	return nil
}

// Enforced is metadata.View.ACLsEnforced.
func (a ACLs) Enforced() bool { return a.q.view.ACLsEnforced() }

// Changes checks bindings, and returns the changes that add or remove them. Pass each to Conn.Change, in order, and stop at
// the first that fails. Repeating them does no harm.
func (a ACLs) Changes(bindings []metadata.Binding, remove bool) (changes []Change, _ error) {
	for _, b := range bindings {
		err := b.Check(a.q.view.Level())
		if _, hasCode := galgo.CodeOf(err); err != nil && !hasCode {
			err = galgo.Errorf(galgo.CodeInvalidFormat, "%v", err)
		}
		if err != nil {
			return nil, err
		}
	}
	for _, c := range metadata.ChangesOfBindings(bindings, remove) {
		changes = append(changes, ChangeOf(schema.OperationAlterPrincipal, c.PrincipalChange))
	}
	return changes, nil
}

// Enforcement returns the change that turns the enforcement of ACLs on or off.
func (a ACLs) Enforcement(on bool) (Change, error) {
	c := metadata.EnforceACLs(on)
	return ChangeOf(schema.OperationAlterPrincipal, c), c.CheckLevel(a.q.view.Level())
}

// explainAction says whether a user may take an action from a host, which may be zero.
func (a ACLs) explainAction(u *metadata.User, host netip.Addr, x metadata.Action) (none metadata.Explanation, _ error) {
	if stream, topic, ok := topicname.Split(x.Name); ok && x.Resource == metadata.ACLOnTopic {
		x.Name = topicname.Join(stream, topic) // People type names without escapes.
	}
	switch err := x.ACL().Check(); {
	case err != nil:
		return none, err
	case !slices.Contains(x.Resource.Operations(), x.Operation):
		return none, galgo.Errorf(galgo.CodeInvalidFormat, "no request needs %v on a %v; want one of %v", x.Operation, x.Resource, x.Resource.Operations())
	}
	return metadata.Explain(a.q.view, u, host, x), nil
}

// Tolerated lists what the nodes have allowed since they started, and will refuse once ACLs are enforced.
func (a ACLs) Tolerated() ([]access.Tolerated, []ReportingNode, error) {
	if err := a.check(metadata.RuleReadUsers, permission.ReadUsers); err != nil {
		return nil, nil, err
	}
	all, nodes, code := a.q.gather(reportRequest{Tolerated: true}, true)
	if code != galgo.CodeOK {
		return nil, nil, errorOf(code)
	}
	return access.Merge(all.Tolerated), nodes, nil
}

// CheckACLs reports that this node has allowed what ACLs do not. It names no user, because read_servers may see problems.
func (b *Broker) CheckACLs(l *problem.List, node string) {
	if n := len(b.tolerated()); n > 0 {
		l.Add(problem.ACLsNotEnforced, node, "actions that node %q allows only because ACLs are not enforced: %d", node, n)
	}
}

func (b *Broker) tolerated() []access.Tolerated { return b.fetch.Access().Tolerated(b.backend.View()) }
