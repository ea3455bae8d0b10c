package data

import (
	"errors"
	"fmt"

	"galgo"
	"galgo/internal/membership"
	"galgo/internal/partition"
	"galgo/internal/replica"
	"galgo/internal/replica/corruption"
	"galgo/internal/shard"
	"galgo/internal/storage/segment"
	"galgo/internal/vsr"
)

// Create creates the group of a new partition. It does nothing if the group exists, because a
// restart applies part of the metadata log again.
func (d *Shard) Create(s shard.GroupSpec) {
	if _, ok := d.groups.byID[s.ID]; ok || d.groups.recovering {
		return
	}
	machine, err := partition.New(d.cfg.machineConfig(s))
	if err != nil {
		panic(fmt.Sprintf("shard: the metadata has accepted an invalid partition: group %d: %v; this is a bug in galgo", s.ID, err))
	}
	g := d.addGroup(s, machine, groupCheckpoint{})
	d.startCore(g, &replica.Replay{}, nil)
}

// addGroup adds a group to the shard. The caller must then call startCore.
func (d *Shard) addGroup(s shard.GroupSpec, machine *partition.Machine, c groupCheckpoint) *dataGroup {
	g := &dataGroup{spec: s, machine: machine, head: c.head, synced: c, saved: c, anchored: s.Sync, ledView: noView, deletions: deletions{sweeping: true}}
	g.directWriter = directWriter{dw: d.direct, g: g}
	g.sync = s.Sync || d.cfg.InCluster()
	g.replica = replica.NewGroup[partition.Result](d.host, replica.GroupConfig{
		ID: s.ID, Incarnation: s.Incarnation, Members: s.Members, Log: d.log, Storage: &g.directWriter, Sync: g.sync,
		Fatal: func(err error) bool { return errors.Is(err, segment.ErrSync) },
		Wake:  func() { d.groups.activate(g) }, ResumeLater: func() { d.resumer.add(g) }, Resumed: func() { d.resumer.count(g) },
		Transfer: replica.TransferHooks{
			Fetch:      func(source membership.NodeID, o vsr.Offer) { d.fetcher.begin(g, source, o) },
			Unreadable: func(p replica.Parts) { d.offers.offerUnreadable(g, p) },
		},
	}, stateMachine{d, g})
	g.transfer = g.replica.Transfer()
	d.groups.add(g)
	return g
}

// startCore starts the replica of a group from its replayed log. promised is the view state on
// disk, or nil if there is none.
func (d *Shard) startCore(g *dataGroup, log *replica.Replay, promised *replica.Promise) {
	r := vsr.Recovered{State: firstState(&g.spec), Fresh: promised == nil, Checkpoint: g.saved.head.Op}
	switch {
	case promised != nil:
		r.State = promised.State
	case g.spec.Doubtful: // even with ops in its log, because the end of the doubt would have left a record
		r.Fresh, r.State.Doubt = false, vsr.DoubtAll
	case log.Head.Op > 0:
		r.Fresh = false // it took part in the first view, which leaves no record on a backup
	}
	g.replica.Start(log, r)
	g.publishCatchingUp()
}

// firstState returns the view in which a group starts. That view's primary is the preferred one, the first of
// vsr.Ranking.
func firstState(s *shard.GroupSpec) vsr.State {
	v := vsr.View(uint64(s.ID) % uint64(s.Members.Len()))
	return vsr.State{View: v, LogView: v}
}

// Remove stops serving the group of a deleted partition and removes its files. Queued and proposed
// requests fail with "not found", because a new partition of the same name is a different group.
// done runs once the group no longer serves.
func (d *Shard) Remove(id vsr.GroupID, done func()) {
	g := d.groups.byID[id]
	if g == nil {
		done()
		return
	}
	g.keepMarked()
	d.groups.remove(g)
	g.refuseQueue(galgo.CodeResourceNotFound)
	g.replica.Remove(galgo.CodeResourceNotFound)
	g.runWaiting(true)
	g.readers.RunApplied(g.reportedOp)
	g.endWatches(true)
	d.memory.remove(g)
	d.surplus.measure(&g.surplus, 0)
	d.findings.Forget(func(f corruption.Finding) bool { return f.Group == id })
	d.segments.countUnsynced(g, 0)
	d.forgetInLog(g)
	transferred := g.catchUp != nil || g.install.leftovers || g.install.unsaved != 0
	d.fetcher.endCatchUp(g)
	if g.install.active {
		d.installer.ended(g)
	}
	if transferred {
		g.discardStaged(d.env, d.cfg)
	}
	g.removeFiles(d.env)
	done()
}

// forgetInLog drops a removed group from the WAL once its last record is written. A record written
// after that would have no predecessor. The completion of each record activates the group, so Turn
// calls this again.
func (d *Shard) forgetInLog(g *dataGroup) {
	if !g.replica.Writing() {
		d.log.Forget(g.spec.ID)
	}
}
