package broker

import (
	"fmt"
	"maps"
	"slices"

	"galgo"
	"galgo/internal/metadata"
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

// AuditPage is a part of the recent audit records, newest first.
type AuditPage struct {
	Records []AuditRecord   `json:"records"`
	Next    Cursor          `json:"cursor,omitempty"`
	Nodes   []ReportingNode `json:"nodes"`
}

// AuditRecords lists the audit records that the nodes have in memory. They name any user, stream and topic, so reading them
// takes the permission to manage the server.
func (q *Query) AuditRecords(r PageRequest) (AuditPage, galgo.Code) {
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
	rows, next := pageOf(all.Audit, reportedRecord.key, r)
	page := AuditPage{Records: []AuditRecord{}, Next: next, Nodes: nodes}
	for _, row := range rows {
		page.Records = append(page.Records, row.AuditRecord)
	}
	return page, galgo.CodeOK
}

func (b *Broker) reportAudit(node string, r PageRequest) []reportedRecord {
	var all []reportedRecord
	matches := r.matcher()
	for _, e := range b.audit.Recent() {
		fields := map[string]string{}
		for _, a := range e.Attrs {
			fields[a.Key] = a.Value.String()
		}
		if !matches(slices.Collect(maps.Values(fields))...) {
			continue
		}
		take := func(key string) string {
			defer delete(fields, key)
			return fields[key]
		}
		record := AuditRecord{Time{e.Time}, node, take("action"), take("user"), take("address"), take("outcome"), take("reason"), fields}
		all = append(all, reportedRecord{record, e.Number})
	}
	return firstAfter(all, reportedRecord.key, r.After, r.limit()+1)
}
