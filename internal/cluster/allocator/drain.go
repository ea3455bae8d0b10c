package allocator

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"galgo/internal/metadata"
	"galgo/internal/vsr/membership"
)

// namedTopicsMax limits the topics that an error names.
const namedTopicsMax = 10

// CheckDrain returns an error if the other nodes, their zones or their disks could not take over from some nodes.
// Unless lower is set, it also refuses if a topic would get fewer replicas or zones, or the metadata a single voter.
func CheckDrain(v *metadata.View, in Input, lower bool, nodes ...membership.NodeID) error {
	before, after := newCluster(v, &in), newCluster(v, &in)
	after.setStaying(filter(after.staying, func(n *node) bool { return !slices.Contains(nodes, n.ID) }))
	left := len(after.staying)
	var lacking, lowered []string
	var needed uint64
	for s := range v.Streams() {
		for t := range v.Topics(s) {
			was, size := roundSize(in.Replicas(t, len(before.staying))), roundSize(in.Replicas(t, left))
			if size > left {
				lacking = append(lacking, s.Name+"/"+t.Name)
			} else if size < was || after.zoneMax[size] > before.zoneMax[size] {
				lowered = append(lowered, s.Name+"/"+t.Name)
			}
			for p := range v.Partitions(t) {
				a, _ := v.Assignment(p.Group)
				if a.Recorded.Set().Intersect(membership.SetOf(nodes...)).Empty() { // What it lacks is not due to these nodes.
					continue
				}
				kept := filter(after.holders(a.Recorded), func(n *node) bool { return slices.Contains(after.staying, n) })
				needed += uint64(max(size-len(kept), 0)) * in.Group(p.Group).Bytes
			}
		}
	}
	switch room, known := after.room(); {
	case left == 0:
		return errors.New("no node would remain; add one first")
	case len(lacking) > 0:
		return fmt.Errorf("%d nodes would remain, which are too few for the replicas of %s; add a node, or lower their number of replicas", left, listTopics(lacking))
	case len(lowered) > 0 && !lower:
		return fmt.Errorf("%s would have fewer replicas or zones; add a node, or confirm that", listTopics(lowered))
	case left < 3 && (len(before.staying) >= 3 || v.ReplicaRules(0, 0).TwoFounders) && !lower:
		return fmt.Errorf("%d nodes would remain, and the metadata would have a single voter; add a node, or confirm that", left)
	case known && needed > room:
		return fmt.Errorf("%d bytes would have to move, and the remaining disks have space for %d below cluster.rebalance.disk_percent_max; add a node, or delete data", needed, room)
	}
	return nil
}

// room returns the bytes that the staying nodes can take, or false if one has not reported its capacity.
func (c *cluster) room() (room uint64, known bool) {
	for _, n := range c.staying {
		if n.Capacity == 0 {
			return 0, false
		}
		room += max(uint64(c.Limits.Full*float64(n.Capacity)), n.Used) - n.Used
	}
	return room, true
}

func listTopics(names []string) string {
	if more := len(names) - namedTopicsMax; more > 0 {
		return fmt.Sprintf("%s and %d more topics", strings.Join(names[:namedTopicsMax], ", "), more)
	}
	return strings.Join(names, ", ")
}
