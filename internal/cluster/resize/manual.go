package resize

import (
	"context"
	"encoding/binary"
	"errors"
	"slices"
	"time"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/cluster/allocator"
	"galgo/internal/cluster/peer"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/topology"
	"galgo/internal/sys/clock"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

const electionsMax = 1000

var (
	errMoving      = galgo.Errorf(galgo.CodeLifecycleBusy, "the partition is being moved already, and galgo cluster moves says why; wait for that, or cancel it")
	errNotReplaced = galgo.Errorf(galgo.CodeLifecycleBusy, "the partition is being moved automatically, and that move could not be replaced in time; repeat the request, or see galgo cluster moves")
	errNotMoving   = galgo.Errorf(galgo.CodeResourceNotFound, "the partition is not being moved")
	errDeleted     = galgo.Errorf(galgo.CodePartitionNotFound, "the partition has been deleted")
)

// moveWaitMax is how long a request waits for the end of the reassignments that it has cancelled.
const moveWaitMax = 5 * time.Second

// Move implements backend.Mover. An operator's move replaces that of the allocator. The allocator may begin another one
// in between, and then the request is retried.
func (s *Service) Move(ctx context.Context, moves []backend.PartitionMove) []error {
	deadline := s.o.Clock.Now().Add(moveWaitMax)
	errs, settled := make([]error, len(moves)), make([]bool, len(moves))
	for {
		var indexes []int
		var left []backend.PartitionMove
		for i, m := range moves {
			if !settled[i] {
				indexes, left = append(indexes, i), append(left, m)
			}
		}
		s.cancelAutomatic(ctx, left, deadline)
		raised := false
		for i, err := range s.tryMoves(ctx, left) {
			if errors.Is(err, errMoving) && !s.o.Engine.View().IsPinned(left[i].Group) {
				errs[indexes[i]] = errNotReplaced
				continue
			}
			errs[indexes[i]], settled[indexes[i]] = err, true
			raised = raised || err == nil && left[i].Replicas > 0
		}
		// Until the caller has raised the topic's number, the allocator would take new replicas away again.
		if raised || !slices.Contains(settled, false) || !s.pauseBefore(ctx, deadline) {
			return errs
		}
	}
}

// cancelAutomatic cancels the reassignments of the allocator that are in the way of valid moves, and waits for their end.
func (s *Service) cancelAutomatic(ctx context.Context, moves []backend.PartitionMove, deadline time.Time) {
	v := s.o.Engine.View()
	isBlocked := func(m backend.PartitionMove) bool {
		a, _ := v.Assignment(m.Group)
		return m.Step == topology.ReassignPin && a.Reassigning() && !v.IsPinned(m.Group)
	}
	if !slices.ContainsFunc(moves, isBlocked) {
		return
	}
	v, in, _ := s.survey(ctx)
	manual := allocator.NewManual(v, in)
	var cancelled []topology.ReassignEntry
	for _, m := range moves {
		if _, err := entryOf(v, manual, m); errors.Is(err, errMoving) && isBlocked(m) {
			a, _ := v.Assignment(m.Group)
			cancelled = append(cancelled, a.Entry())
		}
	}
	for part := range slices.Chunk(cancelled, topology.ReassignGroupsMax) {
		s.try(ctx, metadata.Request{Operation: schema.OperationReassign, Body: topology.ReassignOp{Step: topology.ReassignCancel, Groups: part}.Encode()})
	}
	isEnding := func(e topology.ReassignEntry) bool {
		a, _ := s.o.Engine.View().Assignment(e.Group)
		return a.Cancelled
	}
	for slices.ContainsFunc(cancelled, isEnding) && s.pauseBefore(ctx, deadline) {
	}
}

// pauseBefore sleeps briefly. It returns false if the deadline has passed or ctx has ended.
func (s *Service) pauseBefore(ctx context.Context, deadline time.Time) bool {
	return s.o.Clock.Now().Before(deadline) && clock.Sleep(ctx, s.o.Clock, s.o.Interval/recordsPerInterval)
}

// tryMoves returns errMoving for each partition that is on its way to other nodes.
func (s *Service) tryMoves(ctx context.Context, moves []backend.PartitionMove) []error {
	v, in, _ := s.survey(ctx)
	errs, entries, manual := make([]error, len(moves)), make([]topology.ReassignEntry, len(moves)), allocator.NewManual(v, in)
	byStep := map[topology.ReassignStep][]int{}
	for i, m := range moves {
		entries[i], errs[i] = entryOf(v, manual, m)
		if errs[i] == nil {
			byStep[m.Step] = append(byStep[m.Step], i)
		}
	}
	for _, step := range []topology.ReassignStep{topology.ReassignCancel, topology.ReassignUnpin, topology.ReassignPin, topology.ReassignUnlessPinned} {
		for part := range slices.Chunk(byStep[step], topology.ReassignGroupsMax) {
			op := topology.ReassignOp{Step: step}
			for _, i := range part {
				op.Groups = append(op.Groups, entries[i])
			}
			err := s.Submit(ctx, metadata.Request{Operation: schema.OperationReassign, Body: op.Encode()})
			for _, i := range part {
				errs[i] = err
				if err == nil && len(entries[i].Nodes) > 0 && !isHeadedFor(s.o.Engine.View(), moves[i]) {
					errs[i] = errMoving // The allocator was faster, and the entry has had no effect.
				}
			}
		}
	}
	return errs
}

func entryOf(v *metadata.View, manual *allocator.Manual, m backend.PartitionMove) (topology.ReassignEntry, error) {
	a, ok := v.Assignment(m.Group)
	group := vsr.GroupID(m.Group)
	switch {
	case !ok:
		return topology.ReassignEntry{}, errDeleted
	case m.Step == topology.ReassignCancel && !a.Reassigning():
		return topology.ReassignEntry{}, errNotMoving
	case m.Step == topology.ReassignUnlessPinned:
		return reordering(a, m.Nodes)
	case m.Step != topology.ReassignPin:
		return a.Entry(), nil
	case a.Reassigning() && isHeadedFor(v, m): // a repeated request, whose entry changes nothing
		return a.Entry(membership.ByReplicaIndex(a.Wanted.PreferredFirst(group), group)...), nil
	case a.Reassigning() && v.IsPinned(m.Group):
		return topology.ReassignEntry{}, errMoving
	}
	nodes, err := manual.Check(m.Group, m.Nodes, m.Replicas)
	if err != nil {
		return topology.ReassignEntry{}, galgo.Errorf(galgo.CodeInvalidConfiguration, "the partition cannot be moved there: %v", err)
	}
	if a.Reassigning() {
		return topology.ReassignEntry{}, errMoving
	}
	return a.Entry(membership.ByReplicaIndex(nodes, group)...), nil
}

// reordering returns the entry that puts some members of a partition first.
func reordering(a topology.Assignment, first []membership.NodeID) (topology.ReassignEntry, error) {
	group := vsr.GroupID(a.Group)
	nodes := slices.Concat(first, slices.DeleteFunc(a.Recorded.PreferredFirst(group), membership.SetOf(first...).Has))
	if a.Reassigning() || len(nodes) != a.Recorded.Len() || len(nodes)%2 == 0 || len(nodes) > schema.TopicReplicasMax { // The allocator is about to resize such a group.
		return topology.ReassignEntry{}, errMoving
	}
	return a.Entry(membership.ByReplicaIndex(nodes, group)...), nil
}

// isHeadedFor reports whether a partition has or gets members that begin with the nodes of a move, and the pin that it asks for.
func isHeadedFor(v *metadata.View, m backend.PartitionMove) bool {
	a, _ := v.Assignment(m.Group)
	members := a.Recorded
	if a.Reassigning() {
		members = a.Wanted
	}
	nodes := members.PreferredFirst(vsr.GroupID(m.Group))
	return (v.IsPinned(m.Group) || m.Step != topology.ReassignPin) && len(m.Nodes) > 0 && slices.Equal(nodes[:min(len(m.Nodes), len(nodes))], m.Nodes)
}

// Elect implements backend.Mover. It tells every member, because this node may not know the primary.
func (s *Service) Elect(groups []uint64) {
	var bodies [topology.NodesMax][]byte
	v := s.o.Engine.View()
	for _, group := range groups {
		a, _ := v.Assignment(group)
		for node := range a.Nodes().Nodes() {
			bodies[node] = binary.LittleEndian.AppendUint64(bodies[node], group)
		}
	}
	for n := range v.Nodes() {
		for body := range slices.Chunk(bodies[n.ID], 8*electionsMax) {
			if n.ID == s.o.Self.ID {
				s.HandleElect(body)
			} else if s.responds(n.ID) {
				s.o.Clock.AfterFunc(opTimeout, s.o.Call(n.ID, peer.Control, peer.SubjectElect, nil, body, func([]byte, error) {}))
			}
		}
	}
}

// HandleElect serves peer.SubjectElect, and ignores a malformed body. It does not block.
func (s *Service) HandleElect(body []byte) {
	if len(body)%8 != 0 || len(body) > 8*electionsMax {
		return
	}
	for group := range slices.Chunk(body, 8) {
		s.o.Engine.Replicas().Prefer(binary.LittleEndian.Uint64(group))
	}
}
