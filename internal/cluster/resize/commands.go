package resize

import (
	"context"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/cluster/allocator"
	"galgo/internal/metadata"
	"galgo/internal/metadata/topology"
	"galgo/internal/vsr/membership"
)

// groupsListed limits adminapi.MoveList.Moves and adminapi.StopCheck.Groups.
const groupsListed = 1000

// codeRefused is the code of a request that the state of the cluster does not allow now.
const codeRefused = topology.CodeNodeInUse

func named(v *metadata.View, name string) (*topology.Node, error) {
	n, ok := v.NodeNamed(name)
	if !ok {
		return nil, errNoNode(name)
	}
	return n, nil
}

func errNoNode(name string) error {
	return galgo.Errorf(galgo.CodeResourceNotFound, "the cluster has no node %.255q; galgo node list shows the nodes", name)
}

// Remove makes a node drain. The allocator removes it once it has no replica.
func (s *Service) Remove(ctx context.Context, r adminapi.NodeRemoval) error {
	for {
		staying := s.o.Engine.View().Staying()
		err := s.remove(ctx, r)
		if code, _ := galgo.CodeOf(err); code != topology.CodeNodeOutdated || s.o.Engine.View().Staying() >= staying {
			return err
		}
		// Another removal has come first, so this one is checked again.
	}
}

func (s *Service) remove(ctx context.Context, r adminapi.NodeRemoval) error {
	v, in, _ := s.survey(ctx)
	n, err := named(v, r.Name)
	switch {
	case err != nil || n.State == topology.NodeDraining:
		return err
	case r.Dead && s.responds(n.ID):
		return galgo.Errorf(codeRefused, "node %q responds; stop it, or remove it without --dead", n.Name)
	case !r.Dead && !s.responds(n.ID):
		return galgo.Errorf(codeRefused, "node %q does not respond; start it, or confirm with --dead that it will not return", n.Name)
	}
	if err := allocator.CheckDrain(v, in, r.FewerReplicas, n.ID); err != nil {
		hint := ""
		if allocator.CheckDrain(v, in, true, n.ID) == nil {
			hint = " with --fewer-replicas"
		}
		return galgo.Errorf(codeRefused, "node %q cannot be removed: %v%s", n.Name, err, hint)
	}
	return s.setState(ctx, n, topology.NodeDraining, v.Staying())
}

// Keep ends the draining of a node. The replicas that have left it return only as far as the load is uneven.
func (s *Service) Keep(ctx context.Context, name string) error {
	n, err := named(s.o.Engine.View(), name)
	if err != nil || n.State != topology.NodeDraining {
		return err
	}
	return s.setState(ctx, n, topology.NodeActive, 0)
}

// setState does not expect a joining node to stay so, because the allocator may activate it at any time.
func (s *Service) setState(ctx context.Context, n *topology.Node, state topology.NodeState, staying int) error {
	o := topology.NodeOp{Step: topology.NodeSetState, State: state, Staying: uint8(staying), NodeInfo: topology.NodeInfo{Disk: n.Disk}}
	if n.State != topology.NodeJoining {
		o.From = n.State
	}
	return s.changeNode(ctx, o)
}

// Nodes describes the nodes.
func (s *Service) Nodes(ctx context.Context) adminapi.NodeList {
	return fromPrimary(ctx, s, listOfNodes, &s.nodeLists)
}

func (s *Service) surveyNodes(ctx context.Context) adminapi.NodeList {
	v, in, reports := s.survey(ctx)
	waits := map[membership.NodeID]allocator.Wait{}
	for _, w := range allocator.Decide(v, in).WaitingNodes {
		waits[w.Node] = w.For
	}
	list := adminapi.NodeList{Level: int(v.Level())}
	all, voters := s.o.Engine.Replicas().Nodes()
	for id := range all.Nodes() {
		n, known := v.Node(id)
		if !known { // It has joined since the survey.
			continue
		}
		l := adminapi.ListedNode{
			ID: int(id), Name: n.Name, Zone: n.Zone, PeerAddress: PeerAddress(&n.NodeInfo), State: n.State.String(), Voter: voters.Has(id),
			Replicas: v.ReplicasOn(id).Recorded, WaitsFor: string(waits[id]),
		}
		if a, _ := v.Assignment(0); a.Recorded.Set().Has(id) {
			l.Replicas--
		}
		if r := reports[id]; r != nil {
			l.Up, l.DiskUsedBytes, l.DiskBytes, l.ReplicaBytes, l.Primaries = true, r.Used, r.Capacity, r.ReplicaBytes, r.Primaries
		}
		list.Nodes = append(list.Nodes, l)
	}
	return list
}
