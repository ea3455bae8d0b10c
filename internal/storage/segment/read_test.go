package segment

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"testing"

	"galgo/internal/message/batch"
	"galgo/internal/storage/disk/memdisk"
)

// TestWholeRecordsAreServedAsStored: a whole record is not copied. A record that is cut keeps
// its base offset, its times and the bytes of its frames.
func TestWholeRecordsAreServedAsStored(t *testing.T) {
	r := newRig(t, smallConfig(newDisk()))
	for range 3 {
		r.send(4, 30)
	}
	var p Plan
	var reply Reply
	r.st.Plan(Query{From: 2, Count: 8}, &p)
	if err := p.Read(&reply); err != nil {
		t.Fatal(err)
	}
	// 2 cut off the first, 4, 2 of the last: header, frames, record, header, frames
	if len(reply.Chunks) != 5 || &reply.Chunks[2][0] != &r.log[1].Body[0] {
		t.Fatalf("%d chunks, the middle one copied: %v", len(reply.Chunks), len(reply.Chunks) == 5)
	}
	stored := batch.Batch(r.log[0].Body)
	cut := batch.Batch(slices.Concat(reply.Chunks[0], reply.Chunks[1]))
	if cut.BaseOffset() != stored.BaseOffset() || cut.BaseTimestamp() != stored.BaseTimestamp() || cut.OriginTimestamp() != stored.OriginTimestamp() {
		t.Fatalf("cut record at offset %d, times %d, %d; stored %d, %d, %d", cut.BaseOffset(), cut.BaseTimestamp(), cut.OriginTimestamp(),
			stored.BaseOffset(), stored.BaseTimestamp(), stored.OriginTimestamp())
	}
	if !slices.Equal(reply.Chunks[1], stored[len(stored)-len(reply.Chunks[1]):]) {
		t.Fatal("the frames of a cut record are not those stored")
	}
}

// A reply has at most the bytes that were asked for, but always at least one message.
func TestReplyKeepsToItsBytes(t *testing.T) {
	for _, where := range []string{"memory", "disk"} {
		r := newRig(t, smallConfig(newDisk()))
		for i := range 12 {
			r.send(1+i%4, 150)
		}
		if where == "disk" {
			r.must(r.save())
			r.st.Evict(0)
		}
		all := r.poll(0, 1000)
		for limit := 1; limit < 6000; limit += 37 {
			for start := uint64(0); start < r.st.Next(); start += 3 {
				var p Plan
				var reply Reply
				req := Query{From: start, Count: 1000, Bytes: limit}
				r.st.Plan(req, &p)
				err := p.Read(&reply)
				got, bad := decodeReply(&p, &reply, req)
				switch {
				case err != nil || bad != nil:
					t.Fatalf("%s, %d bytes from %d: %v, %v", where, limit, start, err, bad)
				case reply.Count == 0 || reply.Count > 1 && reply.Bytes > limit:
					t.Fatalf("%s, %d bytes from %d: %d messages in %d bytes", where, limit, start, reply.Count, reply.Bytes)
				case !slices.Equal(got, all[start:start+uint64(len(got))]):
					t.Fatalf("%s, %d bytes from %d: got %v", where, limit, start, got)
				}
			}
		}
	}
}

// TestPlansOutliveWhatHappens: whatever is applied after a plan was made, the plan returns the
// messages of that moment, or ErrStale if their files are gone or the store has ended. It
// never returns fewer messages.
func TestPlansOutliveWhatHappens(t *testing.T) {
	req := Query{Count: 1000}
	events := []struct {
		name  string
		do    func(r *rig)
		stale bool
	}{
		{"more sends, rolls and writes", func(r *rig) { r.must(sendAndWrite(r, 30, 300)); r.must(r.save()); r.st.Evict(0) }, false},
		{"purged, files still there", func(r *rig) { r.purge(1) }, false},
		{"purged and removed", func(r *rig) { r.purge(1); r.must(r.save()) }, true},
		{"truncated and removed", func(r *rig) { r.truncate(r.st.segments[1].last); r.must(r.save()) }, true},
		{"group removed", func(r *rig) { j := r.st.Remove(); r.must(j.Run()) }, true},
	}
	for _, e := range events {
		t.Run(e.name, func(t *testing.T) {
			r, _ := checkpointedRig(t)
			r.send(3, 40) // and something in memory
			r.st.cfg.Files.Close()
			want := r.poll(0, 1000)
			r.st.cfg.Files.Close()
			var p Plan
			r.st.Plan(req, &p)
			e.do(r)
			var reply Reply
			err := p.Read(&reply)
			if e.stale {
				if !errors.Is(err, ErrStale) || reply.Count != 0 || len(reply.Chunks) != 0 {
					t.Fatalf("read says %v with %d messages, want ErrStale and none", err, reply.Count)
				}
				return
			}
			got, bad := decodeReply(&p, &reply, req)
			if err != nil || bad != nil || !slices.Equal(got, want) {
				t.Fatalf("read says %v, %v: %d messages, want the %d of the plan", err, bad, len(got), len(want))
			}
		})
	}
}

// TestReadWhileTheWriteIsUnderWay: a committed message can be read at any time, also while it
// is being written to its segment and after that write has failed.
func TestReadWhileTheWriteIsUnderWay(t *testing.T) {
	d := newDisk()
	cfg := smallConfig(d)
	cfg.TailBytes = -1
	r := newRig(t, cfg)
	last := func(what string) {
		t.Helper()
		end := r.st.Next()
		if got := r.poll(end-1, 5); len(got) != 1 || got[0].offset != end-1 {
			t.Fatalf("%s: polled %v, want offset %d", what, got, end-1)
		}
		if got := r.poll(0, 1000); uint64(len(got)) != end {
			t.Fatalf("%s: polled %d messages, want %d", what, len(got), end)
		}
	}
	for round := range 12 {
		r.send(2, 200)
		j := r.st.NextWrite(true)
		last("job handed out")
		r.send(1, 300)
		if round%3 == 1 {
			d.Inject(memdisk.Fault{Class: memdisk.ShortWrite, Keep: 77})
		}
		err := j.Run()
		last("job has run")
		r.st.WriteDone(j, err)
		last("job is done")
		d.ClearFaults()
	}
}

// TestManyTinyBatchesInOneWrite writes 5000 batches of one message with a single job.
func TestManyTinyBatchesInOneWrite(t *testing.T) {
	d := newDisk()
	cfg := Config{Group: testGroup, Partition: testPartition, Disk: d, MessagesToSave: 1 << 20, BytesToSave: 1 << 30, TailBytes: -1}
	r := newRig(t, cfg)
	var want []byte
	for range 5000 {
		r.send(1, 1)
		want = append(want, r.log[len(r.log)-1].Body...)
	}
	if r.st.NextWrite(false) != nil {
		t.Fatal("a write is due below the thresholds")
	}
	r.must(r.write(true))
	if got := d.Bytes(r.st.segments[0].logName); !slices.Equal(got, want) {
		t.Fatalf("the log has %d bytes, want the 5000 records in %d", len(got), len(want))
	}
	if got := r.poll(0, 10000); len(got) != 5000 {
		t.Fatalf("polled %d messages of 5000", len(got))
	}
	r.must(r.save())
	r.must(r.reopen(d.Kill()))
	if got := r.poll(4321, 2); len(got) != 2 || got[0].number != 4321 {
		t.Fatalf("polled %v", got)
	}
}

// TestReadersBesideTheLoop reads plans on other goroutines while the loop applies sends, purges
// and truncations, and while jobs write and remove files.
func TestReadersBesideTheLoop(t *testing.T) {
	d := newDisk()
	cfg := smallConfig(d)
	cfg.Files = NewFileCache(d, 2)
	r := newRig(t, cfg)
	type ask struct {
		plan *Plan
		req  Query
	}
	plans := make(chan ask, 4)
	bad := make(chan error, 4)
	var readers sync.WaitGroup
	for range 4 {
		readers.Go(func() {
			var reply Reply
			for a := range plans {
				err := a.plan.Read(&reply)
				if err == nil {
					_, err = decodeReply(a.plan, &reply, a.req)
				}
				if err != nil && !errors.Is(err, ErrStale) {
					select {
					case bad <- fmt.Errorf("%+v: %w", a.req, err):
					default:
					}
				}
			}
		})
	}
	rng := seeded(5)
	for i := range 400 {
		r.send(1+rng.IntN(4), 50+rng.IntN(400))
		switch i % 97 {
		case 90:
			r.purge(uint64(i))
		case 50, 70:
			r.truncate(r.st.low + uint64(rng.IntN(30)))
		}
		finish := r.startJobBeside(i)
		for range 3 {
			a := ask{new(Plan), Query{From: uint64(rng.IntN(200)), Count: uint32(rng.IntN(60))}}
			if rng.IntN(3) == 0 {
				a.req.From, a.req.ByTime = r.time-uint64(rng.IntN(1000)), true
			}
			r.st.Plan(a.req, a.plan)
			plans <- a
		}
		finish()
	}
	for r.st.Remove() == nil {
		t.Fatal("no removal, though no job is in flight")
	}
	r.must(r.st.removing.Run())
	close(plans)
	readers.Wait()
	select {
	case err := <-bad:
		t.Fatal(err)
	default:
	}
}

// startJobBeside runs a job on another goroutine. finish waits for it and ends it.
func (r *rig) startJobBeside(i int) (finish func()) {
	var run func() error
	var done func(error)
	if i%11 == 10 {
		j, op := r.st.BeginSync(), r.op()
		run, done = j.Run, func(err error) { r.st.SyncDone(j, err); r.st.CheckpointDurable(op) }
	} else if j := r.st.NextRemove(); j != nil {
		run, done = j.Run, func(err error) { r.st.RemoveDone(j, err) }
	} else if j := r.st.NextWrite(i%3 == 0); j != nil {
		run, done = j.Run, func(err error) { r.st.WriteDone(j, err) }
	} else {
		return func() {}
	}
	result := make(chan error)
	go func() { result <- run() }()
	return func() {
		err := <-result
		done(err)
		r.must(err)
	}
}

// TestSearchReadsFewEntries: a search in an index file reads single entries, not the file.
func TestSearchReadsFewEntries(t *testing.T) {
	d := newDisk()
	r := newRig(t, Config{Group: testGroup, Partition: testPartition, Disk: d, IndexInterval: indexIntervalMin, TailBytes: -1})
	for range 3000 {
		r.send(1, 8)
	}
	r.must(r.save())
	if n := r.st.segments[0].onDisk; n != 3000 {
		t.Fatalf("%d index entries in the file alone, want 3000", n)
	}
	before := d.Reads()
	for _, offset := range []uint64{0, 1234, 2999} {
		if got := r.poll(offset, 1); len(got) != 1 || got[0].number != offset {
			t.Fatalf("polled %v, want offset %d", got, offset)
		}
	}
	// each: 12 entries, the header of the record found, the record; two opens in all
	if reads := d.Reads() - before; reads > 3*14+2 {
		t.Fatalf("three polls made %d reads, want at most 44", reads)
	}
}

func TestFilesAreSharedAndBounded(t *testing.T) {
	d := newDisk()
	for i := range 5 {
		d.Put(fmt.Sprint("f", i), []byte{byte(i)})
	}
	f := NewFileCache(d, 2)
	a, _ := f.acquire("f0")
	b, _ := f.acquire("f0")
	if a != b {
		t.Fatal("two users of a file have a file each")
	}
	a.release()
	for i := 1; i < 5; i++ {
		o, err := f.acquire(fmt.Sprint("f", i))
		if err != nil {
			t.Fatal(err)
		}
		o.release()
	}
	if used, idle := f.Open(); used != 1 || idle != 2 {
		t.Fatalf("%d files in use and %d idle, want 1 and 2", used, idle)
	}
	f.drop("f0")
	if got := make([]byte, 1); true {
		if _, err := b.ReadAt(got, 0); err != nil {
			t.Fatalf("a dropped file that is in use: %v", err)
		}
	}
	b.release()
	if _, err := b.ReadAt(make([]byte, 1), 0); err == nil {
		t.Fatal("a dropped file is open after its last user has gone")
	}
	f.Close()
	if used, idle := f.Open(); used+idle != 0 {
		t.Fatalf("%d files open after close", used+idle)
	}
	var none *openFile
	none.release()
}

// A store is neither closed nor removed while a job is in flight, and a closed one starts no
// job.
func TestCloseMakesPlansStaleAndWaitsForJobs(t *testing.T) {
	r, _ := checkpointedRig(t)
	r.send(1, 8)
	j := r.st.NextWrite(true)
	if err := r.st.Close(); err == nil || r.st.Remove() != nil {
		t.Fatalf("closed or removed with a job in flight: %v", err)
	}
	r.st.WriteDone(j, j.Run())
	r.must(r.st.Close())
	if used, _ := r.st.cfg.Files.Open(); used != 0 || r.st.NextWrite(true) != nil || r.st.BeginSync() != nil {
		t.Fatalf("after close %d files are in use, or jobs go on", used)
	}
}

// The guards of what is read, and of where the next batch goes.

// The length in a header is read before any checksum is verified. It must be between that of a
// header and RecordMax, however large the file is.
func TestLengthOfARecordIsBounded(t *testing.T) {
	w := walker{seg: &segment{}, end: 1 << 40, partition: 3}
	for length, ok := range map[uint64]bool{batch.HeaderSize - 1: false, batch.HeaderSize: true, RecordMax: true, RecordMax + 1: false} {
		if err := w.checkHead(&recordHead{length: length, partition: 3, time: 1}); ok != (err == nil) || err != nil && !errors.Is(err, ErrCorrupt) {
			t.Errorf("record of %d bytes: %v", length, err)
		}
	}
}

// Bytes that are missing or wrong in a segment that is gone are reported as ErrStale, not as
// corruption.
func TestDroppedSegmentIsStaleNotCorrupt(t *testing.T) {
	w := walker{seg: &segment{}}
	if err := w.fault(io.EOF); !errors.Is(err, ErrMissing) {
		t.Errorf("end of file: %v, want ErrMissing", err)
	}
	if err := w.corruption("x"); !errors.Is(err, ErrCorrupt) {
		t.Errorf("damage: %v, want ErrDamaged", err)
	}
	w.seg.gone.Store(true)
	for _, err := range []error{w.fault(io.EOF), w.corruption("x")} {
		if !errors.Is(err, ErrStale) {
			t.Errorf("of a segment that is gone: %v, want ErrStale", err)
		}
	}
}

// A reader that rebuilds an index makes no file if the segment was removed while it read the log.
func TestNoIndexOfASegmentThatIsGone(t *testing.T) {
	var seg *segment
	d := memdisk.New(memdisk.Options{OnCall: func(c memdisk.Call) {
		if seg != nil && c.Op == memdisk.OpRead && c.Name == seg.logName {
			seg.gone.Store(true)
		}
	}})
	r := newRig(t, smallConfig(d))
	r.send(1, 100)
	r.must(r.save())
	r.st.Evict(0)
	r.st.cfg.Files.Close()
	d.Delete(r.st.segments[0].indexName)
	seg = r.st.segments[0]
	if _, err := pollStore(r.st, Query{From: 0, Count: 1}); !errors.Is(err, ErrStale) || d.Bytes(seg.indexName) != nil {
		t.Errorf("poll: %v, the index has %d bytes; want ErrStale and none", err, len(d.Bytes(seg.indexName)))
	}
}
