package partition

import (
	"bytes"
	"encoding/hex"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"galgo"
	"galgo/internal/message/batch"
)

func newCopy(t *testing.T, start uint64) *rig {
	r := newRig(t, smallConfig(newDisk()))
	r.apply(Entry{Operation: OpRaise})
	r.m.ResetFrontier()
	r.mustImport(ImportRequest{Source: &Source{Version: 1, Start: start}})
	return r
}

// imports also checks that the frontier has foreseen the effect.
func (r *rig) imports(req ImportRequest) galgo.Code {
	e := Entry{Offset: r.m.NextOffset()}
	e.Operation, e.Body = req.Operation()
	r.m.ResetFrontier()
	f := r.m.frontier
	f.Inherit(e)
	code := r.apply(e).Code
	r.m.ResetFrontier()
	if g := &r.m.frontier; f.next != g.next || f.source != g.source || f.history != g.history || f.imports != g.imports || f.open.size != g.open.size {
		r.t.Fatalf("the frontier was %+v, and is %+v after the op", f, *g)
	}
	return code
}

func (r *rig) mustImport(req ImportRequest) {
	r.t.Helper()
	if code := r.imports(req); code != galgo.CodeOK {
		r.t.Fatalf("op %d: %v", r.m.Op(), code)
	}
}

// copies imports batches of the given counts with stamps of 1970, and returns the offsets of their messages. 0 is a marker.
func (r *rig) copies(counts ...int) (offsets []uint64) {
	var body []byte
	next := r.m.NextOffset()
	for i, n := range counts {
		b := batch.NewCompressed(batch.Compressed{Encoding: batch.EncodingBlock}, nil, 0, 1)
		if n > 0 {
			b = makeBatch(r.t, next, n, 8)
		}
		b.Stamp(testPartition, next, r.m.Store().Time()+1+uint64(i))
		for j := range uint64(n) {
			offsets = append(offsets, next+j)
		}
		body, next = append(body, b...), next+uint64(b.MessageCount())
	}
	r.mustImport(ImportRequest{Batches: body})
	return offsets
}

func (r *rig) wantPolled(req PollRequest, want []uint64) {
	r.t.Helper()
	var plan Plan
	var reply Reply
	r.m.Poll(req, &plan)
	r.must(plan.Read(&reply))
	if n := len(want); int(reply.Count) != n || n > 0 && (reply.First != want[0] || reply.Last != want[n-1]) {
		r.t.Fatalf("op %d: %+v returns %d messages from %d to %d, want %v", r.m.Op(), req, reply.Count, reply.First, reply.Last, want)
	}
}

func TestACopyIsReadToItsLastMessage(t *testing.T) {
	r, rng := newCopy(t, 500), rand.New(rand.NewPCG(1, 2))
	var all []uint64
	first := uint64(500)
	for range 600 {
		switch arrived := r.m.Arrived(); rng.IntN(14) {
		case 0, 1:
			r.must(r.write(rng.IntN(2) == 0))
		case 2:
			r.must(r.save())
		case 3:
			hash := r.m.Hash()
			if r.must(r.reopen(r.cfg.Disk)); r.m.Hash() != hash {
				t.Fatal("a restart has changed the state")
			}
		case 4:
			first = min(first+rng.Uint64N(40), r.m.NextOffset())
			r.apply(Entry{Operation: OpDeleteRecords, Body: AppendDeleteRecords(nil, first)})
			all = slices.DeleteFunc(all, func(o uint64) bool { return o < first })
		case 5:
			r.apply(Entry{Operation: OpSeal, Body: AppendSeal(nil, r.m.SealedBelow())})
		default:
			if all = append(all, r.copies([]int{rng.IntN(2) * 3, rng.IntN(2), 0}[:1+rng.IntN(3)]...)...); r.m.Arrived() == arrived {
				t.Fatal("an import wakes no reader")
			}
		}
		end := first
		if len(all) > 0 {
			end = all[len(all)-1] + 1
		}
		if s := r.m.Stats().Snapshot(); s.EndOffset != end || s.StableOffset() != r.m.NextOffset() || s.Ranges > 2 || LacksImport(r.m, false) {
			t.Fatalf("%+v, want the ends %d and %d", s, end, r.m.NextOffset())
		}
		n, from := 1+rng.IntN(5), r.m.NextOffset()-rng.Uint64N(20)
		i, _ := slices.BinarySearch(all, from)
		r.wantPolled(PollRequest{Strategy: galgo.FromOffset(from), Count: uint32(n), Uncommitted: n%2 == 0}, all[i:min(i+n, len(all))])
		r.wantPolled(PollRequest{Strategy: galgo.FromOffset(from), Count: 9, Bytes: 1}, all[i:min(i+1, len(all))])
		r.wantPolled(PollRequest{Strategy: galgo.PollingStrategy{Kind: galgo.PollLast}, Count: uint32(n)}, all[max(len(all)-n, 0):])
	}
}

func TestACopyIsCachedByWholeOperations(t *testing.T) {
	r := newCopy(t, 0)
	r.copies(1, 0, 1)
	if r.m.Store().WriteDue(false) {
		t.Error("a small import causes a write")
	}
	r.must(r.write(true))
	var plan Plan
	if r.m.Poll(PollRequest{Strategy: galgo.FromOffset(0), Count: 9}, &plan); plan.OnDisk() {
		t.Error("a reader at the end needs the disk")
	}
	r.m.Store().Evict(int(r.m.Store().Bytes()) - 1)
	if n := r.m.Stats().Snapshot().Resident; n > 0 {
		t.Errorf("%d bytes keep the memory of their operation", n)
	}
}

func TestASourceMustContinueTheCopy(t *testing.T) {
	r := newCopy(t, 5)
	r.mustImport(ImportRequest{Source: &Source{Version: 2, Start: 9}})
	r.copies(1)
	r.mustImport(ImportRequest{Source: &Source{Version: 3, Start: 20}})
	for _, req := range []ImportRequest{{Source: &Source{Version: 3}}, {Source: &Source{Version: 5}}, {End: &ImportEnd{First: 1, Next: 10}}} {
		if code := r.imports(req); code != CodeOutdated {
			t.Errorf("%+v: %v", req, code)
		}
	}
	r.mustImport(ImportRequest{End: &ImportEnd{Next: 10}})
	if code := r.imports(ImportRequest{Source: &Source{Version: 4}}); code != CodeOutdated {
		t.Errorf("after the end: %v", code)
	}
}

func TestOnlyACompleteCopyEndsWithoutAGap(t *testing.T) {
	for want, end := range map[uint64]ImportEnd{3: {Complete: true, SourceEnd: 3}, 1003: {}, 1050: {SourceEnd: 50}, 1004: {Complete: true, SourceEnd: 4}} {
		r := newCopy(t, 0)
		r.copies(2, 0)
		r.store(galgo.ConsumerSingle, 1, 1, false)
		end.Next = 3
		r.mustImport(ImportRequest{End: &end})
		r.must(r.save())
		r.must(r.reopen(r.cfg.Disk))
		if s := r.m.Stats().Snapshot(); s.EndOffset != 2 || s.Offsets != 1 || !s.Imported {
			t.Errorf("after %+v: %+v", end, s)
		}
		if v, _ := r.m.CheckSequenced(NewProducer(SequencedProducer, make([]byte, 8)).ID, NewSequence(3, 77, 1), false); v != Fresh {
			t.Errorf("a producer of the source gets the verdict %v", v)
		}
		if h, due := r.m.Frontier().DueHistory(Circumstances{Syncs: true, Gap: func(_, _ uint64) uint64 { return 1000 }}); due {
			r.m.Frontier().NoteHistory(h)
			r.apply(Entry{Operation: OpHistory, Body: h.Append(nil)})
		}
		got := r.send(1, 8).Base
		r.must(r.save())
		r.must(r.reopen(r.cfg.Disk))
		if gap := r.m.Stats().Snapshot().Losses; got != want || (gap == Losses{From: 3, To: want}) != (want > 3) {
			t.Errorf("after %+v the first send has offset %d and the gap %+v, want %d", end, got, gap, want)
		}
	}
}

func TestTheEndOfACopyCutsOffReplacedImports(t *testing.T) {
	r := newCopy(t, 0)
	r.cfg.DirectWriteMin = 1000
	r.copies(1)
	r.must(r.save())
	r.must(r.reopen(r.cfg.Disk))
	small, large := makeBatch(t, 1, 1, 8), makeBatch(t, 2, 1, 1000)
	stampRecord(small, testPartition, 1, 2)
	j := r.m.Store().BeginDirectWrite(append(small, large...), 0)
	r.must(j.Run(false))
	r.m.Store().DirectWriteDone(j)
	r.mustImport(ImportRequest{End: &ImportEnd{Next: 1}})
	r.must(r.save())
	r.must(r.reopen(r.cfg.Disk))
}

func TestRetentionKeepsWhatTheSourceHas(t *testing.T) {
	for _, rule := range []Retention{{Mirrored: true, Expiry: 1e6, Now: startTime}, {Mirrored: true, Bytes: 1}} {
		r := newCopy(t, 0)
		for range 3 {
			r.copies(100) // a segment
		}
		for _, first := range []uint64{0, 99, 100, 250, 300} {
			r.m.Stats().SourceFirst.Store(first)
			if below, _ := r.m.Disposable(rule); below != first/100*100 || CopyOf(r.m, rule).Held != (first < 300) {
				t.Errorf("with the source at %d, %+v drops below %d: %+v", first, rule, below, CopyOf(r.m, rule))
			}
		}
	}
}

func TestACopyShowsWhatItKeepsFarBeyondItsRetention(t *testing.T) {
	r := newCopy(t, 0)
	r.copies(100) // a segment
	due := r.segments()[0].Time + 1e6
	for _, c := range []struct {
		rule Retention
		held bool
	}{
		{Retention{Mirrored: true, Expiry: 1e6, Now: due + sourceSlackTime}, true},
		{Retention{Mirrored: true, Expiry: 1e6, Now: due + sourceSlackTime - 1}, false},
		{Retention{Mirrored: true, Expiry: math.MaxUint64, Now: due + sourceSlackTime}, false},
		{Retention{Mirrored: true, Bytes: 1, Now: due + sourceSlackTime}, false},
		{Retention{Expiry: 1e6, Now: due + sourceSlackTime}, false},
	} {
		if r.m.MeasureHeld(c.rule); (r.m.Stats().Snapshot().HeldForSource > 0) != c.held {
			t.Errorf("%+v holds %d bytes", c.rule, r.m.Stats().Snapshot().HeldForSource)
		}
	}
	r.m.Stats().SourceFirst.Store(100)
	if r.m.MeasureHeld(Retention{Mirrored: true, Expiry: 1e6, Now: due + sourceSlackTime}); r.m.Stats().Snapshot().HeldForSource > 0 {
		t.Error("the source is blamed for a segment that it has deleted")
	}
}

func TestMarkersAreNoGap(t *testing.T) {
	r := newCopy(t, 0)
	if r.copies(0, 0); r.segments()[0].IsGap() {
		t.Error("markers do not count towards the size limit")
	}
	if r.copies(1); !r.m.Export(false).Transactions.Used() {
		t.Error("a restore to a time could end at a marker")
	}
}

func FuzzDecodeCopy(f *testing.F) {
	source, end := Source{1, -1, 3, 4, 5, 9, 2}.Append(nil), (&ImportEnd{Next: 6, Time: 3, Complete: true, SourceEnd: 7}).Append(nil)
	state := historyState{source: Source{1, -1, 3, 4, 5, 9, 2}, losses: Losses{6, 7, 8, 4, 3}, thinningBegun: true}
	checkpoint := (&Checkpoint{Group: 1, Manifest: Manifest{Low: 9, Next: 9}, retired: &retiredState{}, imports: imported, history: state}).Append(nil)
	const goldenSource = "0100000000000000" + "ffffffffffffffff" + "0300000000000000" + "0400000000000000" + "0500000000000000" + "0900000000000000" + "0200000000000000"
	for want, got := range map[string][]byte{
		"b4" + goldenSource: append([]byte{OpSource}, source...),
		"0000000000000000" + "0600000000000000" + "0300000000000000" + "ff01" + "0700000000000000":                                                end,
		"0a000000" + goldenSource + "0600000000000000" + "0700000000000000" + "0800000000000000" + "0400000000000000" + "0300000000000000" + "01": slices.Concat(checkpoint[4:8], checkpoint[len(checkpoint)-105:][:97]),
	} {
		if hex.EncodeToString(got) != want {
			f.Errorf("%x, want %s", got, want)
		}
	}
	f.Add(source)
	f.Add(end)
	f.Add(checkpoint)
	f.Fuzz(func(t *testing.T, b []byte) {
		same := func(v interface{ Append([]byte) []byte }, err error) {
			if err == nil && !bytes.Equal(v.Append(nil), b) {
				t.Fatalf("%x encodes as %x", b, v.Append(nil))
			}
		}
		same(DecodeSource(b))
		same(DecodeImportEnd(b))
		same(DecodeCheckpoint(b))
	})
}

func TestACopyHidesWhatItsSourceHadThinnedAndNoLaterMessage(t *testing.T) {
	r := newCopy(t, 0)
	r.mustImport(ImportRequest{Source: &Source{Version: 2}, SourceVersion: 1, Thinned: 10})
	remains := r.copies(1, 0, 0, 1)
	first := PollRequest{Strategy: galgo.FromFirst(), Count: 100}
	r.wantPolled(first, remains)
	first.SkipRemains = true
	r.wantPolled(first, nil)
	r.mustImport(ImportRequest{End: r.m.Frontier().IncompleteEnd()})
	if got := r.m.history.losses.Thinned; got != 4 {
		t.Errorf("a copy that ends at offset 4 is thinned below %d", got)
	}
}
