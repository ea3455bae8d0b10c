package metadata

import (
	"encoding/binary"
	"iter"

	"galgo/internal/metadata/cow"
)

// The retention of audit records. It affects the result of Apply, so it may change only with a new feature level.
const (
	// auditBytesMax limits all records in a snapshot. It is half of what the disk's reserve holds for small files.
	auditBytesMax = 1 << 20
	// auditBytesAssured is what an owner gets even in a full table. Beyond it, the owner displaces only its own records and
	// those older than auditProtection, in µs.
	auditBytesAssured = 64 << 10
	auditProtection   = 30 * 24 * 3600 * 1_000_000
)

// BytesMax limits the records of this kind that one user has. All kinds together are half of the table.
func (k AuditKind) BytesMax() int { return [...]int{320 << 10, 128 << 10, 64 << 10}[k] }

// auditTable holds the newest audit records.
type auditTable struct {
	trails cow.Map[string, *auditTrail] // by AuditOwner.key
	byAge  cow.Map[string, AuditOwner]  // by auditTrail.ageKey
	large  cow.Map[string, *auditTrail] // the few trails beyond auditBytesAssured
	// since is the time from which no record is missing, except in the gaps of trails. It is 0 before the first record.
	since uint64
}

type storedAudit struct {
	AuditRecord
	// stored is the timestamp of the op. Retention goes by it, because the clock of the record's node may be wrong.
	stored uint64
}

// auditTrail is the records of one owner, oldest first. It has at least one.
type auditTrail struct {
	// Later versions of a trail share the array. They write only beyond the length that views have seen.
	records []*storedAudit
	bytes   int
	gapEnd  uint64 // records before this time are missing; 0 if none are
}

func newAuditTable() auditTable {
	return auditTable{trails: newTable[string, *auditTrail](), byAge: cow.New[string, AuditOwner](), large: cow.New[string, *auditTrail]()}
}

func (t *auditTable) copied() auditTable {
	return auditTable{cow.Clone(t.trails), cow.Clone(t.byAge), cow.Clone(t.large), t.since}
}

func (o AuditOwner) key() string {
	be := binary.BigEndian
	return string(append(be.AppendUint64(be.AppendUint32(make([]byte, 0, 13), o.Actor.User), o.Actor.Born), uint8(o.Kind)))
}

func (a *auditTrail) ageKey() string {
	return string(binary.BigEndian.AppendUint64(nil, a.records[0].stored)) + a.records[0].key()
}

func (a *auditTrail) push(r *storedAudit) {
	a.records, a.bytes = append(a.records, r), a.bytes+r.Size()
}

func (a *auditTrail) dropOldest() {
	r := a.records[0]
	a.records, a.bytes, a.gapEnd = a.records[1:], a.bytes-r.Size(), max(a.gapEnd, min(r.Time, r.stored)+1)
}

// take removes the trail of an owner, and returns a copy for put.
func (t *auditTable) take(o AuditOwner) *auditTrail {
	old, found := cow.Get(t.trails, o.key())
	if !found {
		return &auditTrail{}
	}
	cow.Delete(&t.trails, o.key())
	cow.Delete(&t.byAge, old.ageKey())
	cow.Delete(&t.large, o.key())
	return new(*old)
}

func (t *auditTable) put(a *auditTrail) {
	if len(a.records) > 0 {
		cow.Set(&t.trails, a.records[0].key(), a)
		cow.Set(&t.byAge, a.ageKey(), a.records[0].AuditOwner)
	}
	if a.bytes > auditBytesAssured {
		cow.Set(&t.large, a.records[0].key(), a)
	}
}

func (t *auditTable) add(r *storedAudit) {
	if t.since == 0 {
		t.since = max(min(r.Time, r.stored), 1)
	}
	own := t.take(r.AuditOwner)
	own.push(r)
	if r.AfterGap {
		own.gapEnd = max(own.gapEnd, min(r.Time, r.stored))
	}
	for len(own.records) > 1 && own.bytes > r.Kind.BytesMax() {
		own.dropOldest()
	}
	for t.trails.Bytes+own.size() > auditBytesMax {
		t.dropOne(own, r.stored)
	}
	t.put(own)
}

// dropOne makes room for the trail own, which is not in the table. Recent records go from a trail beyond auditBytesAssured,
// so that busy users cannot erase what a quiet one has done.
func (t *auditTable) dropOne(own *auditTrail, now uint64) {
	_, owner, _ := cow.At(t.byAge, 0) // One trail cannot fill the table.
	oldest, _ := cow.Get(t.trails, owner.key())
	recent := oldest.records[0].stored+auditProtection > now
	switch ownMayShrink := len(own.records) > 1; {
	case recent && ownMayShrink && own.bytes > auditBytesAssured:
		own.dropOldest()
	case recent && t.shrinkLargest():
	case ownMayShrink && own.records[0].stored < oldest.records[0].stored:
		own.dropOldest()
	default:
		oldest = t.take(owner)
		t.dropOldestOf(oldest)
		t.put(oldest)
	}
}

// shrinkLargest reports false if no trail is beyond auditBytesAssured.
func (t *auditTable) shrinkLargest() bool {
	largest := &auditTrail{bytes: auditBytesAssured}
	for a := range cow.From(t.large, "") {
		if a.bytes > largest.bytes && len(a.records) > 1 {
			largest = a
		}
	}
	if largest.records == nil {
		return false
	}
	largest = t.take(largest.records[0].AuditOwner)
	largest.dropOldest()
	t.put(largest)
	return true
}

// dropOldestOf removes the oldest record of the table, which is in a.
func (t *auditTable) dropOldestOf(a *auditTrail) {
	t.since = max(t.since, a.records[0].stored+1)
	a.dropOldest()
}

// AuditRecords yields the replicated audit records, which must not be changed, in no useful order.
func (v *View) AuditRecords() iter.Seq[*AuditRecord] {
	return func(yield func(*AuditRecord) bool) {
		for a := range cow.From(v.s.audit.trails, "") {
			for _, r := range a.records {
				if !yield(&r.AuditRecord) {
					return
				}
			}
		}
	}
}

// AuditGap says that records of one user and kind are missing before a time, in µs.
type AuditGap struct {
	User   string
	Kind   AuditKind
	Before uint64
}

// AuditCoverage returns the time from which AuditRecords is complete, except for the gaps. It is 0 if there is no record.
func (v *View) AuditCoverage() (since uint64, gaps []AuditGap) {
	for a := range cow.From(v.s.audit.trails, "") {
		if a.gapEnd > v.s.audit.since {
			gaps = append(gaps, AuditGap{a.records[0].User, a.records[0].Kind, a.gapEnd})
		}
	}
	return v.s.audit.since, gaps
}
