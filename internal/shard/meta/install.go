package meta

import (
	"errors"
	"fmt"

	"galgo/internal/metadata"
	"galgo/internal/replica"
	"galgo/internal/replica/sched"
	"galgo/internal/shard/datadir"
	"galgo/internal/storage/disk"
	"galgo/internal/storage/layout"
	"galgo/internal/storage/snapshot"
	"galgo/internal/storage/superblock"
	"galgo/internal/storage/wal"
	"galgo/internal/vsr"
)

// stagingDir is where a snapshot from a peer is staged.
const stagingDir = layout.Metadata + "/transfer"

// installState tracks the installation of a snapshot from a peer, which has four steps:
//
//  1. The staged data is complete, verified and synced.
//  2. The log restarts after the snapshot, unless it already holds the snapshot's op.
//  3. The staged file is renamed to a snapshot.
//  4. The superblock is updated to name it.
//
// From step 2 on, the installation cannot be undone. After a crash, resumeInstall sees where the
// log starts and completes it.
type installState struct {
	active bool
	ready  bool // it starts as soon as no checkpoint is running
	offer  vsr.Offer
	reset  bool

	machine *metadata.Machine
	head    position
	sum     [16]byte
}

// newestSnapshot implements replica.StateMachine.Checkpoint.
func (m *Shard) newestSnapshot(above vsr.Op, done func(vsr.Header, replica.Parts)) {
	checkpoint := m.Checkpoint
	if m.ckpt.op > above {
		checkpoint = func(done func(error)) { done(nil) } // a new snapshot would invalidate the current offer
	}
	checkpoint(func(error) {
		var head vsr.Header
		var found replica.Parts
		m.cfg.Executor.Go(sched.QueueCheckpoint, func() error {
			generations, err := snapshotsOf(&m.cfg).List()
			if err != nil || len(generations) == 0 {
				return err
			}
			s, err := snapshotsOf(&m.cfg).Read(generations[0].Number)
			if err != nil {
				return err
			}
			if head, err = snapshotHead(s); err == nil {
				found, err = partsOfSnapshot(s)
			}
			return err
		}, func(err error) {
			if err != nil {
				m.cfg.Note("cannot read the metadata snapshot that a peer has requested; this node verifies the file and rewrites it if it is corrupt, and the peer repeats its request", "err", err)
				m.checkSnapshot()
			}
			done(head, found)
		})
	})
}

// partsOfSnapshot returns a snapshot as it is sent to a peer, without the encryption of the disk. It
// stays in memory while it is offered, because later checkpoints remove its file.
func partsOfSnapshot(s *snapshot.Snapshot) (replica.Parts, error) {
	b, err := snapshot.Encode(s.Header, s.Sections)
	return replica.Parts{{Bytes: b, Size: int64(len(b))}}, err
}

// beginInstall installs the staged snapshot as soon as no local checkpoint is running.
func (m *Shard) beginInstall(o vsr.Offer, reset bool) {
	m.install = installState{active: true, ready: true, offer: o, reset: reset}
	m.verifyStaged()
}

// verifyStaged does steps 1 and 2 of the installation, if it is ready to start.
func (m *Shard) verifyStaged() {
	k := &m.install
	if !k.ready || m.ckpt.running {
		return
	}
	k.ready = false
	former, outvoted := m.machine.View(), m.group.Verdict()&replica.Outvoted != 0
	m.transfer.Run(func() error {
		if k.offer.Size > snapshot.SizeMax {
			return fmt.Errorf("%w: its size of %d bytes exceeds the limit of a snapshot", replica.ErrStaged, k.offer.Size)
		}
		s, err := stagedSnapshot(m.transfer.Staging(), k.offer)
		if err != nil {
			return err
		}
		if err := s.CheckOwner(m.cfg.Cluster, uint64(vsr.MetadataGroup)); err != nil {
			return err
		}
		k.sum = s.Sum
		k.machine, k.head, err = decodeSnapshot(s)
		if err == nil && !replica.Covers(&k.head.Header, k.offer) {
			err = fmt.Errorf("%w: it covers op %d, %v, which is not the offered op", replica.ErrStaged, k.head.Op, k.head.Identity)
		}
		if err == nil && outvoted {
			err = checkPartitions(m.cfg.Owner, former, k.machine.View())
		}
		return err
	}, func(err error) {
		switch {
		case errors.Is(err, ErrPartitionsDiverged):
			m.group.MarkDiverged(ErrPartitionsDiverged.Error(), func() { m.cfg.Fail(err) })
		case err != nil:
			o := k.offer
			m.install = installState{}
			m.transfer.Reject(o, err)
		case k.reset:
			m.writer.Append(wal.Record{Kind: wal.KindReset, Group: vsr.MetadataGroup, Header: &k.head.Header}, true, m.nameSnapshot)
		default:
			m.nameSnapshot()
		}
	})
}

// nameSnapshot does step 3 of the installation.
func (m *Shard) nameSnapshot() {
	k := &m.install
	m.transfer.Run(func() (err error) {
		k.sum, err = nameStaged(m.cfg, m.transfer.Staging(), k.offer, k.sum)
		return err
	}, func(err error) {
		switch {
		case errors.Is(err, errNameUnsynced):
			m.cfg.Fail(err)
		case err != nil:
			m.transfer.Retry("cannot rename a metadata snapshot received from a peer", err, m.nameSnapshot)
		default:
			m.pairSnapshot()
		}
	})
}

// errNameUnsynced means that a directory sync failed after a rename, so a power loss may undo the
// rename. A second sync would prove nothing. The node stops, and the next start finds out.
var errNameUnsynced = errors.New("cannot sync the directory of a snapshot from a peer; check the disk and restart the node, which then resumes the installation")

// nameStaged durably turns the staged data, whose checksum is sum, into a regular snapshot. It
// returns the checksum of the snapshot file.
func nameStaged(cfg Config, staging replica.Staging, o vsr.Offer, sum snapshot.Sum) (snapshot.Sum, error) {
	if cfg.Vault != nil {
		return encryptStaged(cfg, staging, o)
	}
	if err := copyStaged(cfg, staging, o); err != nil {
		return sum, err
	}
	if err := cfg.Disk.Rename(staging.DataFile(), snapshotsOf(&cfg).Name(uint64(o.Op))); err != nil {
		return sum, err
	}
	if err := errors.Join(cfg.Disk.SyncDir(layout.MetadataSnapshots), cfg.Disk.SyncDir(stagingDir)); err != nil {
		return sum, fmt.Errorf("%w: %w", errNameUnsynced, err)
	}
	return sum, nil
}

// copyStaged writes the second copy of a snapshot. That must happen before the staged file is
// renamed.
func copyStaged(cfg Config, staging replica.Staging, o vsr.Offer) error {
	b, err := staging.Bytes(o)
	if err != nil {
		return err
	}
	return markUnsynced(datadir.WriteCopy(cfg.Disk, snapshotsOf(&cfg).Name(uint64(o.Op)), b))
}

// markUnsynced adds errNameUnsynced to the error of a write that failed while syncing its
// directory.
func markUnsynced(err error) error {
	if e, ok := errors.AsType[*disk.ReplaceError](err); ok && e.Stage == disk.StageSyncDir {
		return fmt.Errorf("%w: %w", errNameUnsynced, err)
	}
	return err
}

// encryptStaged rewrites the staged snapshot on an encrypted disk. A rename is not enough, because
// staged data is encrypted in other units than a snapshot.
func encryptStaged(cfg Config, staging replica.Staging, o vsr.Offer) (snapshot.Sum, error) {
	s, err := stagedSnapshot(staging, o)
	if err != nil {
		return snapshot.Sum{}, err
	}
	sum, err := snapshotsOf(&cfg).Write(uint64(o.Op), s.Header, s.Sections)
	if err == nil {
		_ = staging.Discard() // the next transfer removes any leftovers
	}
	return sum, markUnsynced(err)
}

// pairSnapshot does step 4 of the installation.
func (m *Shard) pairSnapshot() {
	k := &m.install
	m.super.update(func(s *superblock.State) {
		s.CommitMax = max(s.CommitMax, uint64(k.head.Op))
		s.CheckpointOp, s.CheckpointSum = uint64(k.head.Op), k.sum
	}, func(err error) {
		if m.super.noteResult(err) {
			m.useSnapshot()
			return
		}
		m.retries.Add(m.pairSnapshot)
	})
}

// useSnapshot ends the installation by switching to the snapshot's metadata. Responses that were
// waiting for changes to groups are sent once the node has adjusted its groups to the snapshot.
func (m *Shard) useSnapshot() {
	k := m.install
	m.install = installState{}
	m.machine = k.machine
	m.feed.Restart(m.machine, k.head.Identity, k.head.Timestamp)
	m.promises.persistReplaced(k.head.Op)
	m.ckpt.head, m.ckpt.op, m.ckpt.bytes, m.ckpt.lost, m.ckpt.paired = k.head, k.head.Op, 0, false, k.head.Header
	m.log.Release(vsr.MetadataGroup, k.head.Op)
	m.group.Installed(k.offer, k.reset)
	m.cfg.Publish(m.machine.View(), k.head.Op)
	waiting := m.unannounced
	m.unannounced = nil
	m.fitGroups(k.head.Op, func() {
		for _, o := range waiting {
			o.done()
		}
	})
	m.writer.Reclaim(func(error) {})
}

// resumeInstall completes an installation that a crash interrupted after step 2. It reports whether
// that has produced a newer snapshot.
func (m *Shard) resumeInstall(base vsr.Op, log wal.RecoveredGroup) (bool, error) {
	if !log.HasFloor || log.Base <= base {
		return false, nil
	}
	staging := m.host.Staging(vsr.MetadataGroup)
	o, ok, err := staging.Finished()
	if err != nil || !ok || o.Op != log.Base {
		return false, err
	}
	if id, known := m.log.Identity(vsr.MetadataGroup, o.Op); !known || id != o.Identity {
		return false, nil
	}
	_, err = nameStaged(m.cfg, staging, o, snapshot.Sum{})
	return true, err
}

// renewUnpairedSnapshot rewrites a peer's snapshot if a crash interrupted its installation between
// steps 3 and 4. The previous process may have failed to sync the directory. The file would then be
// readable but could vanish in a power loss, and a later sync would not reveal that.
func (m *Shard) renewUnpairedSnapshot(base vsr.Op, state superblock.State, log wal.RecoveredGroup) error {
	if paired := vsr.Op(state.CheckpointOp); base <= paired || !log.HasFloor || log.Base <= paired {
		return nil
	}
	return snapshotsOf(&m.cfg).Renew(uint64(base))
}

// stagedSnapshot decodes the staged data as an unencrypted snapshot.
func stagedSnapshot(s replica.Staging, o vsr.Offer) (*snapshot.Snapshot, error) {
	b, err := s.Bytes(o)
	if err != nil {
		return nil, err
	}
	found, err := snapshot.Decode(s.DataFile(), b)
	if err != nil {
		return nil, err
	}
	return found, found.Open(nil)
}
