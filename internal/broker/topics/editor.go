package topics

import (
	"context"
	"fmt"
	"log/slog"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/broker"
	"galgo/internal/broker/authn"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

// Editor changes topics with the rights of one client. It decides by the metadata that its node has, so callers refresh that first.
type Editor struct {
	Context context.Context
	Conn    *broker.Conn
	Who     *authn.Identity
}

// Plan is a change of a topic that has passed its checks.
type Plan struct {
	Name    string
	Options schema.TopicOptions // afterwards
	Added   uint32              // the partitions that it creates

	operation schema.Operation
	body      schema.Body // nil if nothing changes
	newStream string      // to be created first
}

// Commit makes the change.
func (e Editor) Commit(p Plan) error {
	code := galgo.CodeOK
	if p.newStream != "" {
		code = e.Change(schema.OperationCreateStream, schema.CreateStreamRequest{Name: p.newStream})
	}
	if p.body != nil && (code == galgo.CodeOK || code == galgo.CodeStreamNameAlreadyExists) {
		code = e.Change(p.operation, p.body)
	}
	return Refusal(code, p.Name)
}

// Change runs an operation of the metadata for the client's user.
func (e Editor) Change(op schema.Operation, fields schema.Body) galgo.Code {
	response := e.Conn.ChangeOnce(e.Context, e.Who, "", [16]byte{}, func(s *broker.Session, once broker.RequestID) metadata.Response {
		return e.Conn.Change(e.Context, s, once, broker.ChangeOf(op, fields))
	})
	_, code := backend.Result(response, galgo.CodeTransientNotCommitted, galgo.CodeTransientNotCommitted)
	return code
}

// Audit writes the record of a change that does not go through Change. It does not wait for the replication of the record.
func (e Editor) Audit(action string, code galgo.Code, topic string, about ...slog.Attr) {
	about = append(about, slog.String("topic", fmt.Sprintf("%.249s", topic)))
	e.Conn.AuditLog().Begin(e.Conn.View(), e.Who.Actor, e.Conn.Address, action, about...).Write(code)
}
