package metadata

import (
	"slices"

	"galgo"
	"galgo/internal/metadata/schema"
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
	return appendList(b, n, appendNodeIDs)
}

// readRequestedNodes reads the end of a body that creates so many partitions.
func readRequestedNodes(r *reader, partitions uint32) RequestedNodes {
	if r.err != nil || r.off == len(r.b) {
		return nil
	}
	n := readList(r, ConfiguredPartitionsMax, 2, r.nodeIDs)
	if len(n) == 0 || len(n) != int(partitions) {
		r.fail(ErrCorrupt, "%d lists of nodes for %d partitions", len(n), partitions)
	}
	return n
}

func (n RequestedNodes) checkLevel(level schema.Level) error {
	if len(n) > 0 && level < schema.Level5 {
		return galgo.Errorf(galgo.CodeFeatureUnavailable, "the choice of nodes for new partitions needs a cluster at level %d", schema.Level5)
	}
	return nil
}

// prefer puts the requested nodes first. Those that the allocator has chosen complete a short list, from other zones if they can.
func (n RequestedNodes) prefer(v *View, chosen topicPlacement) {
	for i, first := range n {
		var apart, beside []membership.NodeID
		for _, id := range chosen[i] {
			switch {
			case slices.Contains(first, id):
			case slices.ContainsFunc(first, func(other membership.NodeID) bool { return shareZone(v, id, other) }):
				beside = append(beside, id)
			default:
				apart = append(apart, id)
			}
		}
		chosen[i] = slices.Concat(first, apart, beside)[:len(chosen[i])]
	}
}

func shareZone(v *View, a, b membership.NodeID) bool {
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
	if len(n) == 0 || !s.assignments.used() || !authorizerOf(s).allows(user, RuleManageServer, 0, 0) {
		return
	}
	for _, c := range created {
		s.assignments.setPinned(c.Group, true)
	}
}
