package replica

import (
	"slices"
	"testing"

	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// flowRig is a primary whose producer sends up to freeOps in each tick, one after the other.
type flowRig struct {
	FlowControl
	needed          membership.NodeSet
	head, replica   vsr.Op
	queued, longest uint64
	size            int
}

const freeOps = 64

func newFlowRig() *flowRig {
	host := &Host{cfg: HostConfig{Note: func(string, ...any) {}}}
	return &flowRig{FlowControl: FlowControl{host: host}, needed: membership.SetOf(1), size: 1000}
}

// produce returns the number of ops in some ticks.
func (r *flowRig) produce(ticks int) vsr.Op {
	before := r.head
	for range ticks {
		r.host.now++
		for n := 0; n < freeOps && !r.holds(r.needed, r.queued); n++ {
			r.noteProposed(r.size)
			r.head, r.longest, r.queued = r.head+1, max(r.longest, r.host.now-r.queued), r.host.now
		}
	}
	return r.head - before
}

func (r *flowRig) hears(kind vsr.MessageKind) {
	r.observe(&vsr.Message{Kind: kind, From: 1, Boot: 1, Op: r.replica}, 0, r.head)
}

// repair runs a second in which the replica takes some ops in each tick, and returns the ops of the producer.
func (r *flowRig) repair(pace vsr.Op) (ops vsr.Op) {
	for range 100 {
		ops += r.produce(1)
		r.replica = min(r.replica+pace, r.head)
		r.hears(vsr.MessagePrepareOk)
	}
	return ops
}

// transfer returns the ops that the replica lacks after a transfer of some ticks.
func (r *flowRig) transfer(ticks int) vsr.Op {
	r.hears(vsr.MessageRequestOffer)
	r.replica = r.head
	defer r.hears(vsr.MessagePrepareOk)
	return r.produce(ticks)
}

func TestProducersAreSlowedWithinTheBound(t *testing.T) {
	const free = 100 * freeOps
	for _, c := range []struct {
		pace, least vsr.Op // ops of the replica in a tick; of the producer in its slowest second
		keepsUp     bool
	}{{freeOps, free, true}, {freeOps / 2, free / 4, true}, {6, free / slowdownMax, true}, {3, free, false}} {
		r, least, lag := newFlowRig(), vsr.Op(free), vsr.Op(0)
		for range 120 {
			least, lag = min(least, r.repair(c.pace)), max(lag, r.head-r.replica)
		}
		if least < c.least*9/10 || least > c.least*11/10 || (lag < 4*free) != c.keepsUp {
			t.Errorf("%+v: the slowest second has %d ops, and the replica lags by up to %d", c, least, lag)
		}
		if nodes, _ := r.slow(r.needed); !c.keepsUp && !nodes.Has(1) {
			t.Errorf("%+v: the replica is not reported", c)
		}
	}
}

func TestDistantReplicaSlowsNobody(t *testing.T) {
	r := newFlowRig()
	r.produce(50)
	for range 20 {
		if ops := r.repair(freeOps); ops != 100*freeOps {
			t.Fatalf("%d ops in a second", ops)
		}
	}
}

func TestLimitEnds(t *testing.T) {
	for name, end := range map[string]func(*flowRig){
		"the replica falls silent": func(r *flowRig) { r.produce(1100) },
		"it is not needed":         func(r *flowRig) { r.needed = membership.NodeSet{} },
		"it has caught up":         func(r *flowRig) { r.replica = r.head; r.hears(vsr.MessagePrepareOk) },
	} {
		r := newFlowRig()
		for range 4 {
			r.repair(freeOps / 4)
		}
		slowed := r.produce(1)
		if end(r); slowed == freeOps || r.produce(1) != freeOps {
			t.Errorf("%s: %d ops in a tick before, and %d after", name, slowed, r.produce(1))
		}
	}
}

func TestLargeBatchDelaysTheNextForOnePeriodAtMost(t *testing.T) {
	r := newFlowRig()
	for range 4 {
		r.repair(freeOps / 4)
	}
	r.size = 64 << 20
	if r.produce(200); r.longest > r.period() || r.longest < r.period()/2 {
		t.Errorf("a request has waited for %d ticks", r.longest)
	}
}

// The first transfer may be slow by the operator's choice. If further ones do not get shorter, the producers must give way.
func TestRepeatedTransfersShrinkTheLag(t *testing.T) {
	r := newFlowRig()
	r.repair(8)
	r.repair(8)
	if ops := r.transfer(3000) + r.transfer(300); ops != 3300*freeOps {
		t.Errorf("%d ops during the first transfers", ops)
	}
	lag := vsr.Op(0)
	for range 6 {
		lag = r.transfer(1000)
	}
	if lag > 1000*freeOps/3 {
		t.Errorf("the replica still lacks %d ops after each transfer", lag)
	}
}

// The producer always has depth sends in the queue. The limit lets 800 pass in a second.
func TestDeepPipelineIsSlowedWithinTheBound(t *testing.T) {
	for depth, want := range map[int]int{3000: 8000, 10_000: 20_000} {
		r := newFlowRig()
		for range 4 {
			r.repair(freeOps / 4)
		}
		r.followers[0].until += 1000
		queue, passed := slices.Repeat([]uint64{r.host.now}, depth), 0
		for range 1000 {
			for r.host.now++; !r.holds(r.needed, queue[0]); passed++ {
				r.noteProposed(r.size)
				queue = append(queue[1:], r.host.now)
			}
		}
		if passed < want*9/10 || passed > want*11/10 {
			t.Errorf("with %d sends in flight, %d pass in ten seconds, want %d", depth, passed, want)
		}
	}
}

// A disk with a limited throughput stalls in each large sync, and then takes a burst.
func TestReplicaThatStallsAndBurstsIsWaitedFor(t *testing.T) {
	r := newFlowRig()
	for second := range 60 {
		r.repair([]vsr.Op{1, 1, 1, 2 * freeOps}[second%4])
		if nodes, limit := r.slow(r.needed); nodes.Has(1) && limit == 0 || r.head-r.replica > 800*freeOps {
			t.Fatalf("after %d s the limit is %.0f for %v, and the replica lacks %d ops", second, limit, nodes, r.head-r.replica)
		}
	}
}

// The stalls of a very slow disk are longer than memoryPeriods. Its average is a fifth of what the producer wants.
func TestReplicaWithLongStallsIsWaitedFor(t *testing.T) {
	r, lag := newFlowRig(), vsr.Op(0)
	for range 20 {
		r.produce(2500)
		for _, pace := range []vsr.Op{1, 5 * freeOps, 20, 20, 20} {
			r.repair(pace)
		}
		lag = max(lag, r.head-r.replica)
	}
	if most := vsr.Op(4 * 3000 * freeOps); lag > most {
		t.Errorf("the replica lacks up to %d ops, want at most %d", lag, most)
	}
}

func TestReplicaWithEverLongerSyncsIsWaitedFor(t *testing.T) {
	r := newFlowRig()
	for _, ticks := range []int{200, 300, 450, 700} {
		r.replica = r.head
		r.produce(ticks)
		r.hears(vsr.MessagePrepareOk)
	}
	if _, limit := r.slow(r.needed); limit == 0 {
		t.Error("the producers are not slowed")
	}
}

func TestFastReplicaSlowsNobodyAfterAnOutage(t *testing.T) {
	r := newFlowRig()
	for range 4 {
		r.repair(freeOps / 4)
	}
	r.produce(6000)
	for second := range 20 {
		if ops := r.repair(3 * freeOps); second > winsMin && ops != 100*freeOps {
			t.Fatalf("%d ops in second %d", ops, second)
		}
	}
}
