package engine

import (
	"errors"
	"math"

	"galgo/internal/metadata"
	"galgo/internal/metadata/topology"
	"galgo/internal/replica"
	"galgo/internal/shard"
	"galgo/internal/shard/data"
	"galgo/internal/shard/meta"
	"galgo/internal/storage/disk"
	"galgo/internal/storage/superblock"
	"galgo/internal/vsr/membership"
)

// Inventory is what the data directory of a stopped node offers to a recovery from a lost majority.
type Inventory struct {
	Node      membership.NodeID
	Disk      topology.DiskID
	ClusterID metadata.ClusterID
	// Replaced means that a former disk of this founder may have voted under the same member ids.
	Replaced   bool
	Metadata   shard.Copy
	Partitions []shard.Copy
}

// Survey recovers a disk as a start does, but runs nothing. It also returns the metadata at the end of its copy.
func Survey(d disk.Disk, o Options) (in Inventory, state *metadata.View, err error) {
	e, err := Open(d, o.offline())
	if err != nil {
		return in, nil, err
	}
	in = Inventory{Node: e.node, Disk: e.disk.Node, ClusterID: e.View().ClusterID(), Replaced: e.meta.Doubts(0)}
	in.Metadata.Copy, err = meta.Survey(e.meta)
	for i := 0; i < len(e.data) && err == nil; i++ {
		in.Partitions, err = data.Survey(e.data[i], in.Partitions)
	}
	return in, e.meta.View(), errors.Join(err, e.Close())
}

// Force replaces the metadata of a stopped node, and forces the epochs of some of its partitions. After an error or a crash
// it must be repeated before Open.
func Force(d disk.Disk, o Options, state *metadata.View, ofMetadata *replica.ForcedEpoch, partitions []replica.ForcedEpoch) error {
	o = o.offline()
	id, err := superblock.ReadIdentity(d)
	if err != nil {
		return err
	}
	displaced := displacement{d, &shard.Disk{Identity: id}, state, ofMetadata.Epoch}
	if err := displaced.complete(o); err != nil {
		return err
	}
	err = meta.Replace(meta.Config{
		Disk: d, Clock: o.Clock, Executor: replica.Inert{}, Cluster: id.Cluster, Replication: o.replication(&Replicas{}), Owner: displaced.owner,
		WALFileSize: int64(o.Config.WAL.FileSize), WALSpare: walSpares, Salt: o.Random(), Vault: o.Keys.Vault(id.Node), Fail: o.Fail, Note: o.Note,
	}, ofMetadata, state)
	if err == nil {
		err = displaced.move()
	}
	if err != nil {
		return err
	}
	e, err := Open(d, o)
	if err != nil {
		return err
	}
	byShard := make([][]replica.ForcedEpoch, len(e.data))
	for _, f := range partitions {
		i := e.shardOf(uint64(f.Group))
		byShard[i] = append(byShard[i], f)
	}
	for i := 0; i < len(e.data) && err == nil; i++ {
		err = data.Force(e.data[i], byShard[i])
	}
	return errors.Join(err, e.Close())
}

// offline returns the options of an engine whose event loops never run. For its disk that is a crash right after the start.
func (o Options) offline() Options {
	o.Loop, o.Network, o.Boot = func() Loop { return replica.Inert{} }, replica.Inert{}, math.MaxInt64
	return o
}
