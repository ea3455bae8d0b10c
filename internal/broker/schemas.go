package broker

import (
	"context"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/broker/audit"
	"galgo/internal/broker/authn"
	"galgo/internal/broker/schemas"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/subjects"
)

// Schemas returns the schema registry for one request of a user.
func (c *Conn) Schemas(ctx context.Context, who *authn.Identity) *schemas.Caller {
	return c.broker.schemas.For(ctx, registryConn{c, who}, who.Actor)
}

// registryConn implements schemas.Conn.
type registryConn struct {
	*Conn
	who *authn.Identity
}

func (c registryConn) Propose(ctx context.Context, change subjects.Change) ([]byte, galgo.Code) {
	return proposeAs(ctx, c.Conn, c.who, ChangeOf(schema.OperationAlterSubject, change))
}

// proposeAs makes one attempt at a change. Only after CodeTransientNotCommitted is its outcome unknown.
func proposeAs(ctx context.Context, c *Conn, who *authn.Identity, change Change) ([]byte, galgo.Code) {
	proposed := false
	response := c.ChangeOnce(ctx, who, "", [16]byte{}, func(s *Session, once RequestID) metadata.Response {
		proposed = true
		return c.Change(ctx, s, once, change)
	})
	payload, code := backend.Result(response, galgo.CodeUnauthenticated, galgo.CodeError)
	switch {
	case !proposed && code.Retriable(): // Only the outcome of the session is unknown.
		code = galgo.CodeTransientNotAccepted
	case proposed && response.Outcome == metadata.OutcomeEvict: // A full client table drops sessions, and with them their responses.
		code = galgo.CodeTransientNotCommitted
	}
	return payload, code
}

func (c registryConn) AuditRefusal(change subjects.Change) {
	action, about := audit.DescribeSubjectChange(change)
	c.Audit(c.who.Actor, action, galgo.CodeUnauthorized, about...)
}
