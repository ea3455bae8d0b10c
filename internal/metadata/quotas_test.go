package metadata

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/metadata/schema"
)

func TestBytesOfQuotas(t *testing.T) {
	zero := string(make([]byte, 8))
	common := "\x01\x00\x00\x00" + "\x02\x01c\x02" + zero[2:] + "\xe0\x3f" + zero[4:]
	body := PrincipalChange{Name: AnyUser, Quotas: []Quota{{OneClientID, "c", RequestTime, 0.5}}}.Append(nil)
	c, err := decodePrincipalChange(body)
	if string(body) != "\x02\x01\xff"+zero+zero+"\x00\x00\xff\xff\xff\xff"+common+zero[4:] || err != nil {
		t.Fatalf("%q: %v", body, err)
	}
	s := newState()
	s.principals.apply(&c)
	want := "\x01\x07\x01\x00\x00\x00\x01\xff" + zero + zero + "\xff\xff\xff\xff" + common + zero
	again, r := newState(), reader{b: s.encodeSections()}
	again.decodeSections(&r)
	if string(r.b) != want || r.end() != nil || !bytes.Equal(again.encodeSections(), r.b) || principalsSize(&again) != len(want) || !again.principals.HasQuotas(RequestTime) {
		t.Errorf("%q of size %d: %v", r.b, principalsSize(&again), r.err)
	}
}

func TestOnlyByteRatesOfUsersExistBelowLevel5(t *testing.T) {
	c := PrincipalChange{Name: "ann"}
	if c.SetQuota(Quota{Kind: Consume, Value: 1}); c.CheckLevel(schema.Level3) != nil {
		t.Error("a byte rate needs more than level 3")
	}
	c.SetQuota(Quota{Kind: RequestTime, Value: 55})
	if err := c.CheckLevel(schema.Level4); !strings.Contains(fmt.Sprint(err), "request_percentage=55 needs a cluster at level 5") {
		t.Error(err)
	}
}

func TestTheMostSpecificQuotaApplies(t *testing.T) {
	r := newRig(t).raise()
	r.raiseToLevel5()
	root, _ := r.m.View().User(galgo.NumericID(RootUser))
	set := func(rank int, value float64) {
		c := PrincipalChange{Name: []string{root.Name, Wildcard, AnyUser}[rank/3]}
		c.SetQuota([]Quota{{OneClientID, "c", Produce, value}, {EachClientID, "", Produce, value}, {AllClients, "", Produce, value}}[rank%3])
		r.must(schema.OperationAlterPrincipal, c.Append(nil))
	}
	for rank := range 8 {
		set(rank, float64(rank+1))
	}
	var got []string
	for rank := range 8 {
		of := func(id string) float64 { return r.m.View().Quota(RootUser, id, Produce).Value }
		got = append(got, fmt.Sprint(of("c"), of("other"), of("")))
		set(rank, 0)
	}
	if want := "1 2 3, 2 2 3, 3 3 3, 4 5 6, 5 5 6, 6 6 6, 7 8 0, 8 8 0"; strings.Join(got, ", ") != want || r.m.View().HasQuotas(Produce) {
		t.Errorf("got %q, want %s and then no quotas", got, want)
	}
}

func TestQuotasFollowARenameUpToTheirLimit(t *testing.T) {
	s, c := newState(), PrincipalChange{Name: "ann"}
	for i := range QuotasMax {
		c.SetQuota(Quota{OneClientID, fmt.Sprint(i), Produce, 1})
	}
	s.principals.apply(&c)
	s.principals.rename("ann", "anna")
	if code := s.principals.apply(&PrincipalChange{Name: "anna", Quotas: []Quota{{Kind: Mutations, Value: 1}}}); code != CodeTooManyQuotas || s.principals.mostQuotas() != QuotasMax {
		t.Errorf("got %v and %d quotas", code, s.principals.mostQuotas())
	}
}
