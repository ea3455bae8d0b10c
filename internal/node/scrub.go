package node

import (
	"context"
	"time"

	"galgo/internal/replica/corruption"
	"galgo/internal/shard"
	"galgo/internal/shard/datadir"
	"galgo/internal/storage/disk"
	"galgo/internal/storage/superblock"
)

// scrub paces the background verification of the shards' files.
func (n *Node) scrub(work context.Context) {
	step := shard.ScrubStep{Elapsed: time.Second}
	if c := n.cfg.DataMaintenance.Scrub; c.Enabled {
		step = shard.ScrubStep{Elapsed: min(time.Second, c.Interval/20), Period: c.Interval}
	}
	var idle time.Duration
	every(work, step.Elapsed, func() {
		n.engine.Scrub(step)
		if idle += step.Elapsed; n.cluster != nil && step.Period > 0 && idle >= step.Period/2 {
			idle = 0
			for _, f := range n.cluster.scrubBootRecord() {
				n.engine.NoteRepaired(f)
			}
		}
	})
}

// scrubBootRecord verifies the boot number file, LIFE, which no shard covers, and returns the
// repairs that it made.
func (c *cluster) scrubBootRecord() []corruption.Finding {
	c.writing.Lock()
	defer c.writing.Unlock()
	device := disk.Device(c.disk)
	repaired, _ := datadir.RepairCopies(device, superblock.BootName) // Corruption that remains is repaired from memory below.
	if boot, _, _ := superblock.ReadBoot(device); boot.Number < c.written.Number && superblock.WriteBoot(c.disk, c.written) == nil {
		repaired = append(repaired, corruption.Finding{Kind: corruption.InSuperblock, File: superblock.BootName, Detail: "rewritten from memory"})
	}
	return repaired
}
