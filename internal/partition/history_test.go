package partition

import (
	"bytes"
	"encoding/hex"
	"math"
	"testing"

	"galgo"
)

// meet applies the OpHistory that is due, with a gap of the given size.
func (r *rig) meet(c Circumstances, gap uint64) {
	c.Gap = func(_, _ uint64) uint64 { return gap }
	r.apply(Entry{Operation: OpRaise, Timestamp: r.time})
	if h, due := r.m.Frontier().DueHistory(c); due {
		r.time = max(r.time, h.Time)
		r.apply(Entry{Operation: OpHistory, Timestamp: r.time, Body: h.Append(nil)})
		r.m.ResetFrontier()
	}
}

func TestOnlyAPossibleLossLeavesAGap(t *testing.T) {
	r := newRig(t, smallConfig(newDisk()))
	for _, step := range []struct {
		name string
		Circumstances
		gap uint64
	}{
		{"a synced topic", Circumstances{Cache: 1, Syncs: true}, 0},
		{"a power loss under it", Circumstances{Cache: 2, Syncs: true}, 0},
		{"it stops syncing", Circumstances{Cache: 2}, 0},
		{"a power loss", Circumstances{Cache: 3}, 100},
		{"a restart", Circumstances{Cache: 3}, 0},
		{"it syncs after a power loss", Circumstances{Cache: 4, Syncs: true}, 100},
		{"a recovery", Circumstances{Recoveries: 1, Syncs: true}, 100},
		{"a failover", Circumstances{Recoveries: 1, Syncs: true}, 0},
	} {
		end := r.m.NextOffset()
		before := step.GapDue(r.m)
		r.meet(step.Circumstances, 100)
		if after := step.GapDue(r.m); before != (step.gap > 0) || after != before {
			t.Errorf("%s: GapDue is %t before OpHistory and %t after it, with a gap of %d", step.name, before, after, step.gap)
		}
		if r.send(1, 8).Base != end+step.gap {
			t.Errorf("%s: the partition goes from offset %d to %d, want a gap of %d", step.name, end, r.m.NextOffset()-1, step.gap)
		}
	}
}

func TestPositionInAGapLeadsToTheFirstNewMessage(t *testing.T) {
	const gap = 3*math.MaxUint32 + 5
	d := newDisk()
	r := newRig(t, smallConfig(d))
	r.send(3, 8)
	r.meet(Circumstances{Recoveries: 1}, gap)
	r.must(r.save())
	r.must(r.reopen(d))
	r.send(2, 8)
	check := func() {
		t.Helper()
		for _, from := range []uint64{3, 4, 1 << 33, 3 + gap} {
			var p Plan
			var reply Reply
			r.m.Poll(PollRequest{Strategy: galgo.FromOffset(from), Count: 9}, &p)
			if err := p.Read(&reply); err != nil || reply.First != 3+gap || reply.Count != 2 {
				t.Fatalf("from offset %d: %d messages from %d, %v; want 2 from %d", from, reply.Count, reply.First, err, uint64(3+gap))
			}
		}
		if n := r.m.Stats().Snapshot().Messages; n != 5 {
			t.Fatalf("%d messages, want 5", n)
		}
	}
	check()
	// No op has the bytes of a gap, so the store itself must repair it in memory.
	r.m.Store().CorruptBatch(0, 70)
	if r.write(true) == nil {
		t.Fatal("a corrupt gap was written")
	}
	r.m.Store().CheckTail()
	r.must(r.save())
	r.must(r.reopen(d))
	check()
}

func TestGapDisplacesNoMessages(t *testing.T) {
	const gap = 100 * math.MaxUint32
	r := newRig(t, smallConfig(newDisk()))
	r.send(3, 8)
	r.meet(Circumstances{Recoveries: 1}, gap)
	r.send(2, 8)
	old, latest := r.m.Store().At(0).Size, r.m.Store().At(r.m.Store().Len()-1).Size
	for _, c := range []struct {
		rule  Retention
		below uint64
	}{
		{Retention{Bytes: old + latest}, 0},
		{Retention{Bytes: 1, Keep: latest + 1}, 0},
		{Retention{Bytes: latest, Keep: latest}, 3},
		{Retention{Bytes: 1, Keep: latest}, r.m.NextOffset() - 2},
	} {
		if below, _ := r.m.Disposable(c.rule); below != c.below {
			t.Errorf("a limit of %d bytes that keeps %d drops the offsets below %d, want %d", c.rule.Bytes, c.rule.Keep, below, c.below)
		}
	}
}

func TestGapOutgrowsEarlierHistories(t *testing.T) {
	const backup, minute, year = earliestBatch + 1e13, 60e6, 365 * 24 * 60 * 60e6
	for _, c := range []struct{ since, now, want uint64 }{
		{backup, backup + minute, GapMin + minute},
		{backup, backup + gapSteep + minute, GapMin + gapSteep + minute/1000},
		{backup, backup - minute, gapUntimed},
		{0, earliestBatch + minute, GapMin + minute},
		{backup, backup + 100*year, gapMax},
	} {
		if got := GapSize(c.since, c.now); got != c.want {
			t.Errorf("GapSize(%d, %d) = %d, want %d", c.since, c.now, got, c.want)
		}
	}
}

func TestGapsStayInTheOffsetEpoch(t *testing.T) {
	var f Frontier
	for i := range uint32(30) {
		resume := func(gap uint64) History {
			h, _ := f.DueHistory(Circumstances{Recoveries: i + 1, Gap: func(_, _ uint64) uint64 { return gap }})
			return h
		}
		h, later := resume(gapSteep), resume(gapSteep+1000)
		if h.ResumeAt < f.NextBase()+GapMin || later.ResumeAt <= h.ResumeAt || resume(gapMax).ResumeAt >= epochOffsets {
			t.Fatalf("gap %d goes from %d to %d, a later one to %d, and the largest to %d", i, f.NextBase(), h.ResumeAt, later.ResumeAt, resume(gapMax).ResumeAt)
		}
		f.NoteHistory(h)
	}
}

func TestProducersOutliveAPurgeOfLevel5(t *testing.T) {
	for operation, want := range map[uint8]Verdict{OpPurge: Fresh, OpPurgeMessages: Duplicate} {
		d, client := newDisk(), galgo.ClientID{7}
		r := newRig(t, smallConfig(d))
		r.apply(Entry{Operation: OpRaise, Timestamp: r.time})
		r.sendAs(client, 1, 3, 8)
		r.apply(Entry{Operation: operation, Body: Purge{Generation: 1}.Append(nil)})
		r.must(r.save())
		r.must(r.reopen(d))
		if got, _ := r.m.CheckIdempotent(client, 1); got != want {
			t.Errorf("after operation %d a retry has the verdict %d, want %d", operation, got, want)
		}
	}
}

func TestIdleGroupStopsHoldingMessages(t *testing.T) {
	r := newRig(t, smallConfig(newDisk()))
	for r.m.Store().Len() < 3 {
		r.send(5, 100)
	}
	r.store(galgo.ConsumerGroup, 1, 0, false)
	r.apply(Entry{Operation: OpRaise, Timestamp: r.time})
	for _, c := range []struct {
		idle           uint64
		level5, isHeld bool
	}{{offsetExpiry, false, true}, {offsetExpiry - 1, true, true}, {offsetExpiry, true, false}} {
		rule := Retention{Now: r.time + c.idle, Bytes: 1, KeepUnread: true, GroupsExpire: c.level5}
		below, forced := r.m.Disposable(rule)
		if held := r.m.Droppable(below, forced, rule) == 0; held != c.isHeld {
			t.Errorf("%+v: held is %v", c, held)
		}
	}
}

const goldenHistory = "0100000000000000" + "0200000000000000" + "0300000000000000" + "04000000" + "01"

func TestHistoryBytes(t *testing.T) {
	h := History{Lineage{Restored: true, Recoveries: 4, Cache: 3}, 1, 2}
	b := (&Checkpoint{retired: new(retiredState), history: historyState{History: h, producersKept: true}}).Append(nil)
	const want = goldenHistory + "01"
	if got := hex.EncodeToString(b[len(b)-checkpointTrailer-historyStateSize : len(b)-checkpointTrailer]); got != want || b[4] != 7 {
		t.Errorf("a checkpoint of version %d ends with %s, want 7 and %s", b[4], got, want)
	}
	if c, err := DecodeCheckpoint(b); err != nil || c.history != (historyState{History: h, producersKept: true}) {
		t.Errorf("it decodes as %+v, %v", c, err)
	}
}

func FuzzHistory(f *testing.F) {
	golden, _ := hex.DecodeString(goldenHistory)
	f.Add(golden)
	f.Fuzz(func(t *testing.T, b []byte) {
		if h, err := DecodeHistory(b); err == nil && !bytes.Equal(h.Append(nil), b) {
			t.Fatalf("%x decodes as %+v, which has other bytes", b, h)
		}
	})
}
