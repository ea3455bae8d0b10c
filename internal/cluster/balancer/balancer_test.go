package balancer

import (
	"testing"
	"time"

	"galgo/internal/cluster/connectivity"
	"galgo/internal/engine"
	"galgo/internal/replica"
	"galgo/internal/vsr/membership"
)

const interval = 250 * time.Millisecond

// What node 0 of three knows about node 1.
var (
	healthy = connectivity.State{Liveness: membership.Liveness{Responsive: membership.SetOf(0, 1, 2)}}
	down    = connectivity.State{Liveness: membership.Liveness{Responsive: membership.SetOf(0, 2)}, Down: membership.SetOf(1)}
	lagging = connectivity.State{Liveness: membership.Liveness{Responsive: membership.SetOf(0, 1, 2), Degraded: membership.SetOf(1)}}
)

type rig struct {
	*Balancer
	placement *replica.Placement
	moves     int // that the rate has allowed, of up to 100 in a step
	evacuated membership.NodeSet
}

func (r *rig) Evacuate(to membership.NodeSet) { r.evacuated = to }

func (r *rig) Rebalance(p *replica.Placement) {
	r.placement = p
	for i := 0; i < 100 && p.Take(); i++ {
		r.moves++
	}
}

func newRig(enabled bool, movesPerMinute int, settled time.Duration) *rig {
	r := new(rig)
	r.Balancer = New(Options{Nodes: 3, Local: r, Interval: interval, Enabled: enabled, MovesPerMinute: movesPerMinute, Periods: PeriodsOf(settled)})
	return r
}

func (r *rig) run(s connectivity.State, d time.Duration) {
	for range d / interval {
		r.Step(s)
	}
}

// untilHealthy returns how long node 1 has to be healthy until it may get primaries.
func (r *rig) untilHealthy() (d time.Duration) {
	for !r.placement.Healthy.Has(1) {
		r.Step(healthy)
		d += interval
	}
	return d
}

func (r *rig) viewAge() time.Duration { return time.Duration(r.placement.ViewAge[1]) * engine.Tick }

func TestNodeThatFlapsWaitsLongerEachTime(t *testing.T) {
	r := newRig(true, 0, 0)
	r.run(healthy, time.Minute)
	for _, seconds := range []time.Duration{30, 60, 120, 240, 300, 30} { // The last but one is long enough to forget the outages.
		r.run(down, time.Second)
		if got := r.untilHealthy(); got != seconds*time.Second {
			t.Errorf("waits %v, want %d s", got, seconds)
		}
	}
}

func TestNodeThatLagsWaitsUntilItHasCaughtUp(t *testing.T) {
	r := newRig(true, 0, 0)
	r.run(lagging, time.Hour)
	if got := r.untilHealthy(); got != 30*time.Second || r.viewAge() != 30*time.Second {
		t.Errorf("waits %v, for views of %v", got, r.viewAge())
	}
}

func TestStepDownLastsLongerThanAFailover(t *testing.T) {
	r := newRig(true, 0, 0)
	r.run(down, interval) // This node has just started, as in a rolling restart.
	if r.run(healthy, 10*time.Second); r.viewAge() != 5*time.Minute {
		t.Errorf("a view must last %v", r.viewAge())
	}
	r.run(down, time.Second)
	if r.run(healthy, time.Hour); r.viewAge() != 5*time.Minute {
		t.Errorf("long after an outage, a view must last %v", r.viewAge())
	}
}

func TestSettingsKeepTheirMeaning(t *testing.T) {
	r := newRig(true, 10, 2*time.Minute)
	if r.run(healthy, time.Hour); r.moves != 600 || r.viewAge() != 2*time.Minute {
		t.Errorf("%d moves in an hour, of views that have lasted %v", r.moves, r.viewAge())
	}
	for range 3 {
		r.run(down, time.Second)
		if got := r.untilHealthy(); got != 2*time.Minute || r.viewAge() != 2*time.Minute {
			t.Errorf("waits %v, for views of %v", got, r.viewAge())
		}
	}

	r = newRig(false, 0, 0)
	r.run(healthy, time.Hour)
	if r.Step(connectivity.State{Better: membership.SetOf(2)}); r.placement != nil || r.evacuated != membership.SetOf(2) {
		t.Errorf("disabled: placement %+v, evacuated to %03b", r.placement, r.evacuated)
	}
}

// Primaries wait for a node only during the last part of its own wait, so one that lags or flaps holds up no move.
func TestNodeIsAboutToBecomeHealthy(t *testing.T) {
	r := newRig(true, 0, 0)
	r.run(healthy, time.Minute)
	for _, step := range []struct {
		state connectivity.State
		d     time.Duration
		soon  membership.NodeSet
	}{{down, time.Minute, membership.NodeSet{}}, {lagging, time.Minute, membership.NodeSet{}}, {healthy, 5 * time.Second, membership.NodeSet{}}, {healthy, 10 * time.Second, membership.SetOf(1)}, {healthy, 20 * time.Second, membership.NodeSet{}}} {
		if r.run(step.state, step.d); r.placement.AlmostHealthy != step.soon {
			t.Errorf("after %v of %+v: %03b, want %03b", step.d, step.state, r.placement.AlmostHealthy, step.soon)
		}
	}
}

func TestNodeThatLagsWheneverItLeadsWaitsLongerEachTime(t *testing.T) {
	r := newRig(true, 0, 0)
	r.run(healthy, time.Minute)
	for _, seconds := range []time.Duration{30, 60, 120, 240} {
		r.run(lagging, 10*time.Second)
		if got := r.untilHealthy(); got != seconds*time.Second {
			t.Errorf("waits %v, want %d s", got, seconds)
		}
	}
}

func TestDrainingNodesLeadNothing(t *testing.T) {
	r, draining := newRig(true, 0, 0), membership.SetOf(1)
	r.o.Draining = func() membership.NodeSet { return draining }
	r.run(healthy, time.Hour)
	if r.placement.Healthy.Has(1) || !r.evacuated.Empty() {
		t.Errorf("while node 1 drains, %v may get primaries, and node 0 gives its own to %v", r.placement.Healthy, r.evacuated)
	}
	draining = draining.With(0)
	r.Step(healthy)
	if r.evacuated != membership.SetOf(2) {
		t.Errorf("while it drains, node 0 gives its primaries to %v, want node 2", r.evacuated)
	}
}
