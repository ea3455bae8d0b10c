package client

import (
	"context"
	"time"

	"galgo"
	"galgo/internal/protocol/iggy/wire"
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

// AuditCoverage says which audit records a cluster still has.
type AuditCoverage struct {
	// Replicated is false below feature level 5, where a node loses its records when it stops.
	Replicated bool `json:"replicated"`
	// CompleteSince is the time from which no record is missing, except in Gaps. It is zero if the server is too old to say.
	CompleteSince time.Time  `json:"complete_since"`
	Gaps          []AuditGap `json:"gaps"`
}

// AuditGap says that a user has made more records of a kind than are kept, so that some before a time are missing.
type AuditGap struct {
	User   string    `json:"user"`
	Kind   string    `json:"kind"` // changes, seeks or refusals
	Before time.Time `json:"before"`
}

// Audit returns the newest audit records that match a filter: up to limit, or all if that is 0. It needs the permission
// manage_servers. If the server is too old for the filter, the error has CodeFeatureUnavailable.
func (a Admin) Audit(ctx context.Context, filter AuditFilter, limit int) (AuditLog, error) {
	const call = "list audit records"
	all, err := a.pages(ctx, call, wire.CommandListAudit, pageRequest{AuditFilter: filter, Limit: max(limit, 0)})
	if err == nil && all.CompleteSince.IsZero() && filter != (AuditFilter{Contains: filter.Contains}) {
		return AuditLog{}, &Error{Call: call, Outcome: NotApplied, Err: galgo.Errorf(galgo.CodeFeatureUnavailable, "the server cannot filter by user, resource or time; upgrade it, or filter by text")}
	}
	return AuditLog{all.Records, all.Nodes, all.AuditCoverage}, err
}
