package sim

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"

	"galgo/internal/broker/groups"
	"galgo/internal/engine"
	"galgo/internal/metadata"
	"galgo/internal/replica"
	"galgo/internal/replica/sched"
	"galgo/internal/storage/cipher"
	"galgo/internal/storage/disk"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/storage/superblock"
	"galgo/internal/vsr"
)

// nodePlan is how fast nodes are.
type nodePlan struct {
	turnMax int64 // µs until a loop runs what was posted
	jobMax  int64 // µs that a job takes
	stall   int   // one job in so many takes a hundred times as long
	skewMax int64 // µs that a clock is off
	drift   int64 // µs that a tick may differ from 10 ms
}

func drawNodes(rng *rand.Rand, faults map[fault]bool) nodePlan {
	p := nodePlan{turnMax: between(rng, 5, 200), jobMax: between(rng, 50, 8*millisecond), stall: pick(rng, 0, 50, 500)}
	skew, drift := between(rng, 0, 3*second), between(rng, 0, 3*millisecond)
	if faults[faultClock] {
		p.skewMax, p.drift = skew, drift
	}
	return p
}

// ending is how a life of a node ends.
type ending uint8

const (
	endKill  ending = iota // the process: the operating system has all that was written
	endPower               // the machine: what was not synced is lost, kept or torn
)

func (e ending) String() string {
	if e == endPower {
		return "loses power"
	}
	return "is killed"
}

// node is a replica over all its lives.
type node struct {
	w       *world
	id      uint8
	process int
	boots   uint64

	keys     *cipher.Ring // nil: its disk is in the clear
	disk     *memdisk.Disk
	tap      *tap
	engine   *engine.Engine // nil while it is down
	services                // Zero while it is down.
	loops    []*loop
	held     []func() // to run after the pause
	paused   bool
	pause    pauseState

	unseen  bool  // while it ends: the others do not notice that its connections break
	lags    bool  // its disk is slow at everything but the logs
	failing error // why the node itself decided to stop
	faulted bool  // its disk failed calls in this life
	// lossy: what was not synced may have been lost, with power, by a failed sync or by rot.
	lossy         bool
	plannedEnding ending
	doubted       string // a file whose name or bytes no sync has made durable; see doubt.go

	// What its disk may have lost: see world.mayLose.
	corrupt  bool                   // a bit of it has flipped
	holed    bool                   // its logs have damage that it has to mend
	cuts     []cut                  // of such damage, that may not be durable
	replaced bool                   // it is empty
	had      map[vsr.GroupID]vsr.Op // what its logs had before the bit flipped
	goals    []goal
	doubting map[vsr.GroupID]bool // groups that it was in doubt of since its disk was replaced
	// trusted is the head of the metadata log when the node's doubt about it ended. The node may
	// be in doubt about groups that were made up to there.
	trusted vsr.Op

	slow  int64 // factor on the time of all that it does
	skew  int64 // µs that its clock is off
	drift int64 // µs by which its ticks differ from 10 ms
	rngs  [nodeStreams]*rand.Rand

	served   map[vsr.GroupID]vsr.Op // the highest op that a read was answered from
	hears    map[vsr.GroupID]bool   // others have spoken of the group in this life
	silences map[vsr.GroupID]silence
	attempts attempts
	applied  map[vsr.GroupID]vsr.Op
}

func (w *world) newNode(id uint8) *node {
	n := &node{w: w, id: id, slow: 1, disk: memdisk.New(memdisk.Options{}), served: map[vsr.GroupID]vsr.Op{}, hears: map[vsr.GroupID]bool{}, silences: map[vsr.GroupID]silence{}, doubting: map[vsr.GroupID]bool{}}
	for i := range n.rngs {
		n.rngs[i] = stream(w.seed, ofNode(id, i))
	}
	if int(id) < w.plan.encrypted {
		n.keys = ringOf(w.seed, id)
	}
	r, p := n.rngs[nodeClock], &w.plan.nodes
	n.skew = between(r, -p.skewMax, p.skewMax)
	n.drift = between(r, -p.drift, p.drift)
	return n
}

// ringOf returns the encryption keys of a node, with nonces that are the same in every run of a seed.
func ringOf(seed uint64, id uint8) *cipher.Ring {
	key, err := cipher.NewKey(bytes.Repeat([]byte{id + 1}, cipher.KeySize))
	if err != nil {
		panic(err) // of a constant size
	}
	rng := stream(seed, partKeys+1+part(id))
	return cipher.NewRing(key).WithNonces(func(b []byte) {
		for i := range b {
			b[i] = byte(rng.Uint32())
		}
	})
}

// vault decrypts the disk of a node from outside; nil if the disk is not encrypted.
func (n *node) vault() *cipher.Vault {
	id, err := superblock.DecodeIdentity(n.disk.Bytes(superblock.IdentityName))
	if err != nil {
		id, err = superblock.DecodeIdentity(n.disk.Bytes(superblock.IdentityName + disk.CopySuffix))
	}
	if err != nil {
		return nil
	}
	return n.keys.Vault(id.Node)
}

// Now implements sched.Clock.
func (n *node) Now() uint64 { return uint64(epoch + n.w.now + n.skew) }

// after runs f after a delay, unless this life has ended by then. If the node is paused f waits.
func (n *node) after(delay int64, f func()) {
	process := n.process
	var due func()
	due = func() {
		switch {
		case n.process != process:
		case n.paused:
			n.held = append(n.held, due)
		default:
			f()
		}
	}
	n.w.after(delay*n.slow, due)
}

func (n *node) turnDelay() int64 { return between(n.rngs[nodeLoops], 1, n.w.plan.nodes.turnMax) }

func (n *node) tickDelay() int64 { return 10*millisecond + n.drift }

func (n *node) jobDelay(queue sched.Queue) int64 {
	r, p := n.rngs[nodeDisk], &n.w.plan.nodes
	d := between(r, 1, p.jobMax)
	if oneIn(r, p.stall) {
		d *= 100
	}
	if n.lags && queue != sched.QueueLog && queue != sched.QueueSync && queue < sched.QueueDirectWrite {
		d += lagging
	}
	if queue >= sched.QueueDirectWrite && !n.w.faultsEnded && !n.w.nemesis.mustNotDisturb() && oneIn(r, p.stall/2) {
		d += between(r, 0, second) // the view may change while a batch is being placed
	}
	return d
}

// lagging is how much longer a job takes on a disk that lags, in µs.
const lagging = 300 * millisecond

// start begins a life from what is on the disk.
func (n *node) start() {
	w := n.w
	n.process++
	n.boots++
	w.atlas.mayBeCorrupt(n)
	n.failing, n.faulted, n.paused, n.held = nil, false, false, nil
	n.loops, n.applied = nil, map[vsr.GroupID]vsr.Op{}
	fresh := n.disk.Bytes("FORMAT") == nil
	w.checks.torn(n.disk)
	w.checks.copiesBeforeStart(n)
	n.tap = &tap{w: w, node: n.id, d: n.disk, begun: map[extent]bool{}}
	w.nemesis.faultsAtStart(n)
	w.mark(markNode, uint64(n.id), uint64(n.process))
	p := &w.plan
	e, err := engine.Open(n.tap, engine.Options{
		Members: groups.NewMembers(metadata.Home{}, p.config.ConsumerGroup.RebalancingTimeout),
		Keys:    n.keys, Config: p.config, Replica: n.id, Replicas: p.replicas, Boot: n.boots, Replace: n.replaced && fresh, Network: n.networkSeam(), Timing: p.timing,
		Clock: n, Clocks: n.clocks, Random: n.rngs[nodeEngine].Uint64, Tails: p.tails, SegmentFiles: p.files, UnsyncedGroups: p.unsynced, SyncApart: p.apart, SegmentSize: p.segments, Producers: p.work.producers,
		Loop: func() engine.Loop {
			l := &loop{node: n, index: len(n.loops)}
			n.loops = append(n.loops, l)
			return l
		},
		Refused: w.net.refused,
		Observe: func(p *vsr.Prepare) { w.model.applies(n, p) },
		Fail:    func(err error) { n.failing = errors.Join(n.failing, err) },
		Note: func(msg string, args ...any) {
			w.logf("n%d notes: %s %v", n.id, msg, args)
			w.atlas.noted(n, msg, args)
		},
	})
	if err != nil {
		n.refused(err)
		return
	}
	w.cover.Starts++
	n.engine = e
	n.startServices()
	w.logf("n%d starts, life %d", n.id, n.process)
	w.checks.started(n)
	w.checks.copiesAfterStart(n)
	if n.corrupt {
		w.checks.startedCorrupt(n)
	}
	for i, d := range e.Drivers() {
		n.loops[i].begin(d)
	}
}

// status returns what the node reports of a group.
func (n *node) status(group vsr.GroupID) (replica.Status, bool) {
	return n.engine.Status(group)
}

// loopOf is the number of the loop that serves a group.
func (n *node) loopOf(group vsr.GroupID) int {
	if group == vsr.MetadataGroup {
		return 0
	}
	return 1 + int(uint64(group)%uint64(len(n.loops)-1))
}

// commitMin returns the last op of a group that the node has applied or got in a checkpoint.
func (n *node) commitMin(group vsr.GroupID) vsr.Op {
	s, _ := n.status(group)
	return s.CommitMin
}

// installed reports whether the node got everything before op in a checkpoint.
func (n *node) installed(group vsr.GroupID, op vsr.Op) bool {
	if n.engine == nil || n.commitMin(group)+1 != op {
		return false
	}
	n.w.cover.Transfers++
	return true
}

// networkSeam is nil for a single node, as in production.
func (n *node) networkSeam() replica.Network {
	if n.w.plan.replicas == 1 {
		return nil
	}
	return port{n}
}

// refused handles a start that failed. A node may refuse only a disk that was damaged or that fails.
func (n *node) refused(err error) {
	w := n.w
	w.logf("n%d does not start: %v", n.id, err)
	switch {
	case n.tap.dead:
		w.cover.DiedAtStart++
		n.die(n.plannedEnding)
		w.nemesis.revive(n)
	case n.faulted && n.disk.Fired() > 0:
		w.cover.StartsFailed++
		n.disk = n.disk.Kill()
		w.nemesis.revive(n)
	case n.corrupt:
		w.cover.Refused++
		if w.plan.replicas < 3 {
			w.over = true // there is no other copy, and the node has reported the damage
			return
		}
		n.replace()
		w.nemesis.revive(n)
	default:
		w.fail("start", "node %d refuses a disk that is not damaged: %v", n.id, err)
	}
}

// giveUp ends a life because the node itself decided to stop.
func (n *node) giveUp() {
	n.w.logf("n%d gives up: %v", n.id, n.failing)
	if !n.faulted && !n.corrupt {
		n.w.fail("give up", "node %d stops, but its disk did nothing wrong: %v", n.id, n.failing)
		return
	}
	n.w.cover.GaveUp++
	n.die(endKill)
	n.w.nemesis.revive(n)
}

// diedOfDisk ends the life of a node whose tap died in the middle of a job, and reports whether it did.
func (n *node) diedOfDisk() bool {
	if !n.tap.dead {
		return false
	}
	n.w.logf("n%d %v in %v", n.id, n.plannedEnding, n.tap.crash.hit)
	n.w.cover.countCrash(n.tap.crash)
	n.die(n.plannedEnding)
	n.w.nemesis.revive(n)
	return true
}

// crash ends the life of a node at any moment. Jobs that have begun may still be done, in part or whole.
func (n *node) crash(how ending) {
	rng := n.rngs[nodeCrash]
	for _, l := range n.loops {
		for _, j := range l.begunJobs() {
			if oneIn(rng, 2) {
				n.tap.dead, n.tap.crash = false, &plannedCrash{ops: ^memdisk.Op(0), left: 1 + rng.IntN(16), rng: rng}
				_ = j.run()
				if n.tap.dead {
					n.w.cover.countCrash(n.tap.crash)
				}
			}
		}
	}
	n.w.logf("n%d %v", n.id, how)
	n.die(how)
}

// blackout is a power loss that takes everything that was not synced, with no job under way.
func (n *node) blackout() {
	n.w.logf("n%d loses power, and all that was not synced", n.id)
	n.tap.dead, n.lossy = true, true
	n.w.cover.PowerLosses++
	n.disk = n.disk.PowerLoss(nil)
	n.ended()
}

// die ends the life and leaves on the disk what a kill or power loss leaves.
func (n *node) die(how ending) {
	n.tap.dead = true
	if how == endPower {
		n.w.cover.PowerLosses++
		n.lossy = true
		n.disk = n.disk.PowerLoss(n.rngs[nodeCrash])
	} else {
		n.w.cover.Kills++
		n.disk = n.disk.Kill()
	}
	n.ended()
	n.w.nemesis.misdirectWrite(n)
}

// ended forgets the process.
func (n *node) ended() {
	w := n.w
	n.process++
	for _, l := range n.loops {
		l.dead = true
	}
	n.stopServices()
	n.engine, n.loops, n.held, n.paused, n.failing, n.lags = nil, nil, nil, false, nil, false
	w.mark(markNode, uint64(n.id), uint64(n.process))
	w.checks.ended(n)
	n.attempts.lose(w)
	w.net.down(n)
}

// stop ends a life as an operator does.
func (n *node) stop() {
	n.w.logf("n%d is stopped", n.id)
	n.w.cover.Stops++
	err := n.engine.Close()
	if n.diedOfDisk() {
		return
	}
	if err != nil && !n.faulted {
		n.w.fail("stop", "node %d: %v", n.id, err)
	}
	n.tap.dead = true
	n.disk = n.disk.Kill()
	n.ended()
}

// idle reports whether no loop has work. A graceful stop waits for that.
func (n *node) idle() bool {
	for _, l := range n.loops {
		if len(l.posts) > 0 {
			return false
		}
		for i := range l.queues {
			if l.queues[i].busy || len(l.queues[i].jobs) > 0 {
				return false
			}
		}
	}
	return true
}

// resume ends a pause.
func (n *node) resume() {
	held := n.held
	n.paused, n.held = false, nil
	n.w.logf("n%d goes on", n.id)
	n.resumed()
	for _, f := range held {
		n.w.after(0, f)
	}
}

// missing says what a replaced node still lacks; "" if it has everything.
func (n *node) missing() string {
	meta, _ := n.status(vsr.MetadataGroup)
	if n.trusted == 0 && meta.State.Doubt == 0 {
		n.trusted = max(meta.Head, 1)
	}
	if meta.CommitMin < n.trusted {
		return fmt.Sprintf("the metadata has applied op %d of %d", meta.CommitMin, n.trusted)
	}
	for _, g := range n.goals {
		if s, ok := n.status(g.group); ok && s.CommitMin < g.op {
			return fmt.Sprintf("group %d has applied op %d of %d", g.group, s.CommitMin, g.op)
		}
	}
	// A group that this node has not made yet may begin in doubt here, even if it is newer than the disk.
	for id := vsr.GroupID(1); id <= vsr.GroupID(n.w.model.metadata.View().GroupsIssued()); id++ {
		if _, ok := n.status(id); !ok && n.w.model.exists(id) {
			return fmt.Sprintf("group %d is not there", id)
		}
	}
	for i := range n.loops {
		for _, s := range n.engine.Statuses(i) {
			if s.State.Doubt != 0 {
				return fmt.Sprintf("group %d is in doubt up to %d", s.Group, s.State.Doubt)
			}
		}
	}
	return ""
}

// replace gives the node an empty disk.
func (n *node) replace() {
	n.w.logf("n%d gets an empty disk", n.id)
	n.w.cover.Replacements++
	n.disk = memdisk.New(memdisk.Options{})
	n.corrupt, n.replaced, n.doubted = false, true, ""
	n.goals, n.trusted = n.w.model.goals(), 0
	clear(n.served)
	clear(n.doubting)
	n.w.checks.replaced(n)
	n.w.atlas.replaced(n)
}

func (n *node) String() string { return fmt.Sprintf("n%d", n.id) }
