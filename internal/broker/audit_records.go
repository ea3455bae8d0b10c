package broker

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"galgo"
	"galgo/internal/broker/audit"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

// AuditPageMax is the most records in an AuditPage. One record may have some kilobytes.
const AuditPageMax = 200

// auditRecordSize is the estimated size of an AuditRecord in a response, in bytes.
const auditRecordSize = 2 << 10

// AuditRecord is a record of the audit log. All protocols report it as JSON.
type AuditRecord struct {
	Time    Time              `json:"time"`
	Node    string            `json:"node"`
	Action  string            `json:"action"`
	User    string            `json:"user"`
	Address string            `json:"address"`
	Outcome string            `json:"outcome"`
	Reason  string            `json:"reason,omitempty"`
	Details map[string]string `json:"details"` // the other fields of the record in the log
}

// reportedRecord is an AuditRecord between nodes.
type reportedRecord struct {
	AuditRecord
	Number uint64 `json:"number"` // orders the records of a node that have the same time
}

// key sorts the newest record first.
func (r reportedRecord) key() Cursor {
	return Cursor(fmt.Sprintf("%016x%016x%s", ^uint64(r.Time.UnixMicro()), ^r.Number, r.Node))
}

// AuditPage is a part of the audit records, newest first.
type AuditPage struct {
	Records []AuditRecord   `json:"records"`
	Next    Cursor          `json:"cursor,omitempty"`
	Nodes   []ReportingNode `json:"nodes"`

	Replicated    bool       `json:"replicated"`
	CompleteSince Time       `json:"complete_since"` // except for the gaps
	Gaps          []AuditGap `json:"gaps"`
}

// AuditGap says that a user has made more records of a kind than are kept.
type AuditGap struct {
	User   string `json:"user"`
	Kind   string `json:"kind"`
	Before Time   `json:"before"`
}

// AuditRecords lists audit records. They name any user, stream and topic, so reading them takes the permission to manage the
// server. It asks all nodes even for replicated records: that needs no quorum, and includes what this node has yet to apply.
func (q *Query) AuditRecords(r AuditRequest) (AuditPage, galgo.Code) {
	if !q.allows(metadata.RuleManageServer, 0, 0) {
		return AuditPage{}, galgo.CodeUnauthorized
	}
	r.Limit = min(r.limit(), AuditPageMax)
	if !q.reserve(r.Limit * auditRecordSize) {
		return AuditPage{}, galgo.CodeTransientNotAccepted
	}
	all, nodes, code := q.gather(reportRequest{Audit: &r}, true)
	if code != galgo.CodeOK {
		return AuditPage{}, code
	}
	rows, next := pageOf(distinctRecords(all.Audit), reportedRecord.key, r.PageRequest)
	since, gaps := metadata.AuditCoverage(q.view)
	page := AuditPage{
		Records: []AuditRecord{}, Next: next, Nodes: nodes,
		Replicated: q.view.Level() >= schema.Level5, CompleteSince: timeOf(cmp.Or(since, all.AuditSince)), Gaps: []AuditGap{},
	}
	for _, row := range rows {
		if r.selects(&row.AuditRecord) { // A node of an earlier release ignores the filter.
			page.Records = append(page.Records, row.AuditRecord)
		}
	}
	for _, g := range gaps {
		if before := timeOf(g.Before); before.After(r.Since) && (r.User == "" || r.User == g.User) {
			page.Gaps = append(page.Gaps, AuditGap{g.User, g.Kind.String(), before})
		}
	}
	return page, galgo.CodeOK
}

func distinctRecords(rows []reportedRecord) []reportedRecord {
	return slices.CompactFunc(firstAfter(rows, reportedRecord.key, "", len(rows)), func(a, b reportedRecord) bool { return a.key() == b.key() })
}

// reportAudit returns a page of the records in this node's memory and metadata, and from when those in memory are complete.
func (b *Broker) reportAudit(r *AuditRequest) (rows []reportedRecord, since uint64) {
	records, since := b.audit.Recent()
	records = slices.AppendSeq(records, metadata.AuditRecords(b.backend.View()))
	key := func(e *metadata.AuditRecord) Cursor { return reportedHead(e).key() }
	matches, previous := r.matcher(), Cursor("")
	for _, e := range firstAfter(records, key, r.After, len(records)) {
		row := reported(e)
		texts := slices.AppendSeq([]string{row.Action, row.User, row.Address, row.Outcome, row.Reason}, maps.Values(row.Details))
		for name, value := range row.Details {
			if value == "true" { // The name of a flag is all that it says.
				texts = append(texts, name+"=true")
			}
		}
		if !r.selects(&row.AuditRecord) || !matches(texts...) || row.key() == previous {
			continue
		}
		if rows, previous = append(rows, row), row.key(); len(rows) > r.limit() {
			break
		}
	}
	return rows, since
}

// reportedHead returns the fields that a record is sorted by.
func reportedHead(e *metadata.AuditRecord) reportedRecord {
	return reportedRecord{AuditRecord{Time: timeOf(e.Time), Node: e.Node}, e.Op<<32 | uint64(e.Number)}
}

func reported(e *metadata.AuditRecord) reportedRecord {
	r := reportedHead(e)
	r.Action, r.User, r.Address, r.Details = e.Action, e.User, e.Address, map[string]string{}
	r.Outcome, r.Reason = audit.Outcome(e.Code)
	for _, d := range e.Details {
		r.Details[d.Key] = d.Value
	}
	if e.Op != 0 {
		r.Details["op"] = strconv.FormatUint(e.Op, 10)
	}
	return r
}
