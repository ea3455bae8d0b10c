package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"galgo/internal/cluster/peer"
	"galgo/internal/metadata"
	"galgo/internal/partition"
	"galgo/internal/replica"
	"galgo/internal/sys/clock"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

const (
	// holdMin is the timeout of the first hold of an attempt. It doubles with each cut that fails.
	holdMin = 250 * time.Millisecond
	// replicaTimeout limits the waits for the local replicas, and for the responses to a release.
	replicaTimeout = 10 * time.Second
	// markInterval is how often a replica that is behind its mark is asked again.
	markInterval = 20 * time.Millisecond
	// groupsAtOnce limits the states that an event loop copies at a time, so that it keeps serving requests.
	groupsAtOnce = 512
)

var errReplicasSlow = errors.New("the event loops of this node did not respond")

// snapshot is the metadata, and the states of its partitions. Unless it is a cut, they are of different moments. A state
// is nil if it cannot be had.
type snapshot struct {
	time    time.Time // of the instant; zero unless it is a cut
	view    *metadata.View
	groups  []uint64 // ascending
	states  []*partition.Export
	sources map[uint64]membership.NodeID // of the states that are on other nodes
	queues  map[uint64][]byte            // by group; only in a cut

	lacking map[uint64]bool // the groups that cannot be backed up in full
	reason  error           // for the first of them

	withoutQueues []uint64 // the groups whose queues do not fit, the largest last
}

// lack notes that a group cannot be backed up in full.
func (s *snapshot) lack(group uint64, reason error) {
	s.lacking[group], s.reason = true, cmp.Or(s.reason, reason)
}

func newSnapshot(view *metadata.View) *snapshot {
	s := &snapshot{view: view, sources: make(map[uint64]membership.NodeID), queues: make(map[uint64][]byte), lacking: make(map[uint64]bool)}
	for p := range view.AllPartitions() {
		s.groups = append(s.groups, p.Group)
	}
	slices.Sort(s.groups)
	return s
}

// describe names a group for the operator.
func (s *snapshot) describe(group uint64) string {
	return cmp.Or(metadata.PartitionName(s.view, group), "the metadata")
}

func (s *snapshot) describeSource(group uint64) string {
	if node, ok := s.sources[group]; ok {
		return fmt.Sprintf("node %d", node)
	}
	return "this node"
}

// Cluster is how a node reaches the others. It is zero for a single node.
type Cluster struct {
	Self     membership.NodeID
	Replicas int
	// Call sends a request to another node; see peer.Links.
	Call peer.Caller
	// Responsive reports whether a node responds. Producers would otherwise wait for a silent one during every hold.
	Responsive func(replica membership.NodeID) bool
	Locator    Locator // nil if every node has every partition
}

// Locator says where the partitions are. See engine.Locator.
type Locator interface {
	MembersOf(view *metadata.View, group uint64) membership.List
	IsRemote(group uint64) bool
}

// cutter takes snapshots of the cluster.
type cutter struct {
	*Holder
	cluster Cluster
}

// current returns the states that the replicas have now.
func (c cutter) current(ctx context.Context, view *metadata.View) (*snapshot, error) {
	s := newSnapshot(view)
	c.chooseSources(s)
	for groups := range slices.Chunk(s.groups, groupsAtOnce) {
		states, pending, ok := c.states(ctx, 0, groups)
		if !ok {
			return nil, errReplicasSlow
		}
		c.addRemote(ctx, s, 0, groups, states, pending)
		s.states = append(s.states, states...)
	}
	return s, nil
}

func (c cutter) deadline() time.Time { return c.clock.Now().Add(replicaTimeout) }

// cut returns the state of all groups at one instant. With partial it leaves out the partitions that it cannot have. The
// caller must call unmark and end ctx, even after an error.
func (c cutter) cut(ctx context.Context, token uint64, timeout time.Duration, partial bool) (*snapshot, error) {
	// The other half of the timeout is for the release. A silent node that leads nothing then delays only one cut.
	holds := c.requestAll(ctx, holdRequest{token, timeout}, nil, c.clock.Now().Add(timeout/2))
	instant, heads := c.clock.Now(), latestHeads(holds)
	marks, sources := c.assignMarks(heads, holds)
	// The marks are queued before anything that the release lets the primaries propose.
	c.mark(token, marks[c.cluster.Self])
	c.keepMarks(ctx, token, marks)
	releases := c.requestAll(ctx, holdRequest{token: token}, marks, c.deadline())
	for i, hold := range holds {
		if len(hold.heads) > 0 && !releases[i].held {
			return nil, fmt.Errorf("the nodes did not all respond within %v", timeout)
		}
	}
	confirmed := confirmedGroups(heads, releases)
	if !confirmed[vsr.MetadataGroup] {
		return nil, errors.New("the metadata has no leader that a majority confirms")
	}
	view, err := c.markedMetadata(ctx)
	if err != nil {
		return nil, err
	}
	s := newSnapshot(view)
	s.time, s.sources = instant, sources
	for _, group := range s.groups {
		if !confirmed[vsr.GroupID(group)] {
			s.lack(group, fmt.Errorf("%s has no leader that a majority confirms", s.describe(group)))
		}
	}
	for groups := range slices.Chunk(s.groups, groupsAtOnce) {
		if !partial && s.reason != nil {
			break
		}
		if err := c.addMarked(ctx, s, token, groups); err != nil {
			return nil, err
		}
	}
	if partial || s.reason == nil {
		c.addQueues(ctx, s, token, queueBytesMax)
	}
	if !partial && s.reason != nil {
		return nil, s.reason
	}
	return s, nil
}

// assignMarks returns the heads at which each node keeps its states, and the groups for which that is another node. This
// node keeps those that it has, and each other one is kept by the node that has reported its head.
func (c cutter) assignMarks(heads []replica.Head, holds []holdResponse) (marks [][]replica.Head, sources map[uint64]membership.NodeID) {
	marks, sources = make([][]replica.Head, len(holds)), make(map[uint64]membership.NodeID)
	for i, hold := range holds {
		for _, h := range hold.heads {
			node := membership.NodeID(i)
			if at, _ := findHead(heads, h.Group); heads[at] == h && node != c.cluster.Self && c.cluster.isRemote(uint64(h.Group)) {
				marks[node], sources[uint64(h.Group)] = append(marks[node], h), node
			}
		}
	}
	marks[c.cluster.Self] = slices.DeleteFunc(slices.Clone(heads), func(h replica.Head) bool {
		_, remote := sources[uint64(h.Group)]
		return remote
	})
	return marks, sources
}

// requestAll sends a request to every node that responds, and returns the responses by replica. A missing one is zero.
// A release makes another node set its marks first, if it has any.
func (c cutter) requestAll(ctx context.Context, req holdRequest, marks [][]replica.Head, deadline time.Time) []holdResponse {
	var mu sync.Mutex
	responses := make([]holdResponse, max(c.cluster.Replicas, 1))
	left := len(responses)
	var cancels []func()
	clock.Await(ctx, c.clock, deadline, func(done func(struct{})) {
		for i := range responses {
			respond := func(r holdResponse) {
				mu.Lock()
				defer mu.Unlock()
				responses[i], left = r, left-1
				if left == 0 {
					done(struct{}{})
				}
			}
			switch to := membership.NodeID(i); {
			case to == c.cluster.Self:
				c.serve(req, respond)
			case !c.cluster.Responsive(to):
				respond(holdResponse{})
			default:
				request := req.encode()
				if marks != nil && len(marks[to]) > 0 {
					request = markRequest{req.token, marks[to]}.encode()
				}
				cancels = append(cancels, c.cluster.Call(to, peer.Control, peer.SubjectBackup, request, nil, func(b []byte, _ error) {
					r, _ := decodeHoldResponse(b)
					respond(r)
				}))
			}
		}
	})
	for _, cancel := range cancels {
		cancel()
	}
	mu.Lock()
	defer mu.Unlock()
	return slices.Clone(responses)
}

// latestHeads returns for each group the head that was reported in the highest view, ascending by group.
func latestHeads(holds []holdResponse) (heads []replica.Head) {
	for _, hold := range holds {
		heads = append(heads, hold.heads...)
	}
	slices.SortFunc(heads, func(a, b replica.Head) int { return cmp.Or(cmp.Compare(a.Group, b.Group), cmp.Compare(b.Term, a.Term)) })
	return slices.CompactFunc(heads, func(a, b replica.Head) bool { return a.Group == b.Group })
}

func findHead(heads []replica.Head, group vsr.GroupID) (int, bool) {
	return slices.BinarySearchFunc(heads, group, func(h replica.Head, g vsr.GroupID) int { return cmp.Compare(h.Group, g) })
}

// confirmedGroups returns the groups for which a majority of the members of the head's epoch had entered no view above that
// of the head. A later view or epoch needs a majority too, so none can have committed anything before the instant.
func confirmedGroups(heads []replica.Head, releases []holdResponse) map[vsr.GroupID]bool {
	votes, confirmed := make([]uint8, len(heads)), make(map[vsr.GroupID]bool, len(heads))
	for _, release := range releases {
		for _, v := range release.views {
			i, ok := findHead(heads, v.Group)
			if ok && v.Term <= heads[i].Term && v.Term.Epoch() == heads[i].Term.Epoch() {
				votes[i]++
				confirmed[v.Group] = votes[i] > heads[i].Members/2
			}
		}
	}
	return confirmed
}

func (c cutter) markedMetadata(ctx context.Context) (*metadata.View, error) {
	type result struct {
		view    *metadata.View
		pending bool
	}
	for deadline := c.deadline(); ; {
		r, _ := clock.Await(ctx, c.clock, deadline, func(done func(result)) {
			c.replicas.MarkedMetadata(func(view *metadata.View, pending bool) { done(result{view, pending}) })
		})
		if r.view != nil {
			return r.view, nil
		}
		if !r.pending || !c.pause(ctx, deadline) {
			return nil, errors.New("the metadata on this node is behind, or is being repaired")
		}
	}
}

// addMarked appends the states of groups to a cut. It waits for replicas that are behind their marks, unless the cut
// lacks a partition anyway and the time for those has passed.
func (c cutter) addMarked(ctx context.Context, s *snapshot, token uint64, groups []uint64) error {
	deadline := c.deadline()
	if s.reason != nil {
		deadline = s.time.Add(replicaTimeout)
	}
	for {
		states, pending, ok := c.states(ctx, token, groups)
		if !ok {
			return errReplicasSlow
		}
		c.addRemote(ctx, s, token, groups, states, pending)
		if slices.Contains(pending, true) && c.pause(ctx, deadline) {
			continue
		}
		for i, state := range states {
			if s.lacking[groups[i]] {
				state = nil
			} else if state == nil {
				s.lack(groups[i], fmt.Errorf("the replica of %s on %s is behind, or is being repaired", s.describe(groups[i]), s.describeSource(groups[i])))
			}
			s.states = append(s.states, state)
		}
		return context.Cause(ctx)
	}
}

func (c cutter) pause(ctx context.Context, deadline time.Time) bool {
	return clock.Sleep(ctx, c.clock, markInterval) && c.clock.Now().Before(deadline)
}
