package data

import (
	"slices"

	"galgo"
	"galgo/internal/partition"
	"galgo/internal/replica/sched"
	"galgo/internal/vsr"
)

// Limits supplies the retention rules between the periodic passes, so that size limits hold however
// fast producers write. Its methods run on the event loop.
type Limits interface {
	// Revision changes whenever the result of Rule may have changed.
	Revision() uint64
	// Rule returns the retention of a partition.
	Rule(id vsr.GroupID) partition.Retention
}

// heldRecheckBytes is the number of new bytes after which a partition checks again whether its
// consumers still keep it above its size limit.
const heldRecheckBytes = 64 << 10

// Each check of the size limit examines all consumer groups of the topic. Every group beyond
// fewGroups therefore delays the next check by recheckBytesPerGroup.
const (
	recheckBytesPerGroup = 1 << 10
	fewGroups            = 64
)

// retention applies the retention rules: all of them in periodic passes, and size limits after every turn of a group.
type retention struct {
	*env
	ckpt         *checkpointer
	awaitsRaise  func() bool
	transactions *transactions
	limits       Limits                                // may be nil
	onPass       func(*dataGroup, partition.Retention) // a pass has visited the group

	rule func(vsr.GroupID) partition.Retention // of the pass that is under way; nil if there is none
	next vsr.GroupID                           // the lowest id that this pass has not visited
}

// retainedPerTick limits the groups that a pass visits at a time. A pass over 100,000 would hold up the event loop for
// long enough to count as a pause.
const retainedPerTick = 1024

// groupLimits caches the retention rule of one group.
type groupLimits struct {
	rule      partition.Retention
	revision  uint64 // Limits.Revision of rule; 0 before the first lookup
	recheckAt uint64 // value of partition.Machine.Arrived at which the size limit is checked again
	sealing   bool   // sealEarly has queued a seal that is not applied yet

	awaitsScans   bool // see partition.Machine.AwaitScans
	queuesChanged bool // since the last look at them

	overtakenStarts, overtakenScans int // see warnOfOvertaking
}

// Retain starts a pass of retention, or gives the running one a new rule. Every partition records its current position for expiry by
// age. Partitions whose primary is this node also apply their rule, unless a truncation is in
// flight.
func (d *Shard) Retain(rule func(vsr.GroupID) partition.Retention) {
	d.retention.rule = rule
	d.retention.tick()
	d.Eraser.pass()
}

func (rt *retention) ticking() bool { return rt.rule != nil }

// tick continues the pass that is under way.
func (rt *retention) tick() {
	if !rt.ticking() {
		return
	}
	rule, groups := rt.rule, rt.groups.sorted[rt.groups.schedule.index(rt.next):]
	if len(groups) > retainedPerTick {
		groups, rt.next = groups[:retainedPerTick], groups[retainedPerTick].spec.ID
	} else {
		rt.rule, rt.next = nil, 0
	}
	for _, g := range slices.Clone(groups) {
		rt.visit(g, rule(g.spec.ID))
	}
}

// RetainSome visits those of the groups that the shard has, between two passes. A compaction that has failed waits for the
// next pass, because each attempt reads the whole partition.
func (d *Shard) RetainSome(ids []vsr.GroupID) {
	for _, id := range ids {
		if g := d.groups.byID[id]; g != nil && g.cleaning.failures == 0 {
			g.limits.revision = 0 // The cached rule has an earlier uptime.
			d.retention.visit(g, *d.retention.limitsOf(g))
		}
	}
}

func (rt *retention) visit(g *dataGroup, r partition.Retention) {
	if rt.awaitsRaise() {
		return
	}
	r.Aborted = rt.transactions.abortedMax()
	rt.transactions.abortOrphans(g)
	g.machine.Observe(r.Uptime)
	g.limits.awaitsScans = g.machine.AwaitScans(r)
	g.machine.MeasureHeld(r)
	rt.ckpt.noteDropped(g) // A start or an abandoned transfer may have left such files.
	if rt.mayRetain(g) {
		rt.dropSegments(g, r)
		rt.sealEarly(g, r)
		rt.groups.raiseForConsumers(g, r)
	}
	rt.onPass(g, r)
}

// Consumers lists the consumers of a partition, as partition.Machine.Consumers does. It returns
// false if this shard does not have the group, or if the group may not be read now.
func (d *Shard) Consumers(id vsr.GroupID, r partition.Retention) ([]partition.Consumer, bool) {
	g := d.groups.byID[id]
	if g == nil || !g.readable() {
		return nil, false
	}
	g.machine.MeasureHeld(r)
	return g.machine.Consumers(r), true
}

// recheckPause returns the bytes by which the groups of a topic delay the next check of its size limit.
func recheckPause(r *partition.Retention) uint64 {
	if !r.KeepUnread || r.Groups == nil {
		return 0
	}
	return uint64(max(r.Groups.Len()-fewGroups, 0)) * recheckBytesPerGroup
}

// limitsOf returns the cached rule of a group.
func (rt *retention) limitsOf(g *dataGroup) *partition.Retention {
	if l := rt.limits; l != nil && g.limits.revision != l.Revision() {
		g.limits.revision, g.limits.rule = l.Revision(), l.Rule(g.spec.ID)
		g.spec.Tiered = g.limits.rule.Tiered
	}
	g.limits.rule.Aborted = rt.transactions.abortedMax()
	return &g.limits.rule
}

// enforceLimits drops segments that exceed the size limit or whose records were deleted, without
// waiting for a pass.
func (rt *retention) enforceLimits(g *dataGroup) {
	if g.gone || g.truncated > 0 || g.machine.Arrived() < g.limits.recheckAt || !g.machine.Exceeds(rt.limitsOf(g)) || rt.limits == nil {
		return
	}
	r := rt.limits.Rule(g.spec.ID)
	pause := recheckPause(&r)
	g.limits.awaitsScans = g.machine.AwaitScans(r)
	g.machine.MeasureHeld(r)
	r.Expiry, r.RollAge = 0, 0 // limits by age are left to the pass, which knows which clock to trust
	if rt.mayRetain(g) {
		rt.dropSegments(g, r)
		rt.sealEarly(g, r)
	}
	if g.truncated == 0 && !g.limits.sealing {
		pause = max(pause, heldRecheckBytes)
	}
	g.limits.recheckAt = g.machine.Arrived() + pause
}

// followScans continues a retention that waits for scans. A queue scans only so far ahead of its backlog, so scans and truncations
// must alternate more often than passes come.
func (rt *retention) followScans(g *dataGroup) {
	if g.limits.awaitsScans && g.limits.queuesChanged && rt.limits != nil && rt.mayRetain(g) {
		r := rt.currentRule(g)
		g.limits.awaitsScans, g.limits.queuesChanged = g.machine.AwaitScans(r), false
		rt.dropSegments(g, r)
	}
}

// currentRule returns the rule of a group with the present uptime.
func (rt *retention) currentRule(g *dataGroup) partition.Retention {
	g.limits.revision = 0
	return *rt.limitsOf(g)
}

func (rt *retention) mayRetain(g *dataGroup) bool {
	return g.truncated == 0 && !g.gone && g.replica.Core().Serving() && !rt.writer.Full() && !rt.awaitsRaise()
}

// warnOfOvertaking reports a removal of messages that a queue has not seen, and so cannot count.
func (rt *retention) warnOfOvertaking(g *dataGroup, times *int, message string) {
	if *times++; sched.ShouldLog(*times) {
		rt.note(message, "group", g.spec.ID, "times", *times)
	}
}

// dropSegments queues the removal of the sealed segments that the rule no longer retains.
func (rt *retention) dropSegments(g *dataGroup, r partition.Retention) {
	if below, forced := g.machine.Disposable(r); below > 0 {
		if g.machine.LacksQueue(r.Queues) {
			rt.warnOfOvertaking(g, &g.limits.overtakenStarts, "retention deletes messages before a new queue could start, which will neither deliver nor count them; see galgo queue list")
		}
		g.takeOver()
		g.queueTruncation(g.machine.Generation(), below, forced, r)
		rt.groups.activate(g)
	}
}

// sealEarly queues the sealing of the active segment if that is due. Sealing deletes nothing, so it
// is harmless after a concurrent append or purge. Whether the segment can be dropped is decided once
// the seal is applied.
func (rt *retention) sealEarly(g *dataGroup, r partition.Retention) {
	base, due := g.machine.Sealable(r)
	if !due || g.limits.sealing {
		return
	}
	g.takeOver()
	g.limits.sealing = true
	g.queue = append(g.queue, queuedRequest{
		admit: func(ts uint64) (vsr.Request, bool) { return g.seal(base, ts), true },
		done: func(*vsr.Prepare, partition.Result) {
			g.limits.sealing = false
			if rt.mayRetain(g) {
				rt.dropSegments(g, r)
			}
		},
		refuse: func(galgo.Code) { g.limits.sealing = false }, // the next pass tries again
	})
	rt.groups.activate(g)
}

func (g *dataGroup) seal(base, ts uint64) vsr.Request {
	g.machine.Frontier().NoteSeal(base)
	return vsr.Request{Operation: partition.OpSeal, Timestamp: ts, Body: partition.AppendSeal(nil, base)}
}

// proposeSeal seals the open segment if that is due before the next request, and reports whether it was.
func (rt *retention) proposeSeal(g *dataGroup, now uint64) bool {
	base, due := g.machine.Roll(rt.limitsOf(g))
	if due {
		g.mustPropose(g.seal(base, g.replica.Core().NextTimestamp(now)), nil, func(galgo.Code) {})
	}
	return due
}
