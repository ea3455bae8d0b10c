package metadata

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/stored"
)

func TestBytesOfQuotas(t *testing.T) {
	zero := string(make([]byte, 8))
	common := "\x01\x00\x00\x00" + "\x02\x01c\x02" + zero[2:] + "\xe0\x3f" + zero[4:]
	body := policy.PrincipalChange{Name: policy.AnyUser, Quotas: []policy.Quota{{Scope: policy.OneClientID, ClientID: "c", Kind: policy.RequestTime, Value: 0.5}}}.Append(nil)
	c, err := policy.DecodePrincipalChange(body)
	if string(body) != "\x02\x01\xff"+zero+zero+"\x00\x00\xff\xff\xff\xff"+common+zero[4:] || err != nil {
		t.Fatalf("%q: %v", body, err)
	}
	s := newState()
	s.principals.Apply(&c)
	want := "\x01\x07\x01\x00\x00\x00\x01\xff" + zero + zero + "\xff\xff\xff\xff" + common + zero
	again, r := newState(), stored.NewReader("section", s.encodeSections())
	again.decodeSections(r)
	if string(s.encodeSections()) != want || r.End() != nil || !bytes.Equal(again.encodeSections(), s.encodeSections()) || again.principals.Size(again.level) != len(want) || !again.principals.HasQuotas(policy.RequestTime) {
		t.Errorf("%q of size %d: %v", s.encodeSections(), again.principals.Size(again.level), r.Err())
	}
}

func TestTheMostSpecificQuotaApplies(t *testing.T) {
	r := newRig(t).raise()
	r.raiseToLevel5()
	root, _ := r.m.View().User(galgo.NumericID(RootUser))
	set := func(rank int, value float64) {
		c := policy.PrincipalChange{Name: []string{root.Name, policy.Wildcard, policy.AnyUser}[rank/3]}
		c.SetQuota([]policy.Quota{{Scope: policy.OneClientID, ClientID: "c", Kind: policy.Produce, Value: value}, {Scope: policy.EachClientID, ClientID: "", Kind: policy.Produce, Value: value}, {Scope: policy.AllClients, ClientID: "", Kind: policy.Produce, Value: value}}[rank%3])
		r.must(schema.OperationAlterPrincipal, c.Append(nil))
	}
	for rank := range 8 {
		set(rank, float64(rank+1))
	}
	var got []string
	for rank := range 8 {
		of := func(id string) float64 { return r.m.View().Quota(RootUser, id, policy.Produce).Value }
		got = append(got, fmt.Sprint(of("c"), of("other"), of("")))
		set(rank, 0)
	}
	if want := "1 2 3, 2 2 3, 3 3 3, 4 5 6, 5 5 6, 6 6 6, 7 8 0, 8 8 0"; strings.Join(got, ", ") != want || r.m.View().HasQuotas(policy.Produce) {
		t.Errorf("got %q, want %s and then no quotas", got, want)
	}
}
