package audit

import (
	"testing"

	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

func TestOneUserCannotPushOutTheRecordsOfAllOthers(t *testing.T) {
	var l Log
	admin, guest := schema.Actor{User: 0}, schema.Actor{User: 1}
	for i := range 4 * recentMax {
		who := guest
		if i < recentMax {
			who = admin
		}
		l.recent.add(&metadata.AuditRecord{AuditOwner: metadata.AuditOwner{Actor: who}, Number: uint32(i + 1)})
	}
	all, _ := l.Recent()
	if len(all) != recentMax {
		t.Fatalf("%d records are kept, want %d", len(all), recentMax)
	}
	for i, e := range all {
		want := uint32(recentMax/2 + i + 1) // the newest half of each user
		if i >= recentMax/2 {
			want = uint32(3*recentMax + i + 1)
		}
		if e.Number != want {
			t.Fatalf("place %d has record %d of user %d, want record %d", i, e.Number, e.Actor.User, want)
		}
	}
}
