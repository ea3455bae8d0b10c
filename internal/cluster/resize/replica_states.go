package resize

import (
	"context"
	"slices"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/metadata"
	"galgo/internal/metadata/topology"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// replicaStates is the state of all replicas, as the nodes have reported it.
type replicaStates struct {
	view *metadata.View
	// up has the nodes that have reported from their current disk, and are not behind with the metadata. Only those know
	// which replicas they lack.
	up       membership.NodeSet
	reported map[replicaKey]groupReport
	name     func(membership.NodeID) string
}

type replicaKey struct {
	group uint64
	node  membership.NodeID
}

func (s *Service) replicaStatesOf(v *metadata.View, reports *[membership.NodesMax]*report) *replicaStates {
	c := &replicaStates{view: v, reported: map[replicaKey]groupReport{}, name: func(id membership.NodeID) string { return s.nameOf(v, id) }}
	for i, r := range reports {
		id := membership.NodeID(i)
		if n, stored := v.Node(id); r == nil || stored && n.Disk != r.Node.Disk {
			continue
		}
		for _, g := range r.Groups {
			c.reported[replicaKey{g.Group, id}] = g
		}
		if r.Ready && !c.reported[replicaKey{uint64(vsr.MetadataGroup), id}].Behind {
			c.up = c.up.With(id)
		}
	}
	return c
}

func (s *Service) nameOf(v *metadata.View, id membership.NodeID) string {
	if n, ok := v.Node(id); ok {
		return n.Name
	}
	return s.o.Name(id)
}

func (c *replicaStates) of(group uint64, m vsr.Member) groupReport {
	return c.reported[replicaKey{group, membership.NodeID(m.Node)}]
}

func (c *replicaStates) names(nodes membership.NodeSet) []string {
	names := []string{}
	for id := range nodes.Nodes() {
		names = append(names, c.name(id))
	}
	return names
}

// memberNames begins with the preferred primary of a partition, because a move may change only that.
func (c *replicaStates) memberNames(members membership.List, group uint64) []string {
	names := []string{}
	for _, id := range members.PreferredFirst(vsr.GroupID(group)) {
		names = append(names, c.name(id))
	}
	return names
}

// hasEntered reports whether a group is in the epoch after the recorded one.
func (c *replicaStates) hasEntered(a topology.Assignment) bool {
	for id := range a.Nodes().Nodes() {
		if a.Reassigning() && c.reported[replicaKey{a.Group, id}].Epoch > a.Epoch {
			return true
		}
	}
	return false
}

// memberLists returns the members that a group has, and then those that it may have at any moment.
func (c *replicaStates) memberLists(a topology.Assignment) []membership.List {
	switch {
	case !a.Reassigning():
		return []membership.List{a.Recorded}
	case c.hasEntered(a) && !a.Cancelled:
		return []membership.List{a.Wanted}
	}
	return []membership.List{a.Recorded, a.Wanted}
}

// caughtUp returns the nodes of those members that are up and caught up. Until the group enters the next epoch, its new
// members only have to be up, because it does not enter before they have caught up.
func (c *replicaStates) caughtUp(a topology.Assignment, members membership.List) (nodes membership.NodeSet) {
	entered := c.hasEntered(a)
	for m := range members.All() {
		id, g := membership.NodeID(m.Node), c.of(a.Group, m)
		if n, stored := c.view.Node(id); !c.up.Has(id) || stored && m.ID < n.FirstMemberID {
			continue
		}
		if !entered && !a.Recorded.Has(m) || !g.Behind && !g.Learner && (!entered || g.Epoch > a.Epoch) {
			nodes = nodes.With(id)
		}
	}
	return nodes
}

func (c *replicaStates) isUnderReplicated(a topology.Assignment) bool {
	members := c.memberLists(a)[0]
	return c.caughtUp(a, members).Len() < members.Len()
}

// riskWithout returns false if a group does not depend on a node.
func (c *replicaStates) riskWithout(a topology.Assignment, node membership.NodeID) (adminapi.GroupAtRisk, bool) {
	if !a.Nodes().Has(node) {
		return adminapi.GroupAtRisk{}, false
	}
	for _, members := range c.memberLists(a) {
		q := vsr.QuorumsOf(members.Len())
		quorum, remaining := max(q.Replication, q.ViewChange), c.caughtUp(a, members).Without(node)
		// A former member may be the only one from which the new members can learn of their epoch.
		if remaining.Len() < quorum && (members.Set().Has(node) || c.hasEntered(a)) {
			return adminapi.GroupAtRisk{Group: a.Group, Members: c.names(members.Set()), Remaining: c.names(remaining), Quorum: quorum}, true
		}
	}
	return adminapi.GroupAtRisk{}, false
}

// CheckStop lists the groups that would have no quorum of members that are up and caught up if a node stopped.
func (s *Service) CheckStop(ctx context.Context, name string) (adminapi.StopCheck, error) {
	reports := s.reports.get(ctx)
	c := s.replicaStatesOf(s.o.Engine.View(), &reports)
	all, _ := s.o.Engine.Replicas().Nodes()
	ids := slices.Collect(all.Nodes())
	at := slices.IndexFunc(ids, func(id membership.NodeID) bool { return c.name(id) == name })
	if at < 0 {
		return adminapi.StopCheck{}, errNoNode(name)
	}
	if !s.o.Engine.Current() {
		return adminapi.StopCheck{}, galgo.Errorf(galgo.CodeTransientNotAccepted, "this node has no contact with the leader of the metadata; stop no node now")
	}
	check := adminapi.StopCheck{Groups: []adminapi.GroupAtRisk{}, Silent: []string{}}
	for _, id := range ids {
		if reports[id] == nil && id != ids[at] {
			check.Silent = append(check.Silent, c.name(id))
		}
	}
	for a := range c.view.Assignments() {
		if g, atRisk := c.riskWithout(a, ids[at]); atRisk {
			check.Total++
			if check.Total <= groupsListed {
				check.Groups = append(check.Groups, g)
			}
		}
	}
	check.CanStop = check.Total == 0
	return check, nil
}
