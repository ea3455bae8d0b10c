package broker

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/broker/audit"
	"galgo/internal/metadata"
)

// auditRecordSize is the estimated size of an AuditRecord in a response, in bytes.
const auditRecordSize = 2 << 10

// reportedRecord is an AuditRecord between nodes.
type reportedRecord struct {
	adminapi.AuditRecord
	Number uint64 `json:"number"` // orders the records of a node that have the same time
}

// key sorts the newest record first.
func (r reportedRecord) key() adminapi.Cursor {
	return adminapi.Cursor(fmt.Sprintf("%016x%016x%s", ^uint64(r.Time.UnixMicro()), ^r.Number, r.Node))
}

// AuditRecords lists audit records. It asks all nodes even for replicated records: that needs no quorum, and includes what this node has yet to apply.
func (q *Query) AuditRecords(r adminapi.AuditRequest) (adminapi.AuditPage, galgo.Code) {
	if !q.view.MayReadAudit(q.by.Actor) {
		return adminapi.AuditPage{}, galgo.CodeUnauthorized
	}
	r.Limit = min(r.Rows(), adminapi.AuditPageMax)
	if !q.Reserve(r.Limit * auditRecordSize) {
		return adminapi.AuditPage{}, galgo.CodeTransientNotAccepted
	}
	all, nodes, code := q.gather(reportRequest{Audit: &r}, true)
	if code != galgo.CodeOK {
		return adminapi.AuditPage{}, code
	}
	rows, next := adminapi.PageOf(distinctRecords(all.Audit), reportedRecord.key, r.PageRequest)
	since, gaps := q.view.AuditCoverage()
	page := adminapi.AuditPage{
		Records: []adminapi.AuditRecord{}, Next: next, Nodes: nodes,
		AuditCoverage: adminapi.AuditCoverage{Replicated: true, CompleteSince: adminapi.TimeOf(cmp.Or(since, all.AuditSince)), Gaps: []adminapi.AuditGap{}},
	}
	for _, row := range rows {
		page.Records = append(page.Records, row.AuditRecord)
	}
	for _, g := range gaps {
		if before := adminapi.TimeOf(g.Before); before.After(r.Since) && (r.User == "" || r.User == g.User) {
			page.Gaps = append(page.Gaps, adminapi.AuditGap{User: g.User, Kind: g.Kind.String(), Before: before})
		}
	}
	return page, galgo.CodeOK
}

func distinctRecords(rows []reportedRecord) []reportedRecord {
	return slices.CompactFunc(adminapi.FirstAfter(rows, reportedRecord.key, "", len(rows)), func(a, b reportedRecord) bool { return a.key() == b.key() })
}

// reportAudit returns a page of the records that this node has in its metadata or has yet to replicate, and when it has started.
func (b *Broker) reportAudit(r *adminapi.AuditRequest) (rows []reportedRecord, since uint64) {
	records, since := b.audit.Pending()
	records = slices.AppendSeq(records, b.backend.View().AuditRecords())
	key := func(e *metadata.AuditRecord) adminapi.Cursor { return reportedHead(e).key() }
	matches, previous := r.Matcher(), adminapi.Cursor("")
	for _, e := range adminapi.FirstAfter(records, key, r.After, len(records)) {
		row := reported(e)
		texts := slices.AppendSeq([]string{row.Action, row.User, row.Address, row.Outcome, row.Reason}, maps.Values(row.Details))
		for name, value := range row.Details {
			if value == "true" { // The name of a flag is all that it says.
				texts = append(texts, name+"=true")
			}
		}
		if !row.passes(r) || !matches(texts...) || row.key() == previous {
			continue
		}
		if rows, previous = append(rows, row), row.key(); len(rows) > r.Rows() {
			break
		}
	}
	return rows, since
}

// reportedHead returns the fields that a record is sorted by.
func reportedHead(e *metadata.AuditRecord) reportedRecord {
	return reportedRecord{adminapi.AuditRecord{Time: adminapi.TimeOf(e.Time), Node: e.Node}, e.Op<<32 | uint64(e.Number)}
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
