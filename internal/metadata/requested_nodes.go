package metadata

import (
	"slices"

	"galgo"
	"galgo/internal/membership"
	"galgo/internal/metadata/schema"
	"galgo/internal/vsr"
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

// prefer puts the requested nodes first. Those that the allocator has chosen complete a short list.
func (n RequestedNodes) prefer(chosen topicPlacement) {
	for i, first := range n {
		others := slices.DeleteFunc(slices.Clone(chosen[i]), func(id membership.NodeID) bool { return slices.Contains(first, id) })
		chosen[i] = slices.Concat(first, others)[:len(chosen[i])]
	}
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

// pin keeps the allocator from moving the created partitions to even out the load.
func (n RequestedNodes) pin(s *state, created []Change) {
	for i := 0; len(n) > 0 && s.assignments.used() && i < len(created); i++ {
		s.assignments.setPinned(created[i].Group, true)
	}
}
