package partition

import (
	"testing"

	"galgo"
)

func sessionless(n byte) galgo.ClientID { return NewProducer(SessionlessProducer, []byte{n}).ID }

func TestProducerKinds(t *testing.T) {
	for id, kind := range map[string]ProducerKind{
		"guest\x000123456789": SessionlessProducer, "kafka\x00\x00\x0001234567": SequencedProducer,
		"guest 0123456789": SessionProducer, "kafka\x00\x00 01234567": SessionProducer,
	} {
		want := Producer{kind, galgo.ClientID([]byte(id))}
		if made := NewProducer(kind, want.ID[len(id)-kind.UniqueSize():]); made != want || ProducerOf(want.ID) != want {
			t.Errorf("%q: made %v, parsed %v, want %v", id, made, ProducerOf(want.ID), want)
		}
	}
}

// Sessionless producers get at most a quarter of the table, in any order of arrival, and also after a load.
func TestSessionlessProducersHaveAQuarterOfTheTable(t *testing.T) {
	table := newProducers(8, 4)
	op := uint64(0)
	send := func(id galgo.ClientID) { op++; table.record(op, id, 1, op) }
	for n := range byte(20) {
		send(sessionless(n))
	}
	for n := range byte(6) {
		send(galgo.ClientID{1, n})
	}
	for n := range byte(20) {
		send(sessionless(100 + n))
	}
	for name, got := range map[string]*producers{"live": &table, "loaded": func() *producers {
		again := newProducers(8, 4)
		again.load(table.export())
		return &again
	}()} {
		if got.entries.len() != 8 || got.sessionless != 2 {
			t.Errorf("%s: %d entries, %d of them guests; want 8 and 2", name, got.entries.len(), got.sessionless)
		}
		for n := range byte(6) {
			if v, _ := got.verdictOn(galgo.ClientID{1, n}, 1); v != Duplicate {
				t.Errorf("%s: client %d is forgotten", name, n)
			}
		}
	}
	if v, _ := table.verdictOn(sessionless(119), 1); v != Duplicate {
		t.Error("the newest guest is forgotten")
	}
}

func (t *producers) verdictOn(client galgo.ClientID, number uint64) (Verdict, uint64) {
	return t.check(t.find(client), client, number)
}
