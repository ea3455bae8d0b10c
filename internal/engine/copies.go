package engine

import (
	"galgo/internal/shard/datadir"
	"galgo/internal/storage/disk"
	"galgo/internal/storage/superblock"
)

// Mend replaces damaged files that only this node can know by their second copies, and keeps in o
// what it has mended. Open calls it too. Who reads FORMAT or LIFE before Open calls it first.
func Mend(d disk.Disk, o *Options) error {
	owner := superblock.Identity{Cluster: ClusterID(o.Config.Cluster.Name), Replica: o.Replica, ReplicaCount: uint8(max(o.Replicas, 1))}
	mended, err := datadir.RepairFromCopies(d, datadir.Config{Identity: owner, Ring: o.Keys}, o.Note)
	o.mended = append(o.mended, mended...)
	return err
}
