package backup

import (
	"context"
	"slices"
	"sort"
	"sync"

	"github.com/zeebo/xxh3"

	"galgo/internal/cluster/peer"
	"galgo/internal/message/batch"
	"galgo/internal/partition"
	"galgo/internal/sys/clock"
	"galgo/internal/vsr/membership"
)

// Limits of the comparison of an upload with the other replicas.
const (
	sumRangesMax   = groupsAtOnce // in one request
	sumBytes       = 16 << 20     // from which a request is sent
	sumRequestsMax = 2            // in flight
)

// blockRange names the batches of a block, which are the same bytes on every replica.
type blockRange struct {
	group uint64
	from  partition.Position
	until uint64
}

// summedBlock is a block that has been read for the upload.
type summedBlock struct {
	blockRange
	sum     uint64
	segment *segmentPlan
}

// comparer has each uploaded block hashed by one other member of its group, while the upload goes on. A wrong batch with valid checksums
// would otherwise stay in all later backups, even after the scrub has repaired its replica.
//
// A node that lacks a block or does not respond contradicts nothing, because a cluster that has lost a node needs its
// backups most.
type comparer struct {
	snapshot *snapshot
	cluster  Cluster
	clock    clock.Clock
	requests *clock.Group
	next     membership.NodeID // the node to try first

	blocks []summedBlock // not sent yet
	bytes  uint64
	others membership.NodeSet // the nodes that can hash them

	mu        sync.Mutex
	silent    map[membership.NodeID]bool
	different []summedBlock
}

func newComparer(ctx context.Context, s *snapshot, cluster Cluster, c clock.Clock) *comparer {
	requests, _ := clock.NewGroup(ctx, c, sumRequestsMax)
	return &comparer{snapshot: s, cluster: cluster, clock: c, requests: requests, silent: make(map[membership.NodeID]bool)}
}

// add takes the block that starts at a byte position of a segment.
func (c *comparer) add(ctx context.Context, s *segmentPlan, pos uint64, block []byte) {
	others := c.cluster.membersOf(c.snapshot.view, s.group).Set().Without(c.cluster.Self)
	if source, ok := c.snapshot.sources[s.group]; ok {
		others = others.Without(source)
	}
	if others.Empty() {
		return
	}
	if others != c.others && len(c.blocks) > 0 {
		c.flush(ctx)
	}
	c.others = others
	from := s.state.Segments[s.i].Start(s.state.Generation)
	from.Pos, from.Offset = pos, batch.Batch(block).BaseOffset()
	c.blocks = append(c.blocks, summedBlock{blockRange{s.group, from, pos + uint64(len(block))}, xxh3.Hash(block), s})
	if c.bytes += uint64(len(block)); c.bytes >= sumBytes || len(c.blocks) == sumRangesMax {
		c.flush(ctx)
	}
}

func (c *comparer) flush(ctx context.Context) {
	blocks := c.blocks
	c.blocks, c.bytes = nil, 0
	if to, ok := c.choose(); ok && len(blocks) > 0 {
		c.requests.Go(func() error {
			c.request(ctx, to, blocks)
			return nil
		})
	}
}

// choose returns the other nodes in turn, so that they share the reads.
func (c *comparer) choose() (to membership.NodeID, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for range c.cluster.Replicas {
		to, c.next = c.next, (c.next+1)%membership.NodeID(c.cluster.Replicas)
		if c.others.Has(to) && !c.silent[to] && c.cluster.Responsive(to) {
			return to, true
		}
	}
	return 0, false
}

func (c *comparer) request(ctx context.Context, to membership.NodeID, blocks []summedBlock) {
	ranges := make(sumRequest, len(blocks))
	for i, b := range blocks {
		ranges[i] = b.blockRange
	}
	sums, _ := c.cluster.Call.Ask(ctx, c.clock, c.clock.Now().Add(replicaTimeout), to, peer.SubjectBackup, ranges.encode())
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(sums) != sumSize*len(blocks) {
		c.silent[to] = true
		return
	}
	for i, b := range blocks {
		if sum := le.Uint64(sums[sumSize*i:]); sum != 0 && sum != b.sum {
			c.different = append(c.different, b)
		}
	}
}

// finish returns the blocks of which another replica has other bytes.
func (c *comparer) finish(ctx context.Context) []summedBlock {
	c.flush(ctx)
	_ = c.requests.Wait() // No request returns an error.
	return c.different
}

// sums returns the response to a sumRequest.
func (h *Holder) sums(ranges sumRequest) (response []byte) {
	groups := make([]uint64, len(ranges))
	for i, r := range ranges {
		groups[i] = r.group
	}
	groups = slices.Compact(groups)
	states, _, ok := h.states(context.Background(), 0, groups)
	for i := 0; ok && i < len(ranges); i++ {
		response = le.AppendUint64(response, ranges[i].sumIn(states[slices.Index(groups, ranges[i].group)]))
	}
	return response
}

// sumIn returns the hash of the range in a state, or 0 if it cannot be read there. state may be nil.
func (r blockRange) sumIn(state *partition.Export) uint64 {
	hash := xxh3.New()
	err := r.readIn(state, func(b batch.Batch) error {
		_, err := hash.Write(b)
		return err
	})
	if err != nil {
		return 0
	}
	return hash.Sum64()
}

// readIn visits the batches of the range in a state, which may be nil.
func (r blockRange) readIn(state *partition.Export, visit func(batch.Batch) error) error {
	if state == nil {
		return partition.ErrStale
	}
	i := sort.Search(len(state.Segments), func(i int) bool { return state.Segments[i].Base >= r.from.Base })
	if i == len(state.Segments) || !state.Segments[i].Start(state.Generation).SameSegment(r.from) || state.Segments[i].Size < r.until {
		return partition.ErrStale
	}
	return state.Read(i, r.from.Pos, r.from.Offset, r.until, visit)
}
