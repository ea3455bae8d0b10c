package data

import (
	"errors"
	"fmt"

	"galgo"
	"galgo/internal/partition"
	"galgo/internal/replica"
	"galgo/internal/replica/corruption"
	"galgo/internal/shard"
	"galgo/internal/storage/segment"
	"galgo/internal/vsr"
)

// Create makes the group of a new partition. A group that is there already is left alone:
// after a restart part of the metadata log is applied again.
func (d *Shard) Create(s shard.GroupSpec) {
	if _, ok := d.groups.byID[s.ID]; ok || d.groups.recovering {
		return
	}
	machine, err := partition.New(d.cfg.machineConfig(s))
	if err != nil {
		panic(fmt.Sprintf("shard: the metadata let pass what makes no partition: group %d: %v", s.ID, err))
	}
	g := d.addGroup(s, machine, groupCheckpoint{})
	d.startCore(g, &replica.Replay{}, nil)
}

// addGroup adds a group to those that are served; the caller then makes its core.
func (d *Shard) addGroup(s shard.GroupSpec, machine *partition.Machine, c groupCheckpoint) *dataGroup {
	g := &dataGroup{spec: s, machine: machine, head: c.head, synced: c, saved: c, anchored: s.Sync, ledView: noView, deletions: deletions{sweeping: true}}
	g.directWriter = directWriter{dw: d.direct, g: g}
	g.sync = s.Sync || d.cfg.Replicas > 1
	g.replica = replica.NewGroup[partition.Result](d.host, replica.GroupConfig{
		ID: s.ID, Incarnation: s.Incarnation, Members: d.cfg.Members(), Log: d.log, Storage: &g.directWriter, Sync: g.sync,
		Fatal: func(err error) bool { return errors.Is(err, segment.ErrSync) },
		Wake:  func() { d.groups.activate(g) }, Transfer: d.transfers.hooks(g),
	}, stateMachine{d, g})
	g.transfer = g.replica.Transfer()
	d.groups.add(g)
	return g
}

// startCore makes the consensus core of a group from what its log held. promised is what the
// replica has recorded of its views; nil if this disk has no such record.
func (d *Shard) startCore(g *dataGroup, log *replica.Replay, promised *replica.Promise) {
	r := vsr.Recovered{State: d.firstState(g.spec.ID), Fresh: promised == nil, Checkpoint: g.saved.head.Op}
	switch {
	case promised != nil:
		r.State = promised.State
	case g.spec.Doubtful: // also with ops in its log: if the doubt had ended, a record would say so
		r.Fresh, r.State.Doubt = false, vsr.DoubtAll
	case log.Head.Op > 0:
		r.Fresh = false // it took part in the first view, of which there is no record
	}
	g.replica.Start(log, r)
}

// firstState is the view in which a group begins. Its primary follows from the number of the
// group, so that primaries are spread over the nodes.
func (d *Shard) firstState(id vsr.GroupID) vsr.State {
	v := vsr.View(d.cfg.Members().Preferred(id))
	return vsr.State{View: v, LogView: v}
}

// Remove stops serving a group whose partition was deleted, and removes its files. Requests
// that wait, in the queue or for the log, are told that the partition is not there: a new one
// of the same name is another group. done runs when the group no longer serves.
func (d *Shard) Remove(id vsr.GroupID, done func()) {
	g := d.groups.byID[id]
	if g == nil {
		done()
		return
	}
	d.groups.remove(g)
	g.refuseQueue(galgo.CodeResourceNotFound)
	g.replica.Remove(galgo.CodeResourceNotFound)
	g.runWaiting(true)
	g.readers.RunApplied(g.reportedOp)
	g.endWatches(true)
	d.memory.remove(g)
	d.surplus.measure(&g.surplus, 0)
	d.findings.Forget(func(f corruption.Finding) bool { return f.Group == id })
	d.segments.countUnsynced(g, false)
	d.forgetInLog(g)
	g.removeFiles(d.env)
	g.transfer.DiscardStaged()
	done()
}

// forgetInLog has the log drop a removed group once its last record is written: a record that
// came after that would continue nothing. The completion of the last record comes back here.
func (d *Shard) forgetInLog(g *dataGroup) {
	if !g.replica.Writing() {
		d.log.Forget(g.spec.ID)
	}
}
