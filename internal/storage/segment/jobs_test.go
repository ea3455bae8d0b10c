package segment

import (
	"bytes"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"

	"galgo/internal/storage/disk/memdisk"
)

func TestWriteJobIsBounded(t *testing.T) {
	cfg := smallConfig(newDisk())
	cfg.SegmentSize, cfg.TailBytes = 64<<20, 64<<20
	r := newRig(t, cfg)
	for _, size := range []int{WriteMax / 2, WriteMax / 3, WriteMax / 3, 2 * WriteMax, 10} {
		r.send(1, size)
	}
	for i, want := range []int{2, 1, 1, 1} {
		j := r.st.NextWrite(true)
		if j == nil || len(j.bufs) != want {
			t.Fatalf("write %d takes %+v, want %d batches", i, j, want)
		}
		err := j.Run()
		r.st.WriteDone(j, err)
		r.must(err)
	}
}

// If making the directory fails and the same job runs again, the job syncs the name of the
// directory. If that sync fails, the store writes nothing more.
//
// It fails without any of these:
//   - the job returns the error of that sync
//   - a failed sync in a write stops the store, as one in a checkpoint does
//   - a stopped store starts no job
func TestDirectoryIsSyncedWhenAJobRunsAgain(t *testing.T) {
	d := &halfMkdir{Disk: newDisk()}
	r := newRig(t, smallConfig(d))
	r.send(1, 8)
	j := r.st.NextWrite(true)
	if err := j.Run(); !errors.Is(err, memdisk.ErrIO) {
		t.Fatalf("write with a failing mkdir: %v", err)
	}
	d.Inject(memdisk.Fault{Class: memdisk.SyncFailure, Ops: memdisk.OpSyncDir})
	err := j.Run()
	if !d.synced || !errors.Is(err, ErrSync) {
		t.Errorf("the name of the directory was synced: %t, with %v; want ErrSync", d.synced, err)
	}
	if r.st.WriteDone(j, err); r.st.NextWrite(true) != nil || r.st.BeginSync() != nil || !errors.Is(r.st.Err(), ErrSync) {
		t.Errorf("the machine goes on after a failed sync: %v", r.st.Err())
	}
}

// A shard that ends a job that is not in flight is broken: the store panics.
func TestOnlyTheJobInFlightIsDone(t *testing.T) {
	for name, done := range map[string]func(m *Store){
		"a write":   func(m *Store) { m.WriteDone(&WriteJob{}, nil) },
		"a sync":    func(m *Store) { m.SyncDone(&SyncJob{}, nil) },
		"a removal": func(m *Store) { m.RemoveDone(&RemoveJob{}, nil) },
	} {
		r := newRig(t, smallConfig(newDisk()))
		func() {
			defer func() {
				if got := fmt.Sprint(recover()); !strings.Contains(got, name+" was reported done, but is not in flight") {
					t.Errorf("%s: %s", name, got)
				}
			}()
			done(r.st)
		}()
	}
}

// If the index of a segment is missing, the job that appends to it makes it, with its header.
// An index that exists and cannot be opened is left alone.
func TestIndexOfALaterWrite(t *testing.T) {
	r, d := checkpointedRig(t)
	active := r.st.segments[len(r.st.segments)-1]
	r.st.cfg.Files.Close()
	before := d.Clone()
	d.Inject(memdisk.Fault{Class: memdisk.Fail, Ops: memdisk.OpOpen, Match: memdisk.Named(active.indexName)})
	r.send(1, 300)
	if err := r.write(true); !errors.Is(err, memdisk.ErrIO) || !bytes.Equal(d.Bytes(active.indexName), before.Bytes(active.indexName)) {
		t.Fatalf("write with an index that cannot be opened: %v", err)
	}
	d.Delete(active.indexName)
	r.must(r.write(true))
	if got, want := d.Bytes(active.indexName), active.indexIdentity(r.st.cfg.IndexInterval).appendHeader(nil); !bytes.HasPrefix(got, want) {
		t.Errorf("the index begins with %x, want the header %x", got[:min(len(got), indexHeaderSize)], want)
	}
}

// Jobs append to an index and readers rebuild it, but only one at a time writes to it.
//
// It also fails if index entries leave memory before they are synced.
func TestIndexHasOneWriter(t *testing.T) {
	var r *rig
	writes := 0
	d := memdisk.New(memdisk.Options{OnCall: func(c memdisk.Call) {
		if c.Op != memdisk.OpWrite || !strings.HasSuffix(c.Name, indexSuffix) {
			return
		}
		if writes++; r.st.segments[0].indexMu.TryLock() {
			r.st.segments[0].indexMu.Unlock()
			t.Errorf("%v while another may write to it", c)
		}
	}})
	r = newRig(t, smallConfig(d))
	r.send(1, 100)
	r.must(r.save())
	appended := writes
	r.st.Evict(0)
	r.st.cfg.Files.Close()
	d.Delete(r.st.segments[0].indexName)
	r.poll(0, 1)
	if appended == 0 || writes == appended {
		t.Errorf("%d writes of a job, %d of a reader", appended, writes-appended)
	}
}

// Segments that were purged before a checkpoint are not synced, neither for this checkpoint
// nor for a later one.
func TestSegmentsThatAreGoneAreNotSynced(t *testing.T) {
	d := memdisk.New(memdisk.Options{Trace: true})
	r := newRig(t, smallConfig(d))
	r.send(1, 100)
	r.must(r.write(true))
	gone := r.st.segments[0].logName
	r.purge(1)
	r.must(r.save())
	for _, c := range d.Trace() {
		if c.Op == memdisk.OpSync && c.Name == gone {
			t.Errorf("%v, which was purged before", c)
		}
	}
	if n := len(r.st.unsynced); n != 0 {
		t.Errorf("%d segments wait for a sync, all are gone", n)
	}
}

// A removal that fails is due again. It stays due if the shard reports an older checkpoint as
// durable after a newer one.
func TestRemovalIsDueUntilItIsDone(t *testing.T) {
	d := newDisk()
	r := newRig(t, smallConfig(d))
	r.must(sendAndWrite(r, 12, 420))
	r.purge(1)
	d.Inject(memdisk.Fault{Class: memdisk.Fail, Ops: memdisk.OpRemove, At: 2})
	if err := r.save(); !errors.Is(err, memdisk.ErrIO) || r.st.Obsolete() == 0 {
		t.Fatalf("removal that fails: %v, %d segments are left to remove", err, r.st.Obsolete())
	}
	r.st.CheckpointDurable(1) // an older one, reported late
	if r.must(r.remove()); len(segmentFiles(d)) != 0 || r.st.Obsolete() != 0 {
		t.Errorf("files %v are left, %d segments to remove", segmentFiles(d), r.st.Obsolete())
	}
}

// A removed file is not kept open: the system would not free its space. Neither are the files
// of a store that was closed.
//
// It fails without any of these:
//   - files held open for writing are released before they are removed
//   - a removed file is dropped from the cache of open files
//   - so are the files of a store that has ended
func TestFilesThatGoAreNotKeptOpen(t *testing.T) {
	for name, end := range map[string]func(r *rig) error{
		"purged":                 func(r *rig) error { r.purge(1); return r.save() },
		"purged in what follows": func(r *rig) error { r.must(r.save()); r.purge(1); return r.save() },
		"closed":                 func(r *rig) error { return r.st.Close() },
		"closed when idle":       func(r *rig) error { r.must(r.save()); return r.st.Close() },
	} {
		d := newDisk()
		cfg := smallConfig(d)
		cfg.Files = NewFileCache(d, 10)
		r := newRig(t, cfg)
		r.send(1, 100)
		r.must(r.write(true))
		held := r.st.segments[0].log
		r.must(end(r))
		if _, err := held.ReadAt(make([]byte, 1), 0); err == nil {
			t.Errorf("%s: the log of the segment is still open", name)
		}
		if used, idle := cfg.Files.Open(); used+idle != 0 {
			t.Errorf("%s: %d files in use and %d idle", name, used, idle)
		}
	}
}

// The removal of a group returns an error if its directory cannot be listed, if the removal
// cannot be synced, and if there is a directory with the name of a segment.
func TestRemovalThatFails(t *testing.T) {
	for op, want := range map[memdisk.Op]error{memdisk.OpList: memdisk.ErrIO, memdisk.OpSyncDir: ErrSync} {
		r, d := checkpointedRig(t)
		d.Inject(memdisk.Fault{Class: memdisk.Fail, Ops: op})
		if err := RemoveDir(d, r.st.cfg.Dir); !errors.Is(err, want) {
			t.Errorf("removal with a failed %v: %v, want %v", op, err, want)
		}
	}
	d := newDisk()
	r := newRig(t, smallConfig(d))
	odd := r.st.cfg.Dir + "/" + fileName(0, 0, 0, logSuffix)
	r.must(d.MkdirAll(odd))
	if err := RemoveDir(d, r.st.cfg.Dir); err == nil || !strings.Contains(err.Error(), "which is not a segment file") {
		t.Errorf("removal beside the directory %s: %v", odd, err)
	}
}

// Only one write or sync is in flight at a time: two would write the same bytes, and a sync
// would miss what the other job writes. Files are removed, one removal at a time, and deleted
// groups too, only while no write or sync is in flight.
func TestOneJobAtATime(t *testing.T) {
	r := newRig(t, smallConfig(newDisk()))
	r.send(1, 100)
	r.must(r.save())
	r.purge(1)
	r.send(1, 100)
	j := r.st.NextWrite(true)
	if j == nil {
		t.Fatal("no write is due")
	}
	r.st.CheckpointDurable(r.op()) // something is to be removed
	if r.st.NextWrite(true) != nil || r.st.BeginSync() != nil || r.st.NextRemove() != nil || r.st.Remove() != nil {
		t.Error("another job is handed out while a write is in flight")
	}
	err := j.Run()
	r.st.WriteDone(j, err)
	r.must(err)
	s := r.st.BeginSync()
	if s == nil {
		t.Fatal("no checkpoint after the write")
	}
	if r.st.NextWrite(true) != nil || r.st.BeginSync() != nil || r.st.NextRemove() != nil || r.st.Remove() != nil {
		t.Error("another job is handed out while a sync is in flight")
	}
	err = s.Run()
	r.st.SyncDone(s, err)
	r.must(err)
	r.st.CheckpointDurable(r.op())
	gone := r.st.NextRemove()
	if gone == nil {
		t.Fatal("no removal after the checkpoint")
	}
	if r.st.NextRemove() != nil || r.st.Remove() != nil || r.st.Close() == nil {
		t.Error("another removal is handed out, or the machine closed, while one is in flight")
	}
	err = gone.Run()
	r.st.RemoveDone(gone, err)
	r.must(err)
}

// Files are not removed while a reader rebuilds an index: the reader could make the file again.
func TestRemovalWaitsForIndexRebuild(t *testing.T) {
	r, _ := checkpointedRig(t)
	seg := r.st.segments[0]
	seg.indexMu.Lock()
	j := r.st.Remove()
	done := make(chan error)
	go func() { done <- j.Run() }()
	for range 1000 {
		runtime.Gosched()
	}
	select {
	case err := <-done:
		t.Errorf("removed while an index was being mended: %v", err)
		seg.indexMu.Unlock()
	default:
		seg.indexMu.Unlock()
		if err := <-done; err != nil {
			t.Error(err)
		}
	}
}

// Files are removed oldest first, and each index before its log, so that an interrupted
// removal leaves complete segments without a gap. Purged segments are removed with the first
// durable checkpoint after the purge.
func TestFilesGoOldestFirst(t *testing.T) {
	d := memdisk.New(memdisk.Options{Trace: true})
	r := newRig(t, smallConfig(d))
	namesOf := func(segments []*segment) (names []string) {
		for _, s := range segments {
			names = append(names, s.indexName, s.logName)
		}
		return names
	}
	removed := func(do func() error) (names []string) {
		before := len(d.Trace())
		r.must(do())
		for _, c := range d.Trace()[before:] {
			if c.Op == memdisk.OpRemove {
				names = append(names, c.Name)
			}
		}
		return names
	}
	r.must(sendAndWrite(r, 30, 420))
	old := namesOf(r.st.segments)
	r.purge(1)
	if got := removed(r.save); len(old) < 6 || !slices.Equal(got, old) {
		t.Errorf("after a purge went %v, want %v", got, old)
	}
	r.must(sendAndWrite(r, 20, 420))
	old = namesOf(r.st.segments)
	r.purge(2)
	r.must(sendAndWrite(r, 20, 420))
	all := append(append(old, namesOf(r.st.segments)...), r.st.cfg.Dir)
	if got := removed(r.st.Remove().Run); !slices.Equal(got, all) {
		t.Errorf("with the group went %v, want %v", got, all)
	}
}

// A file that no partition makes is left, with the directory, and the error names it.
func TestRemovalLeavesWhatIsNotOurs(t *testing.T) {
	r, d := checkpointedRig(t)
	notes := r.st.cfg.Dir + "/notes.txt"
	d.Put(notes, []byte("of an operator"))
	if err := RemoveDir(d, r.st.cfg.Dir); err == nil || !strings.Contains(err.Error(), "notes.txt, which is not a segment file") {
		t.Errorf("removal beside a foreign file: %v", err)
	}
	if got := segmentFiles(d); len(got) != 0 || d.Bytes(notes) == nil {
		t.Errorf("segment files %v are left, notes.txt has %d bytes", got, len(d.Bytes(notes)))
	}
}
