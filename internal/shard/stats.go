package shard

import (
	"galgo/internal/replica"
	"galgo/internal/replica/corruption"
)

// Stats describe a shard, for monitoring.
type Stats struct {
	replica.Events
	Findings           corruption.Findings
	Scrub              ScrubStats // the metadata have none
	Groups             []replica.Status
	LogBytes, LogLive  int64 // see wal.Log.Usage
	Tails, TailsLimit  int64 // bytes of batches in memory; the metadata have none
	CheckpointFailures int   // in a row
}

// ScrubStats describe the scrub of a shard's segments.
type ScrubStats struct {
	Begun bool   // the shard has had something to read
	Ended uint64 // µs since the epoch at which the last round ended, also in an earlier life; 0: none has
	Bytes uint64 // read since the start
}
