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

// installState is the installation of a snapshot that came from a peer. Its steps have one
// order:
//
//  1. the staged bytes are complete, verified and synced
//  2. the log begins anew behind the snapshot, unless it holds what follows
//  3. the staged file gets the name of a snapshot
//  4. the superblock names it
//
// From step 2 on it can only go forward. A start in between sees where the log begins, and
// goes on (resumeInstall).
type installState struct {
	active bool
	ready  bool // can begin, once no checkpoint is under way
	offer  vsr.Offer
	reset  bool

	machine *metadata.Machine
	head    vsr.Header
	sum     [16]byte
}

// newestSnapshot finds the snapshot to offer a peer, making a new one if there is none above
// op.
func (m *Shard) newestSnapshot(above vsr.Op, done func(vsr.Header, replica.Parts)) {
	checkpoint := m.Checkpoint
	if m.ckpt.op > above {
		checkpoint = func(done func(error)) { done(nil) } // a new one would be another offer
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
func partsOfSnapshot(cfg *Config, g snapshot.Generation, s *snapshot.Snapshot) (replica.Parts, error) {
	if cfg.Vault == nil {
		return replica.Parts{{Name: g.Name, Size: g.Size}}, nil
	}
	b, err := snapshot.Encode(s.Header, s.Sections)
	return replica.Parts{{Bytes: b, Size: int64(len(b))}}, err
}

// beginInstall installs the staged snapshot, as soon as no checkpoint of this replica is
// under way.
func (m *Shard) beginInstall(o vsr.Offer, reset bool) {
	m.install = installState{active: true, ready: true, offer: o, reset: reset}
	m.verifyStaged()
}

// verifyStaged does steps 1 and 2 of an installation that can begin.
func (m *Shard) verifyStaged() {
	k := &m.install
	if !k.ready || m.ckpt.running {
		return
	}
	k.ready = false
	former, outvoted := m.machine.View(), m.group.Verdict()&replica.Outvoted != 0
	m.transfer.Run(func() error {
		if k.offer.Size > snapshot.SizeMax {
			return fmt.Errorf("%w: %d bytes", replica.ErrStaged, k.offer.Size)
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
		if err == nil && !replica.Covers(&k.head, k.offer) {
			err = fmt.Errorf("%w: it covers op %d, %v", replica.ErrStaged, k.head.Op, k.head.Identity)
		}
		if err == nil && outvoted {
			err = checkPartitions(former, k.machine.View())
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
			m.writer.Append(wal.Record{Kind: wal.KindReset, Group: vsr.MetadataGroup, Header: &k.head}, true, m.nameSnapshot)
		default:
			m.nameSnapshot()
		}
	})
}

// nameSnapshot is step 3.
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
			m.transfer.Retry("the snapshot from a peer did not get its name", err, m.nameSnapshot)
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

// copyStaged writes the second copy of a snapshot, before the staged file gets its name.
func copyStaged(cfg Config, staging replica.Staging, o vsr.Offer) error {
	b, err := staging.Bytes(o)
	if err != nil {
		return err
	}
	return markUnsynced(datadir.WriteCopy(cfg.Disk, snapshotsOf(&cfg).Name(uint64(o.Op)), b))
}

// markUnsynced adds errNameUnsynced to the error of a write whose directory was not synced.
func markUnsynced(err error) error {
	if e, ok := errors.AsType[*disk.ReplaceError](err); ok && e.Stage == disk.StageSyncDir {
		return fmt.Errorf("%w: %w", errNameUnsynced, err)
	}
	return err
}

// encryptStaged writes the snapshot anew where the disk is sealed: a snapshot is sealed in other
// pieces than staged bytes.
func encryptStaged(cfg Config, staging replica.Staging, o vsr.Offer) (snapshot.Sum, error) {
	s, err := stagedSnapshot(staging, o)
	if err != nil {
		return snapshot.Sum{}, err
	}
	sum, err := snapshotsOf(&cfg).Write(uint64(o.Op), s.Header, s.Sections)
	if err == nil {
		_ = staging.Discard() // what is left is removed before the next transfer
	}
	return sum, markUnsynced(err)
}

// pairSnapshot is step 4.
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

// useSnapshot ends the installation: the metadata is that of the snapshot. Answers that
// waited for changes of groups go out when the node has made the groups of the snapshot.
func (m *Shard) useSnapshot() {
	k := m.install
	m.install = installState{}
	m.machine = k.machine
	m.promises.persistReplaced(k.head.Op)
	m.ckpt.head, m.ckpt.op, m.ckpt.bytes, m.ckpt.lost = k.head, k.head.Op, 0, false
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

// resumeInstall completes, at start, an installation that was cut short after the log had
// begun anew behind the snapshot. It reports whether there is a newer snapshot now.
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

// renewUnpairedSnapshot writes a snapshot from a peer anew if it has its name already, the
// log begins behind it, and no superblock names it yet. If the sync of its directory failed
// in the process before, the file can be read, but may be gone after a power loss, and no
// later sync tells.
func (m *Shard) renewUnpairedSnapshot(base vsr.Op, state superblock.State, log wal.RecoveredGroup) error {
	if paired := vsr.Op(state.CheckpointOp); base <= paired || !log.HasFloor || log.Base <= paired {
		return nil
	}
	return snapshotsOf(&m.cfg).Renew(uint64(base))
}

// stagedSnapshot reads the staged bytes as a snapshot. They travel in the clear.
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
