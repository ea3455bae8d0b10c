package shard

import (
	"errors"
	"fmt"

	"galgo/internal/metadata"
	"galgo/internal/storage/disk"
	"galgo/internal/storage/layout"
	"galgo/internal/storage/snapshot"
	"galgo/internal/storage/superblock"
	"galgo/internal/storage/wal"
	"galgo/internal/vsr"
)

// metadataStagingDir is where a snapshot from a peer is staged.
const metadataStagingDir = layout.Metadata + "/transfer"

// metadataInstall is the installation of a snapshot that came from a peer. Its steps have one
// order:
//
//  1. the staged bytes are complete, verified and synced
//  2. the log begins anew behind the snapshot, unless it holds what follows
//  3. the staged file gets the name of a snapshot
//  4. the superblock names it
//
// From step 2 on it can only go forward. A start in between sees where the log begins, and
// goes on (resumeInstall).
type metadataInstall struct {
	active bool
	ready  bool // can begin, once no checkpoint is under way
	offer  vsr.Offer
	reset  bool

	machine *metadata.Machine
	head    vsr.Header
	sum     [16]byte
}

func (m *Metadata) newTransfer() checkpointTransfer {
	return checkpointTransfer{
		core: func() *vsr.Core { return m.group.core() }, touch: m.group.touch, gone: func() bool { return false },
		exec: m.cfg.Executor, disk: m.cfg.Disk, staging: stagingOf(m.cfg.Disk, metadataStagingDir, vsr.MetadataGroup, m.cfg.Vault), note: m.cfg.Note,
		afterPause: m.retries.add, newest: m.newestSnapshot, install: m.beginInstall, compare: &m.group.compare,
	}
}

// newestSnapshot finds the snapshot to offer a peer, making a new one if there is none above
// op.
func (m *Metadata) newestSnapshot(above vsr.Op, done func(vsr.Header, parts)) {
	checkpoint := m.Checkpoint
	if m.ckpt.op > above {
		checkpoint = func(done func(error)) { done(nil) } // a new one would be another offer
	}
	checkpoint(func(error) {
		var head vsr.Header
		var found parts
		m.cfg.Executor.Go(LaneCheckpoint, func() error {
			generations, err := snapshotsOf(&m.cfg).List()
			if err != nil || len(generations) == 0 {
				return err
			}
			s, err := snapshotsOf(&m.cfg).Read(generations[0].Number)
			if err != nil {
				return err
			}
			if head, err = snapshotHead(s); err == nil {
				found, err = partsOfSnapshot(&m.cfg, generations[0], s)
			}
			return err
		}, func(err error) {
			if err != nil {
				m.cfg.Note("no snapshot for a peer", "err", err)
				m.checkSnapshot()
			}
			done(head, found)
		})
	})
}

// partsOfSnapshot is a snapshot as it travels: in the clear. One that is sealed on this
// disk stays in memory while it is offered.
func partsOfSnapshot(cfg *MetadataConfig, g snapshot.Generation, s *snapshot.Snapshot) (parts, error) {
	if cfg.Vault == nil {
		return parts{{name: g.Name, size: g.Size}}, nil
	}
	b, err := snapshot.Encode(s.Header, s.Sections)
	return parts{{bytes: b, size: int64(len(b))}}, err
}

// beginInstall installs the staged snapshot, as soon as no checkpoint of this replica is
// under way.
func (m *Metadata) beginInstall(o vsr.Offer, reset bool) {
	m.install = metadataInstall{active: true, ready: true, offer: o, reset: reset}
	m.verifyStaged()
}

// verifyStaged does steps 1 and 2 of an installation that can begin.
func (m *Metadata) verifyStaged() {
	k := &m.install
	if !k.ready || m.ckpt.running {
		return
	}
	k.ready = false
	former, outvoted := m.machine.View(), m.group.compare.standing&Wrong != 0
	m.transfer.run(func() error {
		if k.offer.Size > snapshot.SizeMax {
			return fmt.Errorf("%w: %d bytes", errStaged, k.offer.Size)
		}
		s, err := m.transfer.staging.snapshot(k.offer)
		if err != nil {
			return err
		}
		if err := s.CheckOwner(m.cfg.Cluster, uint64(vsr.MetadataGroup)); err != nil {
			return err
		}
		k.sum = s.Sum
		k.machine, k.head, err = decodeMetadataSnapshot(s)
		if err == nil && !covers(&k.head, k.offer) {
			err = fmt.Errorf("%w: it covers op %d, %v", errStaged, k.head.Op, k.head.Identity)
		}
		if err == nil && outvoted {
			err = checkPartitions(former, k.machine.View())
		}
		return err
	}, func(err error) {
		switch {
		case errors.Is(err, ErrPartitionsAstray):
			m.group.compare.markAstray(func() { m.cfg.Fail(err) })
		case err != nil:
			o := k.offer
			m.install = metadataInstall{}
			m.transfer.reject(o, err)
		case k.reset:
			m.writer.append(wal.Record{Kind: wal.KindReset, Group: vsr.MetadataGroup, Header: &k.head}, true, m.nameSnapshot)
		default:
			m.nameSnapshot()
		}
	})
}

// snapshot reads the staged bytes as a snapshot. They travel in the clear.
func (s staging) snapshot(o vsr.Offer) (*snapshot.Snapshot, error) {
	b, err := s.bytes(o)
	if err != nil {
		return nil, err
	}
	found, err := snapshot.Decode(s.partName(), b)
	if err != nil {
		return nil, err
	}
	return found, found.Open(nil)
}

// nameSnapshot is step 3.
func (m *Metadata) nameSnapshot() {
	k := &m.install
	m.transfer.run(func() (err error) {
		k.sum, err = nameStaged(m.cfg, m.transfer.staging, k.offer, k.sum)
		return err
	}, func(err error) {
		switch {
		case errors.Is(err, errNameUnsynced):
			m.cfg.Fail(err)
		case err != nil:
			m.transfer.retry("the snapshot from a peer did not get its name", err, m.nameSnapshot)
		default:
			m.pairSnapshot()
		}
	})
}

// errNameUnsynced: a power loss may take the new name of a file away. No second sync would
// prove the contrary; the next start finds out.
var errNameUnsynced = errors.New("shard: the name of a snapshot from a peer was not synced; start the node again")

// nameStaged makes the staged bytes, whose checksum is sum, a snapshot like any other,
// durably. It returns the checksum of the snapshot's file.
func nameStaged(cfg MetadataConfig, place staging, o vsr.Offer, sum snapshot.Sum) (snapshot.Sum, error) {
	if cfg.Vault != nil {
		return sealStaged(cfg, place, o)
	}
	if err := copyStaged(cfg, place, o); err != nil {
		return sum, err
	}
	if err := cfg.Disk.Rename(place.partName(), snapshotsOf(&cfg).Name(uint64(o.Op))); err != nil {
		return sum, err
	}
	if err := errors.Join(cfg.Disk.SyncDir(layout.MetadataSnapshots), cfg.Disk.SyncDir(metadataStagingDir)); err != nil {
		return sum, fmt.Errorf("%w: %w", errNameUnsynced, err)
	}
	return sum, nil
}

// copyStaged writes the second copy of a snapshot, before the staged file gets its name.
func copyStaged(cfg MetadataConfig, place staging, o vsr.Offer) error {
	b, err := place.bytes(o)
	if err != nil {
		return err
	}
	return markUnsynced(writeCopy(cfg.Disk, snapshotsOf(&cfg).Name(uint64(o.Op)), b))
}

// markUnsynced adds errNameUnsynced to the error of a write whose directory was not synced.
func markUnsynced(err error) error {
	if e, ok := errors.AsType[*disk.ReplaceError](err); ok && e.Stage == disk.StageSyncDir {
		return fmt.Errorf("%w: %w", errNameUnsynced, err)
	}
	return err
}

// sealStaged writes the snapshot anew where the disk is sealed: a snapshot is sealed in other
// pieces than staged bytes.
func sealStaged(cfg MetadataConfig, place staging, o vsr.Offer) (snapshot.Sum, error) {
	s, err := place.snapshot(o)
	if err != nil {
		return snapshot.Sum{}, err
	}
	sum, err := snapshotsOf(&cfg).Write(uint64(o.Op), s.Header, s.Sections)
	if err == nil {
		_ = place.discard() // what is left is removed before the next transfer
	}
	return sum, markUnsynced(err)
}

// pairSnapshot is step 4.
func (m *Metadata) pairSnapshot() {
	k := &m.install
	m.super.update(func(s *superblock.State) {
		s.CommitMax = max(s.CommitMax, uint64(k.head.Op))
		s.CheckpointOp, s.CheckpointSum = uint64(k.head.Op), k.sum
	}, func(err error) {
		if m.superblockWritten(err) {
			m.useSnapshot()
			return
		}
		m.retries.add(m.pairSnapshot)
	})
}

// useSnapshot ends the installation: the metadata is that of the snapshot. Answers that
// waited for changes of groups go out when the node has made the groups of the snapshot.
func (m *Metadata) useSnapshot() {
	k := m.install
	m.install = metadataInstall{}
	m.machine = k.machine
	m.persistReplaced(k.head.Op)
	m.ckpt.head, m.ckpt.op, m.ckpt.bytes, m.ckpt.lost = k.head, k.head.Op, 0, false
	m.log.Release(vsr.MetadataGroup, k.head.Op)
	m.group.skip(k.head.Op, k.reset)
	m.transfer.installed(k.offer)
	m.cfg.Publish(m.machine.View(), k.head.Op)
	waiting := m.unannounced
	m.unannounced = nil
	m.fitGroups(k.head.Op, func() {
		for _, o := range waiting {
			o.done()
		}
	})
	m.writer.reclaim(func(error) {})
}

// resumeInstall completes, at start, an installation that was cut short after the log had
// begun anew behind the snapshot. It reports whether there is a newer snapshot now.
func (m *Metadata) resumeInstall(base vsr.Op, log wal.RecoveredGroup) (bool, error) {
	if !log.HasFloor || log.Base <= base {
		return false, nil
	}
	place := stagingOf(m.cfg.Disk, metadataStagingDir, vsr.MetadataGroup, m.cfg.Vault)
	o, ok, err := place.finished()
	if err != nil || !ok || o.Op != log.Base {
		return false, err
	}
	if id, known := m.log.Identity(vsr.MetadataGroup, o.Op); !known || id != o.Identity {
		return false, nil
	}
	_, err = nameStaged(m.cfg, place, o, snapshot.Sum{})
	return true, err
}

// renewUnpairedSnapshot writes a snapshot from a peer anew if it has its name already, the
// log begins behind it, and no superblock names it yet. If the sync of its directory failed
// in the process before, the file can be read, but may be gone after a power loss, and no
// later sync tells.
func (m *Metadata) renewUnpairedSnapshot(base vsr.Op, state superblock.State, log wal.RecoveredGroup) error {
	if paired := vsr.Op(state.CheckpointOp); base <= paired || !log.HasFloor || log.Base <= paired {
		return nil
	}
	return snapshotsOf(&m.cfg).Renew(uint64(base))
}
