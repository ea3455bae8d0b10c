package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"galgo"
	"galgo/internal/config"
	"galgo/internal/vsr"
)

// plan holds the parameters that a seed determines before a run begins. Each seed enables a subset
// of the faults, with its own rates and settings (swarm testing). With all faults at once, the
// frequent ones would hide the rare ones.
type plan struct {
	cluster    clusterPlan
	features   map[feature]bool
	replicas   int // nodes
	founders   int // the first of them; the others join later
	grows      bool
	schemas    bool // clients use the schema registry
	mirrors    bool
	tiered     bool
	clients    int
	steps      int // events until all faults end
	uploadsMax int // with the tier, they also end after so many uploads
	config     config.Config
	timing     vsr.Timing
	tails      int64
	files      int    // segment files held open
	unsynced   int    // Options.UnsyncedSegments of the engine
	apart      int    // WAL writes of at least this many bytes are synced by a separate call
	segments   uint64 // the segment size in bytes; 0: the topic's
	encrypted  int    // number of nodes, from the first on, whose disks are encrypted
	shuffle    uint64 // seeds the members of each partition and their order; 0: all nodes, by id
	small      smallNodes
	spread     spreadPlan
	growth     growthPlan

	faults map[fault]bool
	// every is the mean time between two faults, in µs.
	every int64

	network networkPlan
	nodes   nodePlan
	work    workPlan
}

// fault is a class of faults.
type fault string

// The classes of faults. Network faults apply to each frame at random; the nemesis injects the
// others one at a time.
const (
	faultCrash     fault = "crash"      // a process is killed
	faultPower     fault = "power"      // a machine loses power
	faultPowerAll  fault = "power-all"  // all machines lose power at once
	faultDoom      fault = "doom"       // a kill or power loss at a chosen disk call
	faultStop      fault = "stop"       // a graceful stop
	faultPause     fault = "pause"      // a process does not run for a while
	faultClock     fault = "clock"      // skew, drift and steps
	faultIO        fault = "io"         // a disk call fails once, or a write is short
	faultSync      fault = "sync"       // a sync fails, and the data is not durable
	faultSyncDir   fault = "sync-dir"   // the same for a directory: names are lost
	faultSpace     fault = "space"      // the disk is full for a while
	faultRot       fault = "rot"        // a bit of a file of a stopped node flips
	faultReplace   fault = "replace"    // a disk is lost, and the node restarts with an empty one
	faultLoss      fault = "loss"       // frames are lost
	faultRepeat    fault = "repeat"     // frames are duplicated
	faultDelay     fault = "delay"      // frames are delayed, some by many seconds
	faultInvalid   fault = "insane"     // invalid messages with valid checksums
	faultCut       fault = "cut"        // links are cut, in one or both directions
	faultPartition fault = "partition"  // the network is partitioned in two
	faultSlow      fault = "slow"       // a node runs slowly
	faultClient    fault = "client"     // clients lose connections and responses
	faultCheck     fault = "checkpoint" // checkpoints at random times; extra work rather than a fault
	faultFork      fault = "fork"       // sequences of faults aimed at one group; see scenario
	faultEcho      fault = "echo"       // old responses are replayed after a new request
	faultAmbush    fault = "ambush"     // crashes between two steps of checkpoints and transfers
	faultStray     fault = "stray"      // a bit flips in a checkpoint from a peer before it is installed
	faultForeign   fault = "foreign"    // a disk is opened with another node's identity
	faultAstray    fault = "astray"     // lost and misdirected writes
	faultDecay     fault = "decay"      // segments are corrupted on one, some or all nodes
	faultHoles     fault = "holes"      // WALs are corrupted on any number of nodes at once
	faultOwn       fault = "own"        // files that are stored twice are corrupted on one, two or all nodes
	faultDoubt     fault = "doubt"      // failed syncs leave names of WAL files, or bytes of segments, not durable
)

// allFaults lists the faults in the order in which they are drawn and printed.
var allFaults = []fault{
	faultCrash, faultPower, faultPowerAll, faultDoom, faultStop, faultPause, faultClock, faultIO, faultSync, faultSpace, faultRot,
	faultReplace, faultLoss, faultRepeat, faultDelay, faultCut, faultPartition, faultSlow, faultClient, faultCheck, faultSyncDir, faultInvalid,
	faultFork, faultEcho, faultAmbush, faultStray, faultForeign, faultAstray, faultDecay, faultDoubt,
	faultHoles,
	faultOwn,
	faultSpoil, faultTail,
	faultMute, faultFailover, faultRevoke,
	faultBackup, faultRestore,
	faultReshard, faultFull, faultSlowDisk,
}

// damages are the faults that corrupt disks. They are drawn from their own random stream, and each
// is enabled in one run of three.
var damages = []fault{faultAstray, faultDecay, faultHoles, faultOwn}

// targeted are the faults that wait for a certain event. They are drawn from their own random
// stream, and each is enabled in two runs of three.
var targeted = []fault{faultFork, faultEcho, faultAmbush, faultStray, faultForeign}

// drawnSeparately are the faults that each have a random stream and a probability of their own.
var drawnSeparately = []fault{faultDoubt, faultSpoil, faultTail, faultMute, faultFailover, faultRevoke, faultBackup, faultRestore, faultReshard, faultFull, faultSlowDisk}

// betweenNodes are the faults that need more than one node.
var betweenNodes = []fault{
	faultInvalid,
	faultHoles,
	faultReplace, faultLoss, faultRepeat, faultDelay, faultCut, faultPartition, faultFork, faultEcho, faultStray, faultAstray,
	faultOwn,
	faultSpoil,
	faultMute, faultFailover, faultRevoke, faultSlowDisk,
}

// FaultNames returns the names that Options.Faults accepts.
func FaultNames() []string {
	names := make([]string, len(allFaults))
	for i, f := range allFaults {
		names[i] = string(f)
	}
	for _, f := range features {
		names = append(names, string(f.name))
	}
	return append(names, recoverName, upgradedName)
}

// takeFault removes a name from the faults, and reports whether it was among them.
func (o *Options) takeFault(name string) bool {
	named := slices.Contains(o.Faults, name)
	o.Faults = slices.DeleteFunc(slices.Clone(o.Faults), func(other string) bool { return other == name })
	return named
}

// draw derives the plan from a seed. It also draws the values that options override, so that an
// option does not change the rest of the plan.
func draw(o Options) (plan, error) {
	upgraded := o.takeFault(upgradedName)
	has := o.takeFeatures()
	o.preferSmall(has)
	rng := stream(o.Seed, partPlan)
	p := plan{
		replicas: pick(rng, 1, 1, 1, 3, 3, 3, 3, 3, 5, 5, 2, 4, 6),
		clients:  2 + rng.IntN(6),
		steps:    8_000 + rng.IntN(16_000),
		every:    between(rng, 30*millisecond, 2*second),
		tails:    int64(1) << (12 + rng.IntN(11)),
		files:    2 + rng.IntN(30),
		unsynced: 1 + rng.IntN(30),
		faults:   map[fault]bool{},
		features: has,
		grows:    has[featureGrow],
		schemas:  has[featureSchemas],
		tiered:   has[featureTier],
		mirrors:  has[featureMirrors],
	}
	aim := stream(o.Seed, partTargets)
	p.drawFaults(o.Seed, rng, aim)
	if o.Replicas > 0 {
		p.replicas = o.Replicas
	}
	p.drawMembers(o)
	if p.replicas > 1 {
		p.steps *= 3 // most steps are then messages between nodes
	}
	if o.Steps > 0 {
		p.steps = o.Steps
	}
	if err := p.only(o.Faults); err != nil {
		return p, err
	}
	if has[featureTransactions] && len(o.Faults) == 0 { // A scenario would take most of the steps.
		p.faults[faultFork] = false
	}
	if p.replicas == 1 {
		for _, f := range betweenNodes {
			p.faults[f] = false
		}
	}
	settings := stream(o.Seed, partSettings)
	p.config = drawConfig(settings)
	p.drawMemoryFaults(o)
	p.drawFailover(o)
	p.apart = pick(settings, 0, 1, 300)
	p.config.Partition.WriteOnceFrom = pick[config.ByteSize](settings, 1, 1, 600, 4<<10, 256<<10)
	p.segments = pick[uint64](settings, 0, 0, 4<<10, 32<<10)
	p.timing = drawTiming(rng)
	p.timing.ContactTicks = pick(stream(o.Seed, partContact), 1, 0, 0)
	if keys := stream(o.Seed, partKeys); oneIn(keys, 3) {
		p.encrypted = 1 + keys.IntN(p.replicas)
	}
	steps := p.steps
	p.network = drawNetwork(rng, p.faults)
	p.nodes = drawNodes(rng, p.faults)
	p.work = drawWork(rng)
	if p.segments == 4<<10 {
		p.churn()
	}
	p.work.memory = pick(aim, 0, 2, 4)
	p.work.twins = pick(stream(o.Seed, partTwins), 0, 0, 30)
	changes := stream(o.Seed, partChanges)
	p.work.bundles, p.work.forwarded = oneIn(changes, 5), oneIn(changes, 5)
	if p.faults[faultFork] && p.replicas > 1 && !oneIn(aim, 4) {
		p.concentrate(aim)
		if o.Steps > 0 {
			p.steps = steps
		}
	}
	p.drawApps(o.Seed)
	p.work.compression = oneIn(stream(o.Seed, partCompression), 5)
	p.drawLimits(o.Seed)
	p.drawCompaction(o)
	p.drawSharedApps(o)
	p.drawBackups(o)
	p.drawTransactions(o)
	if p.features[featureGather] {
		p.config.Partition.WriteOnce, p.config.Partition.WriteOnceFrom = true, 1
	}
	p.drawRebalances(o)
	p.favorSchemas()
	p.drawQueues(o)
	p.favorMirrors(o)
	p.favorTier(o)
	p.drawOrigin(o.Seed, upgraded)
	p.drawSmallNodes(o.Seed)
	return p, nil
}

func (p *plan) drawLimits(seed uint64) {
	rng := stream(seed, partLevel)
	p.work.maxSize, p.work.producers = pick[uint64](rng, 0, galgo.SegmentSizeMin), pick(rng, 0, 0, 0, 0, 0, 0, 0, 0, 1, 2)
}

func (p *plan) drawApps(seed uint64) {
	apps := stream(seed, partApps)
	p.work.apps, p.work.heartbeat = pick(apps, 0, 1, 2, 3), between(apps, 50*millisecond, 500*millisecond)
	p.work.replyTimeout = between(apps, 100*millisecond, second)
}

// drawFaults draws the faults that have no parameters.
func (p *plan) drawFaults(seed uint64, rng, aim *rand.Rand) {
	tenths := pick(rng, 0, 2, 5, 5, 8) // the fraction of faults to enable
	for _, f := range allFaults {
		if !slices.Contains(targeted, f) && !slices.Contains(damages, f) && !slices.Contains(drawnSeparately, f) {
			p.faults[f] = rng.IntN(10) < tenths
		}
	}
	for _, f := range targeted {
		p.faults[f] = !oneIn(aim, 3)
	}
	damage := stream(seed, partDamage)
	for _, f := range damages {
		p.faults[f] = oneIn(damage, 3)
	}
	p.faults[faultDoubt] = !oneIn(stream(seed, partDoubt), 3)
	p.faults[faultMute] = oneIn(stream(seed, partQuiescence+1), 3)
	p.faults[faultRevoke] = oneIn(stream(seed, partQuiescence+2), 16)
	p.faults[faultReshard] = oneIn(stream(seed, partReshards), 10)
	p.faults[faultFull] = oneIn(stream(seed, partFullDisks), 16)
	p.faults[faultSlowDisk] = oneIn(stream(seed, partSlowDisk), 16)
}

// churn configures retention to drop segments, and checkpoints to free their files, all the time.
func (p *plan) churn() {
	p.work.expiry, p.work.weights[workRetain] = uint64(100*millisecond), 20
	p.config.DataMaintenance.Messages.Hold = false
	p.config.WAL.FileSize, p.config.WAL.Limit = 16<<10, 32<<10
	p.work.payloadMax, p.work.big = min(p.work.payloadMax, 256), 0
}

// concentrate reduces the number of groups and shortens the timeouts, so that scenarios get more of
// the run.
func (p *plan) concentrate(rng *rand.Rand) {
	p.work.streams, p.work.topics, p.work.partitions = 1, 1+rng.IntN(2), 1+rng.IntN(2)
	t := &p.timing
	t.HeartbeatTicks = min(t.HeartbeatTicks, 4)
	t.ElectionTicks = min(t.ElectionTicks, 4*t.HeartbeatTicks+rng.IntN(8))
	t.ViewChangeTicks = min(t.ViewChangeTicks, t.ElectionTicks+rng.IntN(8))
	t.RepeatTicks, t.ProbeTicks, t.ProbeAttempts = min(t.RepeatTicks, 5), min(t.ProbeTicks, 6), 2
	p.work.timeout = max(between(rng, 100*millisecond, 600*millisecond), 16*p.nodes.jobMax, 16*p.network.delayMax)
	p.steps += p.steps / 2
}

func (p *plan) hasFaults() bool {
	return slices.ContainsFunc(allFaults, func(f fault) bool { return p.faults[f] })
}

// only replaces the drawn faults by the named ones. "none" is no fault, "all" is all of them. Without
// names the drawn faults stay.
func (p *plan) only(names []string) error {
	if len(names) == 0 {
		return nil
	}
	clear(p.faults)
	for _, name := range names {
		switch {
		case name == "none":
		case name == "all":
			for _, f := range allFaults {
				p.faults[f] = true
			}
		case slices.Contains(allFaults, fault(name)):
			p.faults[fault(name)] = true
		default:
			return fmt.Errorf("unknown fault %q: known are all, none, %s", name, strings.Join(FaultNames(), ", "))
		}
	}
	return nil
}

func drawConfig(rng *rand.Rand) config.Config {
	c := config.Default()
	c.Cluster.Name = "sim"
	c.System.Shards = pick(rng, 1, 1, 2, 3)
	c.WAL.FileSize = config.ByteSize(16<<10) << rng.IntN(5)
	c.WAL.Limit = c.WAL.FileSize * config.ByteSize(2+rng.IntN(12))
	if oneIn(rng, 4) {
		c.WAL.Limit = 1 << 40 // checkpoints only for other reasons
	}
	c.Metadata.PrepareQueueDepth = pick(rng, 1, 2, 8, 32)
	c.Metadata.JournalSlots = pick(rng, 12, 40, 200, 1<<20)
	c.Metadata.CheckpointMargin = 4
	c.Metadata.CheckpointBytes = config.ByteSize(pick(rng, 4<<10, 64<<10, 1<<40))
	c.Metadata.ClientsTableMax = pick(rng, 3, 6, 64, 64)
	c.Partition.PrepareQueueDepth = pick(rng, 1, 2, 8, 32, 127)
	c.Partition.TailBytes = config.ByteSize(1) << (9 + rng.IntN(12))
	c.ConsumerGroup.RebalancingTimeout = time.Duration(between(rng, 100*millisecond, 10*second)) * time.Microsecond
	c.DataMaintenance.Messages.Hold = oneIn(rng, 2)
	return c
}

// drawTiming draws short timeouts that keep their order: a heartbeat is shorter than an election.
func drawTiming(rng *rand.Rand) vsr.Timing {
	beat := 2 + rng.IntN(8)
	election := beat*4 + rng.IntN(60)
	return vsr.Timing{
		HeartbeatTicks: beat, RetransmitTicks: 2 + rng.IntN(10), ElectionTicks: election, ViewChangeTicks: election + rng.IntN(60),
		RepeatTicks: 3 + rng.IntN(10), ProbeTicks: 4 + rng.IntN(20), ProbeAttempts: 2 + rng.IntN(4), RepairTicks: 4 + rng.IntN(20),
		TransferRounds: 3 + rng.IntN(4), CommitTicks: 1,
	}
}

// String summarizes the plan in one line.
func (p *plan) String() string {
	var on []string
	for _, f := range allFaults {
		if p.faults[f] {
			on = append(on, string(f))
		}
	}
	if len(on) == 0 {
		on = []string{"none"}
	}
	if p.work.compaction.keys > 0 {
		on[len(on)-1] += fmt.Sprintf("; %d keys with %s", p.work.compaction.keys, strings.Fields(string(p.work.compaction.configs)))
	}
	if t := p.work.transactions; t.producers > 0 {
		on[len(on)-1] += fmt.Sprintf("; %d transactional producers", t.producers)
	}
	if r := p.work.rebalances; r.groups > 0 {
		on[len(on)-1] += fmt.Sprintf("; %d Kafka groups of %d members", r.groups, r.members)
	}
	if p.schemas {
		on[len(on)-1] += "; schemas"
	}
	if p.mirrors {
		on[len(on)-1] += "; mirrors"
	}
	if p.small.nodes != 0 {
		on[len(on)-1] += fmt.Sprintf("; small nodes %b, with oversize above %d bytes", p.small.nodes, p.small.above)
	}
	if p.tiered {
		on[len(on)-1] += "; tier"
	}
	if q := p.work.queues; q.workers > 0 {
		on[len(on)-1] += fmt.Sprintf("; queues with %+v", q)
	}
	if p.isSpread() {
		on[len(on)-1] += fmt.Sprintf("; partitions have %v members", p.spread.sizes)
	} else if p.shuffle != 0 && p.replicas > 1 {
		on[len(on)-1] += "; members shuffled"
	}
	if p.grows {
		on[len(on)-1] += fmt.Sprintf("; grows from %d", p.founders)
	}
	if p.growth.allocates {
		on[len(on)-1] += fmt.Sprintf(" with the allocator and %d zones", p.growth.zones)
	}
	c := &p.config
	return fmt.Sprintf("%v; %d replicas, %d of them encrypted, %d clients, %d shards, %d steps; log files %v, limit %v; slots %d, pipelines %d and %d, sessions %d; tails %v of %d bytes; direct writes from %v; faults every %s s: %s",
		p.cluster, p.replicas, p.encrypted, p.clients, c.System.Shards, p.steps, c.WAL.FileSize, c.WAL.Limit, c.Metadata.JournalSlots, c.Metadata.PrepareQueueDepth,
		c.Partition.PrepareQueueDepth, c.Metadata.ClientsTableMax, c.Partition.TailBytes, p.tails, c.Partition.WriteOnceFrom, seconds(p.every), strings.Join(on, " "))
}
