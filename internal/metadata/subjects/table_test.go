package subjects

import (
	"bytes"
	"crypto/md5"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/stored"
)

type rig struct {
	rapid.TB
	Table
	op    uint64
	owner Owner
}

func newRig(t rapid.TB) *rig { return &rig{TB: t, Table: New(), owner: 7} }

// registration is what a proposer makes of the present state.
func (r *rig) registration(subject, text string, references ...Reference) *Registration {
	n, d := ParseName(subject), Definition{Avro, text, references}
	return &Registration{Name: n, Seen: r.op, Checked: r.Settings(n), Sum: md5.Sum(AppendDefinition(nil, &d)), Definition: d}
}

func (r *rig) imported(subject, text string, id, version uint32) *Registration {
	c := r.registration(subject, text)
	c.ID, c.Version = id, version
	return c
}

func (r *rig) deletion(subject string, version uint32, permanent bool) *Deletion {
	return &Deletion{ParseName(subject), r.op, version, permanent}
}

func (r *rig) configuration(name string, to Settings) *Configuration {
	return &Configuration{ParseName(name), r.OwnSettings(ParseName(name)), to, true}
}

func (r *rig) try(c Change) (*Version, error) {
	decoded, err := DecodeChange(c.Append(nil))
	if err != nil {
		r.Fatal(err)
	}
	r.op++
	return r.Apply(decoded, Stamp{r.op, 1000 * r.op, r.owner, 0})
}

func (r *rig) want(code Code, c Change) *Version {
	r.Helper()
	v, err := r.try(c)
	if CodeOf(err) != code {
		r.Fatalf("%.200v: %d %v, want the code %d", c, CodeOf(err), err, code)
	}
	return v
}

func (r *rig) wantVersion(id, number uint32, c *Registration) {
	r.Helper()
	if v := r.want(0, c); v.ID != id || v.Number != number {
		r.Fatalf("%q in %v has id %d and version %d, want %d and %d", c.Text, c.Name, v.ID, v.Number, id, number)
	}
}

func (r *rig) purge(subject string) {
	r.Helper()
	r.want(0, r.deletion(subject, 0, false))
	r.want(0, r.deletion(subject, 0, true))
}

// reload replaces the table by its snapshot.
func (r *rig) reload() {
	r.Helper()
	b, loaded := r.AppendSection(nil), New()
	in := stored.NewReader("section", b)
	if loaded.DecodeSection(in); in.End() != nil || !bytes.Equal(loaded.AppendSection(nil), b) || r.changedOp > 0 && r.Size() != 1+len(b) {
		r.Fatalf("a snapshot of %d bytes with the size %d does not come back: %v", len(b), r.Size(), in.Err())
	}
	derived := func(t *Table) string {
		return fmt.Sprint(cow.Len(t.byHash), cow.Len(t.holders), cow.Len(t.referrers), t.accounts.total, slices.Collect(cow.From(t.accounts.byOwner, 0)))
	}
	if derived(&loaded) != derived(&r.Table) {
		r.Fatalf("indexes and accounts are %s, and after a snapshot %s", derived(&r.Table), derived(&loaded))
	}
	r.Table = loaded
}

func TestAnIDApartLeavesTheUsualOnesToImports(t *testing.T) {
	r := newRig(t)
	r.op = 1 << 40 // for a time after the first hour
	r.wantVersion(1, 1, r.registration("a", "x"))
	known, apart := r.registration("b", "x"), r.registration("b", "y")
	if known.GetsUsualID(&r.View) || !apart.GetsUsualID(&r.View) {
		t.Fatal("only a new schema gets a usual id")
	}
	apart.Apart, apart.Supersedes = true, true
	id := r.want(0, apart).ID
	if id <= usualIDsMax || r.registration("c", "z").GetsUsualID(&r.View) {
		t.Fatalf("the id is %d, want it and all later ones above %d", id, usualIDsMax)
	}
	r.reload()
	r.wantVersion(id+1, 1, r.registration("c", "z"))
	r.want(0, r.configuration("d", Settings{Mode: Import}))
	r.wantVersion(2, 1, r.imported("d", "w", 2, 1))
}

func TestIDsAreSharedInAContextAndNeverGivenAgain(t *testing.T) {
	r := newRig(t)
	r.wantVersion(1, 1, r.registration("a", "x"))
	r.wantVersion(2, 2, r.registration("a", "y"))
	r.wantVersion(1, 1, r.registration("a", "x"))
	r.wantVersion(2, 1, r.registration("b", "y"))
	r.wantVersion(1, 1, r.registration(":.other:a", "y"))
	r.want(0, r.deletion("a", 1, false))
	r.wantVersion(1, 3, r.registration("a", "x"))
	r.purge("a")
	if r.Schema("", 1) != nil || r.Schema("", 2) == nil {
		t.Fatal("a schema must go exactly with its last version")
	}
	r.purge("b")
	r.reload()
	r.wantVersion(3, 1, r.registration("a", "x"))
}

func superseding(c *Registration) *Registration {
	c.Supersedes = true
	return c
}

func TestARegistrationSupersedesOnlyDeletedVersionsThatNothingNeeds(t *testing.T) {
	r := newRig(t)
	for _, c := range []*Registration{r.registration("ab", "x"), r.registration("b", "z")} {
		r.want(0, c)
	}
	r.want(0, r.registration("a", "x"))
	r.want(0, r.registration("a", "y"))
	r.want(0, r.registration("c", "w", Reference{"Z", "b", 1}))
	for _, subject := range []string{"a", "ab", "c", "b"} {
		r.want(0, r.deletion(subject, 0, false))
	}
	r.wantVersion(1, 3, r.registration("a", "x")) // as the logs of level 5 have it
	r.want(VersionSoftDeleted, r.deletion("a", 1, false))
	r.want(0, r.deletion("a", 3, false))
	r.wantVersion(1, 4, superseding(r.registration("a", "x")))
	r.wantVersion(2, 2, superseding(r.registration("b", "z")))
	r.reload()
	for subject, want := range map[string][]uint32{"a": {2, 4}, "ab": {1}, "b": {1, 2}} {
		var got []uint32
		for v := range r.Versions(ParseName(subject), 0, WithDeleted) {
			got = append(got, v.Number)
		}
		if !slices.Equal(got, want) {
			t.Errorf("subject %q has the versions %v, want %v", subject, got, want)
		}
	}
}

func TestDeletionTakesTwoStepsAndRespectsReferences(t *testing.T) {
	r := newRig(t)
	r.want(SubjectNotFound, r.deletion("a", 0, false))
	r.want(0, r.configuration("a", Settings{Compatibility: Full}))
	r.want(0, r.registration("a", "x"))
	r.want(0, r.registration(":.c:b", "y", Reference{"X", ":.:a", 1}))
	r.want(VersionNotFound, r.deletion("a", 2, false))
	r.want(SubjectNotSoftDeleted, r.deletion("a", 0, true))
	r.want(VersionNotSoftDeleted, r.deletion("a", 1, true))
	r.want(Referenced, r.deletion("a", 1, false))
	r.want(0, r.deletion(":.c:b", 0, false))
	r.want(0, r.deletion("a", 1, false))
	r.want(VersionSoftDeleted, r.deletion("a", 1, false))
	r.want(SubjectSoftDeleted, r.deletion("a", 0, false))
	r.want(InvalidSchema, r.registration("c", "z", Reference{"X", "a", 1}))
	r.want(Referenced, r.deletion("a", 0, true))
	r.want(0, r.deletion(":.c:b", 1, true))
	r.want(0, r.deletion("a", 0, true))
	if got := r.OwnSettings(ParseName("a")); got != (Settings{}) {
		t.Errorf("the settings %v outlive their subject", got)
	}
}

func TestAChangeIsRefusedIfWhatItHasSeenHasChanged(t *testing.T) {
	register := func(r *rig) Change { return r.registration("a", "new", Reference{"B", "b", 1}) }
	for name, c := range map[string]struct {
		prepare   func(*rig) Change
		meanwhile func(*rig)
		want      Code
	}{
		"another version":  {register, func(r *rig) { r.want(0, r.registration("a", "other")) }, TemporarilyUnavailable},
		"a deletion":       {register, func(r *rig) { r.want(0, r.deletion("a", 1, false)) }, TemporarilyUnavailable},
		"a stricter rule":  {register, func(r *rig) { r.want(0, r.configuration("", Settings{Compatibility: Full})) }, TemporarilyUnavailable},
		"a lost reference": {register, func(r *rig) { r.purge("b") }, TemporarilyUnavailable},
		"a new reference":  {register, func(r *rig) { r.purge("b"); r.want(0, r.registration("b", "other")) }, TemporarilyUnavailable},
		"the same schema":  {register, func(r *rig) { r.want(0, register(r)) }, 0},
		"another subject":  {register, func(r *rig) { r.want(0, r.registration("b", "other")) }, 0},
		"a version before a deletion": {
			func(r *rig) Change { return r.deletion("a", 0, false) }, func(r *rig) { r.want(0, register(r)) }, TemporarilyUnavailable},
		"other settings": {
			func(r *rig) Change { return r.configuration("a", Settings{Normalize: On}) },
			func(r *rig) { r.want(0, r.configuration("a", Settings{Compatibility: None})) }, TemporarilyUnavailable},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			r.want(0, r.registration("a", "x"))
			r.want(0, r.registration("b", "y"))
			change := c.prepare(r)
			c.meanwhile(r)
			r.reload()
			r.want(c.want, change)
		})
	}
}

func TestModes(t *testing.T) {
	r := newRig(t)
	r.want(NotPermitted, r.imported("a", "x", 5, 0))
	r.want(InvalidSchema, r.imported("a", "x", 0, 2))
	r.want(0, r.registration("a", "x"))
	r.want(NotPermitted, &Configuration{To: Settings{Mode: Import}})
	r.want(0, r.configuration("", Settings{Mode: Import}))
	r.want(NotPermitted, r.registration("a", "y"))
	r.want(NotPermitted, r.imported("b", "y", 1, 0))
	r.want(NotPermitted, r.imported("a", "y", 9, 1))
	r.want(NotPermitted, r.imported("a", "y", NumberMax+1, 0))
	r.wantVersion(9, 4, r.imported("a", "y", 9, 4))
	r.wantVersion(5, 2, r.imported("a", "y", 5, 2))
	r.wantVersion(5, 2, r.imported("a", "y", 5, 0))
	r.want(0, r.configuration("", Settings{Mode: ReadOnly}))
	r.wantVersion(1, 1, r.registration("a", "x"))
	r.want(NotPermitted, r.registration("a", "z"))
	r.want(NotPermitted, r.deletion("a", 0, false))
	r.want(NotPermitted, r.configuration("a", Settings{Compatibility: None}))
	r.want(0, r.configuration("a", Settings{Mode: ReadWrite}))
	r.wantVersion(10, 5, r.registration("a", "z"))
	r.want(0, r.configuration(Global.String(), Settings{Mode: ReadOnlyOverride}))
	r.want(NotPermitted, r.registration("a", "w"))
}

func TestAnIDMeansTheSchemaOfItsReadersSubject(t *testing.T) {
	r := newRig(t)
	r.want(0, r.registration("a", "x"))
	r.want(0, r.registration(":.c:b", "y"))
	for reader, want := range map[string]string{"": "x", "a": "x", "b": "y", "none": "x", ":.c:": "y", ":.c:a": "y"} {
		if got := r.Resolve(1, ParseName(reader)).Text; got != want {
			t.Errorf("for %q the id 1 is %q, want %q", reader, got, want)
		}
	}
	r.wantVersion(2, 1, r.registration("b", "x"))
}

func TestReservedIDsAreOnlyImported(t *testing.T) {
	r, reservation := newRig(t), &Reservation{Name{Context: "c"}, 9}
	if got := hex.EncodeToString(reservation.Append(nil)); got != "010404003a2e633a09000000" {
		t.Errorf("a reservation is encoded as %s", got)
	}
	r.want(0, reservation)
	r.want(0, &Reservation{Name{Context: "c"}, 2})
	r.want(NotPermitted, &Reservation{ParseName("a"), 9})
	r.want(NotPermitted, &Reservation{LastID: NumberMax + 1})
	r.reload()
	r.wantVersion(10, 1, r.registration(":.c:a", "x"))
	r.want(0, r.configuration(":.c:", Settings{Mode: Import}))
	r.wantVersion(9, 2, r.imported(":.c:a", "y", 9, 0))
}

func TestOneUserLeavesRoomForOthers(t *testing.T) {
	r := newRig(t)
	r.accounts.charge(r.owner, BytesMax/2-2000, 1)
	r.want(0, r.registration("a", strings.Repeat("x", 1000)))
	large := r.registration("b", strings.Repeat("y", 1000))
	r.want(TooLarge, large)
	if used, limit := r.MostBytes(); limit != BytesMax/2 || used < limit-1000 {
		t.Errorf("the usage is %d of %d", used, limit)
	}
	r.purge("a")
	r.want(0, large)
	r.owner++
	r.want(0, r.registration("c", strings.Repeat("z", TextMax)))
}

func TestNames(t *testing.T) {
	for text, valid := range map[string]bool{
		"orders-value": true, "a/b.proto": true, ":.team.x:ü b": true, ":x": true, strings.Repeat("x", NameMax): true,
		"": false, ":.c:": false, "a\x00": false, "\xff": false, ":.a b:c": false, ":.:" + ":.c:a": false, "*": false, ":*:a": false,
		"__GLOBAL": false, ":.__GLOBAL:a": false, strings.Repeat("x", NameMax+1): false,
	} {
		if n := ParseName(text); (n.CheckSubject() == nil) != valid || valid && n.String() != text {
			t.Errorf("%.20q is read as %.20q: %v", text, n, n.CheckSubject())
		}
	}
}

// Changes are applied long after they were prepared, and some twice. The decoder of snapshots checks the other rules.
func TestRulesHoldUnderAnyChanges(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		r, given := newRig(t), map[string]*Schema{}
		subject, number := rapid.SampledFrom([]string{"a", "ab", ":.c:a"}), rapid.Uint32Range(0, 2)
		var prepared []Change
		for range 40 {
			name, text := subject.Draw(t, "subject"), rapid.SampledFrom([]string{"x", "y", "z"}).Draw(t, "text")
			prepared = append(prepared, rapid.SampledFrom([]Change{
				superseding(r.registration(name, text)),
				r.registration(name, text), r.registration(name, text, Reference{"R", subject.Draw(t, "target"), number.Draw(t, "its version")}),
				r.deletion(name, number.Draw(t, "version"), false), r.deletion(name, number.Draw(t, "version"), true),
				r.configuration(name, Settings{Compatibility: Compatibility(number.Draw(t, "compatibility"))}),
			}).Draw(t, "change"))
			r.owner = Owner(number.Draw(t, "owner"))
			clone, before := r.Clone(), r.AppendSection(nil)
			v, err := r.try(prepared[max(len(prepared)-1-rapid.SampledFrom([]int{0, 0, 0, 1, 5}).Draw(t, "delay"), 0)])
			if !bytes.Equal(clone.AppendSection(nil), before) || err != nil && !bytes.Equal(r.AppendSection(nil), before) {
				t.Fatalf("a change with the result %v has written to a clone, or despite its refusal", err)
			}
			if v != nil {
				s := r.SchemaOf(v)
				if old := given[s.key()]; old != nil && old.Sum != s.Sum {
					t.Fatalf("the id %d was given to %v and to %v", s.ID, old, s)
				}
				given[s.key()] = s
			}
			r.reload()
		}
	})
}

func goldenBytes(t testing.TB) (all [][]byte) {
	r := newRig(t)
	apply := func(c Change) { r.want(0, c); all = append(all, c.Append(nil)) }
	apply(r.registration("a", "x"))
	apply(r.configuration(":.c:", Settings{Full, Import, On, 0}))
	c := r.registration(":.c:b", "y", Reference{"X", ":.:a", 1})
	c.ID, c.Version, c.GUID = 9, 3, Hash{1, 2}
	apply(c)
	apply(r.deletion(":.c:b", 3, false))
	all = append(all, r.AppendSection(nil))

	r = newRig(t) // The rest needs level 6.
	apply(r.configuration("a", Settings{Normalize: On, ValidateNew: Off}))
	all = append(all, r.AppendSection(nil))
	apply(superseding(r.registration("a", "x")))
	return all
}

func TestGoldenBytes(t *testing.T) {
	want := []string{
		"01010100610000000000000000000000000201010000000041348a01829118e32848ff385285fdc9000000000000000000000000000000000101000000780000" +
			"0000",
		"010304003a2e633a00000004040201",
		"010105003a2e633a6202000000000000000300000004040209000000b85315d565c47d8b5c4035ff8683df270102000000000000000000000000000001010000" +
			"00790100000001005804003a2e3a6101000000",
		"010205003a2e633a6203000000000000000300000000",
		"04000000000000000000000002000000000001000000000000000000000007000000000000000100630900000000000000000000000700000000000000020000" +
			"00010000000000070000000000000041348a01829118e32848ff385285fdc941348a01829118e32848ff385285fdc90101000000780000000009000000010063" +
			"0700000000000000b85315d565c47d8b5c4035ff8683df27010200000000000000000000000000000101000000790100000001005804003a2e3a610100000002" +
			"000000010061010000000000000001000000010000000100000000e8030000000000000100000000000000070000000000000005003a2e633a62040000000000" +
			"000001000000030000000900000001b80b000000000000030000000000000007000000000000000100000004003a2e633a0404020700000000000000",
		"010301006100000000001201",
		"010000000000000000000000000000000000000000000000010000000100610000120700000000000000",
		"01050100610100000000000000000000000201120000000041348a01829118e32848ff385285fdc9000000000000000000000000000000000101000000780000" +
			"0000",
	}
	for i, b := range goldenBytes(t) {
		if got := hex.EncodeToString(b); got != want[i] {
			t.Errorf("encoding %d is %s", i, got)
		}
	}
}

func FuzzDecode(f *testing.F) {
	for _, b := range goldenBytes(f) {
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		if c, err := DecodeChange(b); err == nil {
			if !bytes.Equal(c.Append(nil), b) {
				t.Fatalf("%x encodes again as %x", b, c.Append(nil))
			}
			r := newRig(t)
			r.want(0, r.registration("a", "x"))
			r.try(c)
			r.reload()
		}
		table, in := New(), stored.NewReader("section", b)
		if table.DecodeSection(in); in.End() == nil && !bytes.Equal(table.AppendSection(nil), b) {
			t.Fatalf("%x encodes again as %x", b, table.AppendSection(nil))
		}
	})
}
