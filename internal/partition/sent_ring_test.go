package partition

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"

	"galgo"
	"galgo/internal/storage/segment"
)

// Few numbers and offsets make a ring meet equal batches in places where they do not belong.
func TestSharingNeverChangesARing(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	for round := range 300 {
		var r sentRing
		var want []sent
		limit, earlier := 1+rng.IntN(12), [][]sent{nil}
		for step := range 100 {
			s := sent{rng.Uint64N(uint64(1 + round)), rng.Uint64N(2)}
			switch {
			case rng.IntN(5) == 0:
				state := producerState{ring: earlier[max(len(earlier)-1-rng.IntN(2*limit), 0)]}
				r.share(state.append(nil)[producerStateSize:])
			case len(want) < limit:
				r.grow(s)
				want = append(want, s)
			default:
				dropped := r.rotate(s)
				if dropped != want[0] {
					t.Fatalf("round %d, step %d: %v leaves %v", round, step, dropped, want)
				}
				want = append(want[1:], s)
			}
			earlier = append(earlier, want)
			var each []sent
			for i := range r.len() {
				each = append(each, r.at(i))
			}
			if !slices.Equal(each, want) || !slices.Equal(r.appendTo(nil), want) {
				t.Fatalf("round %d, step %d: %v, or together %v; want %v", round, step, each, r.appendTo(nil), want)
			}
		}
	}
}

func TestProducersKeepOnlyWhatTheirCheckpointLacks(t *testing.T) {
	m, op := &Machine{producers: newProducers(10, defaultProducerRing)}, uint64(0)
	send := func(batches int) {
		for range batches {
			op++
			for client := range byte(3) {
				m.producers.record(op, galgo.ClientID{client}, op, 3*op+uint64(client))
			}
		}
	}
	state := func() *Checkpoint {
		return &Checkpoint{Manifest: segment.Manifest{Segments: make([]segment.Info, 2)}, consumers: make([]storedOffset, 3), producers: m.producers.export()}
	}
	var previous []byte
	for _, meanwhile := range []int{0, 3, defaultProducerRing, 1} {
		send(30)
		c := state()
		send(meanwhile)
		before, encoded := state().Append(nil), c.Append(nil)
		m.ShareCheckpoint(c, encoded)
		clear(previous)
		previous = encoded
		if !bytes.Equal(state().Append(nil), before) {
			t.Fatalf("op %d: the table has changed, or still uses the previous checkpoint", op)
		}
		for p := range m.producers.entries.fromOldest {
			verdict, base := m.producers.check(p, p.client, op-20)
			if len(p.ring.own) != meanwhile || verdict != Duplicate || base != 3*(op-20)+uint64(p.client[0]) {
				t.Errorf("op %d: a producer has %d batches of its own, want %d; a retry gets verdict %d and offset %d", op, len(p.ring.own), meanwhile, verdict, base)
			}
		}
	}
}
