package metadata

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/stored"
)

var goldenAudit = AuditRecord{AuditOwner{schema.Actor{User: 1, Born: 2}, AuditSeek}, 3, 4, 5, 6, true, "n", "u", "a", "x", []AuditDetail{{"k", "v"}}}

func auditRig(t *testing.T) *rig {
	r := clusterRig(t)
	r.raiseToLevel5()
	return r
}

func (r *rig) storeAudit(records ...AuditRecord) {
	r.apply(Input{Operation: schema.OperationAudit, Body: AuditOp{Records: records}.Encode()})
}

// floodAudit stores records of 1 KiB each.
func (r *rig) floodAudit(user uint32, kind AuditKind, n int) {
	record := AuditRecord{AuditOwner: AuditOwner{schema.Actor{User: user}, kind}, User: fmt.Sprint(user)}
	record.Action = strings.Repeat("x", 1024-record.Size())
	for range n {
		record.Time = r.now()
		r.storeAudit(record)
	}
}

func auditCounts(v *View) map[string]int {
	counts := map[string]int{}
	for a := range v.AuditRecords() {
		counts[a.User+" "+a.Kind.String()]++
	}
	return counts
}

func TestGoldenAudit(t *testing.T) {
	record := "01000000" + hexOfUint64s(2) + "01" + hexOfUint64s(3, 4) + "05000000" + "06000000" + "01" + "01006e010075010061010078" + "01000000" + "01006b010076"
	checkGoldenOp(t, AuditOp{schema.OperationCreateStream, netip.MustParseAddr("10.0.0.7"), []AuditRecord{goldenAudit}, []byte{9}}, DecodeAuditOp, "0180"+"040a000007"+"01000000"+record+"09")
	r := clusterRig(t)
	if r.storeAudit(goldenAudit); r.m.s.audit.used() {
		t.Error("a record was stored below level 5")
	}
	r.raiseToLevel5()
	r.storeAudit(goldenAudit)
	r.reopen()
	want := "0b" + hexOfUint64s(3) + "01000000" + hexOfUint64s(3) + "01000000" + record + hex.EncodeToString(le.AppendUint64(nil, r.now()))
	if got := hex.EncodeToString(r.m.s.encodeSections()); !strings.Contains(got, want) {
		t.Errorf("the sections encode to %s, want %s in them", got, want)
	}
}

func FuzzAudit(f *testing.F) {
	s := newState()
	s.audit.add(&storedAudit{goldenAudit, 7})
	f.Add(s.appendAudit(nil))
	f.Add(AuditOp{Records: []AuditRecord{goldenAudit}}.Encode())
	f.Fuzz(func(t *testing.T, b []byte) {
		if o, err := DecodeAuditOp(b); err == nil && !bytes.Equal(o.Encode(), b) {
			t.Fatalf("the op %x encodes as %x", b, o.Encode())
		}
		s, r := newState(), stored.NewReader("section", b)
		s.level = schema.Level5
		if s.decodeAudit(r); r.End() == nil && !bytes.Equal(s.appendAudit(nil), b) {
			t.Fatalf("the section %x encodes as %x", b, s.appendAudit(nil))
		}
	})
}

func TestChangeCommitsWithItsAuditRecords(t *testing.T) {
	r := auditRig(t)
	session := r.login(clientID(9), RootUser).Session
	var parts loggedBundle
	for i := range schema.BundleMax { // The second repeats the first, and the responses to all do not fit.
		parts = append(parts, schema.Part{Operation: schema.OperationCreateStream, Body: createStreamBody(fmt.Sprintf("%099d", max(i, 1)))})
	}
	logged := Request{Operation: schema.OperationBundle, Body: parts.encode(), Audit: slices.Repeat([]AuditRecord{{User: "root"}}, len(parts))}.WithAudit()
	for range 2 {
		out := r.apply(Input{Operation: logged.Operation, Client: clientID(9), Session: session, Request: 1, Body: logged.Body})
		_, payload, _ := schema.SplitResult(out.Body)
		ran, _ := schema.DecodeBundle(payload)
		r.reopen()
		if got := auditCounts(r.m.View()); len(ran) == len(parts) || got["root changes"] != len(ran)-1 || got["root refusals"] != 1 {
			t.Fatalf("%d parts have run, one was refused, and the records are %v", len(ran), got)
		}
	}
}

func TestAuditFloodDisplacesOnlyItsOwnRecords(t *testing.T) {
	r := auditRig(t)
	began := r.now()
	r.floodAudit(1, AuditChange, 300)
	r.floodAudit(2, AuditChange, 3)
	early := r.m.View()
	encoded := early.EncodeState()
	for kind := range AuditRefusal + 1 {
		r.floodAudit(2, kind, 1100)
	}
	r.reopen()
	if got, want := fmt.Sprint(auditCounts(r.m.View())), "map[1 changes:300 2 changes:320 2 refusals:64 2 seeks:128]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if since, gaps := r.m.View().AuditCoverage(); since != began || len(gaps) != 3 || gaps[2] != (AuditGap{"2", AuditRefusal, r.now() - 65_000 + 1}) {
		t.Errorf("from %d to %d: complete since %d with the gaps %v", began, r.now(), since, gaps)
	}
	if !bytes.Equal(early.EncodeState(), encoded) {
		t.Error("later records have changed a view")
	}
}

func TestFullAuditTable(t *testing.T) {
	run := func(restarts bool) []byte {
		r := auditRig(t)
		for user := range uint32(30) {
			if r.floodAudit(user, AuditChange, 50); restarts && user%10 == 9 {
				r.reopen()
			}
		}
		if r.floodAudit(99, AuditChange, 400); auditCounts(r.m.View())["99 changes"] != 64 {
			t.Errorf("among recent records, a flood takes more or less than 64 KiB: %v", auditCounts(r.m.View()))
		}
		r.op += auditProtection / 1000
		r.floodAudit(99, AuditChange, 400)
		got := auditCounts(r.m.View())
		if got["99 changes"] != 320 || got["0 changes"] != 0 || got["29 changes"] != 50 || r.m.s.audit.trails.Bytes > auditBytesMax {
			t.Errorf("a month later the table has %d bytes: %v", r.m.s.audit.trails.Bytes, got)
		}
		if since, gaps := r.m.View().AuditCoverage(); since < startTime+750_000 || len(gaps) != 1 {
			t.Errorf("complete since %d with the gaps %v, want a time after the first 750 records, and one gap", since, gaps)
		}
		return r.m.View().EncodeState()
	}
	if !bytes.Equal(run(false), run(true)) {
		t.Error("a replica that has loaded snapshots differs")
	}
}

func TestBusyUsersEraseNoQuietOne(t *testing.T) {
	r := newRig(t)
	r.raiseToLevel5()
	for range 2 {
		r.floodAudit(0, AuditChange, 5)
		for user := range uint32(6) {
			r.floodAudit(1+user, AuditChange, 400)
		}
	}
	if quiet := r.m.s.audit.take(AuditOwner{}); len(quiet.records) != 10 {
		t.Errorf("%d of 10 records are left", len(quiet.records))
	}
}
