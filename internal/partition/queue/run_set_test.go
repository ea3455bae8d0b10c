package queue

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"

	"galgo/internal/testutil/testenv"
)

// The model has the time of each offset, or 0.
func TestRunSetAgreesWithAnArray(t *testing.T) {
	rng, model := rand.New(rand.NewPCG(testenv.Seed(), 1)), make([]uint64, 6000)
	var set runSet
	mostPages := 0
	for i := range 40_000 {
		from := rng.Uint64N(uint64(len(model)))
		to := min(from+1+rng.Uint64N(4), uint64(len(model)))
		if i%2000 == 0 {
			to = min(from+1500, uint64(len(model)))
		}
		had := uint64(len(slices.DeleteFunc(slices.Clone(model[from:to]), func(time uint64) bool { return time == 0 })))
		if removed := set.remove(from, to); removed != had {
			t.Fatalf("step %d: removed %d of the offsets %d to %d, want %d", i, removed, from, to, had)
		}
		clear(model[from:to])
		if growing := i/10_000%2 == 0; growing || i%20 == 0 {
			time := 1 + rng.Uint64N(3)
			set.insert(Run{From: from, To: to, Time: time})
			copy(model[from:to], slices.Repeat([]uint64{time}, int(to-from)))
		}
		if mostPages = max(mostPages, len(set.pages)); i%97 != 0 {
			continue
		}
		var want []Run
		for offset, time := range model {
			if time > 0 {
				want = AppendRun(want, Run{From: uint64(offset), To: uint64(offset + 1), Time: time})
			}
		}
		if !slices.Equal(slices.Collect(set.within(0, End)), want) || !bytes.Equal(set.append(nil), appendRuns(nil, want)) || set.messages != Count(want) {
			t.Fatalf("step %d: the set differs from the model", i)
		}
		if len(set.pages) > 2+len(want)/(pageRunsMax/8) {
			t.Fatalf("step %d: %d pages for %d runs", i, len(set.pages), len(want))
		}
		if !slices.Equal(set.due(1), slices.DeleteFunc(want, func(r Run) bool { return r.Time > 1 })) {
			t.Fatalf("step %d: other runs are due", i)
		}
	}
	if mostPages <= 2*openPagesMax {
		t.Fatalf("with %d pages, hardly any was packed", mostPages)
	}
}

func TestRunsAreDueInTheOrderOfTheirOffsets(t *testing.T) {
	const runs = 10_000
	rng := rand.New(rand.NewPCG(testenv.Seed(), 2))
	var set runSet
	for offset, time := range rng.Perm(runs) {
		set.insert(Run{From: uint64(offset), To: uint64(offset + 1), Time: uint64(time)})
	}
	for now := uint64(0); now < runs-1; now += 1 + rng.Uint64N(100) {
		want := slices.DeleteFunc(slices.Collect(set.within(0, End)), func(r Run) bool { return r.Time > now })
		if got := set.due(now); !slices.Equal(got, want) {
			t.Fatalf("at %d, %s are due, want %s", now, text(got), text(want))
		}
		for _, r := range want {
			set.remove(r.From, r.To)
		}
		if set.earliest() != now+1 {
			t.Fatalf("after %d, the earliest time is %d", now, set.earliest())
		}
	}
}
