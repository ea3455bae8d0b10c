package adminapi

import (
	"time"

	"galgo/internal/api/permission"
)

// ListAudit lists the audit records of all nodes.
var ListAudit = define[AuditRequest, AuditPage](Call{
	Command: 9046, Name: "audit.list", Needs: permission.ManageServers, NoQuorum: true, Bare: true,
	Routes: []string{"GET /v1/audit"},
})

// AuditRequest selects the audit records that match all of its fields that are set. Names are those at the time of a record,
// and a renaming matches both.
type AuditRequest struct {
	User       string    `json:"user,omitempty"` // who has acted
	Stream     string    `json:"stream,omitempty"`
	Topic      string    `json:"topic,omitempty"` // in Stream
	Group      string    `json:"group,omitempty"`
	TargetUser string    `json:"target_user,omitempty"`
	Since      time.Time `json:"since,omitzero"`
	Until      time.Time `json:"until,omitzero"` // exclusive
	PageRequest
}

// AuditPageMax is the most records in an AuditPage. One record may have some kilobytes.
const AuditPageMax = 200

// AuditPage is a part of the audit records, newest first.
type AuditPage struct {
	Records []AuditRecord   `json:"records"`
	Next    Cursor          `json:"cursor,omitempty"`
	Nodes   []ReportingNode `json:"nodes"`
	AuditCoverage
}

// AuditRecord is a record of the audit log.
//
//client:copy
type AuditRecord struct {
	Time    Time              `json:"time"`
	Node    string            `json:"node"`
	Action  string            `json:"action"`
	User    string            `json:"user"`
	Address string            `json:"address"`
	Outcome string            `json:"outcome"`          // done, refused or unknown
	Reason  string            `json:"reason,omitempty"` // of a refusal
	Details map[string]string `json:"details"`
}

// AuditCoverage says which audit records a cluster still has.
//
//client:copy
type AuditCoverage struct {
	// Replicated is always true: the records outlast the node that has written them.
	Replicated bool `json:"replicated"`
	// CompleteSince is the time from which no record is missing, except in Gaps.
	CompleteSince Time       `json:"complete_since"`
	Gaps          []AuditGap `json:"gaps"`
}

// AuditGap says that a user has made more records of a kind than are kept, so that some before a time are missing.
//
//client:copy
type AuditGap struct {
	User   string `json:"user"`
	Kind   string `json:"kind"` // changes, seeks or refusals
	Before Time   `json:"before"`
}
