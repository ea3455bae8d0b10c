package sim

import (
	"io"
)

// Options of a run.
type Options struct {
	Seed     uint64
	Replicas int      // 0: drawn
	Steps    int      // until all faults end; 0: drawn
	Faults   []string // see FaultNames; none: drawn
	Trace    io.Writer
}

// Result is how a run ended.
type Result struct {
	Seed     uint64   `json:"seed"`
	Replicas int      `json:"replicas"`
	Plan     string   `json:"plan"`
	Steps    int      `json:"steps"`
	Time     int64    `json:"time"` // µs of virtual time
	Hash     uint64   `json:"hash"`
	Coverage Coverage `json:"coverage"`
	Failure  *Failure `json:"failure,omitempty"`
	Events   []string `json:"events,omitempty"` // the last before the failure
}

// Run plays a seed. If it fails, it is played again to record its last events. The error is about
// the options; a failure of the run is in Result.
func Run(o Options) (Result, error) {
	w, err := play(o, o.Trace != nil)
	if err != nil {
		return Result{}, err
	}
	r := w.result(o)
	if r.Failure == nil || o.Trace != nil {
		return r, nil
	}
	again, err := play(o, true)
	if err != nil {
		return r, err
	}
	r.Events = again.trace.events()
	if again.trace.hash != w.trace.hash {
		r.Events = append(r.Events, "this is another run: the same seed did not give the same events, which is a failure in itself")
	}
	return r, nil
}

func (w *world) result(o Options) Result {
	return Result{
		Seed: o.Seed, Replicas: w.plan.replicas, Plan: w.plan.String(), Steps: w.steps, Time: w.now, Hash: w.trace.hash,
		Coverage: w.cover, Failure: w.failure, Events: nil,
	}
}

// play runs a seed from beginning to end.
func play(o Options, traced bool) (*world, error) {
	p, err := draw(o)
	if err != nil {
		return nil, err
	}
	w := &world{seed: o.Seed, plan: p}
	w.trace.on, w.trace.out = traced, o.Trace
	w.logf("seed %d: %v", o.Seed, &w.plan)
	w.net, w.nemesis, w.echoes, w.model, w.checks = newNetwork(w), newNemesis(w), newEchoes(w), newModel(w), newChecks(w)
	w.memoryFaults = newMemoryFaults(w)
	for i := range p.replicas {
		w.nodes = append(w.nodes, w.newNode(uint8(i)))
	}
	defer w.release()
	w.clientSet, w.atlas = newClientSet(w), newSegmentAtlas(w)
	w.guard(func() {
		for _, n := range w.nodes {
			n.start()
		}
		w.clientSet.begin()
		w.nemesis.begin()
		w.memoryFaults.begin()
	})
	for w.steps < p.steps && w.step() {
	}
	if w.failure == nil && !w.over {
		w.converge()
	}
	return w, nil
}

// release ends the goroutines of all tasks.
func (w *world) release() {
	w.trace.on = false
	for _, n := range w.nodes {
		for _, l := range n.loops {
			l.dead = true
		}
		n.stopServices()
	}
}

// convergeTimeout bounds how long a cluster may need, after all faults have ended, until all replicas agree
// and all requests are answered.
const convergeTimeout = 120 * second

// converge ends all faults. Within convergeTimeout all replicas have to agree and all requests to end.
func (w *world) converge() {
	w.guard(w.nemesis.end)
	until := w.now + convergeTimeout
	for w.step() && w.now < until {
		if w.steps%64 == 0 && w.waitsFor() == "" {
			break
		}
	}
	if w.failure != nil || w.over {
		return
	}
	if left := w.waitsFor(); left != "" {
		w.fail("liveness", "%d s after all faults have ended: %s", convergeTimeout/second, left)
		return
	}
	w.logf("all agree")
	w.guard(w.finish)
}
