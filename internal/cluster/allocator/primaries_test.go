package allocator

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/topology"
	"galgo/internal/testutil/testenv"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// primaries returns how many of some partitions prefer each node, or of all if none is given.
func (w *world) primaries(groups ...uint64) (counts []int) {
	var byNode [topology.NodesMax]int
	for a := range w.m.View().Assignments() {
		if a.Group != 0 && (len(groups) == 0 || slices.Contains(groups, a.Group)) {
			byNode[slices.Collect(a.Recorded.Ranking(vsr.GroupID(a.Group)))[0]]++
		}
	}
	for n := range w.m.View().Nodes() {
		counts = append(counts, byNode[n.ID])
	}
	return counts
}

func spread(counts []int) int { return slices.Max(counts) - slices.Min(counts) }

var layouts = []string{"aaa", "aaaa", "aaaaa", "aaaaaa", "abcabc", "abcabca", "abcabcabc", "aaaaaaaaaaaa", "abcabcabcabcabca"}

func TestNewPartitionsSpreadTheirPrimaries(t *testing.T) {
	for _, zones := range layouts {
		for _, replicas := range []int{1, 3, 5} {
			for _, partitions := range []int{1, 2, len(zones), 2 * len(zones), 200} {
				if replicas > len(zones) {
					continue
				}
				t.Run(fmt.Sprint(zones, " ", replicas, " ", partitions), func(t *testing.T) {
					w := newWorld(t, strings.Split(zones, "")...)
					w.in.Replicas = always(replicas)
					for range 1 + 100/partitions {
						if counts := w.primaries(w.create(uint32(partitions), each(0))...); spread(counts) > 1 {
							t.Errorf("the nodes have %d primaries of a topic", counts)
						}
					}
					if counts := w.primaries(); spread(counts) > 2 {
						t.Errorf("the nodes have %d primaries", counts)
					}
				})
			}
		}
	}
}

func TestMovesSpreadThePrimaries(t *testing.T) {
	testenv.Long(t)
	for _, zones := range layouts {
		t.Run(zones, func(t *testing.T) {
			w := newWorld(t, zones[:1])
			w.create(300, skewed(1, gib))
			check := func(after string) {
				t.Helper()
				w.converge()
				counts := w.primaries()
				// Two nodes of one zone share no partition, so they are compared only through a third.
				if mean := 300 / len(counts); len(counts) > 2 && spread(counts) > 2*max(mean/10, unevenPrimariesMin) {
					t.Errorf("after %s, the nodes have %d primaries", after, counts)
				}
			}
			for _, zone := range zones[1:] {
				w.join(string(zone))
				check("a join")
			}
			w.setState(topology.NodeDraining, membership.NodeID(1))
			check("a removal")
		})
	}
}

// unevenWorld has so many partitions that prefer the first of three nodes, and no others.
func unevenWorld(t *testing.T, partitions int) (w *world, groups []uint64) {
	w = newWorld(t, unzoned(3)...)
	for range 3 * partitions {
		w.create(1, each(gib))
	}
	for group := range uint64(3 * partitions) {
		if group++; w.assignment(group).Recorded.Preferred(vsr.GroupID(group)) == 0 {
			groups = append(groups, group)
		} else {
			w.change(schema.OperationDeleteTopic, schema.TopicRequest{Stream: galgo.NamedID("s"), Topic: galgo.NamedID(fmt.Sprint("t", group))})
		}
	}
	return w, groups
}

func TestPrimariesEvenOutWithoutCopies(t *testing.T) {
	w, _ := unevenWorld(t, 30)
	requested := w.decide().Requests[0]
	if running := w.decide().WaitingGroups[0]; requested.Cause != CausePrimaries || running.Cause != CausePrimaries {
		t.Errorf("the cause of a move is %q, and %q while it runs", requested.Cause, running.Cause)
	}
	w.converge()
	if counts := w.primaries(); spread(counts) > unevenPrimariesMin || w.copied > 0 || w.requests > 20 {
		t.Errorf("the nodes have %d primaries after %d moves, which have copied %d bytes", counts, w.requests, w.copied)
	}
}

func TestEveningTheTotalsKeepsATopicEven(t *testing.T) {
	w, _ := unevenWorld(t, 30)
	topic := w.create(24, each(gib))
	if w.converge(); spread(w.primaries(topic...)) > 0 {
		t.Errorf("the nodes have %d primaries of the topic", w.primaries(topic...))
	}
}

func TestTopicsEvenOutWhileTheTotalsAreEven(t *testing.T) {
	w := newWorld(t, unzoned(3)...)
	topics := [][]uint64{w.create(12, each(gib)), w.create(12, each(gib)), w.create(12, each(gib))}
	op := topology.ReassignOp{Step: topology.ReassignRequest}
	for i, groups := range topics {
		for _, group := range groups {
			nodes := []membership.NodeID{membership.NodeID(i), membership.NodeID(i+1) % 3, membership.NodeID(i+2) % 3}
			op.Groups = append(op.Groups, w.assignment(group).Entry(membership.ByReplicaIndex(nodes, vsr.GroupID(group))...))
		}
	}
	w.apply(schema.OperationReassign, op.Encode())
	w.converge()
	for _, groups := range topics {
		if counts := w.primaries(groups...); spread(counts) > unevenPrimariesMin {
			t.Errorf("the nodes have %d primaries of a topic", counts)
		}
	}
}

func TestSurvivorsShareThePrimariesOfANode(t *testing.T) {
	const nodes, led = 6, 100
	w := newWorld(t, unzoned(nodes)...)
	w.differSlightly()
	var inherited [nodes][nodes]int
	for _, group := range w.create(nodes*led, each(0)) {
		ranking := slices.Collect(w.assignment(group).Recorded.Ranking(vsr.GroupID(group)))
		inherited[ranking[0]][ranking[1]]++
	}
	for node, counts := range inherited {
		if slices.Max(counts[:]) > 2*led/(nodes-1) {
			t.Errorf("the primaries of node %d go to %d", node, counts)
		}
	}
}

func TestWhenUnevenPrimariesStay(t *testing.T) {
	w, _ := unevenWorld(t, unevenPrimariesMin)
	w.converge()
	w.wantRequests(0)

	for name, prepare := range map[string]func(w *world, group uint64){
		"disputed":                   func(w *world, group uint64) { w.groups[group] = GroupReport{Disputed: true} },
		"a member is down":           func(w *world, _ uint64) { w.setUp(false, 1) },
		"a member has just returned": func(w *world, _ uint64) { w.setUp(true, 1) },
		"pinned": func(w *world, group uint64) {
			pin := topology.ReassignOp{Step: topology.ReassignPin, Groups: []topology.ReassignEntry{w.assignment(group).Entry(0, 1, 2)}}
			w.apply(schema.OperationReassign, pin.Encode())
		},
	} {
		t.Run(name, func(t *testing.T) {
			w, groups := unevenWorld(t, 10)
			for _, group := range groups {
				prepare(w, group)
			}
			w.decide()
			w.wantRequests(0)
		})
	}
}

// The shard of a partition follows from its id too, so a regular pattern of primaries would leave shards without any.
func TestPrimariesOfANodeSpreadOverItsShards(t *testing.T) {
	const shards = 4
	for _, nodes := range []int{3, 4, 6, 8} {
		w := newWorld(t, unzoned(nodes)...)
		var byShard [shards][]uint64
		for _, group := range w.create(uint32(100*nodes), each(0)) {
			byShard[group%shards] = append(byShard[group%shards], group)
		}
		for shard, groups := range byShard {
			if counts := w.primaries(groups...); slices.Min(counts) < 100/shards/3 {
				t.Errorf("in shard %d, the nodes have %d primaries", shard, counts)
			}
		}
	}
}

func BenchmarkChooseNodes(b *testing.B) {
	w := newWorld(b, "a")
	for i := 1; i < 100; i++ {
		w.join(string(rune('a' + i%3)))
	}
	w.converge()
	for _, down := range [][]membership.NodeID{nil, {7}} {
		w.setUp(false, down...)
		b.Run(fmt.Sprint(len(down), " down"), func(b *testing.B) {
			for b.Loop() {
				w.in.ChooseNodes(w.m.View(), []metadata.NewPartitions{{Count: metadata.PartitionsPerRequestMax}})
			}
		})
	}
}
