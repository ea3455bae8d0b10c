package schemas

import (
	"context"
	"errors"
	"log/slog"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/subjects"
)

// Conn is what a Caller needs of its client's connection.
type Conn interface {
	View() *metadata.View
	// Refresh waits until View includes all that any node has acknowledged.
	Refresh(context.Context) bool
	Retry(ctx context.Context, run func() galgo.Code) galgo.Code
	// Propose commits a change together with its audit record. AuditRefusal records one that the user may not make.
	Propose(context.Context, subjects.Change) (payload []byte, _ galgo.Code)
	AuditRefusal(subjects.Change)
	// CheckNextVersion returns a *subjects.Error if the users of a subject cannot bear a new version now.
	CheckNextVersion(context.Context, subjects.Name) error
	// MayHaveIDs reports whether a stored message may name a schema by an id from first to last.
	MayHaveIDs(ctx context.Context, first, last uint32) bool
}

// Caller serves one request of a user. Its errors are a *subjects.Error.
//
// It sees all changes that were acknowledged before the request, at whichever node. Only ByID and ByGUID first try what this
// node has, so that consumers go on without a quorum.
type Caller struct {
	service *Service
	ctx     context.Context
	conn    Conn
	who     schema.Actor

	view     *metadata.View
	fresh    bool
	readable map[*subjects.Schema]bool // in view; see mayReadSchema
}

// For returns the Caller of a request.
func (s *Service) For(ctx context.Context, conn Conn, who schema.Actor) *Caller {
	return &Caller{service: s, ctx: ctx, conn: conn, who: who, view: conn.View()}
}

// Table returns the table that the last call has read. It checks no permission.
func (c *Caller) Table() *subjects.View { return c.view.Registry() }

var (
	errUnavailable = subjects.Errorf(subjects.TemporarilyUnavailable,
		"nothing was done, because this node reaches no majority, disks are full, or others keep changing the subject; try again, and see galgo cluster status")
	errOutcomeUnknown = subjects.Errorf(subjects.OutcomeUnknown, "the change has timed out, and may still take effect; read the subject before you try again")
)

// Refresh moves to a fresh view, once.
func (c *Caller) Refresh() error {
	if !c.fresh && c.conn.Retry(c.ctx, c.tryRefresh) != galgo.CodeOK {
		return errUnavailable
	}
	return nil
}

func (c *Caller) tryRefresh() galgo.Code {
	if c.fresh = c.conn.Refresh(c.ctx); !c.fresh {
		return galgo.CodeTransientNotAccepted
	}
	c.view, c.readable = c.conn.View(), nil
	return galgo.CodeOK
}

// change proposes what prepare makes of a fresh view, and begins again if the state has changed meanwhile. prepare returns no
// change if there is nothing to do. It learns whether an earlier attempt may have taken effect.
func (c *Caller) change(prepare func(inDoubt bool) (subjects.Change, error)) (payload []byte, err error) {
	inDoubt := false
	code := c.conn.Retry(c.ctx, func() (code galgo.Code) {
		if code = c.tryRefresh(); code != galgo.CodeOK {
			return code
		}
		var change subjects.Change
		if change, err = prepare(inDoubt); err == nil && change != nil {
			if err = c.admit(change); err == nil {
				payload, code = c.conn.Propose(c.ctx, change)
				c.fresh, inDoubt = false, inDoubt || code == galgo.CodeTransientNotCommitted
			}
		}
		return code
	})
	switch {
	case inDoubt && (err != nil || code != galgo.CodeOK): // A refusal would say that nothing was done.
		return nil, errOutcomeUnknown
	case code == galgo.CodeOK:
		return payload, err
	case code.Retriable():
		return nil, errUnavailable
	case code == galgo.CodeUnauthenticated:
		return nil, subjects.Errorf(subjects.Unauthenticated, "the login has ended; sign in again")
	case code == galgo.CodeInvalidOptionValue:
		c.service.limits.Refused(metadata.LimitStateBytes)
		return nil, subjects.Errorf(subjects.TooLarge, "the cluster has reached the limit %s of %d MiB; delete what is unused", metadata.LimitStateBytes, metadata.StateMax>>20)
	}
	return nil, subjects.Errorf(subjects.NotPermitted, "the cluster refuses the change: %v", code)
}

// authorize must come before any other refusal, which could tell the user what exists.
func (c *Caller) authorize(change subjects.Change) error {
	err := c.view.CheckSubjectChange(c.who, change)
	if err != nil {
		c.conn.AuditRefusal(change)
	}
	return err
}

// admit returns the refusal that the table would have.
func (c *Caller) admit(change subjects.Change) error {
	err := c.Table().Check(change, subjects.Owner(c.who.Born))
	if e, ok := errors.AsType[*subjects.Error](err); ok && e.Limit != "" {
		c.service.limits.Refused(e.Limit, slog.Uint64("user", uint64(c.who.User)))
	}
	return err
}

// inTurn runs work that takes only CPU; see Service.turns.
func (c *Caller) inTurn(work func() error) error {
	turn := c.service.turns.Of(c.who.User)
	if turn.Acquire(c.ctx, 1) != nil {
		return subjects.Errorf(subjects.TemporarilyUnavailable, "the request has ended while other schemas of the user were being checked; try again")
	}
	defer turn.Release(1)
	return work()
}
