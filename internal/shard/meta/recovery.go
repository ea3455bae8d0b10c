package meta

import (
	"errors"
	"fmt"

	"galgo/internal/metadata"
	"galgo/internal/metadata/feed"
	"galgo/internal/replica"
	"galgo/internal/shard/datadir"
	"galgo/internal/storage/layout"
	"galgo/internal/storage/superblock"
	"galgo/internal/storage/wal"
	"galgo/internal/vsr"
)

// Open recovers the metadata group. It verifies the newest snapshot against the superblock, loads
// it, and replays the log after it through the same code as live commits. If the files do not
// belong together, the error names them.
func Open(cfg Config) (*Shard, error) {
	m := newShard(cfg)
	store, state, err := datadir.OpenSuperblock(cfg.Disk, cfg.Cluster, &cfg.Replication)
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

func newShard(cfg Config) *Shard {
	host := replica.NewHost(replica.HostConfig{
		Replication: cfg.Replication, Cluster: cfg.Cluster, Pipeline: cfg.Pipeline, Disk: cfg.Disk, Vault: cfg.Vault,
		VerdictDir: replica.MetadataVerdictDir, StagingDir: stagingDir, Executor: cfg.Executor, Note: cfg.Note, Fail: cfg.Fail,
	})
	return &Shard{cfg: cfg, feed: feed.NewLog(cfg.Feed), host: host, pauses: host.Pauses(), retries: host.Retries(), findings: host.Findings()}
}

func (m *Shard) recover(store superblock.Store, state superblock.State, base position, recovered wal.RecoveredGroup) error {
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
	promised, err := recoverPromise(state, recovered)
	if err != nil {
		return err
	}
	m.promises = promiseKeeper{writer: m.writer, super: &m.super, shard: m, promise: promised}
	m.promises.unproven.Store(promised.Unproven())
	m.promises.persistReplaced(base.Op)
	replay, err := m.replay(base, state, promised.Membership)
	if err != nil {
		return err
	}
	if state, err = noteCommitted(store, state, replay.Applied.Op, m.cfg.InCluster()); err != nil {
		return err
	}
	m.super = superblockWriter{store: store, exec: m.cfg.Executor, note: m.cfg.Note, fail: m.cfg.Fail, state: state}
	m.ckpt.op = base.Op
	m.groupsAt = vsr.Op(state.CommitMax)
	m.behindGroups = replay.Applied.Op < m.groupsAt
	return m.startGroup(&replay, vsr.Recovered{Fresh: recovered.State == nil && replay.Head.Op == 0, State: promised.State, Checkpoint: base.Op})
}

// noteCommitted records in the superblock which ops recovery has applied, because the node is about
// to create groups from them. Recovery knows that they are committed only from a later prepare,
// which a view change may drop. See announceChanges.
//
// It writes the superblock even if nothing has changed. The previous process may have failed to
// sync the directory. The newest record would then be readable but could vanish in a power loss,
// and a later sync would not reveal that.
func noteCommitted(store superblock.Store, state superblock.State, applied vsr.Op, inCluster bool) (superblock.State, error) {
	if !inCluster {
		return state, nil
	}
	state.CommitMax = max(state.CommitMax, uint64(applied))
	if err := store.Write(state.Append(nil)); err != nil {
		return state, fmt.Errorf("superblock: %w", err)
	}
	return state, nil
}

// recoverPromise reads the view state from the log. The log is always written before the
// superblock, so a later view in the superblock means that the end of the log is lost.
func recoverPromise(state superblock.State, recovered wal.RecoveredGroup) (replica.Promise, error) {
	var p replica.Promise
	if recovered.State != nil {
		var err error
		if p, err = replica.DecodePromise(recovered.State); err != nil {
			return p, fmt.Errorf("%s: %w", layout.MetadataLog, err)
		}
	}
	if p.Before(vsr.State{Epoch: vsr.Epoch(state.Epoch), View: vsr.View(state.View), LogView: vsr.View(state.LogView)}) {
		return p, fmt.Errorf("%w: %s knows epoch %d, view %d and log_view %d, the superblock knows epoch %d, view %d and log_view %d; restore the write-ahead log, or rebuild this replica from its peers",
			replica.ErrLogShort, layout.MetadataLog, p.Epoch, p.View, p.LogView, state.Epoch, state.View, state.LogView)
	}
	return p, nil
}

// loadSnapshot creates the state machine from the newest snapshot, if there is one, and returns the
// header of the snapshot's op. The snapshot must be the one that the superblock names, or a newer
// one.
func (m *Shard) loadSnapshot(state superblock.State) (position, error) {
	generations, err := snapshotsOf(&m.cfg).List()
	if err != nil {
		return position{}, err
	}
	if len(generations) == 0 {
		m.machine = metadata.New()
		return position{}, state.CheckPairing(0, [16]byte{})
	}
	newest := generations[0]
	s, err := snapshotsOf(&m.cfg).Read(newest.Number)
	if err != nil {
		return position{}, err
	}
	if err := s.CheckOwner(m.cfg.Cluster, uint64(vsr.MetadataGroup)); err != nil {
		return position{}, err
	}
	if err := state.CheckPairing(s.Header.Op, s.Sum); err != nil {
		return position{}, fmt.Errorf("%s: %w", newest.Name, err)
	}
	var head position
	m.machine, head, err = decodeSnapshot(s)
	if err != nil {
		return position{}, fmt.Errorf("%s: %w", newest.Name, err)
	}
	return head, nil
}

func (m *Shard) openLog() (wal.RecoveredGroup, error) {
	log, recovered, err := wal.Open(m.cfg.Disk, layout.MetadataLog, wal.Options{
		FileSize: m.cfg.WALFileSize, FilesSpare: m.cfg.WALSpare, Salt: m.cfg.Salt, Vault: m.cfg.Vault, Cluster: m.cfg.Cluster, Replica: uint8(m.cfg.Node), Shard: datadir.MetadataShard,
		Repairable: m.cfg.RepairLogs,
	})
	if err != nil {
		return wal.RecoveredGroup{}, err
	}
	m.log = log
	for _, f := range replica.RestoredHeaders(recovered) {
		m.findings.Repaired(f)
	}
	m.writer = replica.NewLogWriter(log, replica.LogWriterConfig{Executor: m.cfg.Executor, FileSize: m.cfg.WALFileSize, SyncApart: m.cfg.SyncApart, Background: m.cfg.Background, Note: m.cfg.Note, Fail: m.cfg.Fail})
	m.scrub = m.newScrubber(recovered)
	return replica.RecoveredGroup(recovered, vsr.MetadataGroup), nil
}

// replay applies the ops after the snapshot that are known to be committed.
func (m *Shard) replay(base position, state superblock.State, promised *vsr.Membership) (replica.Replay, error) {
	m.ckpt.head = base
	m.feed.Restart(m.machine, base.Identity, base.Timestamp)
	defer m.feed.Publish()
	known := vsr.Op(state.CommitMax)
	r, err := replica.ReplayLog(replica.ReplayConfig{
		Log: m.log, Dir: layout.MetadataLog, Group: vsr.MetadataGroup, Checkpoint: base.Header, Committed: known,
		Self: vsr.Member{Node: uint8(m.cfg.Node), ID: m.cfg.Owner.MemberID}, Membership: replica.RecoveredMembership(m.cfg.Owner.Assignment(m.View(), vsr.MetadataGroup), promised, base.membership),
		KeepHoles: m.cfg.RepairLogs, CorruptFile: replica.CorruptLogFile,
	}, func(p *vsr.Prepare) { m.apply(p) })
	if err != nil {
		return r, err
	}
	if m.cfg.Single && m.View().NeedsLinks() {
		return r, datadir.ErrNeedsLinks
	}
	if known > r.Head.Op {
		return r, fmt.Errorf("%w: %s ends at op %d, the superblock knows op %d as committed; restore the write-ahead log, or rebuild this replica from its peers", replica.ErrLogShort, layout.MetadataLog, r.Head.Op, state.CommitMax)
	}
	return r, nil
}
