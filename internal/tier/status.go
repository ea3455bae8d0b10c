package tier

import "time"

// Status is what one node knows of its work.
type Status struct {
	// Backlog is the size in bytes of the sealed segments that this node leads and has yet to upload. Borrowed is that of those
	// which it has yet to copy from another series, and Recalling that of the files which it has yet to get back.
	Backlog, Borrowed, Recalling uint64
	// The bytes of the segments that this process has uploaded, evicted and recalled.
	Uploaded, Evicted, Recalled uint64
	// Failure says why the work that has been failing the longest fails, and what to do. It is "" if none does.
	Failure      string
	FailingSince time.Time
	// Lost lists the cold segments that the store lacks or has corrupted, as far as this node has noticed.
	Lost []LostSegment
}

// LostSegment is a cold segment that cannot be read in full.
type LostSegment struct {
	Group, Base, Last uint64
	Reason            string
}
