package engine

import (
	"galgo/internal/shard/datadir"
	"galgo/internal/storage/disk"
	"galgo/internal/storage/superblock"
)

// RepairFromCopies replaces corrupt files that no peer has, such as the superblock, with their second copies,
// and records the repairs in o. Open calls it too. A caller that reads FORMAT or LIFE before Open
// must call it first.
func RepairFromCopies(d disk.Disk, o *Options) error {
	owner := superblock.Identity{Cluster: ClusterID(o.Config.Cluster.Name), Replica: o.Replica, ReplicaCount: uint8(max(o.Replicas, 1))}
	repaired, err := datadir.RepairFromCopies(d, datadir.Config{Identity: owner, Ring: o.Keys}, o.Note)
	o.repaired = append(o.repaired, repaired...)
	return err
}
