package metadata

import (
	"bytes"
	"slices"
	"testing"

	"galgo"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/stored"
)

func TestPrincipalsInASnapshot(t *testing.T) {
	s := newState()
	read, write := policy.ACL{Resource: policy.ACLOnTopic, Prefixed: true, Name: "a.", Operation: policy.ACLRead}, policy.ACL{Resource: policy.ACLOnTopic, Name: "b", Operation: policy.ACLWrite}
	for _, c := range []policy.PrincipalChange{
		{Name: "ann", Add: []policy.ACL{read, write, read}}, {Name: "*", SetRate: [2]bool{policy.Consume: true}, Rates: policy.Rates{9, 7}},
		{Name: "bob", Add: []policy.ACL{read}}, {Name: "bob", Remove: []policy.ACL{write, read}},
	} {
		c, err := policy.DecodePrincipalChange(c.Append(nil))
		if code := s.principals.Apply(&c); err != nil || code != galgo.CodeOK {
			t.Fatal(err, code)
		}
	}
	zero := string(make([]byte, 8))
	want := "\x01\x07\x02\x00\x00\x00" + "\x01*" + zero + "\x07" + zero[1:] + zero[4:] + zero +
		"\x03ann" + zero + zero + "\x02\x00\x00\x00" + "\x02\x00\x01b\x04" + "\x02\x01\x02a.\x03" + zero
	again, r := newState(), stored.NewReader("section", s.encodeSections())
	again.decodeSections(r)
	if string(s.encodeSections()) != want || r.End() != nil || !bytes.Equal(again.encodeSections(), s.encodeSections()) || again.principals.Size(again.level) != len(want) {
		t.Errorf("%q of size %d: %v", s.encodeSections(), again.principals.Size(again.level), r.Err())
	}
}

func FuzzPrincipalChange(f *testing.F) {
	f.Add(policy.PrincipalChange{Name: policy.AnyUser, Quotas: []policy.Quota{{Scope: policy.OneClientID, ClientID: "c", Kind: policy.RequestTime, Value: 0.5}}}.Append(nil))
	f.Add(policy.PrincipalChange{Name: "ann", Add: []policy.ACL{{Resource: policy.ACLOnCluster, Name: policy.ACLCluster, Operation: policy.ACLAll}}}.Append(nil))
	f.Add(hostDenial.Append(nil))
	f.Add(policy.EnforceACLs(true).Append(nil))
	f.Fuzz(func(t *testing.T, body []byte) {
		if c, err := policy.DecodePrincipalChange(body); err == nil && !bytes.Equal(c.Append(nil), body) {
			t.Errorf("%+v encodes differently", c)
		}
	})
}

func TestARestoreOverwritesNoPrincipalAndRemovesItsOwn(t *testing.T) {
	s, read, write := newState(), []policy.ACL{{Resource: policy.ACLOnTopic, Name: "t", Operation: policy.ACLRead}}, []policy.ACL{{Resource: policy.ACLOnTopic, Name: "t", Operation: policy.ACLWrite}}
	s.users.put(&User{ID: 1, Name: "here"})
	s.principals.Apply(&policy.PrincipalChange{Name: "planned", Add: read})
	s.restore.last.Number = 1
	for _, c := range []policy.PrincipalChange{{Name: "here", Add: read}, {Name: "planned", Add: append(write, hostDenial.Add...)}, {Name: "*", Add: read}, {Name: "*", Add: write}} {
		if err := s.addRestoredPrincipal(&c); err != nil {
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
	if s.removeRestored(); !slices.Equal(restored, []int{0, 2, 2}) || !slices.Equal(counts(), []int{0, 1, 0}) {
		t.Errorf("%v ACLs after the restore, and %v after its removal", restored, counts())
	}
}

func TestReservationsFollowTheACLs(t *testing.T) {
	s, group := newState(), []policy.ACL{{Resource: policy.ACLOnGroup, Prefixed: true, Name: "pay", Operation: policy.ACLRead}}
	s.principals.Apply(&policy.PrincipalChange{Name: "ann", Add: group})
	s.principals.Apply(&policy.PrincipalChange{Name: "bob", Add: group})
	s.principals.Rename("ann", "anna")
	s.principals.Remove("bob")
	loaded, r := newState(), stored.NewReader("section", s.encodeSections())
	loaded.decodeSections(r)
	earlier := s.principals.Clone()
	s.principals.Apply(&policy.PrincipalChange{Name: "anna", Remove: group})
	got := []bool{
		loaded.principals.IsReserved(policy.ACLOnGroup, "payments"), earlier.IsReserved(policy.ACLOnGroup, "pay"),
		earlier.IsReserved(policy.ACLOnTransactionalID, "pay"), earlier.IsReserved(policy.ACLOnGroup, "pa"), s.principals.IsReserved(policy.ACLOnGroup, "pay"),
	}
	if want := []bool{true, true, false, false, false}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
