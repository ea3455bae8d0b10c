package data

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"path"

	"galgo/internal/partition"
	"galgo/internal/replica"
	"galgo/internal/replica/sched"
	"galgo/internal/shard"
	"galgo/internal/storage/layout"
	"galgo/internal/storage/segment"
	"galgo/internal/storage/snapshot"
	"galgo/internal/storage/wal"
	"galgo/internal/vsr"
)

func transferDir(shard uint32) string { return layout.Shard(shard) + "/transfer" }

// groupInstall tracks the installation of a checkpoint from a peer, which has four steps:
//
//  1. The staged data is complete, verified and synced.
//  2. The WAL restarts after the checkpoint, unless it already holds the checkpoint's op.
//  3. The segment files are created and synced.
//  4. A new state machine starts from the checkpoint.
//
// From step 2 on, the installation cannot be undone, because files of the older checkpoint may be
// gone. After a crash, recovery.resumeInstall completes it from the staged data. That data is
// therefore kept until a checkpoint table contains the checkpoint.
type groupInstall struct {
	active bool
	ready  bool // step 3 starts as soon as the group has no running job
	offer  vsr.Offer
	reset  bool
	row    tableRow
	ckpt   *partition.Checkpoint
	config partition.Config // for the new state machine
	files  int64            // offset of the segment files in the staged data

	unsaved vsr.Op // op of an installed checkpoint that is not in a checkpoint table yet, or 0
}

// transfers offers the checkpoints of partitions to peers and installs theirs. replica.Transfer moves the bytes.
type transfers struct {
	*env
	cfg         *Config
	bodies      *bodyStore
	segments    *segmentWriter
	memory      *tailCache
	ckpt        *checkpointer
	peers       *rangeClient
	fullScanner *fullScanner
	moved       func(vsr.GroupID) // see Config
}

func (tr *transfers) hooks(g *dataGroup) replica.TransferHooks {
	t := replica.TransferHooks{
		StagingInUse: func() bool { return tr.stagingInUse(g) },
		Unreadable:   func(p replica.Parts) { tr.offerUnreadable(g, p) },
		Rejected:     func() { tr.peers.sendRangeToAll(g, vsr.MessageRecheck, vsr.Range{}) },
	}
	if tr.cfg.Vault == nil { // encrypted staging needs whole chunks, and local segments are not aligned to them
		local := localSegments{config: tr.cfg.machineConfig(g.spec), spec: g.spec, staging: tr.host.Staging(g.spec.ID)}
		t.CopyLocal = func(o vsr.Offer, stored uint64) func() (uint64, error) {
			generation, below := g.machine.Generation(), g.machine.Store().WrittenBelow()
			return func() (uint64, error) { return local.addNext(o, stored, generation, below) }
		}
	}
	return t
}

// stagingInUse reports whether the last installed checkpoint still needs its staged data. If so, it
// requests a checkpoint of the shard, after which the data can be removed.
func (tr *transfers) stagingInUse(g *dataGroup) bool {
	if g.install.unsaved == 0 {
		return false
	}
	tr.ckpt.request()
	return true
}

// newestCheckpoint implements replica.StateMachine.Checkpoint. It offers only files that a recent
// full scan has verified.
func (tr *transfers) newestCheckpoint(g *dataGroup, above vsr.Op, done func(vsr.Header, replica.Parts)) {
	found := func() {
		tr.fullScanner.whenVerified(g, func(sound bool) {
			var p replica.Parts
			if sound && g.synced.head.Op > above {
				p = partsOf(tr.cfg.machineConfig(g.spec), g)
			}
			done(g.synced.head, p)
		})
	}
	if g.synced.head.Op > above {
		found()
		return
	}
	tr.ckpt.start(func(error) { found() })
}

// offerUnreadable starts a full scan after a file of an offered checkpoint could not be read,
// unless a purge or retention has dropped the file.
func (tr *transfers) offerUnreadable(g *dataGroup, p replica.Parts) {
	if len(p) < 2 {
		return
	}
	oldest, _ := segment.ParseName(path.Base(p[1].Name))
	if g.scan(segment.Position{Generation: oldest.Generation, Base: oldest.Base}) == nil {
		tr.ckpt.requestIfObsolete(g)
		return
	}
	tr.fullScanner.rescan(g)
}

// partsOf returns the checkpoint of a group as it is sent to a peer, without the encryption of the
// disk.
func partsOf(cfg partition.Config, g *dataGroup) replica.Parts {
	c, err := partition.DecodeCheckpoint(g.synced.blob)
	if err != nil {
		g.replica.MarkCorrupt("cannot decode this replica's own checkpoint: " + err.Error())
		return nil
	}
	table := appendTable(make([]byte, 4), []tableRow{{id: g.spec.ID, incarnation: g.spec.Incarnation, groupCheckpoint: g.synced}})
	binary.LittleEndian.PutUint32(table, uint32(len(table)-4))
	p := replica.Parts{{Bytes: table, Size: int64(len(table))}}
	for _, f := range c.Files(segment.Dir(uint64(g.spec.ID))) {
		opened, err := c.Decrypted(cfg.Config, f)
		if err != nil {
			panic(fmt.Sprintf("shard: group %d: cannot open its checkpoint with its own configuration: %v; this is a bug in galgo", g.spec.ID, err))
		}
		p = append(p, replica.Part{Name: f.Name, Size: f.Size, Reader: opened})
	}
	return p
}

// decodeStaged decodes the start of a staged checkpoint, and returns the offset of its segment
// files. The checkpoint of a partition is sent as one byte sequence:
//
//	off  size  field
//	  0     4  length  n
//	  4     n  table   with one row, for this group
//	4+n        files   with the sizes that the checkpoint gives: for each segment,
//	                   oldest first, the log and then the index
func decodeStaged(r io.ReaderAt, s shard.GroupSpec, o vsr.Offer) (row tableRow, c *partition.Checkpoint, files int64, err error) {
	bad := func(format string, args ...any) (tableRow, *partition.Checkpoint, int64, error) {
		return tableRow{}, nil, 0, fmt.Errorf("%w: %s", replica.ErrStaged, fmt.Sprintf(format, args...))
	}
	var head [4]byte
	if _, err := r.ReadAt(head[:], 0); err != nil {
		return bad("cannot read its header: %v", err)
	}
	n := int64(binary.LittleEndian.Uint32(head[:]))
	if uint64(n)+4 > o.Size || n > snapshot.SizeMax {
		return bad("its header claims %d bytes of %d", n, o.Size)
	}
	table := make([]byte, n)
	if _, err := r.ReadAt(table, 4); err != nil {
		return tableRow{}, nil, 0, err
	}
	rows, err := decodeTable(table)
	switch {
	case err != nil:
		return bad("%v", err)
	case len(rows) != 1 || rows[0].id != s.ID || rows[0].incarnation != s.Incarnation:
		return bad("it belongs to another group")
	case !replica.Covers(&rows[0].head, o):
		return bad("it covers op %d, %v, which is not the offered op", rows[0].head.Op, rows[0].head.Identity)
	}
	if c, err = partition.DecodeCheckpoint(rows[0].blob); err != nil {
		return bad("%v", err)
	}
	total := 4 + n
	for _, f := range c.Files("") {
		total += f.Size
	}
	if uint64(total) != o.Size || c.Op != uint64(o.Op) {
		return bad("the offer has op %d and %d bytes, its checkpoint says op %d and %d", o.Op, o.Size, c.Op, total)
	}
	return rows[0], c, 4 + n, nil
}

// beginInstall verifies the staged checkpoint and, with reset, restarts the WAL after it (steps 1
// and 2).
func (tr *transfers) beginInstall(g *dataGroup, o vsr.Offer, reset bool) {
	k := &g.install
	*k = groupInstall{active: true, offer: o, reset: reset, unsaved: k.unsaved}
	g.transfer.Run(func() (err error) {
		r := g.transfer.Staging().Open(o)
		defer r.Close()
		if k.row, k.ckpt, k.files, err = decodeStaged(r, g.spec, o); err != nil {
			return err
		}
		return segment.Verify(tr.cfg.machineConfig(g.spec).Config, &k.ckpt.Manifest, filesOf(r, k.files, o))
	}, func(err error) {
		switch {
		case err != nil:
			g.install = groupInstall{unsaved: k.unsaved}
			g.transfer.Reject(o, err)
		case reset:
			g.replica.Append(wal.Record{Kind: wal.KindReset, Group: g.spec.ID, Header: &k.row.head}, true, func() {
				k.unsaved, k.ready = o.Op, true
				tr.groups.activate(g)
			})
		default:
			k.unsaved, k.ready = o.Op, true
		}
	})
}

// restoreWhenIdle starts step 3 once neither a job of the group nor a checkpoint of the shard is
// running. It also waits until the WAL has all records of the group, because they say which direct
// writes must be kept.
func (tr *transfers) restoreWhenIdle(g *dataGroup) {
	if g.install.ready && !g.gone && !tr.ckpt.running && !g.replica.Writing() && g.machine.Store().Close() == nil {
		g.install.ready, g.install.config = false, tr.bodies.configAbove(g.spec, g.install.offer.Op)
		tr.restoreFiles(g)
	}
}

// restoreFiles creates the segment files of the checkpoint, and opens a state machine on them (step
// 3).
func (tr *transfers) restoreFiles(g *dataGroup) {
	k := &g.install
	var machine *partition.Machine
	tr.exec.Go(sched.QueueSegments, func() (err error) {
		r := g.transfer.Staging().Open(k.offer)
		defer r.Close()
		machine, err = restoreAndOpen(k.config, k.ckpt, filesOf(r, k.files, k.offer))
		return err
	}, func(err error) {
		switch {
		case g.gone:
			g.removeFiles(tr.env)
		case errors.Is(err, segment.ErrSync):
			tr.fail(err)
		case err != nil:
			g.transfer.Retry("cannot install a checkpoint from a peer", err, func() { tr.restoreFiles(g) })
		default:
			tr.useCheckpoint(g, machine)
		}
	})
}

// restoreAndOpen creates the files of a staged checkpoint and opens them.
func restoreAndOpen(cfg partition.Config, c *partition.Checkpoint, files io.ReaderAt) (*partition.Machine, error) {
	if err := segment.Restore(cfg.Config, &c.Manifest, files); err != nil {
		return nil, err
	}
	return partition.Open(cfg, c, c.Op+1) // the ops after the checkpoint are applied from the WAL again
}

// useCheckpoint switches the group to the new state machine (step 4).
func (tr *transfers) useCheckpoint(g *dataGroup, machine *partition.Machine) {
	k := g.install
	g.install = groupInstall{unsaved: k.unsaved}
	machine.ContinueFrom(g.machine)
	g.machine, g.ledView = machine, noView
	g.sweeping = true // deleter.noteWritten has not seen the ops of the checkpoint
	g.endWatches(true)
	g.head, g.synced = k.row.head, k.row.groupCheckpoint
	g.anchored = g.spec.Sync
	tr.segments.countUnsynced(g, false)
	tr.memory.measure(g)
	if tr.moved != nil {
		tr.moved(g.spec.ID)
	}
	tr.ckpt.request()
	g.replica.Installed(k.offer, k.reset)
	g.runWaiting(false)
}

// discardSavedStaging removes the staged data once the current checkpoint table contains the checkpoint.
func (g *dataGroup) discardSavedStaging(note func(string, ...any)) {
	if g.install.unsaved == 0 || g.saved.head.Op < g.install.unsaved {
		return
	}
	g.install.unsaved = 0
	g.transfer.Run(g.transfer.Staging().Discard, func(err error) {
		if err != nil {
			note("cannot remove the temporary files of a checkpoint from a peer; no data is affected, and the next transfer or start removes them", "group", g.spec.ID, "err", err)
		}
	})
}

// filesOf returns the part of the staged data that holds the segment files.
func filesOf(r io.ReaderAt, files int64, o vsr.Offer) *io.SectionReader {
	return io.NewSectionReader(r, files, int64(o.Size)-files)
}

func isCorruption(err error) bool {
	_, corrupt := errors.AsType[*segment.CorruptionError](err)
	return corrupt
}
