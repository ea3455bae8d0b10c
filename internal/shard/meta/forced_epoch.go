package meta

import (
	"errors"

	"galgo/internal/metadata"
	"galgo/internal/replica"
	"galgo/internal/shard/datadir"
	"galgo/internal/storage/superblock"
	"galgo/internal/storage/wal"
	"galgo/internal/vsr"
)

// Survey describes the metadata of a shard that has been recovered and never driven, and advances its View to the end of
// the copy. It may only be closed afterwards.
func Survey(m *Shard) (replica.Copy, error) {
	if m.behindGroups {
		return replica.Copy{}, errors.New("the log of its metadata has a corrupt op that its partitions depend on; start it beside another survivor, which repairs that, or name it as lost")
	}
	return replica.Survey(m.group, m.ckpt.head.Header)
}

// Replace makes a state the metadata of a stopped node, in a forced epoch. After a crash it must be repeated before Open.
func Replace(cfg Config, f *replica.ForcedEpoch, state *metadata.View) error {
	m := newShard(cfg)
	store, super, err := datadir.OpenSuperblock(cfg.Disk, cfg.Cluster, &cfg.Replication)
	if err != nil {
		return err
	}
	recovered, err := m.openLog()
	if err != nil {
		return err
	}
	err = replaceState(m, f, state, &super, recovered)
	if err := errors.Join(err, m.log.Close()); err != nil {
		return err
	}
	return store.Write(super.Append(nil))
}

func replaceState(m *Shard, f *replica.ForcedEpoch, state *metadata.View, super *superblock.State, recovered wal.RecoveredGroup) error {
	promise, err := recoverPromise(*super, recovered)
	if err != nil {
		return err
	}
	if promise.Unproven() { // The former disk may have voted in every partition that exists.
		promise.Replaced, promise.Revision = f.Op, state.Revision()+1
	}
	promise.State, promise.MemberID, promise.Membership = f.State(), m.cfg.Owner.MemberID, f.Membership()
	head := position{f.Prepare(m.cfg.Cluster, 0).Header, promise.Membership}
	if super.CheckpointSum, err = writeSnapshot(m.cfg, head, state); err != nil {
		return err
	}
	super.CheckpointOp, super.CommitMax = uint64(f.Op), uint64(f.Op)
	super.Epoch, super.View, super.LogView = uint32(f.Epoch), uint32(f.View), uint32(f.View)
	if err := m.host.ForgetVerdict(vsr.MetadataGroup)(); err != nil { // It was about the former state.
		return err
	}
	return m.log.Write([]wal.Record{{Kind: wal.KindReset, Group: vsr.MetadataGroup, Header: &head.Header}, promise.Record(vsr.MetadataGroup)}, true)
}
