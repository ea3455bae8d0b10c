package metadata

import (
	"net/netip"

	"galgo"
	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/stored"
)

const (
	// AuditRecordsPerOp limits the records of an AuditOp.
	AuditRecordsPerOp = 2 * schema.BundleMax
	// The encoding leaves out further details of a record, and further bytes of a text.
	auditDetailsMax = 16
	auditTextMax    = 8000

	auditRecordSizeMin = 12 + 1 + 8 + 8 + 4 + 4 + 1 + 4*2 + 4
)

// Encode returns the body.
func (o AuditOp) Encode() []byte {
	host := o.Host.AsSlice()
	size := 7 + len(host) + len(o.Body)
	for i := range o.Records {
		size += o.Records[i].Size()
	}
	b := append(make([]byte, 0, size), stored.BodyVersion, uint8(o.Operation), uint8(len(host)))
	b = append(b, host...)
	return append(stored.AppendList(b, o.Records, appendAuditRecord), o.Body...)
}

// DecodeAuditOp reads the body of schema.OperationAudit. Only the Body of the result shares memory with it.
func DecodeAuditOp(body []byte) (AuditOp, error) {
	r := stored.NewReader("audit body", body)
	r.Version(stored.BodyVersion)
	o := AuditOp{Operation: schema.Operation(r.Uint8()), Host: readClientHost(r)}
	o.Records = stored.ReadList(r, AuditRecordsPerOp, auditRecordSizeMin, func() AuditRecord { return readAuditRecord(r) })
	if o.Operation != 0 {
		o.Body = r.Bytes(uint64(r.Left()))
	}
	return o, r.End()
}

func readClientHost(r *stored.Reader) netip.Addr {
	b := r.Bytes(uint64(r.Uint8()))
	host, ok := netip.AddrFromSlice(b)
	if !ok && len(b) > 0 {
		r.Fail(stored.ErrCorrupt, "a host has %d bytes, want 0, 4 or 16", len(b))
	}
	return host
}

// appendAuditRecord appends a record. A text is a length, u16, and at most 8000 bytes.
//
//	size  field
//	  12  actor      user u32, born u64
//	   1  kind       0 change, 1 seek, 2 refusal
//	   8  time       µs
//	   8  op         of the action, or 0
//	   4  number
//	   4  code       0 if the action was done
//	   1  after_gap  0 or 1
//	   n  texts      node, user, address, action
//	   4  details    count, at most 16; two texts each: key, value
func appendAuditRecord(b []byte, r AuditRecord) []byte {
	b = append(le.AppendUint64(le.AppendUint32(b, r.Actor.User), r.Actor.Born), uint8(r.Kind))
	b = le.AppendUint64(le.AppendUint64(b, r.Time), r.Op)
	b = stored.AppendBool(le.AppendUint32(le.AppendUint32(b, r.Number), uint32(r.Code)), r.AfterGap)
	b = appendAuditTexts(b, r.Node, r.User, r.Address, r.Action)
	return stored.AppendList(b, r.Details[:min(len(r.Details), auditDetailsMax)], func(b []byte, d AuditDetail) []byte {
		return appendAuditTexts(b, d.Key, d.Value)
	})
}

func appendAuditTexts(b []byte, texts ...string) []byte {
	for _, text := range texts {
		n := min(len(text), auditTextMax)
		b = append(le.AppendUint16(b, uint16(n)), text[:n]...)
	}
	return b
}

func readAuditRecord(r *stored.Reader) AuditRecord {
	a := AuditRecord{
		AuditOwner: AuditOwner{schema.Actor{User: r.Uint32(), Born: r.Uint64()}, AuditKind(r.Uint8())},
		Time:       r.Uint64(), Op: r.Uint64(), Number: r.Uint32(), Code: galgo.Code(r.Uint32()), AfterGap: r.Bool(),
		Node: readAuditText(r), User: readAuditText(r), Address: readAuditText(r), Action: readAuditText(r),
		Details: stored.ReadList(r, auditDetailsMax, 4, func() AuditDetail { return AuditDetail{readAuditText(r), readAuditText(r)} }),
	}
	if a.Kind > AuditRefusal {
		r.Fail(stored.ErrCorrupt, "an audit record has kind %d", a.Kind)
	}
	return a
}

func readAuditText(r *stored.Reader) string {
	n := r.Uint16()
	if n > auditTextMax {
		r.Fail(stored.ErrCorrupt, "a text of an audit record has %d bytes, at most %d", n, auditTextMax)
	}
	return string(r.Bytes(uint64(n)))
}

// Size is how many bytes the record takes in a snapshot.
func (r *AuditRecord) Size() int {
	n := auditRecordSizeMin + 8 + len(r.Node) + len(r.User) + len(r.Address) + len(r.Action)
	for _, d := range r.Details {
		n += 4 + len(d.Key) + len(d.Value)
	}
	return n
}

func (a *auditTrail) size() int { return 8 + 4 + a.bytes }

func (t *auditTable) used() bool { return t.since != 0 }

// sectionSize includes the tag.
func (t *auditTable) sectionSize() int {
	if !t.used() {
		return 0
	}
	return 1 + 8 + 4 + t.trails.Bytes
}

// appendAudit appends
//
//	size  field
//	   8  since       µs; the records are complete from then on, except for the gaps
//	   4  trails      count; each, ascending by the user, born and kind that its records share:
//	   8    gap_end   µs; records before it are missing
//	   4    records   count, at least 1; each, oldest first:
//	   n      record  as appendAuditRecord says
//	   8      stored  timestamp of the op that stored it
func (s *state) appendAudit(b []byte) []byte {
	b = le.AppendUint32(le.AppendUint64(b, s.audit.since), uint32(cow.Len(s.audit.trails)))
	for a := range cow.From(s.audit.trails, "") {
		b = stored.AppendList(le.AppendUint64(b, a.gapEnd), a.records, func(b []byte, r *storedAudit) []byte {
			return le.AppendUint64(appendAuditRecord(b, r.AuditRecord), r.stored)
		})
	}
	return b
}

func (s *state) decodeAudit(r *stored.Reader) {
	if !s.level.Has(schema.ReplicatedAudit) {
		r.Fail(stored.ErrCorrupt, "there are audit records at level %d, want level %d", s.level, schema.Level5)
	}
	s.audit.since = r.Uint64()
	previous := ""
	for range r.Count(auditBytesMax, auditRecordSizeMin) {
		a := &auditTrail{gapEnd: r.Uint64()}
		for i := range r.Count(auditBytesMax, auditRecordSizeMin) {
			a.push(&storedAudit{readAuditRecord(r), r.Uint64()})
			if a.records[i].AuditOwner != a.records[0].AuditOwner {
				r.Fail(stored.ErrCorrupt, "a trail of audit records has several owners")
			}
		}
		if len(a.records) == 0 || a.records[0].key() <= previous {
			r.Fail(stored.ErrCorrupt, "a trail of audit records is empty or out of order")
			return
		}
		previous = a.records[0].key()
		s.audit.put(a)
	}
}
