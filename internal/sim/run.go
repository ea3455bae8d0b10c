package sim

import (
	"io"

	"galgo/internal/sys/buffer"
	"galgo/internal/vsr/membership"
)

// Options configure a run.
type Options struct {
	Seed     uint64
	Replicas int      // 0: chosen by the seed
	Steps    int      // until all faults end; 0: chosen by the seed
	Faults   []string // see FaultNames; empty: chosen by the seed
	Shuffle  bool     // each group orders its members differently; false: chosen by the seed
	Trace    io.Writer
	NoEvents bool // a failed run is not repeated for Result.Events
}

// Result is how a run ended.
type Result struct {
	Seed     uint64   `json:"seed"`
	Replicas int      `json:"replicas"`
	Plan     string   `json:"plan"`
	Traits   []string `json:"traits"` // see TraitNames
	Steps    int      `json:"steps"`
	Time     int64    `json:"time"` // µs of virtual time
	Hash     uint64   `json:"hash"`
	Coverage Coverage `json:"coverage"`
	Failure  *Failure `json:"failure,omitempty"`
	Events   []string `json:"events,omitempty"` // the last events before the failure
}

// Run simulates one seed. If the run fails, it is repeated to record its last events. An error
// means that the options are invalid; a failed check is reported in the Result.
func Run(o Options) (Result, error) {
	w, err := play(o, o.Trace != nil)
	if err != nil {
		return Result{}, err
	}
	r := w.result(o)
	if r.Failure == nil || o.Trace != nil || o.NoEvents {
		return r, nil
	}
	again, err := play(o, true)
	if err != nil {
		return r, err
	}
	r.Events = again.trace.events()
	if again.trace.hash != w.trace.hash {
		r.Events = append(r.Events, "the repeated run differs: the same seed gave another trace hash, so the simulation is not deterministic")
	}
	return r, nil
}

func (w *world) result(o Options) Result {
	return Result{
		Seed: o.Seed, Replicas: w.plan.replicas, Plan: w.plan.String(), Traits: w.traits(), Steps: w.steps, Time: w.now, Hash: w.trace.hash,
		Coverage: w.cover, Failure: w.failure, Events: nil,
	}
}

// play runs a seed from beginning to end.
func play(o Options, traced bool) (*world, error) {
	if o.takeFault(recoverName) {
		return playRecovery(o, traced)
	}
	p, err := draw(o)
	if err != nil {
		return nil, err
	}
	w := newWorld(o, p, traced)
	w.run()
	if p.faults[faultRestore] && w.failure == nil && !w.over {
		w.backups.restores.playSecondCluster(o, traced)
	}
	return w, nil
}

func newWorld(o Options, p plan, traced bool) *world {
	buffer.Poison()
	w := &world{seed: o.Seed, plan: p}
	w.trace.on, w.trace.out = traced, o.Trace
	w.logf("seed %d: %v", o.Seed, &w.plan)
	w.assemble()
	return w
}

// assemble creates the parts of a world from its plan.
func (w *world) assemble() {
	w.net, w.nemesis, w.echoes, w.model, w.checks = newNetwork(w), newNemesis(w), newEchoes(w), newModel(w), newChecks(w)
	w.rebalances, w.schemas, w.queues, w.mirrors = newRebalances(w), newSchemaCheck(w), newQueueCheck(w), newMirrorCheck(w)
	w.upgrader = newUpgrader(w)
	w.reshards = reshards{w, stream(w.seed, partReshards+1)}
	w.fullDisks = fullDisks{w, stream(w.seed, partFullDisks+1)}
	w.memoryFaults, w.transfers = newMemoryFaults(w), newTransferCheck(w)
	for i := range w.plan.replicas {
		w.nodes = append(w.nodes, w.newNode(membership.NodeID(i)))
	}
	if w.plan.faults[faultBackup] {
		w.backups = newBackups(w)
	}
	w.clientSet, w.atlas, w.growth, w.tier = newClientSet(w), newSegmentAtlas(w), newGrowth(w), newColdTier(w)
}

// begin starts the nodes, the load and the faults.
func (w *world) begin() {
	w.guard(func() {
		for _, n := range w.nodes {
			n.start()
		}
		w.clientSet.clients[0].bootstrap()
		w.upgrader.begin()
		if !w.plan.faults[faultRestore] || w.backups.restores.whole == nil {
			w.beginLoad()
		}
		w.nemesis.begin()
		w.memoryFaults.begin()
		w.growth.begin()
		if w.backups != nil {
			w.backups.begin()
		}
	})
}

// run starts the nodes, and plays all phases.
func (w *world) run() {
	defer w.release()
	w.begin()
	for w.steps < w.plan.steps && w.step() {
	}
	for _, phase := range []func(){w.endFaults, w.upgrader.ends, w.mirrorCompletes, w.withBackups((*backups).progress), w.progressUnderLoad, w.schemas.progress, w.queuesDeliver, w.rebalances.endChurn, w.converge} {
		if w.failure == nil && !w.over {
			phase()
		}
	}
}

func (w *world) beginLoad() {
	w.clientSet.begin()
	if w.plan.cluster.from.IsServed() {
		w.beginFeatures()
	}
}

func (w *world) beginFeatures() {
	w.clientSet.beginPrograms()
	if w.backups != nil {
		w.clientSet.beginCopier()
	}
	if w.tier != nil {
		w.tier.operate()
	}
	if w.plan.schemas {
		w.clientSet.beginSchemaClients()
	}
	if w.mirrors != nil {
		w.mirrors.begin()
	}
	if w.queues != nil {
		w.clientSet.beginQueueClients()
	}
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

// convergeTimeout is how long a cluster may take, after all faults have ended, until all replicas
// agree and all requests have completed.
const convergeTimeout = 120 * second

func (w *world) endFaults() { w.guard(w.nemesis.end) }

// withBackups returns a phase that only runs with backups have.
func (w *world) withBackups(phase func(*backups)) func() {
	return func() {
		if w.backups != nil {
			w.guard(func() { phase(w.backups) })
		}
	}
}

// converge ends the load, waits for the cluster to converge, and runs the final checks.
func (w *world) converge() {
	w.loadEnded = true
	w.logf("the load ends")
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
		w.fail("liveness", "the cluster has not converged %d s after all faults have ended: %s", convergeTimeout/second, left)
		return
	}
	w.logf("all agree")
	for _, phase := range []func(){w.drainQueues, w.withBackups((*backups).finish), w.failOver, w.sessionsWhenIdle, w.slowReplicaCatchesUp, w.fullDisks.checkWayOut, w.compactsWhenIdle, w.finish} {
		if w.failure == nil {
			w.guard(w.closeBrokenConnections)
			w.guard(phase)
		}
	}
}
