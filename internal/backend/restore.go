package backend

import (
	"time"

	"galgo/internal/metadata"
)

// RestoreRequest asks for a restore. All protocols take it as JSON.
type RestoreRequest struct {
	URL string `json:"url"` // of the store; empty means that of the cluster's own backups
	// Backup is the id or the number of a backup. Without it the newest is taken that has the stream or topic.
	Backup string `json:"backup"`
	// At is a point in time. With it, Backup only says whose backups are meant, in a store that several clusters use.
	At time.Time `json:"at"`
	// Stream and Topic select a part of the backup. Topic needs Stream.
	Stream string `json:"stream"`
	Topic  string `json:"topic"`
	// AsStream and AsTopic are the new names of that part. Empty ones keep the old.
	AsStream string `json:"as_stream"`
	AsTopic  string `json:"as_topic"`
	// AllowUnencrypted lets a node that has a key restore a series that is not encrypted. Anyone who can write to the
	// store could have made that series, and its users.
	AllowUnencrypted bool `json:"allow_unencrypted"`
	// AllowPartial accepts partitions of which the backup lacks messages. Each ends before the first missing one.
	AllowPartial bool `json:"allow_partial"`
}

// StartedRestore is the response to a RestoreRequest.
type StartedRestore struct {
	metadata.Restore
	// Warnings say how it may restore less, or something else, than the request means. They are not stored.
	Warnings []string
}
