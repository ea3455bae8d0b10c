package partition

import (
	"testing"

	"galgo"
)

func TestIdempotencyKeyOfAnotherProducer(t *testing.T) {
	table := newProducers(4, 4) // one sessionless producer; the others are retired
	table.retired = newRetiredProducers()
	table.record(1, sessionless(1), 1, 10) // below level 3
	table.record(2, sessionless(2), KeyedNumber(7), 20)
	table.record(3, sessionless(3), KeyedNumber(8), 30)
	loaded := newProducers(4, 4)
	loaded.load(table.export())
	loaded.retired = table.retired.export().load()
	for i, test := range []struct {
		client  galgo.ClientID
		number  uint64
		verdict Verdict
		base    uint64
	}{
		{sessionless(1), KeyedNumber(6), Duplicate, 10},
		{sessionless(2), 1, Duplicate, 20},
		{sessionless(2), KeyedNumber(7), Duplicate, 20},
		{sessionless(2), KeyedNumber(7) + 1, Fresh, 0},
		{sessionless(9), KeyedNumber(7), Reused, 0},
		{sessionless(9), KeyedNumber(8) + 1, Reused, 0},
		{sessionless(9), KeyedNumber(9), Fresh, 0},
		{sessionless(9), 1, Fresh, 0},
		{galgo.ClientID{9}, KeyedNumber(7), Fresh, 0},
	} {
		for _, table := range []*producers{&table, &loaded} {
			if verdict, base := table.verdictOn(test.client, test.number); verdict != test.verdict || base != test.base {
				t.Errorf("case %d: verdict %d at %d, want %d at %d", i, verdict, base, test.verdict, test.base)
			}
		}
	}
	table.retired.expire(retiredSessionlessKept)
	if verdict, _ := table.verdictOn(sessionless(9), KeyedNumber(7)); verdict != Fresh {
		t.Errorf("verdict %d for a key that is forgotten", verdict)
	}
}

// Two requests with one key are both stored if they are in flight together.
func TestIdempotencyKeyReturnsWithTheNextPart(t *testing.T) {
	table := newProducers(8, 4) // two sessionless producers
	table.record(1, sessionless(1), KeyedNumber(7), 10)
	table.record(2, sessionless(2), KeyedNumber(7), 20)
	table.record(3, sessionless(2), KeyedNumber(7)+1, 30)
	table.record(4, sessionless(3), KeyedNumber(8), 40) // It evicts the first, and with it the key.
	table.record(5, sessionless(2), KeyedNumber(7)+2, 50)
	verdict, _ := table.verdictOn(sessionless(9), KeyedNumber(7))
	if verdict != Reused {
		t.Errorf("verdict %d for the key of a producer in the table", verdict)
	}
}
