package allocator

import (
	"errors"
	"fmt"
	"slices"

	"galgo/internal/metadata"
	"galgo/internal/metadata/topology"
	"galgo/internal/vsr/membership"
)

// Manual checks the moves that an operator asks for. It refuses those that the allocator would undo, or that break its
// guards. Limits.Copies does not apply, and a member that is down may stay if a quorum is up.
type Manual struct {
	r      *round
	groups map[uint64]*group
}

// NewManual takes as long as Decide.
func NewManual(v *metadata.View, in Input) *Manual {
	m := &Manual{r: newRound(v, &in), groups: map[uint64]*group{}}
	for i := range m.r.groups {
		m.groups[m.r.groups[i].Group] = &m.r.groups[i]
	}
	return m
}

// Check returns the nodes for a partition of the view. They begin with the given ones, and its
// members make up the rest. They are at least replicas, which the topic is about to get. The move counts as under way in
// later calls.
func (m *Manual) Check(partition uint64, ids []membership.NodeID, replicas int) ([]membership.NodeID, error) {
	r, g := m.r, m.groups[partition]
	if r.isPair(g) {
		return nil, errors.New("two founders keep every partition on both nodes; add a node first")
	}
	holders, size := r.holders(g.Recorded), roundSize(max(g.size, replicas))
	var wanted []*node
	for _, id := range ids {
		if int(id) >= len(r.byID) || r.byID[id] == nil {
			return nil, fmt.Errorf("node %d is unknown", id)
		}
		if slices.Contains(wanted, r.byID[id]) {
			return nil, fmt.Errorf("node %q is named twice", r.byID[id].Name)
		}
		wanted = append(wanted, r.byID[id])
	}
	if len(wanted) == 0 || len(wanted) > size {
		return nil, fmt.Errorf("the request names %d nodes, and the topic has %d replicas; galgo topic update --set replicas=N changes that number", len(wanted), size)
	}
	wanted = r.extend(wanted, size, filter(holders, func(n *node) bool { return n.Up && !n.draining() }), r.byLevel)
	wanted = r.extend(wanted, size, filter(r.staying, (*node).ready), r.byLevel)
	wanted = r.extend(wanted, size, filter(holders, func(n *node) bool { return !n.draining() }), r.byLevel)
	switch {
	case len(wanted) < size:
		return nil, fmt.Errorf("the topic has %d replicas, and no other node is ready for one; name all nodes", size)
	case g.Disputed || !isQuorum(len(filter(holders, isUp)), g.Recorded):
		return nil, errors.New("its replicas disagree, or a quorum of them is down; see galgo cluster status")
	}
	var complete []membership.NodeID
	for _, n := range wanted {
		if err := m.checkNode(g, n, wanted, !slices.Contains(holders, n)); err != nil {
			return nil, err
		}
		complete = append(complete, n.ID)
	}
	if up := len(filter(wanted, isUp)); 2*up <= size {
		return nil, fmt.Errorf("only %d of these %d nodes respond, which is no quorum; start the others, or choose other nodes", up, size)
	}
	r.account(g, wanted)
	return complete, nil
}

func (m *Manual) checkNode(g *group, n *node, wanted []*node, isNew bool) error {
	switch count, most := inZone(wanted, n.Zone), m.r.zoneMax[len(wanted)]; {
	case !n.Up && (isNew || m.r.isLost(n)):
		return fmt.Errorf("node %q does not respond; start it, or choose another", n.Name)
	case n.State != topology.NodeActive:
		return fmt.Errorf("node %q is %v; choose an active one", n.Name, n.State)
	case count > most:
		return fmt.Errorf("zone %q would have %d replicas, and the zones allow for at most %d in one; choose nodes in other zones", n.Zone, count, most)
	case isNew && !g.Wanted.Set().Has(n.ID) && !n.fits(g.Bytes, m.r.Limits.Full): // A copy under way is counted already.
		return fmt.Errorf("the disk of node %q would be fuller than cluster.rebalance.disk_percent_max; choose another node", n.Name)
	}
	return nil
}
