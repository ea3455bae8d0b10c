package client

import (
	"context"
	"time"

	"galgo/internal/api/adminapi"
)

// AuditFilter selects the audit records that match all of its fields that are set. Names are those at the time of a record.
type AuditFilter struct {
	User       string    `json:"user,omitempty"` // who has acted
	Stream     string    `json:"stream,omitempty"`
	Topic      string    `json:"topic,omitempty"` // its name within the stream
	Group      string    `json:"group,omitempty"`
	TargetUser string    `json:"target_user,omitempty"` // whose account, permissions or tokens were concerned
	Contains   string    `json:"contains,omitempty"`    // a text in any field, in any case
	Since      time.Time `json:"since,omitzero"`
	Until      time.Time `json:"until,omitzero"` // exclusive
}

// AuditLog is the result of [Admin.Audit].
type AuditLog struct {
	Records []AuditRecord // newest first
	Nodes   []ReportingNode
	AuditCoverage
}

// Audit returns the newest audit records that match a filter: up to limit, or all if that is 0. It needs the permission
// manage_servers.
func (a Admin) Audit(ctx context.Context, filter AuditFilter, limit int) (AuditLog, error) {
	const call = "list audit records"
	r := adminapi.AuditRequest{
		User: filter.User, Stream: filter.Stream, Topic: filter.Topic, Group: filter.Group, TargetUser: filter.TargetUser, Since: filter.Since, Until: filter.Until,
		PageRequest: adminapi.PageRequest{Contains: filter.Contains, Limit: max(limit, 0)},
	}
	all, err := pages(ctx, a.c, call, adminapi.ListAudit, &r, &r.PageRequest)
	return AuditLog{all.Records, all.Nodes, all.AuditCoverage}, err
}
