package wal

import (
	"errors"
	"math/rand/v2"
	"runtime"
	"slices"
	"sync"
	"testing"

	"galgo/internal/storage/disk"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/vsr"
)

// Files are freed from the front, and only if nobody needs them.
func TestReclaimFreesWhatIsReleased(t *testing.T) {
	d := memdisk.New(memdisk.Options{})
	l, _ := mustOpen(t, d)
	h, p := newHistory(), newPrepares()
	must(t, h.write(l, true, p.next(7, 10), p.next(8, 10)))
	for l.Stats().Files < 5 {
		must(t, h.write(l, true, p.next(8, 1000)))
	}
	live := l.Stats().Live
	h.release(l, 8, p.last[8].Op)
	if got := l.Stats().Live; got >= live || got <= 0 {
		t.Errorf("%d bytes live after a release, %d before", got, live)
	}
	before := d.Clone()
	must(t, l.Reclaim())
	if diff := memdisk.Diff(before, d); diff != "" {
		t.Fatalf("reclaim with the oldest file pinned: %s", diff)
	}
	if got := l.PinnedBy(); !slices.Equal(got, []vsr.GroupID{7}) {
		t.Fatalf("pinned by %v, want group 7", got)
	}
	h.release(l, 7, 1)
	if got := l.PinnedBy(); got != nil {
		t.Fatalf("pinned by %v, want nobody", got)
	}
	must(t, l.Reclaim())
	if s := l.Stats(); s.Files != 1 || s.Spares != 1 || s.Live != 0 || s.Bytes != 2*FileSizeMin || l.Size() != s.Bytes {
		t.Fatalf("%+v, want one file, one spare and nothing live", s)
	}
	if got := l.PinnedBy(); got != nil {
		t.Fatalf("pinned by %v, want nobody: there is one file", got)
	}
	if _, err := h.recoverAndCheck(d.Clone(), h.durable, nil); err != nil {
		t.Fatal(err)
	}
	must(t, h.write(l, true, p.next(7, 10), p.next(8, 10)))
	if _, err := h.recoverAndCheck(d, h.durable, nil); err != nil {
		t.Fatal(err)
	}
}

// What idle groups need is written again each time that its file is freed.
func TestReclaimCarriesStateAndFloor(t *testing.T) {
	d := memdisk.New(memdisk.Options{})
	l, rec := mustOpen(t, d)
	h, p := newHistory(), newPrepares()
	must(t, h.write(l, true, p.next(1, 10), p.next(2, 20), p.next(2, 20), Record{Kind: KindState, Group: 3, State: []byte("three")},
		Record{Kind: KindState, Group: 2, State: []byte("old")}, Record{Kind: KindState, Group: 2, State: []byte("two")}))
	h.release(l, 1, 1)
	h.release(l, 2, 2)
	for round := range 12 {
		for files := l.Stats().Files; l.Stats().Files == files; {
			must(t, h.write(l, true, p.next(9, 900)))
		}
		h.release(l, 9, p.last[9].Op-vsr.Op(round%3))
		must(t, l.Reclaim())
		after, err := h.recoverAndCheck(d.Clone(), h.durable, nil)
		if err != nil {
			t.Fatalf("round %d: %v", round, err)
		}
		if round%4 == 3 {
			d = after
			l, rec = mustOpen(t, d)
			h.release(l, 1, 1)
			h.release(l, 2, 2)
		}
	}
	_ = rec
	must(t, h.write(l, true, p.next(1, 10), p.next(2, 20)))
	if _, err := h.recoverAndCheck(d, h.durable, nil); err != nil {
		t.Fatal(err)
	}
}

func TestForgottenGroupsAreGone(t *testing.T) {
	d := memdisk.New(memdisk.Options{})
	l, _ := mustOpen(t, d)
	h, p := newHistory(), newPrepares()
	must(t, h.write(l, true, p.next(1, 10), p.next(2, 3000), p.next(1, 10)))
	must(t, h.write(l, true, p.next(2, 3000), p.next(1, 10)))
	h.forget(l, 1)
	h.forget(l, 1)
	h.forget(l, 44)
	if op, _ := l.Last(1); op != 0 {
		t.Fatalf("a forgotten group is at op %d", op)
	}
	h.release(l, 2, 1)
	must(t, l.Reclaim())
	if l.oldest() == 1 {
		t.Fatal("nothing was freed")
	}
	// Its later ops are still in the log, without a beginning.
	l, rec := mustOpen(t, d.Kill())
	if slices.ContainsFunc(rec.Groups, func(g RecoveredGroup) bool { return g.Group == 1 }) {
		t.Fatalf("a forgotten group was recovered: %+v", rec.Groups)
	}
	if op, _ := l.Last(2); op != 2 {
		t.Fatalf("group 2 is at op %d, want 2", op)
	}
}

// A group whose first ops are missing is refused, unless a floor says that they are in a
// checkpoint.
func TestGroupWithoutItsBeginningIsRefused(t *testing.T) {
	d := memdisk.New(memdisk.Options{})
	l, _ := mustOpen(t, d)
	p := newPrepares()
	must(t, l.Write([]Record{p.next(1, 10), p.next(2, 3000)}, true))
	must(t, l.Write([]Record{p.next(2, 3000), p.next(1, 10)}, true))
	l.neededFrom = 2 // as if everything in the first file had been released and carried
	must(t, l.writeMark(true))
	must(t, l.Close())
	d.Delete(fileNamed(1))
	if e := refused(t, "no floor", d, ErrMissing); !e.HasOp || e.Group != 1 || e.Op != 2 {
		t.Errorf("%v, want group 1 op 2", e)
	}
}

func TestReclaimOnAFullDisk(t *testing.T) {
	d := memdisk.New(memdisk.Options{Capacity: 2 * FileSizeMin})
	l, _ := mustOpen(t, d)
	h, p := newHistory(), newPrepares()
	must(t, h.write(l, true, p.next(1, 10), Record{Kind: KindState, Group: 1, State: make([]byte, 3000)}))
	for l.Stats().Files < 2 {
		must(t, h.write(l, true, p.next(1, 600)))
	}
	h.release(l, 1, 1)
	for l.end+4096 < l.cur.size+markReserve+512 {
		must(t, h.write(l, true, p.next(1, 100)))
	}
	h.release(l, 1, p.last[1].Op)
	before := d.Clone()
	if err := l.Reclaim(); !errors.Is(err, disk.ErrNoSpace) || errors.Is(err, ErrPoisoned) {
		t.Fatalf("reclaim that has to carry more than fits: %v, want ErrNoSpace", err)
	}
	if diff := memdisk.Diff(before, d); diff != "" {
		t.Fatalf("a refused reclaim changed the disk: %s", diff)
	}
	must(t, h.write(l, true, Record{Kind: KindState, Group: 1, State: nil}))
	must(t, l.Reclaim())
	if l.Stats().Files != 1 {
		t.Fatalf("%+v, want one file", l.Stats())
	}
	if _, err := h.recoverAndCheck(d, h.durable, nil); err != nil {
		t.Fatal(err)
	}
}

// Readers, makers of spares and releases run at the same time as the writer. Run it with
// -race.
//
// It fails unless a spare gets its number under the lock that guards the numbers.
func TestReadersBesideTheWriter(t *testing.T) {
	d := memdisk.New(memdisk.Options{})
	l, _ := mustOpen(t, d)
	p := newPrepares()
	must(t, l.Write([]Record{p.next(1, 500)}, true))
	stop := make(chan struct{})
	var wg sync.WaitGroup
	beside := func(do func(rng *rand.Rand)) {
		wg.Go(func() {
			rng := rand.New(rand.NewPCG(1, 2))
			for {
				select {
				case <-stop:
					return
				default:
					do(rng)
				}
			}
		})
	}
	for range 2 {
		beside(func(rng *rand.Rand) {
			last, _ := l.Last(1)
			op := last - vsr.Op(rng.IntN(4))
			if _, err := l.Read(1, op); err != nil && !errors.Is(err, ErrNotFound) {
				t.Errorf("read op %d: %v", op, err)
			}
			if _, err := l.Header(1, l.First(1)-1); err != nil && !errors.Is(err, ErrNotFound) {
				t.Errorf("header: %v", err)
			}
			l.Stats()
			l.PinnedBy()
		})
	}
	beside(func(*rand.Rand) {
		if err := l.EnsureSpare(l.o.FilesSpare); err != nil {
			t.Errorf("spare: %v", err)
		}
	})
	beside(func(*rand.Rand) {
		if last, _ := l.Last(1); last > 3 {
			l.Release(1, last-3)
		}
	})
	for range 300 {
		must(t, l.Write([]Record{p.next(1, 500), p.next(2, 5)}, true))
		l.Release(2, p.last[2].Op)
		must(t, l.Reclaim())
	}
	close(stop)
	wg.Wait()
	must(t, l.Close())
}

// A log opens whatever the order in which floors, truncations and freed files meet.
//
// It fails without any of these:
//   - a floor below the base changes nothing when it is read
//   - a floor below the base does not spare Reclaim another one
func TestFloorsMeetTruncations(t *testing.T) {
	big := 3000 // fills a file
	for name, run := range map[string]func(l *Log, h *history, p *prepares) []error{
		"all ops truncated": func(l *Log, h *history, p *prepares) []error {
			return []error{
				h.write(l, true, p.next(1, big)), h.write(l, true, p.next(1, 0)),
				h.write(l, true, Record{Kind: KindTruncate, Group: 1}), l.Reclaim(),
			}
		},
		"back to the floor before the first op seen": func(l *Log, h *history, p *prepares) []error {
			return []error{
				h.write(l, true, h.resetTo(p, 1, 1)), h.write(l, true, p.next(1, big)), l.Reclaim(),
				h.write(l, true, p.next(1, 0)), h.write(l, true, Record{Kind: KindTruncate, Group: 1, Op: 1}), l.Reclaim(),
			}
		},
		"back to the floor behind the first op seen": func(l *Log, h *history, p *prepares) []error {
			return []error{
				h.write(l, true, h.resetTo(p, 1, 1)), h.write(l, true, p.next(1, big)), h.write(l, true, p.next(1, 0)), l.Reclaim(),
				h.write(l, true, Record{Kind: KindTruncate, Group: 1, Op: 1}), l.Reclaim(),
			}
		},
		"released past the floor that was carried": func(l *Log, h *history, p *prepares) []error {
			errs := []error{
				h.write(l, true, p.next(1, 0)), h.write(l, true, p.next(1, big)),
				h.write(l, true, p.next(1, big)), h.write(l, true, p.next(1, big)),
			}
			h.release(l, 1, 1)
			errs = append(errs, l.Reclaim())
			h.release(l, 1, 3)
			return append(errs, l.Reclaim())
		},
		"twice, back to the floor": func(l *Log, h *history, p *prepares) []error {
			errs := []error{h.write(l, true, p.next(1, 0), p.next(1, 0)), h.write(l, true, p.next(1, big))}
			h.release(l, 1, 2)
			return append(errs, l.Reclaim(),
				h.write(l, true, Record{Kind: KindTruncate, Group: 1, Op: 3}),
				h.write(l, true, Record{Kind: KindTruncate, Group: 1, Op: 2}), l.Reclaim())
		},
	} {
		t.Run(name, func(t *testing.T) {
			d := memdisk.New(memdisk.Options{})
			l, _ := mustOpen(t, d)
			h := newHistory()
			must(t, errors.Join(run(l, h, newPrepares())...))
			if l.oldest() == 1 {
				t.Fatal("nothing was freed")
			}
			if _, err := h.recoverAndCheck(d, h.durable, nil); err != nil {
				t.Fatal(err)
			}
		})
	}
}

// A group that is forgotten while a batch with its ops is written does not come back.
func TestForgottenWhileItIsWritten(t *testing.T) {
	var l *Log
	d := memdisk.New(memdisk.Options{OnCall: func(c memdisk.Call) {
		if l != nil && c.Op == memdisk.OpSync {
			l.Forget(1)
		}
	}})
	l, _ = mustOpen(t, d)
	p := newPrepares()
	must(t, l.Write([]Record{p.next(1, 10), {Kind: KindState, Group: 1, State: []byte("s")}, p.next(2, 10)}, true))
	if op, _ := l.Last(1); op != 0 || l.Stats().Groups != 1 {
		t.Errorf("the forgotten group is at op %d, the log has %d groups", op, l.Stats().Groups)
	}
}

// A group that is made after another one with its number was forgotten has no state of
// that one.
//
// It fails without any of these, in Reclaim:
//   - a forgotten group gets a KindForget record
//   - what groups need is written again before their files are freed
//   - the header at a commit point is written again
//   - the mark says that the freed files are not needed
//   - files are freed from the oldest on
func TestForgottenWithItsState(t *testing.T) {
	d := memdisk.New(memdisk.Options{})
	l, _ := mustOpen(t, d)
	p := newPrepares()
	must(t, l.Write([]Record{p.next(2, 3000)}, true))
	must(t, l.Write([]Record{p.next(2, 3000), {Kind: KindState, Group: 1, State: []byte("old")}}, true))
	l.Forget(1)
	l.Release(2, 1)
	must(t, l.Reclaim())
	must(t, l.Write([]Record{p.next(1, 10)}, true))
	_, rec := mustOpen(t, d.Kill())
	if g := rec.Groups[0]; g.Group != 1 || g.Last != 1 || g.State != nil {
		t.Errorf("group 1, begun anew: %+v, want op 1 without a state", g)
	}
}

// A group that was forgotten on a full disk is still forgotten when there is space again. The test
// also fails unless a floor is written only for groups whose first op is gone.
func TestForgottenOnAFullDisk(t *testing.T) {
	d := memdisk.New(memdisk.Options{Capacity: 2 * FileSizeMin})
	l, _ := mustOpen(t, d)
	h, p := newHistory(), newPrepares()
	must(t, h.write(l, true, p.next(1, 10), Record{Kind: KindState, Group: 2, State: make([]byte, 3000)}))
	must(t, h.write(l, true, p.next(2, 2000), p.next(1, 10)))
	h.forget(l, 1)
	h.release(l, 2, 1)
	if err := l.Reclaim(); !errors.Is(err, disk.ErrNoSpace) {
		t.Fatalf("reclaim that has to carry more than fits: %v, want ErrNoSpace", err)
	}
	must(t, h.write(l, true, Record{Kind: KindState, Group: 2, State: nil}))
	must(t, l.Reclaim())
	if l.oldest() == 1 {
		t.Fatal("nothing was freed")
	}
	if _, err := h.recoverAndCheck(d, h.durable, nil); err != nil {
		t.Fatal(err)
	}
}

// What Reclaim reads to write it again is compared with the index. If it is of another
// group, or cannot be read, nothing is freed.
func TestCarriedIsCompared(t *testing.T) {
	for name, swap := range map[string]func(a, b *group){
		"header": func(a, b *group) { a.baseAt, b.baseAt = b.baseAt, a.baseAt },
		"state":  func(a, b *group) { a.state, b.state = b.state, a.state },
	} {
		l, _ := mustOpen(t, memdisk.New(memdisk.Options{}))
		p := newPrepares()
		for _, g := range []vsr.GroupID{1, 2} {
			must(t, l.Write([]Record{p.next(g, 10), {Kind: KindState, Group: g, State: []byte{byte(g)}}}, true))
			l.Release(g, 1)
		}
		for l.Stats().Files < 2 {
			must(t, l.Write([]Record{p.next(3, 1000)}, true))
		}
		l.Release(3, p.last[3].Op)
		swap(l.groups[1], l.groups[2])
		if err := l.Reclaim(); !errors.Is(err, ErrDamaged) || l.oldest() != 1 {
			t.Errorf("%s of another group: reclaim: %v, oldest file %d; want ErrDamaged and nothing freed", name, err, l.oldest())
		}
	}
}

// A sync marker covers the records that Reclaim rewrites before their old copy is freed. The test
// fails unless the mark follows a sync, and the highest sync marker after a position is used.
func TestSyncMarkerCoversCarriedRecords(t *testing.T) {
	d := memdisk.New(memdisk.Options{})
	l, _ := mustOpen(t, d)
	p := newPrepares()
	must(t, l.Write([]Record{p.next(1, 10), {Kind: KindState, Group: 1, State: []byte("s")}}, true))
	for l.Stats().Files < 2 {
		must(t, l.Write([]Record{p.next(2, 1000)}, true))
	}
	l.Release(1, 1)
	l.Release(2, p.last[2].Op)
	at, name := l.end, l.cur.name
	must(t, l.Reclaim())
	d = d.Kill()
	d.FlipBit(name, at+frameSize, 0)
	refused(t, "carried record", d, ErrDamaged)
}

// Only files of the usual size become spares.
func TestLargeFilesAreNotKept(t *testing.T) {
	l, _ := mustOpen(t, memdisk.New(memdisk.Options{}))
	l.o.FilesSpare = 5
	p := newPrepares()
	must(t, l.Write([]Record{p.next(1, 5), p.next(1, 3*FileSizeMin)}, true))
	must(t, l.Write([]Record{p.next(1, 5)}, true))
	l.Release(1, p.last[1].Op)
	must(t, l.Reclaim())
	if s := l.Stats(); s.Spares == 0 || s.Bytes != int64(s.Files+s.Spares)*FileSizeMin {
		t.Errorf("%+v, want files of %d bytes alone", s, FileSizeMin)
	}
}

// What many groups need is written again in several batches, not in one.
func TestCarryIsBounded(t *testing.T) {
	l, _ := mustOpen(t, memdisk.New(memdisk.Options{}))
	p := newPrepares()
	for g := range vsr.GroupID(carryBatch + 1) {
		must(t, l.Write([]Record{{Kind: KindState, Group: g + 2, State: []byte("s")}}, false))
	}
	must(t, l.Write([]Record{p.next(1, 3000)}, true))
	must(t, l.Write([]Record{p.next(1, 3000)}, true))
	l.Release(1, 2)
	before := l.Stats()
	l.o.FileSize = 1 << 20 // so that only the bound divides what is written
	must(t, l.Reclaim())
	if s := l.Stats(); s.Records-before.Records <= carryBatch || s.Writes-before.Writes < 3 {
		t.Errorf("%d records were carried in %d writes, want several of at most %d", s.Records-before.Records, s.Writes-before.Writes, carryBatch)
	}
}

// A file is neither closed nor renamed while somebody reads from it.
//
// It fails without any of these:
//   - a read locks its file before it unlocks the index
//   - a file is taken out of the log before it is freed, so that no new reader finds it
func TestReadersHoldTheirFile(t *testing.T) {
	var l *Log
	var held, free int
	d := memdisk.New(memdisk.Options{OnCall: func(c memdisk.Call) {
		if l == nil || c.Name != fileNamed(1) {
			return
		}
		f := l.files[0]
		switch c.Op {
		case memdisk.OpRead:
			if f.name == c.Name && f.readers.TryLock() {
				f.readers.Unlock()
				t.Error("a file is read and not held")
			}
			held++
		case memdisk.OpRename:
			free++
		}
	}})
	l, _ = mustOpen(t, d)
	p := newPrepares()
	must(t, l.Write([]Record{p.next(1, 3000)}, true))
	must(t, l.Write([]Record{p.next(1, 3000)}, true))
	if _, err := l.Read(1, 1); err != nil {
		t.Fatal(err)
	}
	first := l.files[0]
	first.readers.RLock()
	done := make(chan error)
	l.Release(1, 1)
	go func() { done <- l.freeOldest() }()
	for l.oldest() == 1 { // it is taken out of the log first
		runtime.Gosched()
	}
	select {
	case err := <-done:
		t.Errorf("a file with a reader was freed: %v", err)
	default:
	}
	first.readers.RUnlock()
	if err := <-done; err != nil || held == 0 || free != 1 {
		t.Fatalf("freed with %v, %d reads, %d renames", err, held, free)
	}
}

// PinnedBy returns the groups, sorted, whose ops keep the oldest file from being freed. The list is
// empty if that file is the current file or can be freed.
func (l *Log) PinnedBy() []vsr.GroupID {
	l.mu.RLock()
	defer l.mu.RUnlock()
	var ids []vsr.GroupID
	if len(l.files) < 2 {
		return nil
	}
	for id, g := range l.groups {
		if len(g.entries) > 0 && g.entries[0].at.file == l.files[0].sequence {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}
