package engine

import (
	"fmt"
	"math/bits"
	"math/rand/v2"

	"galgo/internal/config"
	"galgo/internal/replica"
	"galgo/internal/replica/corruption"
	"galgo/internal/shard"
	"galgo/internal/shard/data"
	"galgo/internal/shard/datadir"
	"galgo/internal/storage/disk"
	"galgo/internal/storage/disk/overlay"
	"galgo/internal/storage/segment"
	"galgo/internal/storage/space"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

const (
	// CPUsPerShard follows from the share of a shard's event loop in the CPU time of a node, which is up to a quarter
	// unless a cluster gets many small batches. More shards make the writes to their logs smaller, and need more syncs.
	CPUsPerShard     = 4
	defaultShardsMax = 16
	// diskPerShard, in multiples of wal.limit, keeps the logs of all shards to about a sixteenth of the disk.
	diskPerShard = 40
)

// DefaultShards returns the number of shards for a new directory, unless system.shards is set.
func DefaultShards(c *config.Config, m *space.Manager) int {
	n := min(c.CPUs/CPUsPerShard, defaultShardsMax)
	if total := m.Total(); total > 0 {
		n = min(n, int(total/diskPerShard/uint64(c.WAL.Limit)))
	}
	// Groups go to shards, and their primaries to three or five nodes, by the remainder of the same number. With three
	// shards, all primaries of a node would be in one.
	return 1 << (bits.Len(uint(max(n, 1))) - 1)
}

// convertShards converts the directory if system.shards asks for another number of shards, and returns the number that it has.
func convertShards(e *Engine, d disk.Disk, cluster [16]byte, o *Options) (int, error) {
	wanted := o.Config.System.Shards
	found, err := datadir.CountShards(d)
	if err != nil || wanted == 0 || wanted == found {
		return found, err
	}
	if e.meta.BehindGroups() {
		return 0, fmt.Errorf("%w until the log of the metadata is repaired; set system.shards to %d for one start", datadir.ErrShardsChanged, found)
	}
	o.Note("changing the number of shards; the node serves when their logs are copied, and may be stopped meanwhile", "from", found, "to", wanted)
	cfg := data.Offline(data.Config{
		Disk: d, Cluster: cluster, WALFileSize: int64(o.Config.WAL.FileSize), Salt: o.Random(), Vault: o.vault,
		DirectFrom: directFrom(o.Config.Partition), NeverGathered: e.neverGathered(), Producers: o.Producers, Ranges: o.Ranges, IsMemberIDIssued: e.View().IsMemberIDIssued,
		Replication: replica.Replication{Node: o.Node, Founders: int(o.founders()), Rand: rand.New(rand.NewPCG(0, 0)), RepairLogs: o.inCluster()},
	})
	if o.Network != nil {
		cfg.Boot, cfg.Network, cfg.Peers = o.Boot, replica.Inert{}, func() membership.NodeSet { return membership.NodeSet{} }
	}
	for i := range found {
		if err := dryRunRecovery(cfg, i, e.specs(e.View(), i, found), e.View().GroupsIssued()); err != nil {
			return 0, err
		}
	}
	cfg.Shards = uint32(wanted)
	repaired, err := data.Reshard(cfg, found, func(id vsr.GroupID) bool {
		_, has := e.spec(e.View(), uint64(id))
		return has
	})
	log := corruption.NewTracker(o.Note)
	for _, f := range repaired {
		log.Repaired(f)
	}
	o.repaired = append(o.repaired, repaired...)
	return wanted, err
}

// dryRunRecovery recovers a shard without changing the disk. One that a start refuses must not be converted, because the remedy
// is to restore its files.
func dryRunRecovery(cfg data.Config, index int, specs []shard.GroupSpec, issued uint64) error {
	cfg.Disk, cfg.Shard = overlay.New(cfg.Disk), uint32(index)
	cfg.Files = segment.NewFileCache(cfg.Disk, 1)
	defer cfg.Files.Close()
	recovered, err := data.Open(cfg, specs, issued)
	if err != nil {
		return err
	}
	return recovered.Close()
}
