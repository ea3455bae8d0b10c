package data

import (
	"errors"
	"fmt"
	"slices"

	"galgo"
	"galgo/internal/partition"
	"galgo/internal/replica"
	"galgo/internal/replica/corruption"
	"galgo/internal/replica/sched"
	"galgo/internal/shard"
	"galgo/internal/vsr"
)

// Create makes the group of a new partition. A group that is there already is left alone:
// after a restart part of the metadata log is applied again.
func (d *Shard) Create(s shard.GroupSpec) {
	if _, ok := d.groups[s.ID]; ok || d.unrecovered != nil {
		return
	}
	machine, err := partition.New(d.machineConfig(s))
	if err != nil {
		panic(fmt.Sprintf("shard: the metadata let pass what makes no partition: group %d: %v", s.ID, err))
	}
	g := d.addGroup(s, machine, groupCheckpoint{})
	d.startCore(g, &replica.Replay{}, nil)
}

// addGroup adds a group to those that are served; the caller then makes its core.
func (d *Shard) addGroup(s shard.GroupSpec, machine *partition.Machine, c groupCheckpoint) *dataGroup {
	g := &dataGroup{spec: s, machine: machine, head: c.head, synced: c, saved: c, anchored: s.Sync, ledView: noView, deletions: deletions{sweeping: true}}
	g.placer = placer{d: d, g: g}
	g.sync = s.Sync || d.cfg.Replicas > 1
	g.group = replica.NewGroup[partition.Result](d.host, replica.GroupConfig{
		ID: s.ID, Incarnation: s.Incarnation, Members: d.cfg.Members(), Log: d.log, Storage: &g.placer, Sync: g.sync,
		Fatal: func(err error) bool { return errors.Is(err, partition.ErrSync) },
		Wake:  func() { d.activate(g) }, Transfer: d.transferHooks(g),
	}, stateMachine{d, g})
	g.transfer = g.group.Transfer()
	d.groups[s.ID] = g
	d.sorted = slices.Insert(d.sorted, d.schedule.insert(s.ID), g)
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
	g.group.Start(log, r)
}

// firstState is the view in which a group begins. Its primary follows from the number of the
// group, so that primaries are spread over the nodes.
func (d *Shard) firstState(id vsr.GroupID) vsr.State {
	v := vsr.View(d.cfg.Members().Preferred(id))
	return vsr.State{View: v, LogView: v}
}

// machineConfig is what the machine of a partition needs to know.
func (d *Shard) machineConfig(s shard.GroupSpec) partition.Config {
	return partition.Config{
		Group: uint64(s.ID), Incarnation: s.Incarnation, Stream: s.Stream, Topic: s.Topic, Partition: s.Partition,
		Disk: d.cfg.Disk, Files: d.cfg.Files, Vault: d.cfg.Vault, TailBytes: d.cfg.TailBytes, DirectWriteMin: d.cfg.DirectFrom, Producers: d.cfg.Producers,
		SegmentSize: s.SegmentSize, MessagesToSave: s.MessagesToSave, BytesToSave: s.BytesToSave, Preallocate: s.Preallocate,
	}
}

// Remove stops serving a group whose partition was deleted, and removes its files. Requests
// that wait, in the queue or for the log, are told that the partition is not there: a new one
// of the same name is another group. done runs when the group no longer serves.
func (d *Shard) Remove(id vsr.GroupID, done func()) {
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
	g.group.Remove(galgo.CodeResourceNotFound)
	g.answerWaiting(true)
	g.readers.RunApplied(g.toldOp)
	g.endWatches(true)
	d.memory.remove(g)
	d.surplus.measure(&g.surplus, 0)
	d.findings.Forget(func(f corruption.Finding) bool { return f.Group == id })
	d.countUnsynced(g, false)
	d.forgetInLog(g)
	d.removeFiles(g)
	g.transfer.DiscardStaged()
	done()
}

// forgetInLog has the log drop a removed group once its last record is written: a record that
// came after that would continue nothing. The completion of the last record comes back here.
func (d *Shard) forgetInLog(g *dataGroup) {
	if !g.group.Writing() {
		d.log.Forget(g.spec.ID)
	}
}

// removeFiles removes the directory of a deleted group. If a job of the group is under way,
// the completion of that job comes back here.
func (d *Shard) removeFiles(g *dataGroup) {
	j := g.machine.Remove()
	if j == nil {
		return
	}
	d.cfg.Executor.Go(sched.QueueSegments, j.Run, func(err error) {
		g.machine.RemoveDone(j, err)
		if errors.Is(err, partition.ErrSync) {
			d.cfg.Fail(err)
		} else if err != nil {
			d.cfg.Note("files of a deleted partition were not removed; the next start removes them", "group", g.spec.ID, "err", err)
		}
	})
}

// stateMachine implements replica.StateMachine for one partition.
type stateMachine struct {
	d *Shard
	g *dataGroup
}

func (s stateMachine) Apply(p *vsr.Prepare) partition.Result { return s.d.apply(s.g, p) }
func (s stateMachine) Hash(done func(vsr.Identity))          { done(s.g.machine.Hash()) }
func (s stateMachine) Install(o vsr.Offer, reset bool)       { s.d.beginInstall(s.g, o, reset) }

func (s stateMachine) Checkpoint(above vsr.Op, done func(vsr.Header, replica.Parts)) {
	s.d.newestCheckpoint(s.g, above, done)
}

func (s stateMachine) ProposeNoop() {
	s.g.takeOver()
	s.d.enqueue(s.g, dataCall{
		admit: func(ts uint64) (vsr.Request, bool) {
			return vsr.Request{Operation: partition.OpNone, Timestamp: ts}, true
		},
		refuse: func(galgo.Code) {}, // the peer repeats its request
	})
}
