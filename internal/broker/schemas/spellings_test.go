package schemas

import (
	"fmt"
	"log/slog"
	"testing"

	"galgo/internal/broker/limits"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/subjects"
)

// spacedRecord is not in the stored form, and normalizing changes the order of its properties.
const spacedRecord = `{ "name": "R", "type": "record", "z": 1, "a": 2, "fields": [ { "name": "id", "type": "long" } ] }`

func proposalOf(text string, normalize bool) Proposal {
	return Proposal{Name: ordersValue, Definition: subjects.Definition{Type: subjects.Avro, Text: text}, Normalize: normalize}
}

func TestAKnownSpellingIsNotParsedAgain(t *testing.T) {
	c, s := newTestConn(t), New(limits.New(slog.New(slog.DiscardHandler), nil))
	caller := func(of *testConn) *Caller { return s.For(t.Context(), of, of.user.Actor()) }
	wantVersion := func(want uint32, e Entry, err error) {
		t.Helper()
		if err != nil || e.Number != want {
			t.Fatalf("got %+v, %v; want version %d", e.Version, err, want)
		}
	}
	for version, normalize := range []bool{false, true} {
		p := proposalOf(spacedRecord, normalize)
		c.want(0, errorOf(caller(c).Register(p)))
		clear(s.parsed)
		registered, err := caller(c).Register(p)
		wantVersion(uint32(version+1), registered, err)
		found, err := caller(c).Lookup(p, subjects.OnlyLive)
		wantVersion(uint32(version+1), found, err)
		if len(s.parsed) > 0 {
			t.Errorf("the schema of version %d was parsed again", version+1)
		}
	}

	p := proposalOf(spacedRecord, false)
	stranger := c.as("ann", policy.ACL{Resource: policy.ACLOnTopic, Name: "s.other", Operation: policy.ACLWrite})
	c.want(subjects.Forbidden, errorOf(caller(stranger).Lookup(p, subjects.OnlyLive)))
	c.want(subjects.Forbidden, errorOf(caller(stranger).Register(p)))

	c.want(0, errorOf(caller(c).Delete(ordersValue, 1, false)))
	c.want(subjects.SchemaNotFound, errorOf(caller(c).Lookup(p, subjects.OnlyLive)))
	c.want(0, errorOf(caller(c).Configure(ordersValue, false, func(s *subjects.Settings) { s.Normalize = subjects.On })))
	found, err := caller(c).Lookup(p, subjects.OnlyLive)
	wantVersion(2, found, err)
}

func TestSpellingsAreBounded(t *testing.T) {
	var s spellings
	for i := range spellingsMax + 10 {
		s.remember(spelling{sum: subjects.Hash{byte(i), byte(i >> 8)}}, subjects.Hash{})
	}
	if len(s.sums) != spellingsMax {
		t.Errorf("it remembers %d", len(s.sums))
	}
}

func BenchmarkLookup(b *testing.B) {
	for _, count := range []int{100, 1000} {
		c, s := newTestConn(b), New(limits.New(slog.New(slog.DiscardHandler), nil))
		all := make([]Proposal, count)
		for i := range all {
			all[i] = proposalOf(fmt.Sprintf(`{ "name": "R%d", "type": "record", "fields": [ { "name": "id", "type": "long" } ] }`, i), false)
			all[i].Name.Subject = fmt.Sprint("subject-", i)
			c.want(0, errorOf(s.For(b.Context(), c, c.user.Actor()).Register(all[i])))
		}
		b.Run(fmt.Sprint(count, " subjects"), func(b *testing.B) {
			for i := 0; b.Loop(); i++ {
				c.want(0, errorOf(s.For(b.Context(), c, c.user.Actor()).Lookup(all[i%count], subjects.OnlyLive)))
			}
		})
	}
}
