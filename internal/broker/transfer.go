package broker

import (
	"log/slog"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/metadata"
)

// Transfers returns the progress of this node in catching up from other nodes.
func (q *Query) Transfers() (backend.TransferStatus, galgo.Code) {
	if !q.allows(metadata.RuleServerInfo, 0, 0) {
		return backend.TransferStatus{}, galgo.CodeUnauthorized
	}
	return q.conn.broker.backend.Transfers(), galgo.CodeOK
}

// SetTransferRate limits the bytes per second at which this node catches up. 0 means no limit.
func (q *Query) SetTransferRate(bytes uint64) (code galgo.Code) {
	defer func() { q.conn.Audit(q.by.Actor, "set transfer rate", code, slog.Uint64("bytes_per_second", bytes)) }()
	if !q.allows(metadata.RuleManageServer, 0, 0) {
		return galgo.CodeUnauthorized
	}
	q.conn.broker.backend.SetTransferRate(bytes)
	return galgo.CodeOK
}
