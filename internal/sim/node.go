package sim

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"

	"galgo/internal/broker/groups"
	"galgo/internal/engine"
	"galgo/internal/metadata"
	"galgo/internal/replica"
	"galgo/internal/replica/sched"
	"galgo/internal/storage/cipher"
	"galgo/internal/storage/disk"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/storage/space"
	"galgo/internal/storage/superblock"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// nodePlan describes the speed and the clocks of nodes.
type nodePlan struct {
	turnMax int64 // µs until a loop runs what was posted
	jobMax  int64 // µs that an I/O job takes at most
	stall   int   // one job in this many takes a hundred times as long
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

// ending is the way in which a process ends.
type ending uint8

const (
	endKill  ending = iota // the process is killed; the page cache keeps all writes
	endPower               // the machine loses power; unsynced writes are lost, kept or torn
)

func (e ending) String() string {
	if e == endPower {
		return "loses power"
	}
	return "is killed"
}

// node is one server across all its restarts. Its field process changes at each start and each end
// of a process, so that events of an earlier process can be dropped.
type node struct {
	w       *world
	id      membership.NodeID
	process int
	boots   uint64

	admission admission
	upgraded  bool // Its next start is one of this release, in a cluster that is not new.
	old       bool // Its last start was one of an earlier release.

	keys          *cipher.Ring // nil if its disk is not encrypted
	disk          *memdisk.Disk
	shards        int // on that disk, as of the last start
	tap           *tap
	bandwidth     bandwidth
	space         *space.Manager
	lackedReserve bool           // at its last start, the reserve was below its floor
	wasFull       bool           // a fault has filled its disk at some time
	keptFull      bool           // its disk reports little free space, whatever it frees
	engine        *engine.Engine // nil while it is down
	serving                      // Zero while it is down.
	loops         []*loop
	held          []event // to run after the pause
	paused        bool
	pause         pauseState

	unseen   bool  // its peers do not notice the crash that is in progress
	lags     bool  // its disk is slow, except for the WAL
	failing  error // why the node itself decided to stop
	faulted  bool  // disk faults were injected in this process
	troubled bool  // its disk has ever been faulty, corrupt or full
	// markerUnsynced is set if only an unsynced marker tells a corrupt WAL record from a torn write.
	markerUnsynced bool
	// lossy is set if unsynced data may have been lost, by a power loss, a failed sync or
	// corruption.
	lossy         bool
	plannedEnding ending
	doubted       string // a file whose name or contents a failed sync has left not durable; see doubtName

	// These fields track the data that the node's disk may have lost; see world.mayLose.
	corrupt  bool                    // its disk was corrupted in a way that may need a replacement
	holed    bool                    // its WALs have corrupt ops that it must repair
	cuts     []cut                   // truncations of such ops that may not be durable yet
	replaced bool                    // its disk was replaced, and it has not caught up yet
	had      map[vsr.GroupID]heldLog // the last op of each group before the corruption
	goals    []goal
	doubting map[vsr.GroupID]bool // groups that were in doubt since its disk was replaced
	// trusted is the head of the metadata log when the metadata group stopped being in doubt (see
	// vsr.State.Doubt). Groups that were created by then may still be in doubt.
	trusted vsr.Op

	slow  int64 // factor on all its delays
	skew  int64 // µs that its clock is off
	drift int64 // µs by which its ticks differ from 10 ms
	rngs  [nodeStreams]*rand.Rand

	served   map[vsr.GroupID]vsr.Op // the highest op that a read was served from
	hears    map[vsr.GroupID]bool   // groups of which this process has received a message
	silences map[vsr.GroupID]silence
	attempts attempts
	applied  map[vsr.GroupID]vsr.Op
}

func (w *world) newNode(id membership.NodeID) *node {
	n := &node{w: w, id: id, slow: 1, shards: w.plan.config.System.Shards, disk: memdisk.New(memdisk.Options{}), served: map[vsr.GroupID]vsr.Op{}, hears: map[vsr.GroupID]bool{}, silences: map[vsr.GroupID]silence{}, doubting: map[vsr.GroupID]bool{}}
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
func ringOf(seed uint64, id membership.NodeID) *cipher.Ring {
	key, err := cipher.NewKey(bytes.Repeat([]byte{byte(id) + 1}, cipher.KeySize))
	if err != nil {
		panic(err) // The key has a constant, valid size.
	}
	rng := stream(seed, partKeys+1+part(id))
	return cipher.NewRing(key).WithNonces(func(b []byte) {
		for i := range b {
			b[i] = byte(rng.Uint32())
		}
	})
}

// vault returns the keys that the checks need to read the node's disk, or nil if it is not
// encrypted.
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

// after runs f after a delay, unless the current process has ended by then. If the node is paused,
// f runs when it resumes.
func (n *node) after(delay int64, f func()) {
	n.w.schedule(delay*n.slow, event{run: f, node: n, process: n.process})
}

func (n *node) turnDelay() int64 { return between(n.rngs[nodeLoops], 1, n.w.plan.nodes.turnMax) }

func (n *node) tickDelay() int64 { return 10*millisecond + n.drift }

func (n *node) jobDelay(queue sched.Queue) int64 {
	r, p := n.rngs[nodeDisk], &n.w.plan.nodes
	d := between(r, 1, p.jobMax)
	if oneIn(r, p.stall) {
		d *= stallFactor
	}
	if n.lags && queue != sched.QueueLog && queue != sched.QueueSync && queue < sched.QueueDirectWrite {
		d += lagging
	}
	if queue >= sched.QueueDirectWrite && !n.w.faultsEnded && !n.w.nemesis.mustNotDisturb() && oneIn(r, p.stall/2) {
		d += between(r, 0, second) // The view may change during a direct write.
	}
	return d + max(n.bandwidth.busyUntil-n.w.now, 0)
}

// stallFactor is how many times as long a job takes when its disk stalls.
const stallFactor = 100

// lagging is how much longer a job takes on a disk that lags, in µs.
const lagging = 300 * millisecond

// start starts a new process, which recovers from the disk.
func (n *node) start() {
	w := n.w
	if n.admission.pending {
		return
	}
	n.process++
	n.boots++
	n.old = !w.plan.cluster.isNew() && !n.upgraded
	w.atlas.mayBeCorrupt(n)
	n.troubled = n.troubled || n.faulted || n.corrupt || n.isCramped()
	n.failing, n.faulted, n.paused, n.held = nil, false, false, nil
	n.loops, n.applied = nil, map[vsr.GroupID]vsr.Op{}
	fresh := n.disk.Bytes("FORMAT") == nil
	w.checks.torn(n)
	w.checks.copiesBeforeStart(n)
	n.tap = &tap{w: w, node: n.id, d: n.disk, begun: map[extent]bool{}}
	w.nemesis.faultsAtStart(n)
	n.troubled = n.troubled || n.faulted // A start that cannot read the id of its page cache must assume a loss.
	w.mark(markNode, uint64(n.id), uint64(n.process))
	p := &w.plan
	members := groups.NewMembers(n.home(), p.config.ConsumerGroup.RebalancingTimeout)
	revoking := make(chan struct{}, 1)
	d, eraseAfter := n.manageSpace()
	e, err := engine.Open(d, engine.Options{
		Reproducible: true,
		Members:      members, MachineBoot: n.machineBoot(), Gap: gapOffsets, LevelServed: n.levelServed(),
		Revoking: func() {
			select {
			case revoking <- struct{}{}:
			default:
			}
		},
		Keys: n.keys, Config: w.reshards.configOf(n, fresh), Node: n.id, Nodes: p.founders, Boot: n.boots, Replace: n.replaced && fresh && n.admission.memberID == 0, Network: n.networkSeam(), Timing: p.timing,
		Clock: n, Clocks: n.clocks, Random: n.rngs[nodeEngine].Uint64, Tails: p.tails, SegmentFiles: p.files, UnsyncedSegments: p.unsynced, SyncApart: p.apart, ResumedMax: w.net.quiescence.resumedMax, SegmentSize: p.segments, Producers: p.work.producers, Ranges: p.work.transactions.ranges, CompactionConfigs: p.work.compaction.configs,
		Loop: func() engine.Loop {
			l := &loop{node: n, index: len(n.loops)}
			n.loops = append(n.loops, l)
			return l
		},
		OversizeAbove: p.oversizeOn(n.id), Loaded: func() { w.cover.Loads++ }, RefusesTurn: func(size uint32) bool { return w.net.turns.refuses(n.id, size) },
		Refused: w.net.refused, Space: n.space, EraseAfter: eraseAfter,
		Disk: n.admission.disk, MemberID: n.admission.memberID, Peers: n.peers, ChooseNodes: n.chooseNodes, RecordTimeout: 4 * duration(p.electionTimeout()),
		Observe: func(p *vsr.Prepare) {
			w.transfers.logged[n.id] += int64(p.Size) + vsr.HeaderSize
			if p.Memory != nil { // The model keeps bodies.
				p = &vsr.Prepare{Header: p.Header, Body: bytes.Clone(p.Body)}
			}
			w.model.applies(n, p)
		},
		Applied: w.queues.observer(n), QueueBytes: p.work.queues.bytes,
		Fail: func(err error) { n.failing = errors.Join(n.failing, err) },
		Note: func(msg string, args ...any) {
			w.logf("n%d notes: %s %v", n.id, msg, args)
			w.atlas.noted(n, msg, args)
			w.transfers.noted(n, msg)
			w.memoryFaults.noted(n, args)
			w.notedCompaction(msg, args)
			w.checks.contacts.noted(n, msg)
		},
	})
	w.reshards.opened(n)
	if err != nil {
		n.refused(err)
		return
	}
	w.cover.Starts++
	n.engine = e
	n.startServices(members, revoking)
	w.logf("n%d starts, process %d", n.id, n.process)
	w.checks.started(n)
	w.checks.copiesAfterStart(n)
	if n.corrupt {
		w.checks.startedCorrupt(n)
	}
	for i, d := range e.Drivers() {
		n.loops[i].begin(d)
	}
}

// home identifies the current process of the node in the metadata. A single node has no boot numbers there.
func (n *node) home() metadata.Home {
	if n.w.plan.replicas == 1 {
		return metadata.Home{}
	}
	return metadata.Home{Replica: n.id, Boot: n.boots}
}

// status returns the node's status of a group.
func (n *node) status(group vsr.GroupID) (replica.Status, bool) {
	return n.engine.Status(group)
}

// loopOf returns the index of the event loop that serves a group.
func (n *node) loopOf(group vsr.GroupID) int {
	if group == vsr.MetadataGroup {
		return 0
	}
	return 1 + int(uint64(group)%uint64(len(n.loops)-1))
}

// commitMin returns the last op of a group that the node has applied or installed from a
// checkpoint.
func (n *node) commitMin(group vsr.GroupID) vsr.Op {
	s, _ := n.status(group)
	return s.CommitMin
}

// installed reports whether the node has installed a checkpoint that ends just before op.
func (n *node) installed(group vsr.GroupID, op vsr.Op) bool {
	if n.engine == nil || n.commitMin(group)+1 != op {
		return false
	}
	n.w.cover.Transfers++
	return true
}

// networkSeam returns the network for the node's replicas. It is nil for a single node, as in
// production.
func (n *node) networkSeam() replica.Network {
	if n.w.plan.replicas == 1 {
		return nil
	}
	return port{n}
}

// refused handles a failed start. A node may refuse to start only if its disk is corrupt or
// failing.
func (n *node) refused(err error) {
	w := n.w
	w.logf("n%d does not start: %v", n.id, err)
	switch {
	case w.growth.expels(n, err):
	case n.tap.dead:
		w.cover.DiedAtStart++
		n.die(n.plannedEnding)
		w.nemesis.revive(n)
	case n.faulted && n.disk.Fired() > 0, w.excused(excuseNoReserve, n.mayLackSpace(err)):
		w.cover.StartsFailed++
		n.disk = n.disk.Kill()
		w.nemesis.revive(n)
	case w.excused(excuseRefusal, n.corrupt):
		w.cover.Refused++
		if w.plan.replicas < 3 {
			w.over = true // There is no other copy, and the node has reported the corruption.
			return
		}
		n.replace()
		w.nemesis.revive(n)
	default:
		w.fail("start", "node %d refuses a disk that is not corrupt: %v", n.id, err)
	}
}

// giveUp ends a process that has stopped itself with a fatal error.
func (n *node) giveUp() {
	n.w.logf("n%d gives up: %v", n.id, n.failing)
	if n.w.growth.expels(n, n.failing) {
		return
	}
	if !n.w.excused(excuseFatal, n.faulted || n.corrupt) {
		n.w.fail("give up", "node %d stops, but its disk had no fault: %v", n.id, n.failing)
		return
	}
	n.w.cover.GaveUp++
	n.die(endKill)
	n.w.nemesis.revive(n)
}

// diedOfDisk ends the process if it has reached its planned crash in a disk call, and reports
// whether it has.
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

// crash ends the process at an arbitrary moment. I/O jobs that are in progress may complete in part
// or in full.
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

// blackout is a power loss that drops all unsynced data, and completes no I/O job.
func (n *node) blackout() {
	n.w.logf("n%d loses power, and all that was not synced", n.id)
	n.tap.dead, n.lossy = true, true
	n.w.cover.PowerLosses++
	n.disk = n.disk.PowerLoss(nil)
	n.ended()
}

// die ends the process, and leaves the disk in a state that a kill or a power loss can produce.
func (n *node) die(how ending) {
	n.tap.dead = true
	if how == endPower {
		n.w.cover.PowerLosses++
		if n.lossy = true; n.markerUnsynced {
			n.had = nil
		}
		n.disk = n.disk.PowerLoss(n.rngs[nodeCrash])
	} else {
		n.w.cover.Kills++
		n.disk = n.disk.Kill()
	}
	n.ended()
	n.w.nemesis.misdirectWrite(n)
}

// ended discards the volatile state of the process.
func (n *node) ended() {
	w := n.w
	w.upgrader.processEnds(n)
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

// stop shuts the process down gracefully.
func (n *node) stop() {
	n.w.logf("n%d is stopped", n.id)
	n.w.cover.Stops++
	err := n.engine.Close()
	if n.diedOfDisk() {
		return
	}
	if err != nil && !n.w.excused(excuseFailedIO, n.faulted) {
		n.w.fail("stop", "node %d: %v", n.id, err)
	}
	n.tap.dead = true
	n.disk = n.disk.Kill()
	n.ended()
}

// idle reports whether no event loop has work. A graceful stop waits until the node is idle.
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
	n.w.logf("n%d resumes", n.id)
	n.resumed()
	for _, e := range held {
		n.w.schedule(0, e)
	}
}

// missing describes what a recovering node still lacks, or returns "" if it has caught up.
func (n *node) missing() string {
	if g := n.w.growth; g.raising && n.replaced && !n.admission.inherited && !(g.raised && g.isFounder(n)) {
		return g.missing(n)
	}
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
	// A group that this node has not created yet may start in doubt on this node, even if the group
	// is newer than the disk.
	for id := vsr.GroupID(1); id <= vsr.GroupID(n.w.model.metadata.View().GroupsIssued()); id++ {
		if _, ok := n.status(id); !ok && n.w.model.exists(id) && n.isMember(id) {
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
	n.emptyDisk()
	n.replaced, n.goals = true, n.w.model.goals()
}

func (n *node) emptyDisk() {
	n.disk = memdisk.New(memdisk.Options{})
	n.corrupt, n.doubted, n.trusted = false, "", 0
	clear(n.served)
	clear(n.doubting)
	n.w.checks.replaced(n)
	n.w.atlas.replaced(n)
	n.w.growth.emptied(n)
}

func (n *node) String() string { return "n" + strconv.Itoa(int(n.id)) }
