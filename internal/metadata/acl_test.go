package metadata

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"galgo"
)

func TestSearchOfACLsAgreesWithAScan(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	name := func() (s string) {
		for range 1 + rng.IntN(5) {
			s += string("ab*"[rng.IntN(3)])
		}
		return s
	}
	for range 2000 {
		var list aclList
		for range rng.IntN(20) {
			list = append(list, ACL{ACLOnTopic + ACLResource(rng.IntN(2)), rng.IntN(3) > 0, name(), ACLRead + ACLOperation(rng.IntN(9)), false, ""})
		}
		slices.SortFunc(list, CompareACLs)
		for range 20 {
			var want aclOperations
			resource, asked := ACLOnTopic+ACLResource(rng.IntN(2)), name()
			for _, a := range list {
				if a.Resource == resource && a.Matches(asked) {
					want |= a.Operation.implied()
				}
			}
			var got aclOperations
			if list.each(resource, asked, func(a ACL) { got |= a.operations() }); got != want {
				t.Fatalf("%v %q in %v: %b, want %b", resource, asked, list, got, want)
			}
		}
	}
}

func TestPrincipalsInASnapshot(t *testing.T) {
	s := newState()
	read, write := ACL{ACLOnTopic, true, "a.", ACLRead, false, ""}, ACL{ACLOnTopic, false, "b", ACLWrite, false, ""}
	for _, c := range []PrincipalChange{
		{Name: "ann", Add: []ACL{read, write, read}}, {Name: "*", SetRate: [2]bool{Consume: true}, Rates: Rates{9, 7}},
		{Name: "bob", Add: []ACL{read}}, {Name: "bob", Remove: []ACL{write, read}},
	} {
		c, err := decodePrincipalChange(c.Append(nil))
		if code := s.principals.apply(&c); err != nil || code != galgo.CodeOK {
			t.Fatal(err, code)
		}
	}
	zero := string(make([]byte, 8))
	want := "\x01\x07\x02\x00\x00\x00" + "\x01*" + zero + "\x07" + zero[1:] + zero[4:] + zero +
		"\x03ann" + zero + zero + "\x02\x00\x00\x00" + "\x02\x00\x01b\x04" + "\x02\x01\x02a.\x03" + zero
	again, r := newState(), reader{b: s.encodeSections()}
	again.decodeSections(&r)
	if string(r.b) != want || r.end() != nil || !bytes.Equal(again.encodeSections(), r.b) || principalsSize(&again) != len(want) {
		t.Errorf("%q of size %d: %v", r.b, principalsSize(&again), r.err)
	}
}

func TestACLsOfAUserAreLimited(t *testing.T) {
	s, all := newState(), PrincipalChange{Name: "ann"}
	for i := range ACLsMax {
		all.Add = append(all.Add, ACL{ACLOnTopic, false, strconv.Itoa(i), ACLRead, false, ""})
	}
	more := PrincipalChange{Name: "ann", Add: []ACL{{ACLOnTopic, false, "more", ACLRead, false, ""}}}
	if s.principals.apply(&all) != galgo.CodeOK || s.principals.apply(&more) == galgo.CodeOK || s.principals.mostACLs() != ACLsMax {
		t.Errorf("the user has %d ACLs", s.principals.mostACLs())
	}
}

func FuzzPrincipalChange(f *testing.F) {
	f.Add(PrincipalChange{Name: AnyUser, Quotas: []Quota{{OneClientID, "c", RequestTime, 0.5}}}.Append(nil))
	f.Add(PrincipalChange{Name: "ann", Add: []ACL{{ACLOnCluster, false, ACLCluster, ACLAll, false, ""}}}.Append(nil))
	f.Add(hostDenial.Append(nil))
	f.Add(EnforceACLs(true).Append(nil))
	f.Fuzz(func(t *testing.T, body []byte) {
		if c, err := decodePrincipalChange(body); err == nil && !bytes.Equal(c.Append(nil), body) {
			t.Errorf("%+v encodes differently", c)
		}
	})
}

func TestARestoreOverwritesNoPrincipalAndRemovesItsOwn(t *testing.T) {
	s, read, write := newState(), []ACL{{ACLOnTopic, false, "t", ACLRead, false, ""}}, []ACL{{ACLOnTopic, false, "t", ACLWrite, false, ""}}
	s.users.put(&User{ID: 1, Name: "here"})
	s.principals.apply(&PrincipalChange{Name: "planned", Add: read})
	s.restore.last.Number = 1
	for _, c := range []PrincipalChange{{Name: "here", Add: read}, {Name: "planned", Add: append(write, hostDenial.Add...)}, {Name: "*", Add: read}, {Name: "*", Add: write}} {
		if err := (restorer{&s}).addRestoredPrincipal(&c); err != nil {
			t.Fatal(err)
		}
	}
	counts := func() (all []int) {
		for _, name := range []string{"here", "planned", "*"} {
			all = append(all, len(s.principals.Principal(name).ACLs))
		}
		return all
	}
	restored := counts()
	if (restorer{&s}).removeRestored(); !slices.Equal(restored, []int{0, 2, 2}) || !slices.Equal(counts(), []int{0, 1, 0}) {
		t.Errorf("%v ACLs after the restore, and %v after its removal", restored, counts())
	}
}

func TestReservationsFollowTheACLs(t *testing.T) {
	s, group := newState(), []ACL{{ACLOnGroup, true, "pay", ACLRead, false, ""}}
	s.principals.apply(&PrincipalChange{Name: "ann", Add: group})
	s.principals.apply(&PrincipalChange{Name: "bob", Add: group})
	s.principals.rename("ann", "anna")
	s.principals.remove("bob")
	loaded, r := newState(), reader{b: s.encodeSections()}
	loaded.decodeSections(&r)
	earlier := s.principals.copied()
	s.principals.apply(&PrincipalChange{Name: "anna", Remove: group})
	got := []bool{
		loaded.principals.isReserved(ACLOnGroup, "payments"), earlier.isReserved(ACLOnGroup, "pay"),
		earlier.isReserved(ACLOnTransactionalID, "pay"), earlier.isReserved(ACLOnGroup, "pa"), s.principals.isReserved(ACLOnGroup, "pay"),
	}
	if want := []bool{true, true, false, false, false}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
