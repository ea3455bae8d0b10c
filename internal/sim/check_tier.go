package sim

import (
	"cmp"
	"fmt"
	"slices"

	"galgo"
	"galgo/internal/backup/archive"
	"galgo/internal/metadata"
	"galgo/internal/partition"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/vsr"
)

// settles checks the tier of the idle cluster, and reports whether the run goes on. It ends with the option off, so that the later
// checks find all files. t may be nil.
func (t *coldTier) settles() bool {
	if t == nil {
		return true
	}
	w := t.w
	var longest *groupModel
	for p := range t.view().AllPartitions() {
		if g := w.model.group(vsr.GroupID(p.Group)); longest == nil || len(g.uploads) > len(longest.uploads) {
			longest = g
		}
	}
	if longest == nil {
		return true
	}
	retention := pick(t.rng, "0B", "3000B", "1ms", "1ms")
	for _, phase := range []func(){
		func() { t.outlastsOutage(longest) },
		func() { t.await(retention) },
		func() { t.reads.crowdReads(longest) },
		func() { w.readAllAt(pick(t.rng, w.nodes...)) },
		t.pinColdBackup,
		func() { t.await(galgo.LocalRetentionOff) },
	} {
		if w.failure == nil {
			phase()
		}
	}
	return w.failure == nil
}

// pinColdBackup keeps a backup for a second cluster, which adopts only the uploads of topics that have the option.
func (t *coldTier) pinColdBackup() {
	b := t.w.backups
	if b.restores == nil || !t.w.awaitUnderLoad(b.completes()) {
		return
	}
	newest, _ := b.records().Newest()
	t.coldBackup = newest.Number()
	b.propose(metadata.BackupOp{Step: metadata.BackupPin, Number: t.coldBackup})
}

// outlastsOutage checks that a partition takes a send and serves it while the store is away, and a reader waits for that. The
// primary may then get a wrong batch with valid checksums, which it has yet to upload.
func (t *coldTier) outlastsOutage(g *groupModel) {
	w, store, c := t.w, t.w.backups.store, t.w.clientSet.clients[0]
	w.runUntil(convergeTimeout, func() bool { return !store.out && c.open == 0 })
	away := store.faults
	*pick(t.rng, &away.Away, &away.Denied) = true
	store.SetFaults(away)
	defer store.SetFaults(store.faults)
	w.logf("the store is away")
	n, end := pick(t.rng, w.membersOf(g.id)...), g.next
	q := &pollCheck{plan: new(partition.Plan), n: n, process: n.process, group: g.id, count: 1}
	if q.planNow(); w.failure == nil {
		q.read()
	}
	if c.sendTo(g.id, true); !w.runUntil(convergeTimeout, func() bool { return c.open == 0 && n.commitMin(g.id) == g.head() }) {
		w.fail("cold", "group %d takes no send while the store is away", g.id)
	}
	q.resumeAt = end
	q.readNow()
	w.cover.TierOutages++
	if n = w.primaryOf(g.id); n == nil || n.keys != nil || len(w.membersOf(g.id)) < 3 || w.plan.work.compaction.keys > 0 || w.queues != nil || !oneIn(t.rng, 3) {
		return
	}
	w.checkpointAll()
	for _, file := range w.segments(n, uint64(g.id)) {
		if all := batchesOf(n, file.name); len(all) == 0 || all[len(all)-1].end <= end {
			continue
		}
		if s, ok := w.atlas.forgeIn(n, file.name); ok {
			w.cover.TierForged++
			w.atlas.ranges = append(w.atlas.ranges, s)
		}
	}
}

// await gives all topics a local retention, and waits until all replicas follow it. t may be nil.
func (t *coldTier) await(retention string) {
	if t == nil {
		return
	}
	w := t.w
	w.logf("all topics get the local retention %s", retention)
	w.awaitUnderLoad(func() (left string) {
		for p := range t.view().AllPartitions() {
			if topic, _ := t.view().TopicOf(p); topic.Options.Configs.LocalRetention().String() != retention && !topic.Options.Configs.Compacted() {
				t.set(p, retention)
				return fmt.Sprintf("topic %s does not get the local retention %s", topic.Name, retention)
			}
		}
		for _, n := range w.nodes {
			left = cmp.Or(left, t.waitsFor(n))
		}
		return cmp.Or(left, w.waitsFor())
	})
}

// waitsFor describes a segment of a node that is not where it should be, or returns "".
func (t *coldTier) waitsFor(n *node) string {
	if n.engine == nil {
		return fmt.Sprintf("%v is down", n)
	}
	var states []partition.TierState
	responded := false
	n.tier.replicas.TierStates(func(all []partition.TierState) { states, responded = all, true })
	for process := n.process; !responded && n.process == process && t.w.step(); {
	}
	for _, state := range states {
		p, exists := t.view().PartitionOf(state.Group)
		if !exists {
			continue
		}
		topic, _ := t.view().TopicOf(p)
		rule, newer := topic.Options.Configs.LocalRetention(), state.Active.Size
		for _, s := range slices.Backward(state.Sealed) {
			name := segmentAt(state.Group, s.Start(state.Generation))
			released := newer >= rule.Bytes || rule.Age != galgo.Never && !t.w.plan.faults[faultClock]
			if left := t.misplaced(n, name, &s, rule.Enabled, released && !state.IsQueued(&s)); left != "" {
				return fmt.Sprintf("%+v at %v %s: %+v, %+v", name, n, left, s, n.parts.Tier.Status())
			}
			newer += s.Size
		}
	}
	return ""
}

// misplaced says what is wrong with a segment, or returns "". released means that the local retention does not keep it.
func (t *coldTier) misplaced(n *node, name archive.SegmentName, s *partition.SealedSegment, enabled, released bool) string {
	w := t.w
	switch known := w.model.uploaded(name); {
	case known == nil && s.Upload.Exists(), known != nil && known.upload != s.Upload:
		return "has another upload than the model"
	case known == nil:
		if enabled && !w.backups.mayBePartial() {
			return "is not uploaded"
		}
	case s.Upload.Series != w.backups.records().Series:
		return "is not copied into the cluster's series"
	case !enabled && s.Residence != partition.Local, s.Residence == partition.Damaged:
		return "is not recalled"
	case !enabled && slices.ContainsFunc(w.atlas.ranges, func(r corruptRange) bool { return r.n == n && r.segment() == name && !r.repaired(n.disk) }):
		return "is not repaired"
	case released && s.Residence != partition.Cold && !s.Needed:
		return "is not evicted"
	}
	return ""
}

func (b storedBatch) segment() archive.SegmentName {
	return archive.SegmentName{Group: uint64(b.group), Generation: b.Generation, Base: b.Base, Edition: b.Edition}
}

// isCold reports whether a disk leaves the segment of a batch to the store.
func (w *world) isCold(b storedBatch, d *memdisk.Disk) bool {
	return w.tier != nil && w.model.uploaded(b.segment()) != nil && d.Bytes(b.file) == nil
}
