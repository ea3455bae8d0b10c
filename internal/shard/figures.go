package shard

// Events counts what has happened to the replicas of a shard since the start, also to those that were deleted since.
type Events struct {
	ViewChanges  uint64 // a view was left
	ElectionsWon uint64 // a view began with its primary here
	Repairs      uint64 // missing ops were asked for
	Transfers    uint64 // a checkpoint of another replica was asked for
}

// Figures describe a shard, for monitoring.
type Figures struct {
	Events
	Findings           Findings
	Scrub              ScrubFigures // the metadata have none
	Groups             []Status
	LogBytes, LogLive  int64 // see wal.Log.Usage
	Tails, TailsLimit  int64 // bytes of batches in memory; the metadata have none
	CheckpointFailures int   // in a row
}

// Figures describes the metadata as they are now. Call it on the loop.
func (m *Metadata) Figures() Figures {
	f := Figures{Events: m.events, Findings: m.findings.clone(), Groups: []Status{m.Status()}, CheckpointFailures: m.ckpt.failures}
	f.LogBytes, f.LogLive = m.log.Usage()
	return f
}

// Figures describes the shard as it is now, and wakes no group. Call it on the loop.
func (d *Data) Figures() Figures {
	f := Figures{Events: d.events, Findings: d.findings.clone(), Groups: d.Statuses(), CheckpointFailures: d.ckpt.failures, Tails: d.memory.bytes, TailsLimit: d.cfg.TailsBytes}
	f.Scrub = ScrubFigures{d.scrub.began > 0, d.scrub.ended, d.scrub.bytes}
	f.LogBytes, f.LogLive = d.log.Usage()
	return f
}
