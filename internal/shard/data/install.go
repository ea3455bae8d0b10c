package data

import (
	"errors"
	"slices"

	"galgo/internal/partition"
	"galgo/internal/replica/sched"
	"galgo/internal/storage/segment"
	"galgo/internal/storage/wal"
	"galgo/internal/vsr"
)

// groupInstall tracks the installation of a checkpoint from a peer, whose segments are staged. It has
// four steps:
//
//  1. The checkpoint is written to the group's installFile.
//  2. The WAL restarts after the checkpoint, unless it already holds the checkpoint's op.
//  3. The staged files become segment files.
//  4. A new state machine starts from the checkpoint.
//
// From step 2 on, the installation cannot be undone, because files of the older checkpoint may be
// gone. After a crash, recovery.resumeInstall completes it. The installFile and the staged files are
// therefore kept until a checkpoint table contains the checkpoint.
type groupInstall struct {
	*installation // nil unless active

	active  bool
	ready   bool   // step 3 starts as soon as the group has no running job
	unsaved vsr.Op // op of an installed checkpoint that is not in a checkpoint table yet, or 0
	// leftovers is set if the group may have files of a transfer that are to be removed once it has
	// caught up.
	leftovers bool
	jobs      int // queued or running on the group's staging queue
	// emptying counts the jobs that may empty the active segment. The VSR core can end their fetch and append at once, so
	// the group changes no segment until they have returned. Its batches wait in the WAL and the tail.
	emptying int
	// transfer is that of the last fetch, until it is closed. A node that stops does not run the queued job that would close it.
	transfer *segment.Transfer
}

// ownsFiles reports whether a transfer has the group's segment files to itself.
func (i *groupInstall) ownsFiles() bool { return i.active || i.emptying > 0 }

type installation struct {
	offer  vsr.Offer
	reset  bool
	ckpt   peerCheckpoint
	config partition.Config // for the new state machine
}

// installer installs the checkpoints that the fetcher has staged.
type installer struct {
	*env
	cfg         *Config
	bodies      *bodyStore
	segments    *segmentWriter
	memory      *tailCache
	ckpt        *checkpointer
	eraser      *Eraser
	repairer    *repairer
	fullScanner *fullScanner

	active  []*dataGroup // groups whose installation has begun
	drained func()       // see FinishInstalls; nil before that call
}

// stage runs a job on the group's staging queue, which orders all changes of its staged files. Unless
// the group has been removed meanwhile, it then calls done.
func (g *dataGroup) stage(e *env, job func() error, done func(error)) {
	g.install.jobs++
	queue := sched.Spread(uint64(g.spec.ID), sched.StagingQueues)
	e.exec.Go(sched.QueueStaging+queue, job, func(err error) {
		g.install.jobs--
		switch {
		case errors.Is(err, segment.ErrSync):
			e.fail(err)
		case g.gone:
			g.removeFiles(e)
		default:
			done(err)
			e.groups.activate(g)
		}
	})
}

// FinishInstalls starts no more installations or compaction, and calls done when the running installations have
// ended. After the next checkpoint the directory then has none that a start must complete, which an earlier release
// could not.
func (d *Shard) FinishInstalls(done func()) {
	d.installer.drained, d.cleaner.stopped = done, true
	d.installer.ended(nil)
}

// ended notes that the installation of a group has ended, or that the group was removed.
func (in *installer) ended(g *dataGroup) {
	in.eraser.noteDeleted() // The checkpoint may cover deletions.
	in.active = slices.DeleteFunc(in.active, func(o *dataGroup) bool { return o == g })
	if done := in.drained; done != nil && len(in.active) == 0 {
		in.drained = func() {}
		done()
	}
}

// begin starts an installation.
func (in *installer) begin(g *dataGroup, o vsr.Offer, reset bool, c peerCheckpoint) {
	if in.drained == nil {
		g.install.active, g.install.installation = true, &installation{offer: o, reset: reset, ckpt: c}
		in.active = append(in.active, g)
		in.record(g)
	}
}

// record does steps 1 and 2.
func (in *installer) record(g *dataGroup) {
	k := &g.install
	o, reset, c := k.offer, k.reset, k.ckpt
	file := installFileOf(in.cfg, g.spec.ID)
	g.stage(in.env, func() error { return file.write(c.row) }, func(err error) {
		switch {
		case err != nil:
			g.transfer.Retry("cannot record a checkpoint from a peer", err, func() { in.record(g) })
		case reset:
			g.replica.Append(wal.Record{Kind: wal.KindReset, Group: g.spec.ID, Header: &c.row.head}, true, func() {
				k.unsaved, k.ready = o.Op, true
				in.groups.activate(g)
			})
		default:
			k.unsaved, k.ready = o.Op, true
		}
	})
}

// turn starts step 3 once neither a job of the group nor a checkpoint of the shard is running. It
// also waits until the WAL has all records of the group, because they say which direct writes must be
// kept.
func (in *installer) turn(g *dataGroup) {
	if g.install.ready && !g.gone && !in.ckpt.running && !g.replica.Writing() && g.machine.Store().Close() == nil {
		g.install.ready, g.install.config = false, in.bodies.configAbove(g.spec, g.install.offer.Op)
		g.install.config.AllowMissing = true
		in.installFiles(g)
	}
	if k := &g.install; k.leftovers && g.catchUp == nil && k.unsaved == 0 && !g.gone && g.caughtUp() {
		g.discardStaged(in.env, in.cfg)
	}
	if !g.repair.droppedBelow.IsZero() && g.catchUp == nil && !g.gone && g.caughtUp() {
		in.repairer.suspectKept(g)
	}
}

// installFiles does step 3, and opens a state machine on the files.
func (in *installer) installFiles(g *dataGroup) {
	cfg, c, leftOut := g.install.config, g.install.ckpt.Checkpoint, g.install.ckpt.row.leftOut
	var machine *partition.Machine
	g.stage(in.env, func() (err error) {
		if err := segment.RemoveLeftOut(cfg.Config, &c.Manifest, leftOut); err != nil {
			return err
		}
		if err = segment.Install(cfg.Config, &c.Manifest); err == nil {
			machine, err = partition.Open(cfg, c, c.Op+1) // the ops after the checkpoint are applied from the WAL again
		}
		return err
	}, func(err error) {
		if err != nil {
			g.transfer.Retry("cannot install a checkpoint from a peer", err, func() { in.installFiles(g) })
			return
		}
		in.useCheckpoint(g, machine)
	})
}

// useCheckpoint switches the group to the new state machine (step 4).
func (in *installer) useCheckpoint(g *dataGroup, machine *partition.Machine) {
	k, patched := g.install.installation, g.machine.Store().Patched() > 0
	g.install.active, g.install.installation = false, nil
	machine.ContinueFrom(g.machine)
	g.machine, g.ledTerm = machine, noTerm
	in.repairer.keepDamaged(g)
	in.repairer.doubt(g, k.ckpt.doubted)
	g.sweeping = true // deleter.noteWritten has not seen the ops of the checkpoint
	g.endWatches(true)
	g.head, g.membership, g.synced = k.ckpt.row.head, k.ckpt.row.membership, k.ckpt.row.groupCheckpoint
	g.anchored = g.spec.Sync
	in.segments.countUnsynced(g, 0)
	in.memory.measure(g)
	g.publishCatchingUp()
	if in.cfg.Moved != nil {
		in.cfg.Moved(g.spec.ID)
	}
	in.ckpt.request()
	g.replica.Installed(k.offer, k.reset)
	g.runWaiting(false)
	in.repairer.due = true
	for _, at := range machine.Store().Missing() {
		in.repairer.suspect(g, at)
	}
	if c := g.catchUp; patched || c != nil && c.distrusts { // the segments that have stayed may be corrupt or wrong
		in.fullScanner.rescan(g)
	}
	if g.catchUp != nil {
		g.repair.keptDistrusted = g.mayHaveWrongFiles()
		g.catchUp.installed()
	}
	in.ended(g)
}

// noteSaved removes the files of an installation once the current checkpoint table contains its
// checkpoint.
func (in *installer) noteSaved(g *dataGroup) {
	if g.install.unsaved != 0 && g.saved.head.Op >= g.install.unsaved {
		g.install.unsaved = 0
		g.discardStaged(in.env, in.cfg)
	}
}

// discardJob returns a job that removes all files of the group's transfers.
func (g *dataGroup) discardJob(cfg *Config) func() error {
	file, old, segments := installFileOf(cfg, g.spec.ID), g.transfer.Staging(), cfg.machineConfig(g.spec).Config
	return func() error { return errors.Join(file.remove(), old.Discard(), segment.DiscardStaged(segments)) }
}

// discardStaged runs discardJob.
func (g *dataGroup) discardStaged(e *env, cfg *Config) {
	g.install.leftovers = false
	g.stage(e, g.discardJob(cfg), func(err error) {
		if err != nil {
			e.note("cannot remove the temporary files of a checkpoint from a peer; no data is affected, and the next transfer or start removes them", "group", g.spec.ID, "err", err)
		}
	})
}
