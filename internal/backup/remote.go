package backup

import (
	"context"
	"errors"
	"fmt"
	"time"

	"galgo/internal/cluster/peer"
	"galgo/internal/message/batch"
	"galgo/internal/metadata"
	"galgo/internal/partition"
	"galgo/internal/replica"
	"galgo/internal/sys/clock"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

const (
	// responseBytes is the size from which a response with states or batches ends. Its last one may have any size.
	responseBytes = 4 << 20
	// markLease is how long a node keeps the states that another node has marked, from the last request for them.
	markLease = 30 * time.Second
)

var errResponseFull = errors.New("the response is full")

// membersOf returns the members of a group.
func (c Cluster) membersOf(view *metadata.View, group uint64) membership.List {
	if c.Locator == nil {
		return membership.All(max(c.Replicas, 1))
	}
	return c.Locator.MembersOf(view, group)
}

func (c Cluster) isRemote(group uint64) bool { return c.Locator != nil && c.Locator.IsRemote(group) }

// call sends a request to another node, and returns its response, or nil if there is none.
func (c cutter) call(ctx context.Context, to membership.NodeID, request []byte) []byte {
	response, _ := c.cluster.Call.Ask(ctx, c.clock, c.deadline(), to, peer.SubjectBackup, request)
	return response
}

// notify sends a request whose response does not matter.
func (c cutter) notify(to membership.NodeID, request []byte) {
	c.cluster.Call(to, peer.Control, peer.SubjectBackup, request, nil, func([]byte, error) {})
}

// chooseSources gives each partition that this node lacks to a member that responds.
func (c cutter) chooseSources(s *snapshot) {
	for _, group := range s.groups {
		if !c.cluster.isRemote(group) {
			continue
		}
		for node := range c.cluster.membersOf(s.view, group).Ranking(vsr.GroupID(group)) {
			if node != c.cluster.Self && c.cluster.Responsive(node) {
				s.sources[group] = node
				break
			}
		}
	}
}

// addRemote replaces the results of the local replicas for those groups that have another node as their source. token is
// that of a cut, or 0 for the current states. The states can be read until ctx ends.
func (c cutter) addRemote(ctx context.Context, s *snapshot, token uint64, groups []uint64, states []*partition.Export, pending []bool) {
	var wanted [membership.NodesMax][]int
	for i, group := range groups {
		if node, ok := s.sources[group]; ok {
			wanted[node], states[i], pending[i] = append(wanted[node], i), nil, false
		}
	}
	for node, left := range wanted {
		for from := membership.NodeID(node); len(left) > 0 && c.cluster.Responsive(from); {
			req := stateRequest{token: token}
			for _, i := range left {
				req.groups = append(req.groups, groups[i])
			}
			got, err := decodeStates(c.call(ctx, from, req.encode()))
			if err != nil || len(got) == 0 || len(got) > len(left) {
				break
			}
			for n, state := range got {
				i := left[n]
				pending[i] = state.status == statePending
				if state.status == statePresent {
					states[i] = c.remoteExport(ctx, from, token, groups[i], state)
				}
			}
			left = left[len(got):]
		}
	}
}

// remoteExport returns a state whose batches are requested from another node, and verified here.
func (c cutter) remoteExport(ctx context.Context, source membership.NodeID, token, group uint64, s remoteState) *partition.Export {
	read := func(i int, from, offset, until uint64, visit func(batch.Batch) error) error {
		req := readRequest{token, blockRange{group, s.manifest.Segments[i].Start(s.manifest.Generation), until}}
		for req.from.Pos, req.from.Offset = from, offset; req.from.Pos < until; {
			batches := c.call(ctx, source, req.encode())
			if len(batches) == 0 {
				return fmt.Errorf("node %d does not respond, or cannot read its replica from offset %d", source, req.from.Offset)
			}
			for len(batches) > 0 {
				b, rest, err := batch.Split(batches)
				if err == nil {
					err = b.ValidateStored()
				}
				if err != nil || b.BaseOffset() != req.from.Offset || req.from.Pos+uint64(len(b)) > until {
					return errors.Join(fmt.Errorf("node %d has not sent the batch at offset %d", source, req.from.Offset), err)
				}
				if err := visit(b); err != nil {
					return err
				}
				batches, req.from.Pos, req.from.Offset = rest, req.from.Pos+uint64(len(b)), b.BaseOffset()+uint64(b.MessageCount())
			}
		}
		return nil
	}
	x := partition.NewRemoteExport(s.manifest, s.first, s.offsets, read)
	x.Transactions, x.Thinned = s.transactions, s.thinned
	return x
}

// keepMarks renews the marks of a cut at other nodes until ctx ends, and then ends them.
func (c cutter) keepMarks(ctx context.Context, token uint64, marks [][]replica.Head) {
	var nodes membership.NodeSet
	for node, heads := range marks {
		if len(heads) > 0 && membership.NodeID(node) != c.cluster.Self {
			nodes = nodes.With(membership.NodeID(node))
		}
	}
	if nodes.Empty() {
		return
	}
	c.clock.Go(func() {
		for clock.Sleep(ctx, c.clock, markLease/6) {
			for node := range nodes.Nodes() {
				c.notify(node, stateRequest{token: token}.encode())
			}
		}
		for node := range nodes.Nodes() {
			c.notify(node, markRequest{token: token}.encode())
		}
	})
}

// contest starts the repair of a block at the replica that it was read from.
func (c cutter) contest(s *snapshot, r blockRange) {
	if source, ok := s.sources[r.group]; ok {
		c.notify(source, contestRequest(r).encode())
	} else {
		c.replicas.Contest(r.group, r.from, r.until)
	}
}

// states returns the marked states of a cut, or the current ones if token is 0. ok is false after a timeout.
func (h *Holder) states(ctx context.Context, token uint64, groups []uint64) (states []*partition.Export, pending []bool, ok bool) {
	type result struct {
		states  []*partition.Export
		pending []bool
	}
	r, ok := clock.Await(ctx, h.clock, h.clock.Now().Add(replicaTimeout), func(done func(result)) {
		none := result{make([]*partition.Export, len(groups)), make([]bool, len(groups))}
		h.marking.Lock()
		defer h.marking.Unlock()
		switch {
		case token == 0:
			h.replicas.Current(groups, func(states []*partition.Export) { done(result{states, none.pending}) })
		case token != h.marked: // The marks of another cut have replaced these.
			done(none)
		default:
			h.replicas.Marked(groups, func(states []*partition.Export, pending []bool) { done(result{states, pending}) })
		}
	})
	return r.states, r.pending, ok
}

// serveStates returns the response to a stateRequest.
func (h *Holder) serveStates(req stateRequest) (response []byte) {
	h.renew(req.token)
	if len(req.groups) == 0 {
		return nil
	}
	states, pending, _ := h.states(context.Background(), req.token, req.groups)
	for i := 0; i < len(states) && len(response) < responseBytes; i++ {
		s := remoteState{status: stateMissing}
		if x := states[i]; x != nil {
			s = remoteState{statePresent, x.Manifest, x.First, x.Offsets, x.Transactions, x.Thinned}
		} else if pending[i] {
			s.status = statePending
		}
		response = s.append(response)
	}
	return response
}

// serveRead returns the response to a readRequest. It starts the repair of a corrupt batch.
func (h *Holder) serveRead(req readRequest) (response []byte) {
	states, _, ok := h.states(context.Background(), req.token, []uint64{req.group})
	if !ok {
		return nil
	}
	err := req.readIn(states[0], func(b batch.Batch) error {
		response = append(response, b...)
		if len(response) >= responseBytes {
			return errResponseFull
		}
		return nil
	})
	if corrupt, ok := errors.AsType[*partition.CorruptionError](err); ok {
		at := req.from
		at.Pos, at.Offset = corrupt.Pos, 0
		h.replicas.Repair(req.group, at)
	}
	return response
}
