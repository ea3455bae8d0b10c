package shard

import (
	"errors"
	"fmt"
	"slices"

	"galgo"
	"galgo/internal/partition"
	"galgo/internal/vsr"
)

// Create makes the group of a new partition. A group that is there already is left alone:
// after a restart part of the metadata log is applied again.
func (d *Data) Create(s GroupSpec) {
	if _, ok := d.groups[s.ID]; ok || d.unrecovered != nil {
		return
	}
	machine, err := partition.New(d.machineConfig(s))
	if err != nil {
		panic(fmt.Sprintf("shard: the metadata let pass what makes no partition: group %d: %v", s.ID, err))
	}
	g := d.addGroup(s, machine, groupCheckpoint{})
	d.startCore(g, &replay{}, nil)
}

// addGroup adds a group to those that are served; the caller then makes its core.
func (d *Data) addGroup(s GroupSpec, machine *partition.Machine, c groupCheckpoint) *dataGroup {
	g := &dataGroup{spec: s, machine: machine, head: c.head, synced: c, saved: c, anchored: s.Sync, ledView: noView, deletions: deletions{sweeping: true}}
	g.placer = placer{d: d, g: g}
	g.group = group[partition.Result]{
		id: s.ID, ticks: &d.schedule.now, pauses: &d.pauses, coreTick: d.schedule.now, log: d.log, writer: &g.placer, exec: d.cfg.Executor, net: d.cfg.Network, note: d.cfg.Note,
		sync: s.Sync || d.cfg.Replicas > 1, wake: func() { d.activate(g) },
		apply:    func(p *vsr.Prepare) partition.Result { return d.apply(g, p) },
		reporter: viewReporter{note: d.cfg.Note, limit: &d.reports, events: &d.events, replica: d.cfg.Replica},
		persist:  func(s vsr.State, done func()) { g.placer.append(promise{State: s}.record(g.spec.ID), true, done) },
	}
	g.transfer = d.newTransfer(g)
	g.group.transfer = g.transfer.do
	d.groups[s.ID] = g
	d.sorted = slices.Insert(d.sorted, d.schedule.insert(s.ID), g)
	return g
}

// startCore makes the consensus core of a group from what its log held. promised is what the
// replica has recorded of its views; nil if this disk has no such record.
func (d *Data) startCore(g *dataGroup, log *replay, promised *promise) {
	r := vsr.Recovered{State: d.firstState(g.spec.ID), Fresh: promised == nil, Checkpoint: g.saved.head.Op}
	switch {
	case promised != nil:
		r.State = promised.State
	case g.spec.Doubtful: // also with ops in its log: if the doubt had ended, a record would say so
		r.Fresh, r.State.Doubt = false, vsr.DoubtAll
	case log.head.Op > 0:
		r.Fresh = false // it took part in the first view, of which there is no record
	}
	g.group.recovered = log.rest
	g.group.reporter.startFrom(r.State)
	g.group.rawCore = vsr.New(d.cfg.config(d.cfg.Cluster, g.spec.ID, g.spec.Incarnation, d.cfg.Pipeline), log.recovered(r))
	g.group.watchHoles(log, d.writeMended, d.cfg.Fail, &d.findings)
	g.group.compare.start(&d.comparing, g.spec.ID, comparedPartition{&g.group, d, g})
	if r.Fresh {
		g.group.begin(d.cfg.Replica)
	}
	g.group.touch()
}

// firstState is the view in which a group begins. Its primary follows from the number of the
// group, so that primaries are spread over the nodes.
func (d *Data) firstState(id vsr.GroupID) vsr.State {
	v := vsr.View(home(id, d.cfg.Replicas))
	return vsr.State{View: v, LogView: v}
}

// machineConfig is what the machine of a partition needs to know.
func (d *Data) machineConfig(s GroupSpec) partition.Config {
	return partition.Config{
		Group: uint64(s.ID), Incarnation: s.Incarnation, Stream: s.Stream, Topic: s.Topic, Partition: s.Partition,
		Disk: d.cfg.Disk, Files: d.cfg.Files, Vault: d.cfg.Vault, TailBytes: d.cfg.TailBytes, DirectWriteMin: d.cfg.PlaceFrom, Producers: d.cfg.Producers,
		SegmentSize: s.SegmentSize, MessagesToSave: s.MessagesToSave, BytesToSave: s.BytesToSave, Preallocate: s.Preallocate,
	}
}

// Remove stops serving a group whose partition was deleted, and removes its files. Requests
// that wait, in the queue or for the log, are told that the partition is not there: a new one
// of the same name is another group. done runs when the group no longer serves.
func (d *Data) Remove(id vsr.GroupID, done func()) {
	g := d.groups[id]
	if g == nil {
		done()
		return
	}
	g.gone, g.sleeps = true, false
	delete(d.groups, id)
	at := d.schedule.delete(id)
	d.sorted = slices.Delete(d.sorted, at, at+1)
	d.refuseQueue(g, galgo.CodeResourceNotFound)
	g.group.abandon(galgo.CodeResourceNotFound)
	g.answerWaiting(true)
	g.readers.runApplied(g.toldOp)
	g.endWatches(true)
	d.memory.remove(g)
	d.surplus.measure(&g.surplus, 0)
	d.findings.forget(func(f Finding) bool { return f.Group == id })
	d.countUnsynced(g, false)
	d.forgetInLog(g)
	d.removeFiles(g)
	g.transfer.discardStaged()
	done()
}

// forgetInLog has the log drop a removed group once its last record is written: a record that
// came after that would continue nothing. The completion of the last record comes back here.
func (d *Data) forgetInLog(g *dataGroup) {
	if g.group.writing == 0 {
		d.log.Forget(g.spec.ID)
	}
}

// removeFiles removes the directory of a deleted group. If a job of the group is under way,
// the completion of that job comes back here.
func (d *Data) removeFiles(g *dataGroup) {
	j := g.machine.Remove()
	if j == nil {
		return
	}
	d.cfg.Executor.Go(LaneSegments, j.Run, func(err error) {
		g.machine.RemoveDone(j, err)
		if errors.Is(err, partition.ErrSync) {
			d.cfg.Fail(err)
		} else if err != nil {
			d.cfg.Note("files of a deleted partition were not removed; the next start removes them", "group", g.spec.ID, "err", err)
		}
	})
}
