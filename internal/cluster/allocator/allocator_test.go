package allocator

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/topology"
	"galgo/internal/testutil/testenv"
	"galgo/internal/vsr/membership"
)

func always(replicas int) func(*metadata.Topic, int) int {
	return func(*metadata.Topic, int) int { return replicas }
}

func TestGrowAndShrink(t *testing.T) {
	w := newWorld(t, "")
	w.create(200, skewed(1, gib))
	for _, step := range []struct {
		join                int
		drain               []membership.NodeID
		nodes, voters, size int
	}{
		{1, nil, 2, 1, 1}, {1, nil, 3, 3, 3}, {2, nil, 5, 5, 3}, {1, nil, 6, 5, 3},
		{0, []membership.NodeID{0, 2, 4}, 3, 3, 3}, {0, []membership.NodeID{1, 3}, 1, 1, 1},
	} {
		w.join(unzoned(step.join)...)
		w.setState(topology.NodeDraining, step.drain...)
		w.converge()
		w.wantAtRest(step.nodes, step.voters, step.size)
		w.wantEven(0.1)
	}
}

func TestReplacedDiskGetsItsReplicasOnce(t *testing.T) {
	for _, nodes := range []int{3, 6} {
		w := newWorld(t, unzoned(nodes)...)
		w.create(60, each(gib))
		w.converge()
		sizes, _ := w.loads()
		w.replaceDisk(1)
		w.decide()
		w.wantGroupWait(0, WaitMember)
		if d := w.decide(); len(d.Requests) == 0 {
			t.Errorf("%d nodes: the new disk is up, and gets no replica: %+v", nodes, d)
		}
		w.converge()
		w.wantAtRest(nodes, schema.ReplicasPossible(nodes), 3)
		if after, _ := w.loads(); w.copied != sizes[1] || after != sizes {
			t.Errorf("%d nodes: %d bytes were copied for a disk with %d", nodes, w.copied, sizes[1])
		}
	}
}

func TestDeadNodeLosesItsReplicasAfterADelay(t *testing.T) {
	w := newWorld(t, unzoned(4)...)
	w.create(20, each(gib))
	w.converge()
	w.requests = 0
	w.setUp(false, 1)
	w.pass(w.in.Limits.Down - time.Second)
	w.decide()
	w.wantRequests(0)
	w.wantNodeWait(1, WaitReturn)
	w.converge()
	if c := w.m.View().ReplicasOn(1); c != (topology.ReplicaCounts{}) {
		t.Errorf("the dead node has %+v", c)
	}
	w.setUp(true, 1)
	w.converge()
	w.wantEven(0.1)
}

func TestNoRepairDuringAnOutage(t *testing.T) {
	for name, c := range map[string]struct {
		zones string
		down  []membership.NodeID
	}{"a third": {"aaaaaaaaa", []membership.NodeID{0, 1, 2}}, "a zone": {"abbccdd", []membership.NodeID{0}}} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, strings.Split(c.zones, "")...)
			w.create(30, each(gib))
			w.converge()
			w.requests = 0
			w.setUp(false, c.down...)
			w.join("d")
			w.setState(topology.NodeDraining, membership.NodeID(len(c.zones)))
			w.converge()
			w.wantRequests(0)
			w.wantNodeWait(0, WaitOutage)

			w.setState(topology.NodeDraining, 0) // The operator gives the node up.
			if w.converge(); w.requests == 0 {
				t.Error("no replica has left the draining node")
			}
		})
	}
}

func TestWhatAGroupWaitsFor(t *testing.T) {
	for want, prepare := range map[Wait]func(*world){
		WaitAgreement: func(w *world) { w.groups[1] = GroupReport{Disputed: true} },
		WaitQuorum:    func(w *world) { w.setUp(false, 0, 1) },
		WaitMember:    func(w *world) { w.setUp(false, 1) },
		WaitNode:      func(w *world) { w.setUp(false, 3) },
		WaitRoom:      func(w *world) { w.foreign[3] = 800*gib - 1 },
	} {
		t.Run(string(want), func(t *testing.T) {
			w := newWorld(t, unzoned(3)...)
			w.create(1, each(gib))
			w.join("")
			w.converge()
			prepare(w)
			w.setState(topology.NodeDraining, 0)
			w.decide()
			w.wantRequests(0)
			w.wantGroupWait(1, want)
			w.wantNodeWait(0, WaitDrained)
			if want != WaitQuorum {
				w.wantGroupWait(0, WaitPartitions)
			}
		})
	}
}

func TestLostReplicasComeFirst(t *testing.T) {
	w := newWorld(t, unzoned(6)...)
	w.create(100, each(gib))
	w.converge()
	w.setUp(false, 0)
	w.pass(time.Hour)
	w.setState(topology.NodeDraining, 1)
	for _, r := range w.decide().Requests {
		if r.Cause != CauseLost {
			t.Errorf("%+v is requested while lost replicas wait", r)
		}
	}
	w.wantGroupWait(w.last.WaitingGroups[0].Group, WaitCopies)
}

func TestRepairDoesNotWaitForWhatIsImpossible(t *testing.T) {
	for name, impossible := range map[string]func(*world){
		"five replicas": func(w *world) { w.in.Replicas = always(5) },
		"a drain":       func(w *world) { w.in.Replicas = always(3); w.setState(topology.NodeDraining, 0) },
	} {
		w := newWorld(t, unzoned(3)...)
		w.create(1, each(gib))
		impossible(w)
		w.replaceDisk(2)
		w.converge()
		if _, ok := w.m.View().MemberID(1, 2); !ok {
			t.Errorf("%s: the new disk has no replica", name)
		}
		w.wantGroupWait(1, WaitNode)
	}
}

func TestCopiesAreLimitedByTheirBytes(t *testing.T) {
	for size, want := range map[uint64]int{gib: 2, 0: 500} { // Each group needs two copies from the only source.
		w := newWorld(t, "")
		w.create(1000, each(size/2))
		w.setState(topology.NodeActive, w.join(""), w.join(""))
		w.pass(time.Minute)
		w.decide()
		w.decide()
		w.wantRequests(want + 1)
	}
}

func TestRequestsFitIntoOneOp(t *testing.T) {
	w := newWorld(t, unzoned(3)...)
	w.create(1000, each(gib))
	last := w.create(1, each(gib))[0]
	w.in.Replicas = always(1)
	w.decide()
	w.wantRequests(topology.ReassignGroupsMax)
	w.wantGroupWait(last, WaitCopies)
}

func TestReassignmentsThatCannotEnd(t *testing.T) {
	begin := func(t *testing.T) *world {
		w := newWorld(t, unzoned(3)...)
		w.create(1, each(gib))
		w.join("")
		w.converge()
		w.setState(topology.NodeDraining, 0)
		w.decide()
		return w
	}
	for name, c := range map[string]struct {
		then      func(*world)
		wait      Wait
		cancelled bool
	}{
		"slow":                {func(w *world) { w.groups[1] = GroupReport{Progress: w.in.Now} }, WaitStalled, false},
		"dead target":         {func(w *world) { w.setUp(false, 3) }, WaitMember, true},
		"dead member":         {func(w *world) { w.setUp(false, 1) }, WaitMember, false},
		"dead wanted quorum":  {func(w *world) { w.setUp(false, 1, 2) }, WaitQuorum, true},
		"the target restarts": {func(w *world) { w.pass(time.Hour); w.setUp(false, 3); w.pass(-time.Second) }, WaitMember, false},
		"the target drains":   {func(w *world) { w.setState(topology.NodeDraining, 3) }, WaitCopy, true},
	} {
		t.Run(name, func(t *testing.T) {
			w := begin(t)
			c.then(w)
			w.pass(w.in.Limits.Stall)
			w.decide()
			if w.wantGroupWait(1, c.wait); w.assignment(1).Cancelled != c.cancelled {
				t.Errorf("%+v, want cancelled to be %t", w.assignment(1), c.cancelled)
			}
		})
	}
}

func TestZones(t *testing.T) {
	w := newWorld(t, "a", "a", "a")
	groups := append(w.create(30, each(gib)), 0)
	w.join("b")
	if w.converge(); w.mostInAZone(groups...) != 2 {
		t.Errorf("with two zones, a group has %d members in one", w.mostInAZone(groups...))
	}
	w.join("c", "c")
	w.converge()
	w.wantAtRest(6, 5, 3)
	groups = append(groups[:30], w.create(30, each(gib))...)
	if w.converge(); w.mostInAZone(groups...) != 1 || w.mostInAZone(0) != 2 {
		t.Errorf("with three zones, a partition has %d members in one, and the metadata %d", w.mostInAZone(groups...), w.mostInAZone(0))
	}
}

func TestFullDisk(t *testing.T) {
	w := newWorld(t, unzoned(4)...)
	w.create(40, each(10*gib))
	w.converge()
	w.foreign[0] = 550 * gib
	w.converge()
	if used := w.in.Nodes[0].Used; used > 800*gib || used < 750*gib {
		t.Errorf("the disk has %d GiB, want a little below 80 %%", used/gib)
	}
	w.foreign = map[membership.NodeID]uint64{0: 790 * gib, 1: 790 * gib}
	w.converge()
	w.wantNodeWait(0, WaitRoom)
}

func TestSmallPartitionsLeaveADiskThatStaysFull(t *testing.T) {
	w := newWorld(t, unzoned(3)...)
	w.create(8, each(0))
	w.foreign[0] = 990 * gib
	w.join("")
	w.converge()
	if _, replicas := w.loads(); replicas[0] > 0 {
		t.Errorf("%d replicas stay on the full disk", replicas[0])
	}
}

func TestLoadFollowsTheCapacity(t *testing.T) {
	w := newWorld(t, unzoned(6)...)
	w.create(400, each(gib))
	w.capacity *= 2
	large := w.join("")
	w.converge()
	if sizes, _ := w.loads(); sizes[large] < sizes[0]*17/10 || sizes[large] > sizes[0]*22/10 {
		t.Errorf("the disk with twice the capacity has %d GiB, and another %d", sizes[large]/gib, sizes[0]/gib)
	}
}

func TestSmallDifferencesMoveNothing(t *testing.T) {
	w := newWorld(t, unzoned(5)...)
	groups := w.create(100, each(gib))
	w.groups[groups[0]] = GroupReport{Bytes: 6 * gib}
	w.converge()
	w.wantRequests(0)

	w = newWorld(t, unzoned(5)...)
	w.create(100, skewed(1, 1<<10))
	w.converge()
	w.wantRequests(0)
}

func TestGroupRestsBetweenMovesForEvenness(t *testing.T) {
	w := newWorld(t, unzoned(3)...)
	for _, group := range w.create(20, each(gib)) {
		w.groups[group] = GroupReport{Bytes: gib, Moved: w.in.Now, MovedTo: membership.SetOf(0, 1, 2)}
	}
	w.setState(topology.NodeActive, w.join(""))
	w.pass(w.in.Limits.Rest - time.Second)
	w.decide()
	w.wantRequests(0)
	w.converge()
	w.wantEven(0.1)
}

// Half of the groups must move twice.
func TestDoubledClusterDoesNotRest(t *testing.T) {
	w := newWorld(t, unzoned(3)...)
	w.create(20, each(gib))
	w.join(unzoned(3)...)
	for range 100 {
		w.decide()
		w.finish()
		w.pass(time.Second)
	}
	w.wantEven(0.1)
}

// costOfOneMoreNode returns the copied bytes, relative to the fair part of the new node.
func costOfOneMoreNode(t testing.TB, nodes, topics int, partitions uint32, mean float64) (cost float64, rounds int) {
	w := newWorld(t, "a")
	for i := 1; i < nodes; i++ {
		w.join(string(rune('a' + i%3)))
	}
	w.converge()
	size := skewed(2, mean)
	for range topics {
		w.create(partitions, size)
	}
	w.converge()
	var total uint64
	for _, g := range w.groups {
		total += 3 * g.Bytes
	}
	w.copied = 0
	w.join(string(rune('a' + nodes%3)))
	rounds = w.converge()
	w.wantAtRest(nodes+1, 5, 3)
	w.wantEven(0.1)
	if cost = float64(w.copied) / (float64(total) / float64(nodes+1)); cost > 1.2 {
		t.Errorf("one more node has cost %.2f times its part of the bytes", cost)
	}
	return cost, rounds
}

func TestOneMoreNodeCostsLittle(t *testing.T) { costOfOneMoreNode(t, 14, 20, 100, 100<<20) }

func BenchmarkOneMoreThan100Nodes(b *testing.B) {
	for b.Loop() {
		cost, rounds := costOfOneMoreNode(b, 100, 100, 1000, 100<<20)
		b.ReportMetric(cost, "copied/least")
		b.ReportMetric(float64(rounds), "rounds")
	}
}

func BenchmarkDecide100000Partitions(b *testing.B) {
	w := newWorld(b, "")
	w.join(unzoned(99)...)
	w.converge()
	for range 100 {
		w.create(1000, each(100<<20))
	}
	for b.Loop() {
		Decide(w.m.View(), w.in)
	}
}

// Whatever has happened, the cluster comes to rest once its nodes are up, and every request has kept the guards.
func TestRandomHistories(t *testing.T) {
	for seed := range testenv.Rounds(uint64(60)) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			rng := rand.New(rand.NewPCG(seed, 0))
			zone := func() string { return fmt.Sprint(rng.Uint64N(1 + seed%4)) }
			w := newWorld(t, zone(), zone(), zone())
			w.rng = rng
			for range 150 {
				nodes := slices.Collect(w.m.View().Nodes())
				switch n := nodes[rng.IntN(len(nodes))]; rng.IntN(16) {
				case 0:
					w.join(zone())
				case 1, 2:
					w.setUp(rng.IntN(3) > 0, n.ID)
				case 3:
					if CheckDrain(w.m.View(), w.in, true, n.ID) == nil {
						w.setState(topology.NodeDraining, n.ID)
					}
				case 4:
					w.setState(topology.NodeActive, n.ID)
				case 5:
					if w.survivesLossOf(n.ID) {
						w.replaceDisk(n.ID)
					}
				case 6:
					w.create(rng.Uint32N(10), skewed(rng.Uint64(), gib))
				}
				w.decide()
				w.finish()
				w.pass(time.Duration(rng.IntN(300)) * time.Second)
			}
			staying := 0
			for n := range w.m.View().Nodes() {
				if w.setUp(true, n.ID); n.State != topology.NodeDraining {
					staying++
				}
			}
			w.converge()
			w.wantAtRest(staying, schema.ReplicasPossible(staying), min(schema.ReplicasPossible(staying), 3))
		})
	}
}

func (w *world) survivesLossOf(id membership.NodeID) bool {
	for a := range w.m.View().Assignments() {
		left := 0
		for m := range a.Recorded.All() {
			if w.exists(m) && m.Node != uint8(id) {
				left++
			}
		}
		if 2*left <= a.Recorded.Len() {
			return false
		}
	}
	return true
}

func TestChooseNodes(t *testing.T) {
	for name, c := range map[string]struct {
		zones   string
		prepare func(*world)
		want    string
	}{
		"lowest load":          {"aaaa", func(w *world) { w.foreign[1] = gib }, "[0 2 3]"},
		"zones before load":    {"aabc", func(w *world) { w.foreign[1], w.foreign[3] = gib, 9*gib }, "[0 2 3]"},
		"not down":             {"aaaa", func(w *world) { w.foreign[0] = gib; w.setUp(false, 2) }, "[0 1 3]"},
		"zones before down":    {"aabc", func(w *world) { w.foreign[0] = gib; w.setUp(false, 2) }, "[1 2 3]"},
		"down if it must be":   {"aaa", func(w *world) { w.setUp(false, 2) }, "[0 1 2]"},
		"not draining":         {"aaaa", func(w *world) { w.foreign[0] = gib; w.setState(topology.NodeDraining, 3) }, "[0 1 2]"},
		"never fewer replicas": {"aaa", func(w *world) { w.in.Replicas = always(4) }, ""},
	} {
		w := newWorld(t, strings.Split(c.zones, "")...)
		c.prepare(w)
		w.decide()
		if got := fmt.Sprint(w.in.ChooseNodes(w.m.View(), []metadata.NewPartitions{{Count: 1}})); got != "["+c.want+"]" {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

func TestTopicSpreadsBeforeTheLoadCounts(t *testing.T) {
	w := newWorld(t, unzoned(6)...)
	w.foreign[0] = 100 * gib
	w.decide()
	w.create(1, each(0))
	w.change(schema.OperationCreatePartitions, schema.PartitionsRequest{Stream: galgo.NamedID("s"), Topic: galgo.NamedID("t1"), Count: 3})
	if _, counts := w.loads(); !slices.Equal(counts[:6], []uint64{2, 2, 2, 2, 2, 2}) {
		t.Errorf("the nodes have %d replicas of the topic", counts[:6])
	}
}

func TestNewPartitionsHaveManySetsOfNodes(t *testing.T) {
	w, sets := newWorld(t, unzoned(9)...), map[membership.NodeSet]bool{}
	w.differSlightly()
	for _, nodes := range w.in.ChooseNodes(w.m.View(), []metadata.NewPartitions{{Count: 90}}) {
		sets[membership.SetOf(nodes...)] = true
	}
	if len(sets) < 30 {
		t.Errorf("90 partitions have %d sets of nodes", len(sets))
	}
}

func TestCheckDrain(t *testing.T) {
	for name, c := range map[string]struct {
		zones   string
		prepare func(*world)
		lower   bool
		want    string
	}{
		"possible":       {"aaaa", nil, false, ""},
		"last node":      {"a", nil, true, "no node would remain"},
		"too few nodes":  {"aaa", func(w *world) { w.in.Replicas = always(3) }, true, "too few for the replicas of s/t1"},
		"fewer replicas": {"aaa", nil, false, "s/t1 would have fewer"},
		"confirmed":      {"aaa", nil, true, ""},
		"fewer zones":    {"abbc", nil, false, "s/t1 would have fewer"},
		"single voter":   {"aaa", func(w *world) { w.in.Replicas = always(1) }, false, "single voter"},
		"no room":        {"aaaa", func(w *world) { w.foreign = map[membership.NodeID]uint64{1: 796 * gib, 2: 797 * gib, 3: 797 * gib} }, true, "have space for"},
	} {
		w := newWorld(t, strings.Split(c.zones, "")...)
		if w.create(4, each(gib)); c.prepare != nil {
			c.prepare(w)
		}
		w.decide()
		if err := CheckDrain(w.m.View(), w.in, c.lower, 0); (err == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s: %v, want %q", name, err, c.want)
		}
	}
}

func TestNothingToDecideBelowLevel4(t *testing.T) {
	if d := Decide(metadata.New().View(), Input{Replicas: TopicReplicas}); len(d.Ops()) > 0 {
		t.Errorf("%+v", d)
	}
}

// The replicas that other partitions lack are no reason to keep a node that has none.
func TestEmptyNodeLeavesAFullCluster(t *testing.T) {
	w := newWorld(t, "")
	w.create(2, each(1<<20))
	w.in.Limits.Full = 0
	w.join(unzoned(3)...)
	if err := CheckDrain(w.m.View(), w.in, false, 3); err != nil {
		t.Error(err)
	}
}

// A move that evens the bytes a little, and makes the numbers of replicas much more uneven, would be undone by the next.
func TestMoveMustGainMoreThanItLoses(t *testing.T) {
	w := newWorld(t, "", "", "")
	r := newRound(w.m.View(), &w.in)
	r.mean = load{100 * gib, 10}
	source, target := &node{weight: 1, load: load{150 * gib, 5}}, &node{weight: 1, load: load{50 * gib, 15}}
	for bytes, want := range map[uint64]bool{gib: false, 40 * gib: true} {
		var g group
		if g.Bytes = bytes; r.evens(&g, source, target) != want {
			t.Errorf("a move of %d bytes: want %t", bytes, want)
		}
	}
}

func TestNewNodeWaitsUntilItIsStable(t *testing.T) {
	w := newWorld(t, unzoned(3)...)
	id := w.join("")
	w.decide()
	w.wantNodeWait(id, WaitUp)
}
