package data

import (
	"errors"
	"slices"

	"galgo"
	"galgo/internal/partition"
	"galgo/internal/storage/segment"
	"galgo/internal/storage/space"
	"galgo/internal/vsr"
)

// Tier is the shard's part in the cold tier. Its methods are those of tier.Replicas, and must run on the event loop.
type Tier struct {
	*env
	cfg      *Config
	ckpt     *checkpointer
	cleaner  *cleaner
	repairer *repairer

	uploaded []*dataGroup // groups that have had an upload since the last call of States
	recalls  uint64       // begun
}

func (g *dataGroup) tier() *segment.Tier { return g.machine.Store().Tier() }

// notice makes States list a group that has uploads, whatever the options of its topic.
func (t *Tier) notice(g *dataGroup) {
	if !g.inUploaded && g.tier().HasUploads() {
		g.inUploaded, t.uploaded = true, append(t.uploaded, g)
	}
}

// settled returns nil unless the group's state is beyond doubt, and is the one that a start would find. A replica that fetches a
// checkpoint counts, because it may need the space of its own files.
func (t *Tier) settled(id vsr.GroupID) *dataGroup {
	if g := t.groups.byID[id]; g != nil && g.exportable() && g.install.unsaved == 0 {
		return g
	}
	return nil
}

func (t *Tier) leads(g *dataGroup) bool {
	return g != nil && g.replica.Core().Serving() && !t.writer.Full()
}

// States describes the enabled groups and those with uploads, in no order.
func (t *Tier) States(enabled []vsr.GroupID) (states []partition.TierState) {
	t.uploaded = slices.DeleteFunc(t.uploaded, func(g *dataGroup) bool {
		g.inUploaded = !g.gone && g.tier().HasUploads()
		return !g.inUploaded
	})
	for _, g := range t.uploaded {
		t.publishUploads(g)
		t.freeWithoutCheckpoint(g)
		states = t.appendState(states, g)
	}
	for _, id := range enabled {
		if g := t.groups.byID[id]; g != nil && !g.inUploaded {
			states = t.appendState(states, g)
		}
	}
	return states
}

// publishUploads requests a checkpoint with the uploads of a group while another replica is full. That one declines the messages
// before their ops, so only a checkpoint can tell it which files it may evict (see shortage). It fetches one when the log has
// released what it lacks.
func (t *Tier) publishUploads(g *dataGroup) {
	if g.lastUpload > g.saved.head.Op && t.cfg.hasFullReplica(g) {
		t.ckpt.request()
	}
}

// freeWithoutCheckpoint keeps evicted files from waiting for a checkpoint that needs their space.
func (t *Tier) freeWithoutCheckpoint(g *dataGroup) {
	if t.ckpt.lacksSpace() && t.settled(g.spec.ID) == g && g.machine.Store().AwaitsCheckpoint() {
		g.tier().AbandonLeaving()
		t.groups.activate(g)
	}
}

func (t *Tier) appendState(states []partition.TierState, g *dataGroup) []partition.TierState {
	if s := g.shortageAt(t.host.Now()); s != nil {
		return append(states, s.stateOf(g))
	}
	if t.settled(g.spec.ID) == g {
		return append(states, t.stateOf(g))
	}
	return states
}

func (t *Tier) stateOf(g *dataGroup) partition.TierState {
	if !g.replica.Core().IsPrimary() { // The cleaner would notice that only in the next pass of retention.
		g.tier().Need(segment.Range{})
	}
	s := partition.TierState{Group: uint64(g.spec.ID), Generation: g.machine.Generation(), Leads: t.leads(g), Sealed: g.tier().Sealed(), Queued: g.machine.Queued()}
	s.End = g.machine.Transactions.End()
	if store := g.machine.Store(); store.Len() > len(s.Sealed) {
		s.Active = store.At(len(s.Sealed))
	}
	return s
}

// RecordUpload ignores the limits of the queue and of the disk, because it is what frees a full one.
func (t *Tier) RecordUpload(u partition.Uploaded, done func(ok bool)) {
	g, body := t.settled(vsr.GroupID(u.Upload.Group)), u.Append(nil)
	if _, err := partition.DecodeUploaded(body); err != nil || !t.leads(g) {
		done(false)
		return
	}
	g.takeOver()
	t.groups.push(g, queuedRequest{
		admit: func(ts uint64) (vsr.Request, bool) {
			return vsr.Request{Operation: partition.OpUploaded, Timestamp: ts, Body: body}, true
		},
		done: func(*vsr.Prepare, partition.Result) {
			s, _ := g.tier().At(u.Upload.Start())
			done(s.Upload == u.Upload)
		},
		refuse: func(galgo.Code) { done(false) },
	})
}

// Seal queues one seal at a time, however often it is called.
func (t *Tier) Seal(id vsr.GroupID, base uint64) {
	g := t.settled(id)
	if !t.leads(g) || g.limits.sealing {
		return
	}
	g.takeOver()
	if open, ok := g.machine.Frontier().OpenSegment(); !ok || open != base {
		return
	}
	g.limits.sealing = true
	t.groups.push(g, queuedRequest{
		admit:  func(ts uint64) (vsr.Request, bool) { return g.seal(base, ts), true },
		done:   func(*vsr.Prepare, partition.Result) { g.limits.sealing = false },
		refuse: func(galgo.Code) { g.limits.sealing = false },
	})
}

// Confirm lets a rewrite use a file that has the sum of its upload.
func (t *Tier) Confirm(id vsr.GroupID, at segment.Position, u partition.Upload) bool {
	g := t.settled(id)
	if g == nil || !g.tier().Confirm(at, u) {
		return false
	}
	t.cleaner.noteConfirmed(g)
	return true
}

// Evict reports whether the segment is Leaving or Cold, or will make way for the next fetch.
func (t *Tier) Evict(id vsr.GroupID, at segment.Position, u partition.Upload, urgent bool) bool {
	g := t.settled(id)
	if g == nil || !g.tier().Evict(at, u) {
		return t.groups.byID[id].shortageAt(t.host.Now()).release(u)
	}
	if t.ckpt.noteDropped(g); urgent {
		t.ckpt.requestFor(g, at)
	}
	t.repairer.due = true
	t.groups.activate(g)
	return true
}

// requestFor requests a checkpoint if the eviction or the recall of a segment waits for one.
func (k *checkpointer) requestFor(g *dataGroup, at segment.Position) {
	k.wanted = k.wanted || g.tier().AwaitsCheckpoint(at)
}

// recall implements partition.Recall.
type recall struct {
	*segment.Recall
	g   *dataGroup
	cfg *Config
}

func (r *recall) Write(batches []byte) error {
	if err := r.cfg.checkSpace(space.Copying, uint64(len(batches))); err != nil {
		return err
	}
	return r.Recall.Write(batches)
}

// BeginRecall gives nil for a segment whose upload is in no checkpoint yet, and requests one.
func (t *Tier) BeginRecall(id vsr.GroupID, at segment.Position, done func(partition.Recall)) {
	r := &recall{g: t.settled(id), cfg: t.cfg}
	if t.recalls++; r.g != nil {
		t.ckpt.requestFor(r.g, at)
		r.Recall = r.g.tier().BeginRecall(at, t.recalls)
	}
	if r.Recall == nil {
		done(nil)
		return
	}
	t.run(r.g, r.Create, func(error) {
		r.Created()
		done(r)
	})
}

// EndRecall takes a result of BeginRecall.
func (t *Tier) EndRecall(begun partition.Recall, done func(ok bool)) {
	r := begun.(*recall)
	r.End()
	t.run(r.g, r.Finish, func(err error) {
		if err != nil {
			t.note("cannot finish the recall of a segment; it is still read from the object store: check the disk", "group", r.g.spec.ID, "err", err)
		}
		ok := r.Finished(err)
		if ok {
			t.repairer.due = true
			t.cleaner.noteConfirmed(r.g)
		}
		done(ok)
	})
}

// run runs a job of a recall, and then resumes the removals and the installation that have waited for it.
func (t *Tier) run(g *dataGroup, job func() error, done func(error)) {
	t.exec.Go(g.segmentQueue(), job, func(err error) {
		if errors.Is(err, segment.ErrSync) {
			t.fail(err)
		}
		if done(err); g.gone {
			g.removeFiles(t.env)
		} else {
			t.groups.activate(g)
		}
	})
}

// isFinalForUploads reports whether an op records an upload, or may drop or replace a segment. Objects are deleted because of
// such ops, so a power loss must not take them back (O2).
// That holds at any level, because the first backup of level 5 also shows the ops from just before the raise.
func (g *dataGroup) isFinalForUploads(p *vsr.Prepare) bool {
	switch p.Operation {
	case partition.OpUploaded, partition.OpAdopt:
		return true
	case partition.OpTruncate, partition.OpDeleteRecords, partition.OpPurge, partition.OpPurgeMessages:
		return true
	case partition.OpRewritten:
		return g.machine.Store().Rewriter().MaySwap(p.Offset, p.Body)
	}
	return false
}
