package broker

import (
	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/api/permission"
	"galgo/internal/broker/access"
	"galgo/internal/metadata"
	"galgo/internal/observe/problem"
)

// Tolerated lists what the nodes have allowed since they started, and will refuse once ACLs are enforced.
func (q *Query) Tolerated() ([]access.Tolerated, []adminapi.ReportingNode, error) {
	if !q.allows(metadata.RuleReadUsers, 0, 0) {
		return nil, nil, galgo.Errorf(galgo.CodeUnauthorized, "%s", permission.Lacking(permission.ReadUsers))
	}
	all, nodes, code := q.gather(reportRequest{Tolerated: true}, true)
	if code != galgo.CodeOK {
		return nil, nil, ErrorOf(code)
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
