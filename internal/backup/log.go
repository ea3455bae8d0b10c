package backup

import (
	"context"
	"errors"
	"fmt"
	"time"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/clock"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

const (
	// proposeTimeout limits the retries of an op.
	proposeTimeout = 30 * time.Second
	proposePause   = 100 * time.Millisecond
)

// errReplaced ends an attempt that is no longer the cluster's. It is no failure, because the next one continues it.
var errReplaced = errors.New("another attempt has taken its place")

// Metadata is what a backup needs from the metadata group. The engine implements it, so an op is never forwarded, and
// only the primary can make a backup.
type Metadata interface {
	View() *metadata.View
	Metadata(req metadata.Request, done func(metadata.Response))
	MetadataLeader() (replica uint8, known bool)
}

// metadataLog proposes the steps of backups.
type metadataLog struct {
	Metadata
	clock clock.Clock
}

// propose returns nil once an op is applied on this node and has had its effect.
func (l metadataLog) propose(ctx context.Context, op metadata.BackupOp) error {
	req := metadata.Request{Operation: schema.OperationBackup, Body: op.Encode()}
	for deadline := l.clock.Now().Add(proposeTimeout); ; {
		response, ok := clock.Await(ctx, l.clock, deadline, func(done func(metadata.Response)) { l.Metadata.Metadata(req, done) })
		code := galgo.CodeTransientNotCommitted
		if ok {
			_, code = backend.Result(response, galgo.CodeError, galgo.CodeError)
		}
		switch {
		case code == galgo.CodeOK:
			return nil
		case code == metadata.CodeBackupOutdated:
			return errReplaced
		case !clock.Sleep(ctx, l.clock, proposePause):
			return context.Cause(ctx)
		case l.clock.Now().After(deadline):
			return fmt.Errorf("cannot write to the metadata log: %w", &galgo.Error{Code: code})
		}
	}
}
