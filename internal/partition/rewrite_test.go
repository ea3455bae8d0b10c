package partition

import (
	"encoding/binary"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"testing"

	"galgo"
	"galgo/internal/message/batch"
	"galgo/internal/message/compression"
	"galgo/internal/storage/cipher/ciphertest"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/storage/segment"
	"galgo/internal/testutil/testenv"
)

// rewriteRig has three sealed segments of equal size with the offsets 0 to 11, and an active one. Each batch has two messages.
func rewriteRig(t *testing.T, d *memdisk.Disk) *rig {
	r := newRig(t, smallConfig(d))
	r.apply(Entry{Operation: OpRaise, Timestamp: r.time})
	r.fillSegments()
	return r
}

func (r *rig) fillSegments() {
	for base := uint64(0); base < 12; base += 4 {
		r.send(2, 8)
		r.send(2, 8)
		r.sealEarly(base)
	}
	r.send(2, 8)
}

// rewriteOf begins the replacement of the segments of edition 0 that end at the given offsets.
func rewriteOf(base uint64, lasts ...uint64) Entry {
	rewrite := Rewrite{Base: base}
	for _, last := range lasts {
		rewrite.Inputs = append(rewrite.Inputs, segment.Input{Last: last})
	}
	return Entry{Operation: OpRewrite, Body: rewrite.Append(nil)}
}

// mustApply returns the op of an entry that must fit the state.
func (r *rig) mustApply(e Entry) uint64 {
	r.t.Helper()
	if code := r.apply(e).Code; code != galgo.CodeOK {
		r.t.Fatalf("op %d: %v", r.m.Op(), code)
	}
	return r.m.Op()
}

// rewritten returns a record with all messages that were first sent at the offsets from..to-1.
func (r *rig) rewritten(edition, from, to uint64) Entry {
	var k compression.BlockBuilder
	next, time := from, uint64(0)
	for _, e := range r.log {
		if e.Operation == OpSend && e.Offset == next && next < to {
			k.Add(e.Body, func(uint32) bool { return true })
			next, time = next+2, e.Timestamp
		}
	}
	b, err := k.Finish(testPartition, from, uint32(to-from), time)
	r.must(err)
	return Entry{Operation: OpRewritten, Offset: edition, Body: b}
}

func restamped(e Entry, change int64) Entry {
	b := batch.Batch(e.Body)
	b.Stamp(testPartition, b.BaseOffset(), b.BaseTimestamp()+uint64(change))
	return e
}

// Each case starts with a replacement of the offsets 0 to 7 that has reached offset 2.
func TestOutdatedOpsOfCompactionChangeNothing(t *testing.T) {
	after := func(change func(*rig)) func(*rig, uint64) Entry {
		return func(r *rig, edition uint64) Entry {
			change(r)
			return r.rewritten(edition, 2, 8)
		}
	}
	purge := func(r *rig) {
		r.purge(1)
		r.fillSegments()
	}
	cleaned := func(c Cleaned) func(*rig, uint64) Entry {
		return func(*rig, uint64) Entry { return Entry{Operation: OpCleaned, Timestamp: 1, Body: c.Append(nil)} }
	}
	for name, prepare := range map[string]func(r *rig, edition uint64) Entry{
		"input that is active":      func(*rig, uint64) Entry { return rewriteOf(8, 11, 13) },
		"input that is left out":    func(*rig, uint64) Entry { return rewriteOf(0, 3, 11) },
		"input beyond the end":      func(*rig, uint64) Entry { return rewriteOf(20, 23) },
		"base within an input":      func(*rig, uint64) Entry { return rewriteOf(1, 3) },
		"input that was dropped":    func(r *rig, _ uint64) Entry { r.truncate(3); return rewriteOf(0, 3, 7) },
		"input from before a purge": func(r *rig, _ uint64) Entry { purge(r); return rewriteOf(0, 3, 7) },
		"input that was replaced":   func(r *rig, e uint64) Entry { r.mustApply(r.rewritten(e, 2, 8)); return rewriteOf(0, 7) },

		"record of an earlier primary": after(func(r *rig) { r.mustApply(r.rewritten(r.mustApply(rewriteOf(0, 3, 7)), 0, 2)) }),
		"record after an abandonment":  after(func(r *rig) { r.mustApply(rewriteOf(0)) }),
		"record after retention":       after(func(r *rig) { r.truncate(3) }),
		"record after deleted records": after(func(r *rig) { r.deleteRecords(5) }),
		"record after a purge":         after(purge),
		"record that repeats":          func(r *rig, e uint64) Entry { return r.rewritten(e, 0, 4) },
		"record that leaves a range":   func(r *rig, e uint64) Entry { return r.rewritten(e, 4, 8) },
		"record beyond the inputs":     func(r *rig, e uint64) Entry { return restamped(r.rewritten(e, 2, 10), -11) },
		"record that is too old":       func(r *rig, e uint64) Entry { return restamped(r.rewritten(e, 2, 4), -10) },
		"record that is too new":       func(r *rig, e uint64) Entry { return restamped(r.rewritten(e, 2, 4), 21) },
		"last record with an old time": func(r *rig, e uint64) Entry { return restamped(r.rewritten(e, 2, 8), -1) },

		"pass of another generation":  cleaned(Cleaned{Generation: 1, Below: 8}),
		"pass beyond the end":         cleaned(Cleaned{Below: 15}),
		"tombstones before any value": cleaned(Cleaned{Below: 8, TombstonesBelow: 8}),
	} {
		r := rewriteRig(t, newDisk())
		edition := r.mustApply(rewriteOf(0, 3, 7))
		r.mustApply(r.rewritten(edition, 0, 2))
		e := prepare(r, edition)
		want := r.m.State()
		want.Op++
		if code := r.apply(e).Code; code != CodeOutdated || !reflect.DeepEqual(r.m.State(), want) {
			t.Errorf("%s: %v, and the state is\n%+v, want\n%+v", name, code, r.m.State(), want)
		}
	}
}

// An earlier release could not read the checkpoint of such a partition.
func TestCompactionNeedsARaisedPartition(t *testing.T) {
	r := newRig(t, smallConfig(newDisk()))
	r.fillSegments()
	for _, e := range []Entry{rewriteOf(0, 3), {Operation: OpCleaned, Timestamp: 1, Body: Cleaned{Below: 4}.Append(nil)}} {
		if code := r.apply(e).Code; code != CodeOutdated || r.m.State().version() != checkpointVersion {
			t.Errorf("operation %d: %v, version %d", e.Operation, code, r.m.State().version())
		}
	}
}

// rewriteWithCheckpoint abandons one replacement and swaps in another, with a checkpoint before the given step.
func (r *rig) rewriteWithCheckpoint(at int) error {
	var edition uint64
	for i, step := range []func(){
		func() { edition = r.mustApply(rewriteOf(4, 7)) },
		func() { r.mustApply(r.rewritten(edition, 4, 6)) },
		func() { edition = r.mustApply(rewriteOf(0, 3, 7)) },
		func() { r.mustApply(r.rewritten(edition, 0, 2)) },
		func() { r.mustApply(r.rewritten(edition, 2, 6)) },
		func() { r.mustApply(r.rewritten(edition, 6, 8)) },
		func() { r.send(2, 8) },
	} {
		if i == at {
			if err := r.save(); err != nil {
				return err
			}
		}
		step()
		if err := r.write(true); err != nil {
			return err
		}
	}
	return nil
}

// The power fails at each call of the disk. A start then has the state, the messages and the files of a replica that
// never failed.
func TestRewriteSurvivesACrashAtEachStep(t *testing.T) {
	testenv.Long(t)
	defer func() { testVault = nil }()
	for at := range 7 {
		if testVault = nil; at%2 == 1 {
			testVault = ciphertest.Ring(1).Vault([16]byte{9})
		}
		for k, done := 1, false; !done; k++ {
			rng := seeded(uint64(k))
			d := memdisk.CrashAt(k, rng)
			r := rewriteRig(t, d)
			err := r.rewriteWithCheckpoint(at)
			done = err == nil
			for _, after := range []*memdisk.Disk{d.Clone().Kill(), d.PowerLoss(rng)} {
				what, restarted := fmt.Sprintf("checkpoint before step %d, crash at call %d", at, k), *r
				if err := restarted.reopen(after); err != nil {
					t.Fatalf("%s: %v", what, err)
				}
				mustEqual(t, what, &restarted, r.twin())
			}
		}
	}
}

func TestInputsAreRemovedAfterACheckpoint(t *testing.T) {
	d := newDisk()
	r := rewriteRig(t, d)
	r.must(r.save())
	inputs := segmentFiles(d)[:4]
	edition := r.mustApply(rewriteOf(0, 3, 7))
	r.mustApply(r.rewritten(edition, 0, 8))
	r.must(r.write(true))
	want := []string{fmt.Sprintf("%020d.%d.index", 0, edition), fmt.Sprintf("%020d.%d.log", 0, edition)}
	if got := segmentFiles(d); len(got) != 10 || !slices.Equal(got[:6], slices.Concat(want, inputs)) {
		t.Errorf("before the checkpoint, the files are %v", got)
	}
	r.must(r.save())
	if got := segmentFiles(d); len(got) != 6 || !slices.Equal(got[:2], want) {
		t.Errorf("after the checkpoint, the files are %v", got)
	}
	if r.m.Store().Scan(segment.Position{}) != nil || r.m.Store().Scan(segment.Position{Edition: edition}) == nil {
		t.Error("a position of the old edition is valid, or one of the new edition is not")
	}
}

// A swap may come between the decision to drop a segment and its op.
func TestTruncationWithinAJoinedSegment(t *testing.T) {
	r := rewriteRig(t, newDisk())
	r.mustApply(r.rewritten(r.mustApply(rewriteOf(0, 3, 7)), 0, 8))
	r.truncate(3)
	if got := r.poll(galgo.FromFirst(), 100); len(got) != 10 || got[0].offset != 4 {
		t.Errorf("the messages are %v, want those from offset 4 on", got)
	}
}

func compactedCheckpoint() *Checkpoint {
	return &Checkpoint{
		Group: 1, Op: 90, retired: &retiredState{},
		Manifest: segment.Manifest{
			Next: 30, Time: 60, ReplacedLast: 29,
			Segments: []segment.Info{
				{Last: 9, Size: 400, Time: 50, Entries: 1, Sealed: true, Edition: 70, Removed: 7},
				{Base: 10, Last: 29, Size: 900, Time: 60, Entries: 1, Sealed: true},
			},
			Replacement: segment.Info{Last: 14, Size: 500, Time: 55, Indexed: 100, Entries: 2, Edition: 80, Removed: 11},
		},
		cleaned: cleanerState{below: 10, tombstonesBelow: 4, time: 65, marks: []tombstoneMark{{below: 8, time: 61}, {below: 10, time: 65}}},
	}
}

func TestCompactedCheckpointGolden(t *testing.T) {
	c := compactedCheckpoint()
	b := c.Append(nil)
	want, _ := binary.Append(nil, binary.LittleEndian, []uint64{
		70, 7, 0, 0, // the segments
		0, 500, 14, 55, 100, 2, 80, 11, 29, // the replacement
		10, 4, 65, 2, 8, 61, 10, 65, // the progress
	})
	const before = checkpointHeader + 2*segmentStateSize + 16 // what version 3 has
	if got := b[before : len(b)-checkpointTrailer]; b[4] != 4 || !slices.Equal(got, want) {
		t.Errorf("version %d adds\n%x, want\n%x", b[4], got, want)
	}
	wantOutlineWithManifest(t, c)
	if got, err := DecodeCheckpoint(b); err != nil || got.Difference(c) != "" {
		t.Errorf("it reads as %+v, %v", got, err)
	}
}

func TestCompactedCheckpointRefusesWhatNoMachineHas(t *testing.T) {
	for name, corrupt := range map[string]func(c *Checkpoint){
		"edition of a later op":            func(c *Checkpoint) { c.Segments[0].Edition = 91 },
		"replacement of a later op":        func(c *Checkpoint) { c.Replacement.Edition = 91 },
		"gaps without an edition":          func(c *Checkpoint) { c.Segments[1].Removed = 1 },
		"more gaps than offsets":           func(c *Checkpoint) { c.Segments[0].Removed = 11 },
		"replacement that is sealed":       func(c *Checkpoint) { c.Replacement.Sealed = true },
		"replacement that is complete":     func(c *Checkpoint) { c.Replacement.Last = 29 },
		"replacement within an input":      func(c *Checkpoint) { c.Replacement.Base = 1 },
		"inputs that end within one":       func(c *Checkpoint) { c.ReplacedLast = 28 },
		"input that is active":             func(c *Checkpoint) { c.Segments[1].Sealed = false },
		"progress beyond the end":          func(c *Checkpoint) { c.cleaned.below = 31 },
		"mark beyond the progress":         func(c *Checkpoint) { c.cleaned.marks[1].below = 11 },
		"marks out of order":               func(c *Checkpoint) { c.cleaned.marks[0].below = 10 },
		"mark of tombstones that are gone": func(c *Checkpoint) { c.cleaned.tombstonesBelow = 8 },
	} {
		c := compactedCheckpoint()
		corrupt(c)
		if _, err := DecodeCheckpoint(c.Append(nil)); !errors.Is(err, ErrCheckpoint) {
			t.Errorf("%s: %v, want ErrCheckpoint", name, err)
		}
	}
}

func TestOnlyItsSwapRecordsAThinning(t *testing.T) {
	r := rewriteRig(t, newDisk())
	begin := func(thins bool, base uint64, in segment.Input) uint64 {
		return r.mustApply(Entry{Operation: OpRewrite, Body: Rewrite{Base: base, Inputs: []segment.Input{in}, Thins: thins}.Append(nil)})
	}
	want := func(when string, l Losses) {
		t.Helper()
		if got := r.m.Stats().Snapshot().Losses; got != l {
			t.Fatalf("%s the losses are %+v, want %+v", when, got, l)
		}
	}
	begin(true, 8, segment.Input{Last: 11})
	r.mustApply(r.rewritten(begin(false, 8, segment.Input{Last: 11}), 8, 12))
	want("after compaction has replaced an abandoned thinning", Losses{})

	edition := begin(true, 4, segment.Input{Last: 7})
	r.mustApply(r.rewritten(edition, 4, 6))
	r.must(r.save())
	r.must(r.reopen(r.cfg.Disk))
	want("before the swap", Losses{})
	swap := r.rewritten(edition, 6, 8)
	swap.Timestamp = r.time
	r.mustApply(swap)
	want("after a swap that has outlasted a restart", Losses{Thinned: 8, ThinnedAt: swap.Timestamp})

	r.mustApply(r.rewritten(begin(true, 0, segment.Input{Last: 3}), 0, 4))
	want("after a swap below that, without a later time,", Losses{Thinned: 8, ThinnedAt: swap.Timestamp + 1})
}
