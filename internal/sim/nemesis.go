package sim

import (
	"math/rand/v2"
	"strings"

	"galgo/internal/broker/groups"
	"galgo/internal/engine"
	"galgo/internal/metadata"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/vsr/membership"
)

// nemesis injects the faults of a run, one at a time.
type nemesis struct {
	w         *world
	rng       *rand.Rand
	recovery  *rand.Rand
	injectors []injector

	scenarioRand   *rand.Rand
	scenario       *scenario // nil unless a scenario is running
	crashPointRand *rand.Rand
	strayRand      *rand.Rand
	damageRand     *rand.Rand
	doubtRand      *rand.Rand
	holes          atlas
	injected       []injectedHole
}

// injector injects one class of fault. do reports whether it injected a fault.
type injector struct {
	fault fault
	do    func() bool
}

func newNemesis(w *world) *nemesis {
	s := &nemesis{
		w: w, rng: stream(w.seed, partNemesis), recovery: stream(w.seed, partRecovery),
		scenarioRand: stream(w.seed, partScenario), crashPointRand: stream(w.seed, partCrashPoint), strayRand: stream(w.seed, partStray),
		damageRand: stream(w.seed, partDecay), doubtRand: stream(w.seed, partDoubt), holes: atlas{},
	}
	all := []injector{
		{faultCrash, func() bool { return s.crash(endKill) }},
		{faultPower, func() bool { return s.crash(endPower) }},
		{faultPowerAll, s.powerAll},
		{faultDoom, s.crashAtCall},
		{faultStop, s.stop},
		{faultPause, s.pause},
		{faultClock, s.stepClock},
		{faultIO, s.failCalls},
		{faultSync, func() bool { return s.failSync(memdisk.OpSync) }},
		{faultSyncDir, func() bool { return s.failSync(memdisk.OpSyncDir) }},
		{faultSpace, s.fill},
		{faultRot, s.flipBit},
		{faultOwn, s.corruptCopies},
		{faultForeign, s.foreign},
		{faultReplace, s.replace},
		{faultCut, s.cut},
		{faultPartition, s.partition},
		{faultSlow, s.slow},
		{faultCheck, s.checkpoint},
	}
	for _, d := range all {
		if w.plan.faults[d.fault] {
			s.injectors = append(s.injectors, d)
		}
	}
	return s
}

// begin starts the faults.
func (s *nemesis) begin() {
	if len(s.injectors) > 0 {
		s.next()
	}
	if s.w.plan.faults[faultFull] {
		s.w.fullDisks.next()
	}
	if s.w.plan.faults[faultHoles] {
		s.beginHoles()
	}
	if s.w.plan.faults[faultFork] && !s.w.plan.grows { // See moveFaults.
		s.beginScenario()
	}
	if s.w.plan.faults[faultDecay] {
		s.w.atlas.beginDecay()
	}
}

func (s *nemesis) next() {
	s.w.after(between(s.rng, 1, 2*s.w.plan.every), func() {
		if s.w.faultsEnded {
			return
		}
		d := s.injectors[s.rng.IntN(len(s.injectors))]
		if !s.mustNotDisturb() && d.do() {
			s.w.cover.countFault(d.fault)
		}
		s.next()
	})
}

// mustNotDisturb reports whether a scenario is running that excludes other faults, or the tier needs a rest from them.
func (s *nemesis) mustNotDisturb() bool {
	return s.scenario != nil && s.scenario.undisturbed || s.w.tier.starves()
}

// clearFaults ends the lasting faults: cut links, failing disks and paused nodes.
func (s *nemesis) clearFaults() {
	s.w.net.heal()
	for _, n := range s.w.nodes {
		n.disk.ClearFaults()
		if n.tap != nil && !n.tap.dead {
			n.tap.crash = nil
		}
		if n.paused {
			n.resume()
		}
	}
}

// any picks a random node that is up, or one that is down. It returns nil if there is none.
func (s *nemesis) any(up bool) *node {
	var of []*node
	for _, n := range s.w.nodes {
		if (n.engine != nil) == up {
			of = append(of, n)
		}
	}
	if len(of) == 0 {
		return nil
	}
	return of[s.rng.IntN(len(of))]
}

func (s *nemesis) ending() ending {
	if s.w.plan.faults[faultPower] && oneIn(s.rng, 2) {
		return endPower
	}
	return endKill
}

func (s *nemesis) crash(how ending) bool {
	n := s.any(true)
	if n == nil {
		return false
	}
	n.crash(how)
	s.revive(n)
	return true
}

func (s *nemesis) powerAll() bool {
	for _, n := range s.w.nodes {
		if n.engine != nil {
			n.crash(endPower)
			s.revive(n)
		}
	}
	return true
}

// revive restarts a node after a random delay.
func (s *nemesis) revive(n *node) {
	down := between(s.recovery, millisecond, 300*millisecond)
	if oneIn(s.recovery, 4) {
		down = between(s.recovery, second, 8*second)
	}
	if s.w.tier != nil {
		down = min(down, 2*second)
	}
	if s.w.faultsEnded {
		down = 10 * millisecond
	}
	process := n.process
	s.w.after(down, func() {
		if n.engine == nil && n.process == process {
			n.start()
		}
	})
}

// crashCalls are the disk calls at which nodes crash. Any call can be chosen, but critical ones
// have more weight.
var crashCalls = []struct {
	ops  memdisk.Op
	part string
	most int
}{
	{^memdisk.Op(0), "", 300},
	{^memdisk.Op(0), "", 30},
	{^memdisk.Op(0), "superblock", 6},
	{^memdisk.Op(0), "metadata/snapshot", 8},
	{^memdisk.Op(0), "metadata/wal", 20},
	{^memdisk.Op(0), "checkpoint", 8},
	{^memdisk.Op(0), "groups/", 30},
	{memdisk.OpRename | memdisk.OpSyncDir, "", 10},
	{memdisk.OpRemove, "", 5},
	{memdisk.OpRemove, "metadata/snapshot", 2},
	{memdisk.OpCreate, "", 5},
	{memdisk.OpSync, "/wal", 40},
	{memdisk.OpWrite | memdisk.OpSync, ".wal", 40},
	{memdisk.OpWrite | memdisk.OpSync, ".wal", 10},
	{memdisk.OpRename | memdisk.OpCreate | memdisk.OpRemove, "/wal", 6},
}

// crashAtCall makes a running node crash at one of its next disk calls.
func (s *nemesis) crashAtCall() bool {
	n := s.any(true)
	if n == nil || n.tap.crash != nil {
		return false
	}
	s.planCrash(n)
	return true
}

func (s *nemesis) planCrash(n *node) {
	at := crashCalls[s.rng.IntN(len(crashCalls))]
	n.tap.crash = &plannedCrash{ops: at.ops, part: at.part, left: 1 + s.rng.IntN(at.most), rng: s.rng}
	n.plannedEnding = s.ending()
	s.w.logf("n%d will die: call %d with %q", n.id, n.tap.crash.left, at.part)
}

// faultsAtStart prepares faults that happen while a node starts.
func (s *nemesis) faultsAtStart(n *node) {
	if s.w.faultsEnded || s.mustNotDisturb() {
		return
	}
	if s.w.plan.faults[faultDoom] && oneIn(s.rng, 8) {
		s.planCrash(n)
		n.tap.crash.left = 1 + s.rng.IntN(40)
	}
	if s.w.plan.faults[faultIO] && oneIn(s.rng, 8) {
		s.inject(n, memdisk.Fault{Class: memdisk.Fail, Ops: ^memdisk.OpSyncDir, At: 1 + s.rng.IntN(60)})
	}
}

func (s *nemesis) stepClock() bool {
	n := s.w.nodes[s.rng.IntN(len(s.w.nodes))]
	n.skew += between(s.rng, -5*second, 5*second)
	s.w.logf("the clock of n%d is off by %d µs", n.id, n.skew)
	return true
}

// failCalls makes one disk call fail, either without effect or after a partial write.
func (s *nemesis) failCalls() bool {
	n := s.any(true)
	if n == nil {
		return false
	}
	f := memdisk.Fault{Class: memdisk.Fail, Ops: ^memdisk.OpSyncDir, At: 1 + s.rng.IntN(20)}
	switch s.rng.IntN(4) {
	case 0:
		f.Class, f.Ops, f.Keep = memdisk.ShortWrite, 0, s.rng.Int64N(5000)
	case 1:
		f.Ops = memdisk.OpRead
	case 2:
		f.Ops = pick(s.rng, memdisk.OpCreate, memdisk.OpRename, memdisk.OpRemove, memdisk.OpOpen, memdisk.OpList, memdisk.OpMkdirAll)
	}
	s.inject(n, f)
	return true
}

func (s *nemesis) failSync(op memdisk.Op) bool {
	n := s.any(true)
	if n == nil {
		return false
	}
	s.inject(n, memdisk.Fault{Class: memdisk.SyncFailure, Ops: op, At: 1 + s.rng.IntN(20), KeepCache: oneIn(s.rng, 2)})
	return true
}

func (s *nemesis) inject(n *node, f memdisk.Fault) {
	n.faulted, n.lossy = true, true
	n.disk.Inject(f)
	s.w.logf("the disk of n%d will fail: class %d, %v, call %d", n.id, f.Class, f.Ops, f.At)
}

// fill makes a disk full for a while. In half of the cases even preallocated space cannot be
// written, as on a copy-on-write filesystem.
func (s *nemesis) fill() bool {
	n := s.any(true)
	if n == nil {
		return false
	}
	n.wasFull = true
	keep := s.rng.Int64N(2000)
	if keep%2 == 0 {
		s.inject(n, memdisk.Fault{Class: memdisk.FullCopyOnWrite, Times: memdisk.Forever, Keep: keep})
	}
	s.inject(n, memdisk.Fault{Class: memdisk.NoSpace, Ops: memdisk.OpCreate | memdisk.OpMkdirAll, Times: memdisk.Forever})
	s.inject(n, memdisk.Fault{
		Class: memdisk.NoSpace, Ops: memdisk.OpWrite, Times: memdisk.Forever, Keep: keep,
		Match: func(name string) bool { return strings.HasPrefix(name, "groups/") },
	})
	d := n.disk
	s.w.after(between(s.rng, 100*millisecond, 10*second), func() {
		d.ClearFaults()
		s.w.logf("the disk of n%d has free space again", n.id)
	})
	return true
}

// replace gives a node, up or down, an empty disk.
func (s *nemesis) replace() bool { return s.replaceDisk(pick(s.rng, s.w.nodes...)) }

func (s *nemesis) replaceDisk(n *node) bool {
	if !s.w.mayReplace(n) {
		return false
	}
	if n.engine != nil {
		n.crash(endKill)
	}
	n.replace()
	s.revive(n)
	return true
}

// mayLose reports whether the disk of a node may be lost or corrupted. A cluster survives the loss
// of one disk at a time, so no other node may still be recovering.
func (w *world) mayLose(n *node) bool { return w.plan.replicas != 2 && w.mayReplace(n) }

// mayReplace is mayLose for an empty disk, which two replicas with fixed members survive too.
func (w *world) mayReplace(n *node) bool {
	if w.plan.spread.keepers.Has(n.id) || n.admission.pending || w.plan.replicas == 1 && !w.checks.anything() {
		return false
	}
	for _, other := range w.nodes {
		if other != n && (other.corrupt || other.replaced || other.holed) {
			return false
		}
	}
	return w.plan.replicas == 1 || !n.replaced && !w.atlas.needs(n)
}

// foreign opens the disk of a stopped node with the identity of another node or cluster. The engine
// must refuse the disk and leave it unchanged.
func (s *nemesis) foreign() bool {
	n := s.any(false)
	if n == nil || n.corrupt || n.disk.Bytes("FORMAT") == nil {
		return false
	}
	p := &s.w.plan
	replica, replicas, c := n.id, p.replicas, p.config
	switch s.rng.IntN(3) {
	case 0:
		replicas += 1 + s.rng.IntN(3)
	case 1:
		replicas = max(replicas, 2)
		replica = membership.NodeID((int(n.id) + 1) % replicas)
	case 2:
		c.Cluster.Name = "another"
	}
	before := n.disk.Clone()
	image := n.disk.Clone()
	e, err := engine.Open(image, engine.Options{
		Reproducible: true,
		Members:      groups.NewMembers(metadata.Home{}, c.ConsumerGroup.RebalancingTimeout),
		Keys:         n.keys, Config: c, Node: replica, Nodes: replicas, Boot: n.boots + 1, Network: port{n}, Timing: p.timing, Clock: n,
		Random: rand.New(rand.NewPCG(s.rng.Uint64(), 1)).Uint64, Tails: p.tails, SegmentFiles: p.files, UnsyncedSegments: p.unsynced,
		Loop: func() engine.Loop { return &loop{node: n, dead: true} },
		Fail: func(error) {}, Note: func(string, ...any) {},
	})
	switch {
	case err == nil:
		_ = e.Close()
		s.w.fail("foreign", "the disk of n%d (of %d nodes) is accepted under the wrong identity: n%d of %d nodes, cluster %s", n.id, p.replicas, replica, replicas, c.Cluster.Name)
	case memdisk.Diff(before, image) != "":
		s.w.fail("foreign", "the disk of n%d is refused under the wrong identity (n%d of %d nodes), but the attempt changed the disk: %s", n.id, replica, replicas, memdisk.Diff(before, image))
	}
	return true
}

func (s *nemesis) cut() bool {
	a, b := s.two()
	s.w.net.sever(a, b)
	both := oneIn(s.rng, 2)
	if both {
		s.w.net.sever(b, a)
	}
	s.w.logf("cut: n%d to n%d, both ways %v", a, b, both)
	s.healLater()
	return true
}

func (s *nemesis) two() (a, b membership.NodeID) {
	n := len(s.w.nodes)
	x := s.rng.IntN(n)
	y := (x + 1 + s.rng.IntN(n-1)) % n
	return membership.NodeID(x), membership.NodeID(y)
}

func (s *nemesis) partition() bool {
	side := s.rng.IntN(1 << len(s.w.nodes))
	s.w.logf("partition %b", side)
	for i := range s.w.nodes {
		for j := range s.w.nodes {
			if side>>i&1 != side>>j&1 {
				s.w.net.sever(membership.NodeID(i), membership.NodeID(j))
			}
		}
	}
	s.healLater()
	return true
}

func (s *nemesis) healLater() {
	s.w.after(between(s.rng, 50*millisecond, 6*second), func() {
		if !s.w.faultsEnded { // A later cut belongs to faultFailover, and must last.
			s.w.logf("the network is healed")
			s.w.net.heal()
		}
	})
}

func (s *nemesis) slow() bool {
	n := s.any(true)
	if n == nil {
		return false
	}
	n.slow = pick(s.rng, int64(1), 3, 10, 40)
	s.w.logf("n%d is slow by %d", n.id, n.slow)
	return true
}

func (s *nemesis) checkpoint() bool {
	n := s.any(true)
	if n == nil {
		return false
	}
	l := n.loops[s.rng.IntN(len(n.loops))]
	l.Post(func() { l.driver.Checkpoint(func(error) {}) })
	return true
}

// stop shuts a node down gracefully: it takes checkpoints and waits until the node is idle.
func (s *nemesis) stop() bool {
	n := s.any(true)
	if n == nil || n.paused {
		return false
	}
	for _, l := range n.loops {
		l.Post(func() { l.driver.Checkpoint(func(error) {}) })
	}
	s.waitToStop(n, n.process, 400)
	return true
}

func (s *nemesis) waitToStop(n *node, process, timeout int) {
	s.w.after(millisecond, func() {
		switch {
		case n.process != process || n.engine == nil || s.w.faultsEnded:
		case n.idle() && !n.paused:
			n.stop()
			s.revive(n)
		case timeout == 0:
			n.crash(endKill)
			s.revive(n)
		default:
			s.waitToStop(n, process, timeout-1)
		}
	})
}

// end stops all faults: it heals the network, clears disk faults and restarts all nodes.
func (s *nemesis) end() {
	s.w.faultsEnded = true
	s.w.logf("all faults end")
	s.w.net.heal()
	s.scenario = nil
	s.w.fullDisks.free()
	for _, n := range s.w.nodes {
		n.slow, n.lags = 1, false
		n.disk.ClearFaults()
		if n.tap != nil {
			n.tap.crash = nil
		}
		if n.paused {
			n.resume()
		}
		if n.corrupt && s.w.plan.replicas >= 3 {
			if n.engine != nil {
				n.crash(endKill)
			}
			n.replace()
		}
		if n.engine == nil {
			s.revive(n)
		}
	}
}
