package client

import (
	"context"
	"time"

	"galgo"
	"galgo/internal/protocol/iggy/wire"
)

// RestoreRequest says what to restore. Its zero value restores everything from the newest backup in the server's store.
type RestoreRequest struct {
	URL    string    `json:"url,omitempty"`    // of the store; empty means store.url
	Backup string    `json:"backup,omitempty"` // its id or number; empty means the newest that has the selection
	At     time.Time `json:"at,omitzero"`      // a point in time; Backup then only chooses the series

	// Stream selects one stream, and Topic one topic of it. AsStream and AsTopic are their new names; empty keeps the old.
	Stream   string `json:"stream,omitempty"`
	Topic    string `json:"topic,omitempty"`
	AsStream string `json:"as_stream,omitempty"`
	AsTopic  string `json:"as_topic,omitempty"`

	// AllowUnencrypted lets nodes that have store.key_file restore a backup that was made without a key.
	AllowUnencrypted bool `json:"allow_unencrypted,omitempty"`
	// AllowPartial accepts partitions of which the backup lacks messages. Each ends before the first missing one.
	AllowPartial bool `json:"allow_partial,omitempty"`
}

// RestorePhase says how far a restore is.
type RestorePhase string

// A restore goes through the first three phases. If it fails or is cancelled, it removes what it has created.
const (
	RestoreCreating  RestorePhase = "creating"
	RestoreImporting RestorePhase = "importing"
	RestoreDone      RestorePhase = "done"
	RestoreRemoving  RestorePhase = "removing"
	RestoreFailed    RestorePhase = "failed"
	RestoreCancelled RestorePhase = "cancelled"
)

// Restore is a restore and its progress.
type Restore struct {
	Number      uint64       `json:"number"` // counts the restores of the cluster
	Phase       RestorePhase `json:"phase"`
	URL         string       `json:"url"`
	Backup      string       `json:"backup"` // its id
	Time        time.Time    `json:"time"`   // the point in time, or else the instant of the backup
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

	StartedAt   time.Time `json:"started_at"`
	EndedAt     time.Time `json:"ended_at,omitzero"` // zero while it runs
	Delay       string    `json:"delay,omitempty"`   // why DelayedNode waits, such as for the store or for disk space
	DelayedNode string    `json:"delayed_node,omitempty"`
	Failure     string    `json:"failure,omitempty"`

	// Warnings say how it may restore less, or something else, than was meant. Only StartRestore returns them.
	Warnings []string `json:"warnings,omitempty"`
}

// RestoreStatus describes the restores of a cluster.
type RestoreStatus struct {
	Restore *Restore `json:"restore,omitempty"` // the running one, or else the last
	// Paused counts the restored topics whose retention has not been resumed. PausedTopics has the full names of up to 100
	// of them that the caller may see.
	Paused       int      `json:"retention_paused"`
	PausedTopics []string `json:"retention_paused_topics"`
}

// Restores returns the status of the restores. It needs the permission read_servers; the other calls for restores need
// manage_servers.
func (a Admin) Restores(ctx context.Context) (RestoreStatus, error) {
	return explained[RestoreStatus](ctx, a.c, "get the restore", wire.CommandGetRestore, struct{}{}, retryAlways)
}

// StartRestore starts a restore, and does not wait for it. It also needs the permission manage_streams, and manage_users
// if it restores everything or names a URL.
func (a Admin) StartRestore(ctx context.Context, r RestoreRequest) (Restore, error) {
	r.At = r.At.UTC()
	if r.At.Year() < 0 || r.At.Year() > 9999 { // JSON has no form for it.
		return Restore{}, &Error{Call: "restore", Err: galgo.Errorf(galgo.CodeInvalidCommand, "the time lies in the year %d", r.At.Year())}
	}
	return explained[Restore](ctx, a.c, "restore", wire.CommandStartRestore, r, retryNever)
}

// CancelRestore makes the running restore remove what it has created, and does not wait for that.
func (a Admin) CancelRestore(ctx context.Context) error {
	_, err := explained[struct{}](ctx, a.c, "cancel the restore", wire.CommandCancelRestore, struct{}{}, retryNever)
	return err
}

// ResumeRetention lets retention and compaction delete messages of restored topics again: of one topic, of the topics of a
// stream if topic is empty, or of all if both are. It returns how many of them were paused.
func (a Admin) ResumeRetention(ctx context.Context, stream, topic string) (int, error) {
	type resumed struct {
		Topics int `json:"resumed"`
	}
	r, err := explained[resumed](ctx, a.c, "resume retention", wire.CommandResumeRetention, map[string]string{"stream": stream, "topic": topic}, retryAlways)
	return r.Topics, err
}
