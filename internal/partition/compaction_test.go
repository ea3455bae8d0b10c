package partition

import (
	"testing"
)

func (r *rig) cleaned(c Cleaned) {
	r.time += 10
	r.mustApply(Entry{Operation: OpCleaned, Timestamp: r.time, Body: c.Append(nil)})
}

// The three sealed segments are 30, 20 and 10 µs old.
func TestDueCleaning(t *testing.T) {
	type pass struct{ segments, clean int }
	for name, c := range map[string]struct {
		rule Compaction
		done Cleaned // the last pass, 10 µs ago
		want *pass
	}{
		"all dirty":                   {Compaction{DirtyRatio: 1}, Cleaned{}, &pass{3, 0}},
		"above the ratio":             {Compaction{DirtyRatio: 0.3}, Cleaned{Below: 8}, &pass{3, 2}},
		"below the ratio":             {Compaction{DirtyRatio: 0.4}, Cleaned{Below: 8}, nil},
		"only the active one":         {Compaction{MaxLag: 1}, Cleaned{Below: 12}, nil},
		"joined by a pass that ended": {Compaction{}, Cleaned{Below: 6}, &pass{3, 1}},
		"at the maximum lag":          {Compaction{DirtyRatio: 1, MaxLag: 20}, Cleaned{Below: 4}, &pass{3, 1}},
		"below the maximum lag":       {Compaction{DirtyRatio: 1, MaxLag: 21}, Cleaned{Below: 4}, nil},
		"at the minimum lag":          {Compaction{MinLag: 20}, Cleaned{}, &pass{2, 0}},
		"below the minimum lag":       {Compaction{MinLag: 31}, Cleaned{}, nil},
		"young ones do not count":     {Compaction{DirtyRatio: 0.6, MinLag: 20}, Cleaned{Below: 4}, nil},
		"tombstones that expired":     {Compaction{DirtyRatio: 1, TombstoneRetention: 10}, Cleaned{Below: 8, Tombstones: true}, &pass{2, 2}},
		"tombstones that stay":        {Compaction{DirtyRatio: 1, TombstoneRetention: 11}, Cleaned{Below: 8, Tombstones: true}, nil},
	} {
		r := newRig(t, smallConfig(newDisk()))
		r.apply(Entry{Operation: OpRaise, Timestamp: r.time})
		for i := range uint64(3) {
			r.send(4, 8)
			r.sealEarly(4 * i)
			r.m.Observe(10 * i)
		}
		r.send(1, 8)
		r.cleaned(c.done)
		r.m.Observe(20)
		rule := Retention{Uptime: 30, Compaction: c.rule}
		if _, due := r.m.DueCleaning(rule); due {
			t.Errorf("%s: a pass is due without the policy", name)
		}
		rule.Compaction.Enabled = true
		work, due := r.m.DueCleaning(rule)
		if got := (pass{len(work.Segments), work.Clean}); due != (c.want != nil) || due && got != *c.want {
			t.Errorf("%s: due is %t with %+v, want %+v", name, due, got, c.want)
		}
	}
}

func TestTombstonesExpireByTheUptime(t *testing.T) {
	const retention, week = 1000, 7 * 24 * 60 * 60 * 1e6
	d := newDisk()
	r := rewriteRig(t, d)
	r.cleaned(Cleaned{Below: 8, Tombstones: true})
	check := func(when string, now, uptime, want uint64) {
		t.Helper()
		work, _ := r.m.DueCleaning(Retention{Now: now, Uptime: uptime, Compaction: Compaction{Enabled: true, TombstoneRetention: retention}})
		if work.TombstonesBelow != want {
			t.Errorf("%s, the tombstones below offset %d have expired, want %d", when, work.TombstonesBelow, want)
		}
	}
	check("before the mark is observed", r.time+week, week, 0)
	r.m.Observe(500)
	check("after a jump of the clock", r.time+week, 500+retention-1, 0)
	check("with a clock that was set back", 1, 500+retention, 8)

	r.must(r.save())
	r.must(r.reopen(d.Kill()))
	r.m.Observe(5)
	check("after a short restart", r.time+retention-1, 5, 0)
	check("after a long restart", r.time+retention, 5, 8)
	check("while the time is unknown", 0, 5, 0)
	check("after a restart with a clock that was set back", 1, 5+retention, 8)

	r.purge(1)
	r.fillSegments()
	check("after a purge", r.time+week, week, 0)
}

// With more passes than marks, tombstones expire late but never early.
func TestManyPassesKeepTombstonesForTheirRetention(t *testing.T) {
	const passes, retention = 1000, 200
	r := rewriteRig(t, newDisk())
	r.send(passes, 8)
	rule := Retention{Compaction: Compaction{TombstoneRetention: retention}}
	for rule.Uptime = 1; rule.Uptime <= passes; rule.Uptime++ { // The pass at each uptime reaches the same offset.
		expired, due := r.m.cleaned.expiredBelow(rule), max(rule.Uptime, retention)-retention
		if expired > due || expired+retention/4 < due || len(r.m.cleaned.marks) > marksMax {
			t.Fatalf("the tombstones below offset %d have expired, want %d or a few less; %d marks", expired, due, len(r.m.cleaned.marks))
		}
		r.cleaned(Cleaned{Below: rule.Uptime, TombstonesBelow: expired, Tombstones: true})
		r.m.Observe(rule.Uptime)
	}
}
