package allocator

import (
	"cmp"
	"slices"
	"time"

	"galgo/internal/metadata"
	"galgo/internal/metadata/topology"
	"galgo/internal/vsr/membership"
)

// load is an amount of bytes and of replicas.
type load [2]float64

const bytes, replicas = 0, 1

// node is a node as it will be once all reassignments are done.
type node struct {
	*topology.Node
	NodeReport
	downFor time.Duration
	stable  bool    // It has been up for Limits.Up.
	weight  float64 // its capacity, relative to the mean
	load    load
	// primaries counts the partitions that have it as their preferred primary. They cost CPU and network, so its weight
	// does not apply.
	primaries int

	arriving, leaving   uint64   // bytes
	copiesIn, copiesOut float64  // under way; see Limits.Copies
	partitions          []*group // that have a member on its disk, and had no reassignment
}

func (n *node) draining() bool { return n.State == topology.NodeDraining }

// ready reports whether the node may get replicas.
func (n *node) ready() bool { return n.stable && n.State == topology.NodeActive }

// fits reports whether the disk stays within a fraction of its capacity with so many more bytes.
func (n *node) fits(size uint64, fraction float64) bool {
	return n.Capacity == 0 || float64(n.Used+n.arriving+size) <= fraction*float64(n.Capacity)
}

// cluster is the nodes with their reports.
type cluster struct {
	*Input
	view    *metadata.View
	nodes   []*node // by id, without gaps
	byID    [topology.NodesMax]*node
	staying []*node // those that are not draining
	// zoneMax has, for each number of members, how many of them may be in one zone.
	zoneMax [6]int
	// mean is the load of a node of average capacity. It makes bytes and replicas comparable.
	mean load
}

func newCluster(v *metadata.View, in *Input) *cluster {
	c := &cluster{Input: in, view: v}
	var capacity, known float64
	for info := range v.Nodes() {
		report, reported := in.Nodes[info.ID]
		n := &node{Node: info, NodeReport: report, weight: 1, stable: report.Up && in.Now.Sub(report.Since) >= in.Limits.Up}
		if reported && !report.Up {
			n.downFor = in.Now.Sub(report.Since)
		}
		if report.Capacity > 0 {
			capacity += float64(report.Capacity)
			known++
		}
		c.nodes, c.byID[info.ID] = append(c.nodes, n), n
	}
	for _, n := range c.nodes {
		if n.Capacity > 0 {
			n.weight = float64(n.Capacity) * known / capacity
		}
	}
	c.setStaying(filter(c.nodes, func(n *node) bool { return !n.draining() }))
	return c
}

func (c *cluster) setStaying(nodes []*node) {
	c.staying = nodes
	// Taking one node of each zone in turn spreads any number of members as far as possible.
	var turns []int
	for i, n := range nodes {
		turns = append(turns, inZone(nodes[:i+1], n.Zone))
	}
	slices.Sort(turns)
	for size := range c.zoneMax {
		c.zoneMax[size] = size
		if size > 0 && size <= len(turns) {
			c.zoneMax[size] = turns[size-1]
		}
	}
}

// measure computes the mean, once the nodes have their loads.
func (c *cluster) measure() {
	var sum load
	var weight float64
	for _, n := range filter(c.nodes, (*node).ready) {
		sum[bytes] += n.load[bytes]
		sum[replicas] += n.load[replicas]
		weight += n.weight
	}
	weight = cmp.Or(weight, 1)
	c.mean = load{max(sum[bytes]/weight, float64(c.Limits.UnevenBytesMin), 1), max(sum[replicas]/weight, 1)}
}

// level is the load of a node as one number, which is 2 for an average one.
func (c *cluster) level(n *node) float64 {
	return (n.load[bytes]/c.mean[bytes] + n.load[replicas]/c.mean[replicas]) / n.weight
}

func (c *cluster) byLevel(a, b *node) int { return cmp.Compare(c.level(a), c.level(b)) }

// inOutage reports whether a whole zone or a third of the nodes is down. The operator has given up the draining ones.
func (c *cluster) inOutage() bool {
	down := filter(c.staying, func(n *node) bool { return !n.Up })
	return len(down) > 0 && 3*len(down) >= len(c.staying) ||
		slices.ContainsFunc(down, func(n *node) bool { return inZone(down, n.Zone) == inZone(c.staying, n.Zone) })
}

// extend adds candidates to the chosen nodes until there are size, or none is allowed. It prefers the zones with the
// fewest chosen nodes, and then the lowest in the order.
func (c *cluster) extend(chosen []*node, size int, candidates []*node, order func(a, b *node) int) []*node {
	chosen = slices.Clone(chosen)
	for len(chosen) < size {
		var best *node
		var fewest int
		for _, n := range candidates {
			count := inZone(chosen, n.Zone)
			if count < c.zoneMax[size] && !slices.Contains(chosen, n) && (best == nil || count < fewest || count == fewest && order(n, best) < 0) {
				best, fewest = n, count
			}
		}
		if best == nil {
			break
		}
		chosen = append(chosen, best)
	}
	return chosen
}

func inZone(nodes []*node, zone string) (count int) {
	for _, n := range nodes {
		if n.Zone == zone {
			count++
		}
	}
	return count
}

func filter(nodes []*node, keep func(*node) bool) []*node {
	return slices.DeleteFunc(slices.Clone(nodes), func(n *node) bool { return !keep(n) })
}

// idsOf returns the ids in ascending order.
func idsOf(nodes []*node) []membership.NodeID {
	ids := make([]membership.NodeID, len(nodes))
	for i, n := range nodes {
		ids[i] = n.ID
	}
	slices.Sort(ids)
	return ids
}

// scatter maps its arguments to a number that looks random. It is the finalizer of SplitMix64.
func scatter(seed uint64, n *node) uint64 {
	x := (seed<<8 | uint64(n.ID)) * 0x9e3779b97f4a7c15
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}
