package adminapi

import (
	"time"

	"galgo/internal/api/permission"
)

// The calls about restores.
var (
	GetRestore = define[None, RestoreStatus](Call{
		Command: 9064, Name: "restore.status", Needs: permission.ReadServers,
		Routes: []string{"GET /v1/restore"}, Advice: seeRestore,
	})
	StartRestore = define[RestoreRequest, Restore](Call{
		Command: 9065, Name: "restore.start", Needs: permission.ManageServers, NoRetry: true,
		Routes: []string{"POST /v1/restore"}, Accepted: true, Advice: seeRestore,
	})
	CancelRestore = define[None, None](Call{
		Command: 9066, Name: "restore.cancel", Needs: permission.ManageServers, NoRetry: true,
		Routes: []string{"DELETE /v1/restore"}, Advice: seeRestore,
	})
	ResumeRetention = define[ResumeRequest, Resumed](Call{
		Command: 9067, Name: "restore.resume_retention", Needs: permission.ManageServers,
		Routes: []string{"POST /v1/restore/resume-retention"}, Advice: seeRestore,
	})
)

const seeRestore = "GET /v1/restore shows the running or the last restore"

// RestoreRequest says what to restore. Its zero value restores everything from the newest backup in the server's store.
//
//client:copy
type RestoreRequest struct {
	URL    string    `json:"url,omitempty"`    // of the store; empty means store.url
	Backup string    `json:"backup,omitempty"` // its id or number; empty means the newest that has the selection
	At     time.Time `json:"at,omitzero"`      // a point in time; Backup then only chooses the series

	// Stream selects one stream, and Topic one topic of it. AsStream and AsTopic are their new names; empty keeps the old.
	Stream   string `json:"stream,omitempty"`
	Topic    string `json:"topic,omitempty"`
	AsStream string `json:"as_stream,omitempty"`
	AsTopic  string `json:"as_topic,omitempty"`

	// AllowUnencrypted lets nodes that have store.key_file restore a backup that was made without a key. Anyone who can
	// write to the store could have made that backup, and its users.
	AllowUnencrypted bool `json:"allow_unencrypted,omitempty"`
	// AllowPartial accepts partitions of which the backup lacks messages. Each skips lost cold segments, and ends before any other missing message.
	AllowPartial bool `json:"allow_partial,omitempty"`
}

// RestorePhase says how far a restore is.
//
//client:copy
type RestorePhase string

// A restore goes through the first three phases. If it fails or is cancelled, it removes what it has created.
//
//client:copy
const (
	RestoreCreating  RestorePhase = "creating"
	RestoreImporting RestorePhase = "importing"
	RestoreDone      RestorePhase = "done"
	RestoreRemoving  RestorePhase = "removing"
	RestoreFailed    RestorePhase = "failed"
	RestoreCancelled RestorePhase = "cancelled"
)

// Restore is a restore and its progress.
//
//client:copy
type Restore struct {
	Number      uint64       `json:"number"` // counts the restores of the cluster
	Phase       RestorePhase `json:"phase"`
	URL         string       `json:"url"`
	Backup      string       `json:"backup"` // its id
	Time        Time         `json:"time"`   // the point in time, or else the instant of the backup
	PointInTime bool         `json:"point_in_time"`
	Stream      string       `json:"stream,omitempty"` // empty if everything is restored
	Topic       string       `json:"topic,omitempty"`
	AsStream    string       `json:"as_stream,omitempty"`
	AsTopic     string       `json:"as_topic,omitempty"`

	Topics         uint64 `json:"topics"`
	Partitions     uint64 `json:"partitions"`
	PartitionsDone uint64 `json:"partitions_done"`
	BytesTotal     uint64 `json:"bytes_total"`
	BytesDone      uint64 `json:"bytes_done"`
	UsersSkipped   uint64 `json:"users_skipped"` // whose names existed, and who were left as they are

	StartedAt   Time   `json:"started_at"`
	EndedAt     Time   `json:"ended_at,omitzero"` // zero while it runs
	Delay       string `json:"delay,omitempty"`   // why DelayedNode waits, such as for the store or for disk space
	DelayedNode string `json:"delayed_node,omitempty"`
	Failure     string `json:"failure,omitempty"`

	// Warnings say how it may restore less, or something else, than was meant. Only StartRestore returns them.
	Warnings []string `json:"warnings,omitempty"`
}

// RestoreStatus describes the restores of a cluster.
//
//client:copy
type RestoreStatus struct {
	Restore *Restore `json:"restore,omitempty"` // the running one, or else the last
	// Paused counts the restored topics whose retention has not been resumed. PausedTopics has the full names of up to 100
	// of them that the caller may see.
	Paused       int      `json:"retention_paused"`
	PausedTopics []string `json:"retention_paused_topics"`
}

// ResumeRequest selects paused topics: all, those of a stream, or one.
type ResumeRequest struct {
	Stream string `json:"stream"`
	Topic  string `json:"topic"`
}

// Resumed counts the topics whose retention a request has resumed.
type Resumed struct {
	Topics int `json:"resumed"`
}
