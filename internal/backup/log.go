package backup

import (
	"context"
	"errors"
	"time"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/sys/clock"
	"galgo/internal/vsr/membership"
)

const (
	// proposeTimeout limits the retries of an op.
	proposeTimeout = 30 * time.Second
	proposePause   = 100 * time.Millisecond
)

// errReplaced ends an attempt that is no longer the cluster's. It is no failure, because the next one continues it.
var errReplaced = errors.New("another attempt has taken its place")

// ErrNoQuorum means that an op was not committed in time. It may still be.
var ErrNoQuorum = galgo.Errorf(galgo.CodeTransientNotCommitted, "cannot write to the metadata log; galgo cluster status shows whether it has a quorum")

// Proposer runs the operations of the metadata group.
type Proposer interface {
	Metadata(req metadata.Request, done func(metadata.Response))
}

// Metadata is what a backup needs from the metadata group. The engine implements it, so an op is never forwarded, and
// only the primary can make a backup.
type Metadata interface {
	Proposer
	View() *metadata.View
	MetadataLeader() (replica membership.NodeID, known bool)
}

// Forwarder is the metadata group as any node reaches it. An op is forwarded to its primary.
type Forwarder interface {
	Proposer
	View() *metadata.View
	Fresh(done func(ok bool))
}

// Propose retries an op, which must be safe to repeat, until it has a result. The error of a rejection has only its code.
func Propose(ctx context.Context, c clock.Clock, p Proposer, op schema.Operation, body []byte) error {
	for deadline := c.Now().Add(proposeTimeout); c.Now().Before(deadline); {
		response, ok := clock.Await(ctx, c, deadline, func(done func(metadata.Response)) { p.Metadata(metadata.Request{Operation: op, Body: body}, done) })
		switch _, code := backend.Result(response, galgo.CodeError, galgo.CodeError); {
		case ok && code == galgo.CodeOK:
			return nil
		case ok && code != galgo.CodeTransientNotAccepted && code != galgo.CodeTransientNotCommitted:
			return &galgo.Error{Code: code}
		case !clock.Sleep(ctx, c, proposePause):
			return context.Cause(ctx)
		}
	}
	return ErrNoQuorum
}

// metadataLog proposes the steps of backups.
type metadataLog struct {
	Metadata
	clock clock.Clock
}

// propose returns nil once an op is applied on this node and has had its effect.
func (l metadataLog) propose(ctx context.Context, op metadata.BackupOp) error {
	err := Propose(ctx, l.clock, l.Metadata, schema.OperationBackup, op.Encode())
	if code, _ := galgo.CodeOf(err); err != nil && code == metadata.CodeBackupOutdated {
		return errReplaced
	}
	return err
}

// freshView implements the type of that name. It tries for as long as Propose does.
func (o *Options) freshView(ctx context.Context) (*metadata.View, error) {
	for deadline := o.Clock.Now().Add(proposeTimeout); o.Clock.Now().Before(deadline); {
		if fresh, _ := clock.Await(ctx, o.Clock, deadline, o.Forwarder.Fresh); fresh {
			return o.Forwarder.View(), nil
		}
		if !clock.Sleep(ctx, o.Clock, proposePause) {
			return nil, context.Cause(ctx)
		}
	}
	return nil, ErrNoQuorum
}
