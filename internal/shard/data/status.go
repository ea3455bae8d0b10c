package data

import (
	"fmt"

	"galgo/internal/partition"
	"galgo/internal/replica"
	"galgo/internal/shard"
	"galgo/internal/vsr"
)

// Stats describes the shard as it is now, and wakes no group. Call it on the loop.
func (d *Shard) Stats() shard.Stats {
	f := shard.Stats{Events: d.host.Events(), Findings: d.findings.Snapshot(), Groups: d.Statuses(), CheckpointFailures: d.ckpt.backoff.Failures(), Tails: d.memory.bytes, TailsLimit: d.cfg.TailsBytes}
	f.Scrub = shard.ScrubStats{Begun: d.scrub.began > 0, Ended: d.scrub.ended, Bytes: d.scrub.bytes}
	f.LogBytes, f.LogLive = d.log.Usage()
	return f
}

// Machine returns the machine of a group, nil if it is not here. It is for the simulator, which
// damages memory.
func (d *Shard) Machine(id vsr.GroupID) *partition.Machine {
	if g := d.groups.byID[id]; g != nil {
		return g.machine
	}
	return nil
}

// Statuses describes the groups that are served, in order. Call it on the loop.
func (d *Shard) Statuses() []replica.Status {
	return d.AppendStatuses(make([]replica.Status, 0, len(d.groups.sorted)))
}

// AppendStatuses appends the same to all.
func (d *Shard) AppendStatuses(all []replica.Status) []replica.Status {
	for _, g := range d.groups.sorted {
		all = append(all, d.status(g))
	}
	return all
}

// Status describes one group; false if it is not served. Call it on the loop.
func (d *Shard) Status(id vsr.GroupID) (replica.Status, bool) {
	if at := d.groups.schedule.index(id); at < len(d.groups.sorted) && d.groups.sorted[at].spec.ID == id {
		return d.status(d.groups.sorted[at]), true
	}
	return replica.Status{}, false
}

func (d *Shard) status(g *dataGroup) replica.Status {
	s := g.replica.Status()
	s.Leader, s.Led = d.Primary(g.spec.ID)
	s.Saved = g.saved.head.Op
	s.Readable = g.readable()
	s.DiskFull = d.writer.DiskFull() || d.throttle.diskFull(g)
	return s
}

// Audit opens the groups for offline inspection, in the order of their ids. Call it at most once.
func (d *Shard) Audit() ([]*shard.Audit, error) {
	all := make([]*shard.Audit, 0, len(d.groups.sorted))
	for _, g := range d.groups.sorted {
		a := &shard.Audit{Audit: g.replica.Audit(g.synced.head, func() []byte { return g.machine.State().Append(nil) }), Machine: g.machine}
		a.Applied = g.head
		if len(g.synced.blob) > 0 {
			var err error
			if a.Checkpoint, err = partition.DecodeCheckpoint(g.synced.blob); err != nil {
				return nil, fmt.Errorf("group %d: %w", g.spec.ID, err)
			}
		}
		all = append(all, a)
	}
	return all, nil
}
