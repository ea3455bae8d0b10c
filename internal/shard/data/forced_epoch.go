package data

import (
	"errors"
	"fmt"

	"galgo/internal/partition"
	"galgo/internal/replica"
	"galgo/internal/shard"
	"galgo/internal/storage/segment"
	"galgo/internal/storage/wal"
	"galgo/internal/vsr"
)

// Survey appends the copies of a shard that has been recovered and never driven. It may only be closed afterwards.
func Survey(d *Shard, copies []shard.Copy) ([]shard.Copy, error) {
	for _, g := range d.groups.sorted {
		found, err := replica.Survey(g.replica, g.head)
		if err != nil {
			return nil, err
		}
		m := g.machine
		c := shard.Copy{Copy: found, NextOffset: m.NextOffset(), PurgeGeneration: m.Generation(), Importing: partition.LacksImport(m, false), Uploads: g.tier().HasUploads()}
		for _, key := range m.KnownGroups() {
			c.NextConsumerGroup = uint64(key) + 1
		}
		copies = append(copies, c)
	}
	return copies, nil
}

// Force makes forced epochs durable in a shard that has been recovered and never driven. It may only be closed afterwards.
func Force(d *Shard, epochs []replica.ForcedEpoch) error {
	var all []wal.Record
	for i := range epochs {
		g := d.groups.byID[epochs[i].Group]
		if g == nil {
			return fmt.Errorf("the plan names a replica of group %d, but its metadata gives this node none; this is a bug in galgo", epochs[i].Group)
		}
		records, err := replica.Force(g.replica, &epochs[i])
		if err != nil {
			return err
		}
		all = append(all, records...)
	}
	return d.log.Write(all, true)
}

// WriteOut writes the messages of some groups from the WAL to their segments, after Survey. These groups must never run again,
// because their files may then have messages that were not committed.
func WriteOut(d *Shard, selects func(vsr.GroupID) bool) error {
	for _, g := range d.groups.sorted {
		if !selects(g.spec.ID) {
			continue
		}
		j := g.machine.BeginCheckpoint()
		if j == nil {
			continue
		}
		err := j.Run()
		if g.machine.SyncDone(j, err); errors.Is(err, segment.ErrSync) {
			return err
		} else if err != nil { // A full disk or a corrupt copy must not stop the recovery.
			d.note("a copy that the recovery has not chosen is kept without its newest messages", "group", g.spec.ID, "err", err)
		}
	}
	return nil
}
