package data

import (
	"errors"
	"slices"
	"time"

	"galgo/internal/replica/sched"
	"galgo/internal/shard"
	"galgo/internal/storage/disk"
	"galgo/internal/storage/segment"
	"galgo/internal/storage/space"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// Limits on the groups of a shard that fetch at the same time. Small groups have further places, so
// that they do not wait for hours behind large ones. So has a group that has fetched before and is
// still behind: it needs few bytes, and its source keeps the log only briefly.
const (
	fetchingMax      = sched.StagingQueues
	fetchingSmallMax = fetchingMax + 2
	fetchingAgainMax = fetchingMax + 4
	smallBytes       = 16 << 20
)

// rejectionsMax is the number of consecutive fetches that find a corrupt batch in one segment after which the bytes
// on this node are suspected: a batch that does not continue them looks corrupt too.
const rejectionsMax = 3

// fetcher schedules the fetches of a shard. They share a window of bytes that are requested or in
// memory, and the rate limit of the node.
type fetcher struct {
	*env
	cfg   *Config
	meter *shard.TransferMeter
	ckpt  *checkpointer
	peers *rangeClient
	share sched.Share

	catching            int      // groups with a catchUp
	large, small, again []*fetch // waiting for their turn
	running             []*fetch
	short               int  // ticks for which too few peers have responded to make a quorum without this node
	due                 bool // a fetch may be able to start or to request more

	// window shrinks when responses are late, and grows up to Config.TransferWindow otherwise. On a
	// slow link, a full window would queue up until requests time out and are repeated.
	window, buffered int
}

// catchUp is the state of a group from its first offer until it has caught up. That may take several
// fetches, each of a newer checkpoint and of fewer bytes than the one before.
type catchUp struct {
	fetch    *fetch // nil between fetches
	fetched  peerCheckpoint
	shortage shortage // of the last fetch
	// newFrom is the end of the first checkpoint, and newAbove its op. The rate limit spares later
	// bytes and later editions, because a transfer that is slower than the producers would never end.
	newFrom  *segment.Position
	newAbove vsr.Op

	counted    shard.TransferCounts // its part of the meter
	failures   int                  // consecutive fetches that this node's disk has failed
	rejections int                  // see rejectionsMax
	rejected   segment.Position     // in the segment that they are about
	distrusts  bool                 // the replica's own segments may be wrong, so none is continued

	// uncompared has the first position in each staged segment from which no third replica has
	// confirmed the batches, by the segment's start. planned is set once it includes the files that were
	// staged before this catchUp.
	uncompared map[segment.Position]segment.Position
	planned    bool
}

// isOld reports whether the first checkpoint has had the byte at a position.
func (c *catchUp) isOld(at segment.Position) bool {
	return at.Before(*c.newFrom) && at.Edition <= uint64(c.newAbove)
}

func (c *catchUp) installed() { c.distrusts, c.uncompared = false, nil }

func startOf(at segment.Position) segment.Position {
	return segment.Position{Generation: at.Generation, Base: at.Base, Edition: at.Edition}
}

func (c *catchUp) noteUncompared(at segment.Position) {
	if c.uncompared == nil {
		c.uncompared = map[segment.Position]segment.Position{}
	}
	if first, ok := c.uncompared[startOf(at)]; !ok || at.Before(first) {
		c.uncompared[startOf(at)] = at
	}
}

// caughtUp reports whether a group needs nothing more from its peers than the primary's next op.
func (g *dataGroup) caughtUp() bool {
	c := g.replica.Core()
	return !c.Transferring() && c.Wants() == 0 && c.Current()
}

// hasCatchUpToEnd reports whether a group has caught up, but is still counted by the meter, has staged files, or counts
// missing segments as dropped. A tick can make a replica current, and an idle group may get no input afterwards.
func (g *dataGroup) hasCatchUpToEnd() bool {
	return (g.catchUp != nil || g.install.leftovers && g.install.unsaved == 0 || !g.repair.droppedBelow.IsZero()) && g.caughtUp()
}

// begin implements replica.TransferHooks.Fetch.
func (fr *fetcher) begin(g *dataGroup, source membership.NodeID, o vsr.Offer) {
	f := &fetch{fr: fr, g: g, source: source, offer: o, todo: []fetchRange{{size: min(o.Size, firstChunk)}}}
	if g.catchUp == nil {
		g.catchUp = &catchUp{}
		fr.catching++
		left := o.Size - min(o.Size, g.tier().LocalBytes()) // an estimate, until the fetch has its list of segments
		fr.count(g, shard.TransferCounts{Partitions: 1, Left: int64(left)})
	}
	g.catchUp.fetch = f
	if o.Size == 0 {
		fr.reject(f, nil, badOffer("it is empty"))
	}
	fr.enqueueWhenSaved(f)
}

// cancel implements replica.TransferHooks.Abandon.
func (fr *fetcher) cancel(g *dataGroup) {
	if g.catchUp != nil && g.catchUp.fetch != nil {
		fr.stop(g.catchUp.fetch)
	}
}

// enqueueWhenSaved lets a fetch wait for its turn once a checkpoint table has what the group has
// applied. Only then are its segments durable, and the staged files of its last installation unneeded.
func (fr *fetcher) enqueueWhenSaved(f *fetch) {
	g := f.g
	switch {
	case f.ended:
	case g.install.unsaved == 0 && (f.checkpoints >= 2 || g.saved.head.Op == g.head.Op): // the first one may have been running already
		queue := &fr.large
		if g.catchUp.newFrom != nil {
			queue = &fr.again
		} else if g.catchUp.counted.Left <= smallBytes {
			queue = &fr.small
		}
		*queue, fr.due = append(*queue, f), true
	default:
		f.checkpoints++
		fr.ckpt.start(func(err error) {
			if err != nil || f.checkpoints > 2 {
				fr.host.Retries().Add(func() { fr.enqueueWhenSaved(f) })
			} else {
				fr.enqueueWhenSaved(f)
			}
		})
	}
}

// count changes the group's part of the meter.
func (fr *fetcher) count(g *dataGroup, change shard.TransferCounts) {
	c := &g.catchUp.counted
	c.Partitions, c.NoSpace, c.Left = c.Partitions+change.Partitions, c.NoSpace+change.NoSpace, c.Left+change.Left
	fr.meter.Add(change)
}

// deliver handles a chunk from a peer.
func (fr *fetcher) deliver(g *dataGroup, m *membership.Frame) {
	if g.catchUp != nil && g.catchUp.fetch != nil {
		g.catchUp.fetch.onChunk(m)
	}
}

// turn starts fetches, and lets the running ones take turns at the window.
func (fr *fetcher) turn() {
	if !fr.due {
		return
	}
	fr.due = false
	fr.admit(&fr.again, fetchingAgainMax)
	fr.admit(&fr.small, fetchingSmallMax)
	fr.admit(&fr.large, fetchingMax)
	for refused := 0; refused < len(fr.running) && fr.buffered < max(fr.window, vsr.ChunkMax); {
		f := fr.running[0]
		fr.running = append(fr.running[1:], f)
		if refused++; f.requestNext() {
			refused = 0
		}
	}
}

func (fr *fetcher) admit(waiting *[]*fetch, most int) {
	for len(*waiting) > 0 && len(fr.running) < most {
		f := (*waiting)[0]
		if *waiting = (*waiting)[1:]; !f.ended {
			fr.running = append(fr.running, f)
		}
	}
}

// adjustWindow takes the time that a response of n bytes has needed into account.
func (fr *fetcher) adjustWindow(n int, ticks uint64) {
	if ticks > uint64(fr.cfg.Timing.Repair()/4) {
		n = -n
	}
	fr.window = min(max(fr.window+n, vsr.ChunkMax), fr.cfg.TransferWindow)
}

func (fr *fetcher) tick() {
	if fr.catching == 0 {
		fr.short = 0
		return
	}
	fr.watchQuorum()
	fr.due = true // the rate limit may allow more
	for _, f := range slices.Clone(fr.running) {
		f.tick()
	}
	if s, report := fr.meter.Tick(); report && s.Left > 0 {
		var left any = "unknown"
		if s.Rate > 0 {
			left = time.Duration(s.Seconds) * time.Second
		}
		fr.note("catching up from other nodes", "partitions", s.Partitions, "bytes done", s.Done, "bytes left", s.Left, "bytes per second", s.Rate, "rate limit", s.Limit, "time left", left)
	}
}

// watchQuorum suspends the rate limit while the other nodes cannot commit without this one. The limit
// would then only prolong the outage of the clients that it is meant to spare. The limit is shared by all groups, so
// one of the fetching ones suffices.
func (fr *fetcher) watchQuorum() {
	if fr.peers.silent.Empty() || !slices.ContainsFunc(fr.running, (*fetch).delaysWrites) {
		fr.short = 0
	} else if fr.short++; fr.short == fr.cfg.Timing.Transfer() && fr.meter.Status().Limit > 0 {
		fr.note("catching up without the rate limit: another node does not respond, so writes wait for this one", "shard", fr.cfg.Shard)
	}
}

// delaysWrites reports whether the group has no replication quorum without this replica.
func (f *fetch) delaysWrites() bool {
	peers, members := f.g.replica.Peers(), f.g.replica.Members().Len()
	return peers.Len() < members && peers.Minus(f.fr.peers.silent).Len() < vsr.QuorumsOf(members).Replication
}

// allow reports whether n bytes may be requested now, and if so counts them. Only old bytes wait; see catchUp.newFrom.
func (fr *fetcher) allow(n int, old bool) bool {
	switch {
	case !old || fr.short >= fr.cfg.Timing.Transfer():
		fr.share.Budget.Spend(uint64(n))
	case fr.share.Ready() && fr.meter.Allow(n):
		fr.share.Spend(uint64(n))
	default:
		return false
	}
	return true
}

// sourceLost ends all fetches from a node, so that the waiting ones need not time out one by one.
func (fr *fetcher) sourceLost(source membership.NodeID) {
	for _, f := range slices.Concat(fr.running, fr.again, fr.small, fr.large) {
		if f.source == source {
			fr.abandon(f)
		}
	}
}

// stop ends the work of a fetch, and leaves the VSR core waiting. What it has staged stays.
func (fr *fetcher) stop(f *fetch) {
	f.ended, f.g.catchUp.fetch = true, nil
	fr.running = slices.DeleteFunc(fr.running, func(o *fetch) bool { return o == f })
	fr.buffered, fr.due = fr.buffered-f.buffered, true
	if f.claim != nil {
		f.claim.End()
	}
	if t := f.transfer; t != nil {
		f.g.stage(fr.env, t.Close, func(error) { f.g.install.transfer = nil }) // The next fetch plans after this, and requests what was not synced.
	}
}

// abandon ends a fetch, so that the VSR core tries the next replica.
func (fr *fetcher) abandon(f *fetch) {
	if !f.ended {
		fr.stop(f)
		f.giveUp()
	}
}

func (f *fetch) giveUp() {
	if !f.g.gone {
		f.g.replica.Core().TransferFailed(f.offer)
		f.g.replica.Touch()
	}
}

// reject ends a fetch whose source has sent something unusable. in is the segment in which a batch is
// corrupt, or nil.
func (fr *fetcher) reject(f *fetch, in *segment.Incoming, why error) {
	g, c := f.g, f.g.catchUp
	fr.abandon(f)
	if in != nil && !in.Next().SameSegment(c.rejected) {
		c.rejected, c.rejections = in.Next(), 0
	}
	if c.rejections++; sched.ShouldLog(c.rejections) {
		fr.note("a checkpoint from a peer is unusable and was discarded before it changed this replica; requesting another", "group", g.spec.ID, "op", f.offer.Op, "replica", f.source, "err", why)
	}
	if in != nil && c.rejections >= rejectionsMax {
		c.distrusts = true
		g.stage(fr.env, in.Discard, func(error) {})
	}
}

// diskFailed ends a fetch after an error of this node's disk, or for lack of memory. The VSR core learns of it after a pause.
func (fr *fetcher) diskFailed(f *fetch, err error) {
	g, c := f.g, f.g.catchUp
	fr.stop(f)
	c.failures++
	advice := "check the disk"
	if errors.Is(err, disk.ErrNoSpace) {
		fr.count(g, shard.TransferCounts{NoSpace: 1 - c.counted.NoSpace})
		advice = "free disk space, or lower the retention of the topic"
	}
	if errors.Is(err, segment.ErrNoMemory) {
		advice = "if that lasts, give the node more memory"
	}
	if sched.ShouldLog(c.failures) {
		fr.note("cannot store a checkpoint from a peer; retrying: "+advice, "group", g.spec.ID, "attempt", c.failures, "err", err)
	}
	until := fr.host.Now() + vsr.DeclinedTimeouts*uint64(fr.cfg.Timing.Repair())
	fr.host.Retries().AddAfter(min(c.failures, 4), func() { fr.awaitSpace(until, f.giveUp) })
}

// awaitSpace calls f when the disk is not full, or at a tick. The next offer may let this replica remove segments.
func (fr *fetcher) awaitSpace(until uint64, f func()) {
	if fr.host.Now() >= until || fr.cfg.Space.Level() < space.Full {
		f()
		return
	}
	fr.host.Retries().Add(func() { fr.awaitSpace(until, f) })
}

// complete hands a fetch whose segments are all staged to the VSR core, which has it installed.
func (fr *fetcher) complete(f *fetch) {
	c := f.g.catchUp
	f.transfer, f.g.install.transfer = nil, nil // it has no open file
	fr.stop(f)
	c.fetched, c.failures, c.rejections = f.ckpt, 0, 0
	f.g.replica.Core().TransferStored(f.offer, f.offer.Size)
	f.g.replica.Touch()
}

// endCatchUp forgets a group that has caught up or was removed.
func (fr *fetcher) endCatchUp(g *dataGroup) {
	c := g.catchUp
	if c == nil || !g.gone && !g.caughtUp() {
		return
	}
	fr.cancel(g)
	fr.count(g, shard.TransferCounts{Partitions: -1, NoSpace: -c.counted.NoSpace, Left: -c.counted.Left})
	g.catchUp = nil
	fr.catching--
}

// close keeps the progress of the fetches when the node stops. It blocks.
//
// Until the raise the node may return to an earlier release, so it then removes the files of the transfers instead, except
// those that a start needs to complete an installation. That release would neither use nor remove them, and they may
// take the room that its own transfer needs.
func (fr *fetcher) close() (err error) {
	for _, g := range fr.groups.sorted {
		if t := g.install.transfer; t != nil {
			err = errors.Join(err, t.Close())
		}
		if k := &g.install; (k.leftovers || k.jobs > 0) && !k.active && k.unsaved == 0 && fr.cfg.awaitsRaise() {
			err = errors.Join(err, g.discardJob(fr.cfg)())
		}
	}
	return err
}
