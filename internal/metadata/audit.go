package metadata

import (
	"net/netip"

	"galgo"
	"galgo/internal/metadata/schema"
)

// AuditKind divides the audit records of a user, so that the frequent ones do not displace the rare ones.
type AuditKind uint8

// The kinds of audit records. The numbers are stored.
const (
	AuditChange  AuditKind = iota
	AuditSeek              // a change of a consumer's offsets
	AuditRefusal           // also an action whose outcome is unknown
)

func (k AuditKind) String() string { return [...]string{"changes", "seeks", "refusals"}[k] }

// AuditOwner is the user and the kind that a record is charged to.
type AuditOwner struct {
	Actor schema.Actor
	Kind  AuditKind
}

// AuditRecord says who has done or tried what. The broker writes its texts, and the state machine does not interpret them.
type AuditRecord struct {
	AuditOwner
	Time uint64 // µs
	// Op is the op of the action, or 0 if it has none.
	Op uint64
	// Number tells the records of a node apart that have the same Time and Op.
	Number uint32
	Code   galgo.Code
	// AfterGap means that earlier records of the owner were left out.
	AfterGap bool

	Node, User, Address, Action string
	Details                     []AuditDetail
}

// AuditDetail is a further field of a record, such as the name of a topic.
type AuditDetail struct{ Key, Value string }

// AuditOp is the body of schema.OperationAudit. With an Operation it is a client's change together with its records, one for
// each part of a bundle, so that the change cannot commit without them. Apply then sets their time, op, number and code.
//
//	size  field
//	   1  version    1
//	   1  operation  of the change; 0 if there is none
//	 1+n  host       length, 0, 4 or 16; the address of the client, if ACLs depend on it
//	   4  records    count, at most 256; each as appendAuditRecord says
//	   n  body       of the change, with its placement, to the end
type AuditOp struct {
	Operation schema.Operation
	Host      netip.Addr
	Records   []AuditRecord
	Body      []byte
}

// WithAudit returns the request as it is forwarded and logged: inside an AuditOp if it has records, or is a change with a host.
func (r Request) WithAudit() Request {
	if len(r.Audit) > 0 || r.Host.IsValid() && (r.Operation.InSession() || r.Operation.IsResolved()) {
		r.Operation, r.Body, r.Audit = schema.OperationAudit, AuditOp{r.Operation, r.Host, r.Audit, r.Body}.Encode(), nil
	}
	return r
}

// Size returns the bytes of the body and of the audit records.
func (r *Request) Size() int {
	n := len(r.Body)
	for i := range r.Audit {
		n += r.Audit[i].Size()
	}
	return n
}

// SplitAudit undoes WithAudit for a forwarded change. It returns any other request as it is.
func (r Request) SplitAudit() Request {
	if r.Operation == schema.OperationAudit && OperationOf(r.Operation, r.Body).InSession() {
		if o, err := DecodeAuditOp(r.Body); err == nil && (len(o.Records) > 0 || o.Host.IsValid()) {
			r.Operation, r.Body, r.Audit, r.Host = o.Operation, o.Body, o.Records, o.Host
		}
	}
	return r
}

// OperationOf returns the operation of the change inside an AuditOp, and op itself for any other entry of the log.
func OperationOf(op schema.Operation, body []byte) schema.Operation {
	if op == schema.OperationAudit && len(body) > 1 && body[1] != 0 {
		return schema.Operation(body[1])
	}
	return op
}

func (m *Machine) onAudit(in *Input) Output {
	o := decoded(in, DecodeAuditOp)
	out := Output{Body: schema.AppendResultOK(nil)}
	if o.Operation != 0 {
		in.Operation, in.Body = o.Operation, o.Body
		in.takePlacement()
		m.s.origin = RequestOrigin{Host: o.Host}
		out = m.onRequest(in)
		m.s.origin = RequestOrigin{}
		o.Records = completed(o.Records, in, &out)
	}
	if m.s.level.Has(schema.ReplicatedAudit) {
		for _, r := range o.Records {
			m.s.audit.add(&storedAudit{r, in.Timestamp})
		}
	}
	return out
}

// completed returns the records of those changes of an op that have run, with their outcomes.
func completed(records []AuditRecord, in *Input, out *Output) []AuditRecord {
	code, payload, _ := schema.SplitResult(out.Body) // A request that has run has a result.
	if out.Verdict.Kind != VerdictNew || code == galgo.CodeTransientNotAccepted {
		return nil
	}
	var parts schema.Bundle
	if in.Operation == schema.OperationBundle && code == galgo.CodeOK {
		parts, _ = schema.DecodeBundle(payload) // runBundle has encoded it.
		records = records[:min(len(records), len(parts))]
	}
	for i := range records {
		r := &records[i]
		r.Time, r.Op, r.Number, r.Code = in.Timestamp, in.Op, uint32(i), code
		if parts != nil {
			r.Code = parts[i].Code
		}
		if r.Code != galgo.CodeOK {
			r.Kind = AuditRefusal
		}
	}
	return records
}
