package subjects

import (
	"fmt"
	"testing"
)

func (r *rig) wantRename(allowed bool, from, to string) {
	r.Helper()
	before := string(r.AppendSection(nil))
	r.op++
	copies, ok := r.CopiesFor(map[string]string{from: to})
	if got := ok && r.CopySubjects(copies, Stamp{Op: r.op, Owner: r.owner}); got != allowed || !got && string(r.AppendSection(nil)) != before {
		r.Fatalf("the rename of %s to %s is allowed: %t; want %t, and no change after a refusal", from, to, got, allowed)
	}
	r.reload()
}

func TestARenameCopiesTheSubjectsOfItsTopic(t *testing.T) {
	r := newRig(t)
	for _, subject := range []string{"a-value", "a-Order", ":.eu:a-key", "a-other-value"} {
		r.want(0, r.registration(subject, "x"))
	}
	r.want(0, r.configuration("a-value", Settings{Compatibility: Full}))
	r.wantRename(true, "a", "b")
	if n, _ := r.Counts(); n != 7 || r.Settings(ParseName("b-value")).Compatibility != Full {
		t.Errorf("there are %d subjects, and b-value has %v", n, r.Settings(ParseName("b-value")))
	}
	r.wantVersion(2, 2, r.registration("b-value", "y"))
	r.want(0, r.deletion("b-value", 1, false))
	r.wantRename(true, "b", "a")
	if s, _ := r.Subject(ParseName("a-value"), OnlyLive); s.Live != 1 || r.Encoding("a-value").ID != 2 {
		t.Errorf("after the way back the subject is %+v", s)
	}
}

func TestARenameNeverChangesTheMeaningOfRecords(t *testing.T) {
	r := newRig(t)
	for _, v := range [][2]string{
		{"a-key", "x"}, {"a-value", "x"}, {"other-value", "y"}, {"newer-value", "x"}, {"newer-value", "y"}, {"fit-value", "y"}, {"fit-value", "x"}, {":.eu:eu-value", "z"},
	} {
		r.want(0, r.registration(v[0], v[1]))
	}
	r.want(0, r.configuration("frozen-value", Settings{Mode: ReadOnly}))
	for _, to := range []string{"other", "newer", "frozen", "fit"} {
		r.wantRename(to == "fit", "a", to)
	}
	r.wantRename(false, "eu", "a") // There the id 1 means x.
}

func TestSettingsFollowARenameBack(t *testing.T) {
	for _, want := range []Settings{{Compatibility: Full}, {}} {
		r := newRig(t)
		r.want(0, r.registration("a-value", "x"))
		r.want(0, r.configuration("a-value", Settings{Compatibility: None}))
		r.wantRename(true, "a", "b")
		r.want(0, r.configuration("b-value", want))
		r.wantRename(true, "b", "a")
		if got := r.OwnSettings(ParseName("a-value")); got != want {
			t.Errorf("got %v, want %v", got, want)
		}
		want.Mode = ReadOnly
		r.want(0, r.configuration("b-value", want))
		r.wantRename(false, "a", "b")
	}
}

func TestTheWorkOfARenameIsBounded(t *testing.T) {
	r, renamed := newRig(t), map[string]string{}
	for i := range copiedPerOp + 1 { // A search of each context for each topic would not end.
		topic := fmt.Sprint("s.", i)
		renamed[topic] = "new" + topic
		r.raiseLastID(Context{Name: topic})
		r.putSettings(Configured{Name: Name{Subject: topic + "-value"}, Settings: Settings{Compatibility: Full}})
	}
	if _, ok := r.CopiesFor(renamed); ok {
		t.Error("names with only settings do not count")
	}
	delete(renamed, "s.0")
	if copies, ok := r.CopiesFor(renamed); !ok || len(copies) != copiedPerOp {
		t.Errorf("at the limit there are %d copies", len(copies))
	}
}

func TestARenameDoesNotConfigureAnotherSubject(t *testing.T) {
	r := newRig(t)
	r.want(0, r.registration("b-value", "x"))
	r.want(0, r.configuration("a-value", Settings{Compatibility: None}))
	r.wantRename(false, "a", "b")
}
