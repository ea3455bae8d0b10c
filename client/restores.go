package client

import (
	"context"

	"galgo"
	"galgo/internal/api/adminapi"
)

// Restores returns the status of the restores. It needs the permission read_servers; the other calls for restores need
// manage_servers.
func (a Admin) Restores(ctx context.Context) (RestoreStatus, error) {
	return ask[RestoreStatus](ctx, a.c, "get the restore", adminapi.GetRestore, adminapi.None{})
}

// StartRestore starts a restore, and does not wait for it. It also needs the permission manage_streams, and manage_users
// if it restores everything or names a URL.
func (a Admin) StartRestore(ctx context.Context, r RestoreRequest) (Restore, error) {
	r.At = r.At.UTC()
	if r.At.Year() < 0 || r.At.Year() > 9999 { // JSON has no form for it.
		return Restore{}, &Error{Call: "restore", Err: galgo.Errorf(galgo.CodeInvalidCommand, "the time lies in the year %d", r.At.Year())}
	}
	return ask[Restore](ctx, a.c, "restore", adminapi.StartRestore, adminapi.RestoreRequest(r))
}

// CancelRestore makes the running restore remove what it has created, and does not wait for that.
func (a Admin) CancelRestore(ctx context.Context) error {
	return tell(ctx, a.c, "cancel the restore", adminapi.CancelRestore, adminapi.None{})
}

// ResumeRetention lets retention and compaction delete messages of restored topics again: of one topic, of the topics of a
// stream if topic is empty, or of all if both are. It returns how many of them were paused.
func (a Admin) ResumeRetention(ctx context.Context, stream, topic string) (int, error) {
	r, err := ask[adminapi.Resumed](ctx, a.c, "resume retention", adminapi.ResumeRetention, adminapi.ResumeRequest{Stream: stream, Topic: topic})
	return r.Topics, err
}
