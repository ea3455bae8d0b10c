package metadata

import (
	"slices"

	"galgo/internal/metadata/stored"
	"galgo/internal/metadata/topology"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// RequestedNodes has the nodes that a client wants for each new partition, or is empty. It needs schema.Level5.
type RequestedNodes [][]membership.NodeID

// append appends nothing for an empty list, so that the body stays one that earlier levels know.
func (n RequestedNodes) append(b []byte) []byte {
	if len(n) == 0 {
		return b
	}
	return stored.AppendList(b, n, topology.AppendNodeIDs)
}

// readRequestedNodes reads the end of a body that creates so many partitions.
func readRequestedNodes(r *stored.Reader, partitions uint32) RequestedNodes {
	if r.Err() != nil || r.Left() == 0 {
		return nil
	}
	n := stored.ReadList(r, ConfiguredPartitionsMax, 2, func() []membership.NodeID { return topology.ReadNodeIDs(r) })
	if len(n) == 0 || len(n) != int(partitions) {
		r.Fail(stored.ErrCorrupt, "%d lists of nodes for %d partitions", len(n), partitions)
	}
	return n
}

// prefer puts the requested nodes first. Those that the allocator has chosen complete a short list, from other zones if they can.
func (n RequestedNodes) prefer(v *View, chosen topicPlacement) {
	for i, first := range n {
		var apart, beside []membership.NodeID
		for _, id := range chosen[i] {
			switch {
			case slices.Contains(first, id):
			case slices.ContainsFunc(first, func(other membership.NodeID) bool { return v.shareZone(id, other) }):
				beside = append(beside, id)
			default:
				apart = append(apart, id)
			}
		}
		chosen[i] = slices.Concat(first, apart, beside)[:len(chosen[i])]
	}
}

func (v *View) shareZone(a, b membership.NodeID) bool {
	one, hasOne := v.Node(a)
	other, hasOther := v.Node(b)
	return hasOne && hasOther && one.Zone == other.Zone
}

// byReplicaIndex rotates the lists of prefer so that their first nodes become the preferred primaries. That depends on the
// ids of the groups, which are known only when the op is applied.
func (n RequestedNodes) byReplicaIndex(s *state, p placement) placement {
	if len(n) == 0 {
		return p
	}
	rotated := slices.Clone(p.of(0))
	for i, nodes := range rotated {
		rotated[i] = membership.ByReplicaIndex(nodes, vsr.GroupID(s.catalog.nextGroup+uint64(i)))
	}
	return placement{rotated}
}

// pin keeps the allocator from moving the created partitions to even out the load. That takes the right to move
// partitions, or any owner of a topic could fill one node.
func (n RequestedNodes) pin(s *state, user uint32, created []Change) {
	if len(n) == 0 || !s.topology.HasFounders() || !s.authorizer().allows(user, RuleManageServer, 0, 0) {
		return
	}
	for _, c := range created {
		s.topology.PinNew(c.Group)
	}
}
