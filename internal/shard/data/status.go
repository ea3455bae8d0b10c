package data

import (
	"fmt"
	"slices"

	"galgo/internal/partition"
	"galgo/internal/replica"
	"galgo/internal/shard"
	"galgo/internal/storage/space"
	"galgo/internal/vsr"
)

// Stats returns the current statistics of the shard, except for the statuses of its groups.
func (d *Shard) Stats() shard.Stats {
	f := shard.Stats{Events: d.host.Events(), Findings: d.findings.Snapshot(), CheckpointFailures: d.ckpt.backoff.Failures(), Tails: d.memory.all.bytes, TailsLimit: d.cfg.TailsBytes}
	f.Scrub = shard.ScrubStats{Begun: d.scrub.began > 0, Ended: d.scrub.ended, Bytes: d.scrub.bytes}
	f.Cleaner = d.cleaner.snapshot()
	f.DiskFull = d.cfg.Space.Level() >= space.Full
	f.LogBytes, f.LogLive = d.log.Usage()
	return f
}

// Machine returns the state machine of a group, or nil. The simulator uses it to inject memory
// corruption.
func (d *Shard) Machine(id vsr.GroupID) *partition.Machine {
	if g := d.groups.byID[id]; g != nil {
		return g.machine
	}
	return nil
}

// AppendStatuses describes all groups, by ascending id.
func (d *Shard) AppendStatuses(all []replica.Status) []replica.Status {
	all = slices.Grow(all, len(d.groups.sorted))
	for _, g := range d.groups.sorted {
		all = append(all, d.status(g))
	}
	return all
}

// statusesPerCall limits the work of VisitStatuses. To describe 100,000 groups at once takes so long that it counts as a
// pause of the process.
const statusesPerCall = 2048

// VisitStatuses describes some groups, starting at an id. It returns the id at which to continue, or 0 after the last
// group. It wakes no sleeping group.
func (d *Shard) VisitStatuses(from vsr.GroupID, visit func(replica.Status)) (next vsr.GroupID) {
	groups := d.groups.sorted[d.groups.schedule.index(from):]
	if len(groups) > statusesPerCall {
		groups, next = groups[:statusesPerCall], groups[statusesPerCall].spec.ID
	}
	for _, g := range groups {
		visit(d.status(g))
	}
	return next
}

// Status describes one group, or returns false if the group is unknown.
func (d *Shard) Status(id vsr.GroupID) (replica.Status, bool) {
	if at := d.groups.schedule.index(id); at < len(d.groups.sorted) && d.groups.sorted[at].spec.ID == id {
		return d.status(d.groups.sorted[at]), true
	}
	return replica.Status{}, false
}

func (d *Shard) status(g *dataGroup) replica.Status {
	s := g.replica.Status()
	s.Leader, s.Led = d.primaryOf(g)
	s.Saved = g.saved.head.Op
	s.Readable = g.readable()
	s.DiskFull = d.writer.DiskFull() || d.throttle.diskFull(g)
	s.Bytes = g.tier().LocalBytes()
	if uploaded, cold, _ := g.tier().Bytes(); g.spec.Tiered {
		s.Evictable = uploaded - cold
	}
	s.NoSpace = g.catchUp != nil && g.catchUp.counted.NoSpace > 0 // Such a replica spends nearly all its time between two fetches.
	if c := g.catchUp; c != nil && c.fetch != nil {
		s.Fetching, s.BytesLeft = true, uint64(max(c.counted.Left, 0))
	}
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
