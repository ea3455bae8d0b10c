package sim

import (
	"context"
	"slices"

	"galgo"
	"galgo/internal/broker/groups"
	"galgo/internal/metadata"
	"galgo/internal/vsr"
)

const (
	// fetchWaitMax exceeds the interval at which a waiting fetch looks again by itself.
	fetchWaitMax = 1500 * millisecond
	// A fetch that has enough messages must begin to read within wakeChecks times wakeInterval. One check would not do,
	// because the events of a node that resumes from a pause all run at once.
	wakeInterval = 50 * millisecond
	wakeChecks   = 4
)

// fetchCheck is one call of groups.Consumer.Fetch, and what the checks know of it.
type fetchCheck struct {
	groups.Fetch
	a          *sharedConn
	n          *node
	number     uint64
	partitions []*metadata.Partition // the incarnations that the client means, by target
	deadline   int64
	cancel     context.CancelFunc

	read          bool // it has begun to read, or has returned
	early         bool // its first read began without enough messages
	waited        bool // it began without enough messages
	readCancelled bool // its last read began after it was cancelled
}

// fetch reads partitions of one topic as a single consumer, from its stored offsets or from near their ends.
func (a *sharedConn) fetch() bool {
	first := a.anyPosition()
	if first == nil {
		return true
	}
	f := a.newFetch(first, galgo.Consumer{Kind: galgo.ConsumerSingle, ID: galgo.NumericID(a.rng.Uint32N(3))})
	stored := oneIn(a.rng, 3)
	for _, p := range a.withSiblings(first) {
		strategy := galgo.FromNext()
		if end := a.w.model.group(vsr.GroupID(p.Group)).next; !stored {
			strategy = galgo.FromOffset(end - min(end, pick[uint64](a.rng, 0, 0, 0, 3, 50)))
		}
		f.add(p, strategy, 0)
	}
	return f.run()
}

// fetchAsMember reads partitions for a consumer group, under the owner epochs that the session has seen last.
func (a *sharedConn) fetchAsMember() bool {
	view := a.conn.View()
	all := slices.Collect(view.Memberships(a.shared.id))
	if len(all) == 0 {
		return true
	}
	g := pick(a.rng, all...)
	id := uint32(0)
	if m, _ := g.Member(a.shared.id); len(m.Partitions) > 0 {
		id = pick(a.rng, m.Partitions...)
	}
	first, ok := view.PartitionAt(g.Stream, g.Topic, id)
	if !ok {
		return true
	}
	f := a.newFetch(first, galgo.Consumer{Kind: galgo.ConsumerGroup, ID: galgo.NumericID(g.ID)})
	for _, p := range a.withSiblings(first) {
		f.add(p, galgo.FromNext(), a.shared.owned[p.Group])
	}
	return f.run()
}

// withSiblings returns a partition and some others that the node has under the same topic id.
func (a *sharedConn) withSiblings(first *metadata.Partition) []*metadata.Partition {
	all := []*metadata.Partition{first}
	for id := range uint32(4) {
		if p, ok := a.conn.View().PartitionAt(first.Stream, first.Topic, id); ok && id != first.ID && oneIn(a.rng, 2) {
			all = append(all, p)
		}
	}
	return all
}

func (a *sharedConn) newFetch(p *metadata.Partition, consumer galgo.Consumer) *fetchCheck {
	rng := a.rng
	return &fetchCheck{a: a, n: a.node, number: a.nextNumber(), Fetch: groups.Fetch{
		Consumer: consumer, Stream: galgo.NumericID(p.Stream), Topic: galgo.NumericID(p.Topic),
		Count: 1 + rng.Uint32N(40), Bytes: pick(rng, 1<<30, 1<<30, 2000), Strict: oneIn(rng, 8), Commit: oneIn(rng, 2),
		Wait: duration(pick(rng, 0, between(rng, 1, a.w.plan.work.think), between(rng, 1, fetchWaitMax))), MinCount: pick(rng, 0, 1, rng.Uint32N(20)),
	}}
}

func (f *fetchCheck) add(p *metadata.Partition, strategy galgo.PollingStrategy, ownerEpoch uint64) {
	f.partitions = append(f.partitions, p)
	f.Targets = append(f.Targets, groups.Target{Partition: p.ID, Strategy: strategy, Expect: groups.Position{Incarnation: p.Incarnation(), OwnerEpoch: ownerEpoch}})
}

// run fetches, checks the result, and commits what a member has received.
func (f *fetchCheck) run() bool {
	a, w := f.a, f.a.w
	f.Cancel, f.cancel = context.WithCancel(a.ctx)
	defer f.cancel()
	if oneIn(a.rng, 6) {
		f.n.after(between(a.rng, 1, w.plan.work.think), f.cancel)
	}
	f.deadline, f.BeforeRead = w.now+micros(f.Wait), f.beforeRead
	if enough, known := f.hasEnough(true); known && f.Wait > 0 {
		f.waited = !enough
		f.watch(0)
	}
	sections, code := a.conn.Consumer().Fetch(f.a.ctx, a.session.Caller(f.number), &f.Fetch)
	f.read = true
	if code == galgo.CodeDeferredPollCapacityExceeded {
		w.fail("fetches", "%v counts more waiting polls than session %d has connections", f.n, a.shared.epoch)
	}
	commits := f.check(sections)
	sections.Release()
	for _, o := range commits {
		a.conn.Begin()
		if !oneIn(a.rng, 4) && !a.beginOffsetWrite(o) {
			return false
		}
	}
	return code != galgo.CodeUnauthenticated || a.ended()
}

func (f *fetchCheck) beforeRead() bool {
	if enough, known := f.hasEnough(false); !f.read && known && f.a.w.now < f.deadline {
		f.early = !enough && f.Bytes == 1<<30
		if enough && f.waited {
			f.a.w.cover.FetchesWoken++
		}
	}
	if oneIn(f.a.rng, 20) {
		f.cancel()
	}
	f.read, f.readCancelled = true, f.Cancel.Err() != nil
	return true
}

// hasEnough reports whether the node has applied the messages that the fetch waits for. That is known only for targets
// with an offset, in replicas that serve the incarnation which the client means. With remote, the primary stands in for a
// replica that the node lacks, as long as no fault delays its news.
func (f *fetchCheck) hasEnough(remote bool) (enough, known bool) {
	w, count, offsets := f.a.w, uint64(0), uint64(0)
	for i, p := range f.partitions {
		g, from := w.model.group(vsr.GroupID(p.Group)), f.Targets[i].Strategy
		at := f.n
		if !at.engine.Locator.Serves(p.Group) && remote && w.plan.isSpread() && !w.plan.hasFaults() && !w.faultsEnded {
			at = w.primaryOf(g.id)
		}
		if at == nil || !at.engine.Locator.Serves(p.Group) {
			return false, false
		}
		stats, ok := at.engine.Stats(p.Group)
		op := at.commitMin(g.id)
		if !ok || stats.Behind || stats.CatchingUp || !stats.Primary.Known || from.Kind != galgo.PollFromOffset || g.generationAt(op) != p.PurgeGeneration {
			return false, false
		}
		first, end := max(from.Value, g.afterRemains(op)), g.readableEnd(op)
		sends, _ := g.at(op)
		offsets += end - min(end, first)
		for _, s := range sends {
			to := min(s.base+uint64(s.send.count), end)
			count += to - min(to, max(s.base, first))
		}
	}
	least := uint64(max(f.MinCount, 1))
	if count < least && least <= offsets { // A restore has left a gap, for which the node has only a bound.
		return false, false
	}
	return count >= least, w.plan.work.compaction.keys == 0 && w.plan.work.transactions.producers == 0 && len(w.memoryFaults.groups) == 0
}

// watch fails the run if the fetch sleeps on after it has enough messages or was cancelled. due counts the checks that
// have found it so.
func (f *fetchCheck) watch(due int) {
	f.n.after(wakeInterval, func() {
		if f.read {
			return
		}
		switch enough, known := f.hasEnough(true); {
		case !(enough && known) && f.Cancel.Err() == nil:
			f.watch(0)
		case due < wakeChecks:
			f.watch(due + 1)
		default:
			f.a.w.fail("fetches", "a fetch at %v still waits, although it has enough messages or is cancelled: %+v", f.n, f.Fetch)
		}
	})
}

// check checks the sections, which are nil if the fetch has failed. It returns the offsets that a member has to commit.
func (f *fetchCheck) check(sections groups.Sections) (commits []*offsetWrite) {
	w, failed, count := f.a.w, sections == nil, uint32(0)
	for i, p := range f.partitions {
		if sections == nil || sections[i].Messages == nil {
			w.model.sessions.withhold(requestKey{f.a.shared.id, f.number, vsr.GroupID(p.Group)})
		}
	}
	for i, s := range sections {
		p := f.partitions[i]
		if f.Consumer.Kind == galgo.ConsumerGroup {
			f.a.shared.owned[p.Group] = s.Position.OwnerEpoch
		}
		if s.Code != galgo.CodeOK {
			w.cover.countStale(s.Code)
			failed = true
			continue
		}
		f.checkPosition(&s, p, f.Targets[i].Expect.OwnerEpoch)
		if s.Messages == nil {
			continue
		}
		count += s.Messages.Count
		if f.Consumer.Kind == galgo.ConsumerGroup && !f.Commit {
			w.cover.MemberFetches++
			commits = append(commits, &offsetWrite{consumer: f.Consumer, partition: p, ownerEpoch: s.Position.OwnerEpoch, offset: s.Messages.Last})
		}
	}
	w.cover.Fetches++
	switch cancelled := f.Cancel.Err() != nil; {
	case count > f.Count:
		w.fail("fetches", "a fetch of %d messages at %v returns %d", f.Count, f.n, count)
	case count > 0 && f.readCancelled:
		w.fail("fetches", "a fetch at %v returns messages that it has read after it was cancelled", f.n)
	case cancelled:
		w.cover.FetchesCancelled++
	case !failed && (f.early || count == 0 && w.now < f.deadline):
		w.fail("fetches", "a fetch at %v ends its wait early, with %d messages: %+v", f.n, count, f.Fetch)
	}
	return commits
}

// checkPosition compares a section that has succeeded with the metadata at its op, and with what the client means.
func (f *fetchCheck) checkPosition(s *groups.Section, meant *metadata.Partition, ownerEpoch uint64) {
	w := f.a.w
	view := w.model.sessions.views[s.Op]
	p, ok := view.PartitionAt(meant.Stream, meant.Topic, meant.ID)
	if !ok || !sameIncarnation(p, meant) || s.Messages != nil && s.Messages.Generation() != meant.PurgeGeneration {
		w.fail("positions", "a fetch of %+v at %v is served by another incarnation: %+v", meant, f.n, s)
	}
	if f.Consumer.Kind != galgo.ConsumerGroup {
		return
	}
	var epoch uint64
	g, ok := view.ConsumerGroupAt(meant.Stream, meant.Topic, f.Consumer.ID.ID)
	if ok = ok && g.MayPoll(f.a.shared.id, meant.ID); ok {
		epoch, _ = g.OwnerEpoch(f.a.shared.id, meant.ID)
	}
	if !ok || s.Position.OwnerEpoch != epoch || ownerEpoch != 0 && ownerEpoch != epoch {
		w.fail("positions", "a fetch under owner epoch %d at %v returns %+v, but the member has epoch %d there (may poll: %v)", ownerEpoch, f.n, s, epoch, ok)
	}
}
