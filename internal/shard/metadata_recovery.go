package shard

import (
	"errors"
	"fmt"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/storage/layout"
	"galgo/internal/storage/superblock"
	"galgo/internal/storage/wal"
	"galgo/internal/vsr"
)

// metadataShard is the number that the files of the metadata log carry.
const metadataShard = ^uint32(0)

// OpenMetadata recovers the metadata group: the newest snapshot, after it was verified and
// compared with the superblock, then the log above it, through the same code as live commits.
// What does not fit together is refused by name.
func OpenMetadata(cfg MetadataConfig) (*Metadata, error) {
	m := &Metadata{cfg: cfg, pauses: pauseWatch{limits: cfg.Pauses}, busy: make(map[galgo.ClientID]struct{})}
	store, state, err := openSuperblock(cfg)
	if err != nil {
		return nil, err
	}
	base, err := m.loadSnapshot(state)
	if err != nil {
		return nil, err
	}
	recovered, err := m.openLog()
	if err != nil {
		return nil, err
	}
	if err := m.recover(store, state, base, recovered); err != nil {
		return nil, errors.Join(err, m.log.Close())
	}
	return m, nil
}

func (m *Metadata) recover(store superblock.Store, state superblock.State, base vsr.Header, recovered wal.RecoveredGroup) error {
	taken, err := m.resumeInstall(base.Op, recovered)
	if err == nil && taken {
		base, err = m.loadSnapshot(state)
	}
	if err == nil && !taken {
		err = m.renewUnpairedSnapshot(base.Op, state, recovered)
	}
	if err != nil {
		return err
	}
	promised, err := m.recoverPromise(state, recovered)
	if err != nil {
		return err
	}
	m.promise = promised
	m.persistReplaced(base.Op)
	replay, err := m.replay(base, state)
	if err != nil {
		return err
	}
	if state, err = noteCommitted(store, state, replay.applied.Op, m.cfg.Replicas); err != nil {
		return err
	}
	m.super = superblockWriter{store: store, exec: m.cfg.Executor, state: state}
	m.ckpt.op = base.Op
	m.group = group[metadata.Output]{
		id: vsr.MetadataGroup, ticks: &m.ticks, pauses: &m.pauses, log: m.log, writer: &m.writer, exec: m.cfg.Executor, net: m.cfg.Network, note: m.cfg.Note,
		sync: true, apply: m.apply, wake: func() {}, persist: m.persist, recovered: replay.rest, reporter: viewReporter{note: m.cfg.Note, limit: &m.reports, events: &m.events, replica: m.cfg.Replica},
	}
	m.transfer = m.newTransfer()
	m.group.transfer = m.transfer.do
	fresh := recovered.State == nil && replay.head.Op == 0
	m.group.reporter.startFrom(promised.State)
	m.group.rawCore = vsr.New(m.cfg.config(m.cfg.Cluster, vsr.MetadataGroup, 0, m.cfg.Pipeline), replay.recovered(vsr.Recovered{
		Fresh: fresh, State: promised.State, Checkpoint: base.Op,
	}))
	m.group.watchHoles(&replay, m.log.Repair, m.cfg.Fail, &m.findings)
	m.groupsAt = vsr.Op(state.CommitMax)
	m.behindGroups = replay.applied.Op < m.groupsAt
	if fresh {
		m.group.begin(m.cfg.Replica)
	}
	m.group.touch()
	return m.startComparing()
}

// noteCommitted has the superblock know which ops the start has applied, as groups are about
// to be made of them. The start knows them as committed from a later prepare, and a view may
// drop that one (see announceChanges).
//
// The superblock is written in any case. If the sync of its directory failed in the process
// before, its newest record can be read, but may be gone after a power loss, and no later
// sync tells.
func noteCommitted(store superblock.Store, state superblock.State, applied vsr.Op, replicas int) (superblock.State, error) {
	if replicas == 1 {
		return state, nil
	}
	state.CommitMax = max(state.CommitMax, uint64(applied))
	if err := store.Write(state.Append(nil)); err != nil {
		return state, fmt.Errorf("superblock: %w", err)
	}
	return state, nil
}

// recoverPromise reads what this replica has promised. The log has each promise first: if the
// superblock knows a later one, the end of the log is lost.
func (m *Metadata) recoverPromise(state superblock.State, recovered wal.RecoveredGroup) (promise, error) {
	var p promise
	if recovered.State != nil {
		var err error
		if p, err = decodePromise(recovered.State); err != nil {
			return p, fmt.Errorf("%s: %w", layout.MetadataLog, err)
		}
	}
	if state.View > uint32(p.View) || state.LogView > uint32(p.LogView) {
		return p, fmt.Errorf("%w: %s knows view %d and log_view %d, the superblock knows view %d and log_view %d; restore the log, or rebuild this replica from its peers",
			ErrLogShort, layout.MetadataLog, p.View, p.LogView, state.View, state.LogView)
	}
	return p, nil
}

// openSuperblock opens the superblock and reads what the node has promised. An empty one is
// refused: formatting writes the first record before it writes FORMAT.
func openSuperblock(cfg MetadataConfig) (superblock.Store, superblock.State, error) {
	store, err := superblock.Open(copying(cfg.Disk, cfg.Replicas), layout.Metadata)
	if err != nil {
		return nil, superblock.State{}, err
	}
	outcome := store.Latest()
	switch outcome.Kind {
	case superblock.Unreadable:
		return nil, superblock.State{}, outcome.Err(layout.Metadata)
	case superblock.Empty:
		return nil, superblock.State{}, fmt.Errorf("%w: %s/superblock.a and .b: the node may have forgotten a view it voted in; restore them, or rebuild this replica from its peers", ErrSuperblockLost, layout.Metadata)
	}
	state, err := superblock.DecodeState(outcome.Payload)
	if err != nil {
		return nil, superblock.State{}, fmt.Errorf("%s: %w", layout.Metadata, err)
	}
	return store, state, state.CheckNode(layout.Metadata, cfg.Cluster, cfg.Replica, uint8(cfg.Replicas))
}

// loadSnapshot makes the machine from the newest snapshot, if there is one, and returns the
// header of the op that it covers. The snapshot must be the one that the superblock names, or
// a newer one.
func (m *Metadata) loadSnapshot(state superblock.State) (vsr.Header, error) {
	generations, err := snapshotsOf(&m.cfg).List()
	if err != nil {
		return vsr.Header{}, err
	}
	if len(generations) == 0 {
		m.machine = metadata.New()
		return vsr.Header{}, state.CheckPairing(0, [16]byte{})
	}
	newest := generations[0]
	s, err := snapshotsOf(&m.cfg).Read(newest.Number)
	if err != nil {
		return vsr.Header{}, err
	}
	if err := s.CheckOwner(m.cfg.Cluster, uint64(vsr.MetadataGroup)); err != nil {
		return vsr.Header{}, err
	}
	if err := state.CheckPairing(s.Header.Op, s.Sum); err != nil {
		return vsr.Header{}, fmt.Errorf("%s: %w", newest.Name, err)
	}
	var head vsr.Header
	m.machine, head, err = decodeMetadataSnapshot(s)
	if err != nil {
		return vsr.Header{}, fmt.Errorf("%s: %w", newest.Name, err)
	}
	return head, nil
}

func (m *Metadata) openLog() (wal.RecoveredGroup, error) {
	log, recovered, err := wal.Open(m.cfg.Disk, layout.MetadataLog, wal.Options{
		FileSize: m.cfg.WALFileSize, FilesSpare: m.cfg.WALSpare, Salt: m.cfg.Salt, Vault: m.cfg.Vault, Cluster: m.cfg.Cluster, Replica: m.cfg.Replica, Shard: metadataShard,
		Repairable: m.cfg.MendLogs,
	})
	if err != nil {
		return wal.RecoveredGroup{}, err
	}
	m.log, m.scrub.soon = log, len(recovered.Holes) > 0
	m.findings.restoredHeads(m.cfg.Note, recovered)
	m.writer = logWriter{log: log, apart: m.cfg.SyncApart, exec: m.cfg.Executor, fail: m.cfg.Fail, note: m.cfg.Note, fileSize: m.cfg.WALFileSize}
	return recoveredGroup(recovered, vsr.MetadataGroup), nil
}

// replay applies what the log holds above the snapshot and is known to be committed.
func (m *Metadata) replay(base vsr.Header, state superblock.State) (replay, error) {
	m.ckpt.head = base
	known := vsr.Op(state.CommitMax)
	r, err := replayFrom(m.log, layout.MetadataLog, vsr.MetadataGroup, base, &m.cfg.Replication, known, func(p *vsr.Prepare) { m.apply(p) })
	if err != nil {
		return r, err
	}
	if known > r.head.Op {
		return r, fmt.Errorf("%w: %s ends at op %d, the superblock knows op %d as committed; restore the log, or rebuild this replica from its peers", ErrLogShort, layout.MetadataLog, r.head.Op, state.CommitMax)
	}
	return r, nil
}
