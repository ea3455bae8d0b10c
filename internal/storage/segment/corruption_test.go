package segment

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"galgo/internal/storage/disk"
	"galgo/internal/storage/disk/memdisk"
)

// checkpointedRig has several segments and a checkpoint of them, and no batch in memory.
func checkpointedRig(t *testing.T) (*rig, *memdisk.Disk) {
	t.Helper()
	d := newDisk()
	r := newRig(t, smallConfig(d))
	for i := range 24 {
		r.send(1+i%3, 100+i*20)
	}
	r.send(2, 30)
	if r.st.segments[len(r.st.segments)-1].sealed {
		t.Fatal("the last segment is full: there is no active one")
	}
	r.must(r.save())
	r.st.Evict(0)
	return r, d
}

// Recover cuts the log and the index of a segment where the checkpoint says, whatever is
// behind, and messages sent after that have the right offsets.
//
// It also fails if the truncation is not synced.
func TestGarbageBehindTheFilesIsCut(t *testing.T) {
	for _, redo := range []bool{false, true} {
		for _, n := range []int{1, 7, 10, 40, 300, 5000} {
			t.Run(fmt.Sprintf("%d bytes, operations to redo %v", n, redo), func(t *testing.T) {
				r, d := checkpointedRig(t)
				if redo { // the garbage is after records that the log writes again
					r.send(2, 50)
					r.must(r.write(true))
				}
				d = d.Kill()
				active := r.st.segments[len(r.st.segments)-1]
				garbage := make([]byte, n)
				rng := seeded(uint64(n))
				for i := range garbage {
					garbage[i] = byte(rng.Uint32())
				}
				for _, name := range []string{active.logName, active.indexName} {
					d.Put(name, append(d.Bytes(name), garbage...))
				}
				c, logFrom := r.recovered()
				cfg := r.cfg
				cfg.Disk, cfg.Files = d, nil
				if _, err := open(cfg, c, r.freed, logFrom); err != nil {
					t.Fatalf("open: %v", err)
				}
				want := c.Segments[len(c.Segments)-1]
				if got := uint64(len(d.Bytes(active.logName))); got != want.Size {
					t.Fatalf("log has %d bytes after open, want the recovery point %d", got, want.Size)
				}
				if got := int64(len(d.Bytes(active.indexName))); got != indexPos(want.Entries) {
					t.Fatalf("index has %d bytes after open, want %d", got, indexPos(want.Entries))
				}
				d = d.PowerLoss(nil)
				if got := uint64(len(d.Bytes(active.logName))); got != want.Size {
					t.Fatalf("log has %d bytes after a power loss: the cut was not synced", got)
				}
				r.must(r.reopen(d))
				r.must(sendAndWrite(r, 100, 60))
				r.must(r.save())
				r.must(r.reopen(d.Kill()))
				mustEqual(t, "second start", r, r.twin())
			})
		}
	}
}

// TestTornWriteBehindTheRecoveryPoint cuts the records that were being written when power
// was lost, at many lengths, with and without zeros after them.
func TestTornWriteBehindTheRecoveryPoint(t *testing.T) {
	r, d := checkpointedRig(t)
	r.send(3, 120)
	r.send(1, 700)
	r.must(r.write(true))
	active := r.st.segments[len(r.st.segments)-1]
	whole := d.Bytes(active.logName)
	point := r.st.Manifest().Segments // with the sizes of now; those in the checkpoint are smaller
	c, _ := r.recovered()
	from := c.Segments[len(c.Segments)-1].Size
	for cut := int(from); cut <= int(point[len(point)-1].Size); cut += 61 {
		left := d.Clone()
		torn := slices.Clone(whole[:cut])
		if cut%2 == 0 {
			torn = append(torn, make([]byte, 512)...)
		}
		left.Put(active.logName, torn)
		again := *r
		r.must(again.reopen(left))
		mustEqual(t, fmt.Sprintf("torn at byte %d", cut), &again, again.twin())
	}
}

// An index entry is used only if it points at the record with its offset and its time.
// Otherwise the index is rebuilt from the log.
func TestIndexIsRebuiltWhateverIsWrongWithIt(t *testing.T) {
	r, d := checkpointedRig(t)
	seg := r.st.segments[1]
	name := seg.indexName
	good := d.Bytes(name)
	if len(good) < indexHeaderSize+3*indexEntrySize {
		t.Fatalf("index of %d bytes: too few entries to spoil", len(good))
	}
	flip := func(at int) func([]byte) []byte {
		return func(b []byte) []byte { b[at] ^= 0x10; return b }
	}
	corruptions := map[string]func([]byte) []byte{
		"empty":           func(b []byte) []byte { return nil },
		"header only":     func(b []byte) []byte { return b[:indexHeaderSize] },
		"cut in an entry": func(b []byte) []byte { return b[:len(b)-indexEntrySize-5] },
		"zeros":           func(b []byte) []byte { clear(b); return b },
		"entries swapped": func(b []byte) []byte {
			one := slices.Clone(b[indexHeaderSize : indexHeaderSize+indexEntrySize])
			copy(b[indexHeaderSize:], b[indexHeaderSize+indexEntrySize:indexHeaderSize+2*indexEntrySize])
			copy(b[indexHeaderSize+indexEntrySize:], one)
			return b
		},
		"of another segment": func([]byte) []byte { return d.Bytes(r.st.segments[0].indexName) },
	}
	for what, change := range map[string]func(e *indexEntry){
		"another place":  func(e *indexEntry) { e.pos += 48 },
		"another offset": func(e *indexEntry) { e.offset-- },
		"a later time":   func(e *indexEntry) { e.time += 5 },
	} {
		corruptions["naming "+what+", with a sound checksum"] = func(b []byte) []byte {
			seed := seg.indexIdentity(r.st.cfg.IndexInterval).seed()
			for i := uint32(1); indexPos(i) < int64(len(b)); i++ {
				e, _ := decodeIndexEntry(b[indexPos(i):indexPos(i+1)], seed, i)
				change(&e)
				copy(b[indexPos(i):], e.append(nil, seed, i))
			}
			return b
		}
	}
	for at := indexHeaderSize; at < len(good); at += 5 {
		corruptions[fmt.Sprintf("bit flipped at %d", at)] = flip(at)
	}
	corruptions["missing"] = nil
	for what, corrupt := range corruptions {
		left := d.Clone()
		if corrupt == nil {
			left.Delete(name)
		} else {
			left.Put(name, corrupt(slices.Clone(good)))
		}
		again := *r
		if err := again.reopen(left); err != nil {
			t.Fatalf("%s: %v", what, err)
		}
		if what == "missing" || len(left.Bytes(name)) < len(good) {
			again.poll(seg.last, 1)
			if got := left.Bytes(name); !bytes.Equal(got, good) {
				t.Fatalf("%s: index was not mended: %d bytes, want %d", what, len(got), len(good))
			}
		}
		mustPollEqual(t, what, &again, again.twin())
	}
}

// TestFlippedBitsAreNeverServed flips single bits in full and active segments: the poll
// fails and names the file.
//
// It fails without any of these:
//   - the checksums of a record are verified
//   - the length in its header is checked before it is read
//   - a record must end before the end of the written bytes
func TestFlippedBitsAreNeverServed(t *testing.T) {
	r, d := checkpointedRig(t)
	found := 0
	for _, seg := range r.st.segments {
		name := seg.logName
		good := d.Bytes(name)
		for at := 0; at < len(good); at += 29 {
			bad := slices.Clone(good)
			bad[at] ^= 1 << (at % 8)
			d.Put(name, bad)
			r.st.cfg.Files.Close()
			req := Query{From: seg.base, Count: uint32(seg.messages())}
			_, err := pollStore(r.st, req)
			damage, ok := errors.AsType[*CorruptionError](err)
			if !ok || !errors.Is(err, ErrCorrupt) || damage.File != name {
				t.Fatalf("bit flipped at byte %d of %s: poll says %v", at, name, err)
			}
			found++
		}
		d.Put(name, good)
	}
	if found < 300 {
		t.Fatalf("only %d bits flipped", found)
	}
	mustPollEqual(t, "all bits set right", r, r.twin())
}

// TestMisdirectedWritesAreDetected: a misdirected write leaves a record whose checksums are
// right. It is refused if its offset, its partition or its time does not fit its place.
func TestMisdirectedWritesAreDetected(t *testing.T) {
	place := func(partition, base, time uint64) func(b []byte) {
		return func(b []byte) { stampRecord(b, partition, base, time) }
	}
	for what, corrupt := range map[string]func(b []byte){
		"another offset":    place(testPartition, 4, startTime+60),
		"another partition": place(testPartition+1, 5, startTime+60),
		"another time":      place(testPartition, 5, startTime+50),
	} {
		d := newDisk()
		r := newRig(t, smallConfig(d))
		for range 12 {
			r.send(1, 100)
		}
		r.must(r.save())
		r.st.Evict(0)
		seg := r.st.segments[0]
		content := d.Bytes(seg.logName)
		size := len(r.log[0].Body)
		corrupt(content[5*size : 6*size]) // was offset 5 of partition 3 at start + 60
		d.Put(seg.logName, content)
		r.st.cfg.Files.Close()
		if _, err := pollStore(r.st, Query{From: 3, Count: 8}); !errors.Is(err, ErrCorrupt) {
			t.Fatalf("record of %s: %v, want ErrDamaged", what, err)
		}
	}
}

// If a segment cannot be read to its end, a poll returns an error and no messages, never a
// shorter reply.
func TestReadFaultsAreErrors(t *testing.T) {
	everything := Query{Count: 1000}
	t.Run("nothing of what came before", func(t *testing.T) {
		r, d := checkpointedRig(t)
		r.st.cfg.Files.Close()
		d.Delete(r.st.segments[1].logName)
		var p Plan
		var reply Reply
		r.st.Plan(everything, &p)
		if err := p.Read(&reply); err == nil || reply.Count != 0 || len(reply.Chunks) != 0 || reply.Bytes != 0 {
			t.Fatalf("read says %v, the reply has %d messages", err, reply.Count)
		}
	})
	t.Run("i/o error", func(t *testing.T) {
		r, d := checkpointedRig(t)
		d.Inject(memdisk.Fault{Class: memdisk.Fail, Ops: memdisk.OpRead, Match: memdisk.Named(r.st.segments[1].logName)})
		if got, err := pollStore(r.st, everything); !errors.Is(err, memdisk.ErrIO) {
			t.Fatalf("polled %d messages, %v; want the error of the disk", len(got), err)
		}
	})
	t.Run("file gone", func(t *testing.T) {
		r, d := checkpointedRig(t)
		r.st.cfg.Files.Close()
		d.Delete(r.st.segments[1].logName)
		if got, err := pollStore(r.st, everything); !errors.Is(err, ErrMissing) {
			t.Fatalf("polled %d messages, %v; want ErrMissing", len(got), err)
		}
	})
	t.Run("file cut short", func(t *testing.T) {
		r, d := checkpointedRig(t)
		r.st.cfg.Files.Close()
		name := r.st.segments[1].logName
		d.Put(name, d.Bytes(name)[:1000])
		if got, err := pollStore(r.st, everything); !errors.Is(err, ErrMissing) {
			t.Fatalf("polled %d messages, %v; want ErrMissing", len(got), err)
		}
	})
}

// Each case has files, a checkpoint or settings with which Recover refuses to start. It refuses
// before it cuts anything.
func TestRefusals(t *testing.T) {
	type recoveryInput struct {
		cfg     Config
		c       *Manifest
		logFrom uint64
	}
	cases := []struct {
		name    string
		want    error
		says    string
		corrupt func(r *rig, d *memdisk.Disk, s *recoveryInput)
	}{
		{"log missing", ErrMissing, "the checkpoint lists the file, but it does not exist", func(r *rig, d *memdisk.Disk, s *recoveryInput) {
			d.Delete(r.st.segments[0].logName)
		}},
		{"directory missing", ErrMissing, "00000000000000000000.log", func(r *rig, d *memdisk.Disk, s *recoveryInput) {
			if err := RemoveDir(d, r.st.cfg.Dir); err != nil {
				t.Fatal(err)
			}
		}},
		{"log short by a byte", ErrMissing, "checkpoint has", func(r *rig, d *memdisk.Disk, s *recoveryInput) {
			name := r.st.segments[1].logName
			d.Put(name, d.Bytes(name)[:r.st.segments[1].size-1])
		}},
		{"segment between the segments", ErrUnexplained, "00000000000000000002.log", func(r *rig, d *memdisk.Disk, s *recoveryInput) {
			d.Put(r.st.cfg.Dir+"/"+fileName(0, 2, 0, logSuffix), []byte("x"))
		}},
		{"sound records behind the checkpoint, none in the log", ErrUnexplained, "valid batch", func(r *rig, d *memdisk.Disk, s *recoveryInput) {
			r.send(1, 8)
			r.must(r.write(true))
			s.logFrom = 0
		}},
		{"sound records behind the checkpoint, a gap before the log", ErrUnexplained, "restore the shard's checkpoint", func(r *rig, d *memdisk.Disk, s *recoveryInput) {
			r.send(1, 8)
			r.must(r.write(true))
			s.logFrom = r.freed + 2
		}},
		{"a segment behind the checkpoint, none in the log", ErrUnexplained, "valid batch", func(r *rig, d *memdisk.Disk, s *recoveryInput) {
			s.logFrom = 0
			s.c = nil
		}},
		{"a life behind the checkpoint, none in the log", ErrUnexplained, "00000000000000000001-", func(r *rig, d *memdisk.Disk, s *recoveryInput) {
			r.purge(1)
			r.send(1, 8)
			r.must(r.write(true))
			s.logFrom = 0
		}},
		{"a file behind the checkpoint that cannot be read", memdisk.ErrIO, "", func(r *rig, d *memdisk.Disk, s *recoveryInput) {
			r.send(1, 8)
			r.must(r.write(true))
			s.logFrom = 0
			d.Inject(memdisk.Fault{Class: memdisk.Fail, Ops: memdisk.OpRead})
		}},
		{"directory that cannot be listed", memdisk.ErrIO, "list groups/", func(r *rig, d *memdisk.Disk, s *recoveryInput) {
			d.Inject(memdisk.Fault{Class: memdisk.Fail, Ops: memdisk.OpList})
		}},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			r, d := checkpointedRig(t)
			s := &recoveryInput{cfg: r.cfg}
			s.c, s.logFrom = r.recovered()
			c.corrupt(r, d, s)
			s.cfg.Disk, s.cfg.Files = d, nil
			before := d.Clone()
			_, err := open(s.cfg, s.c, r.freed, s.logFrom)
			if err == nil || c.want != nil && !errors.Is(err, c.want) || !strings.Contains(err.Error(), c.says) {
				t.Fatalf("open says %v, want %v with %q", err, c.want, c.says)
			}
			if diff := memdisk.Diff(before, d); diff != "" {
				t.Fatalf("the refusal changed the disk: %s", diff)
			}
		})
	}
}

// Recover fails if the sync of a file that it has cut fails, or that of the directory from which
// it has removed files: after a crash the old bytes could come back.
func TestCutThatCannotBeSynced(t *testing.T) {
	for _, op := range []memdisk.Op{memdisk.OpSync, memdisk.OpSyncDir} {
		r, d := checkpointedRig(t)
		active := r.st.segments[len(r.st.segments)-1]
		d.Put(active.logName, append(d.Bytes(active.logName), "garbage"...))
		d.Put(r.st.cfg.Dir+"/"+fileName(1, 0, 0, logSuffix), nil)
		d.Inject(memdisk.Fault{Class: memdisk.SyncFailure, Ops: op})
		if err := r.reopen(d); !errors.Is(err, ErrSync) || d.Fired() != 1 {
			t.Errorf("open with a failed %v: %v, want ErrSync", op, err)
		}
	}
}

// TestOpenWithoutLog: if the log holds nothing of the group, Recover still removes the files of
// which the checkpoint says that they are not needed, durably.
//
// It fails without any of these:
//   - a file from before the last purge is removed
//   - a file below the first retained offset is removed
//   - a file begun after the checkpoint is removed, unless it has a valid record
//   - a file that no partition makes is left alone
func TestOpenWithoutLog(t *testing.T) {
	r, d := checkpointedRig(t)
	dir := r.st.cfg.Dir + "/"
	old := d.Bytes(r.st.segments[0].logName)
	r.purge(3)
	r.must(sendAndWrite(r, 20, 300))
	r.truncate(r.st.segments[0].last)
	r.must(r.save())
	low := r.st.low
	if low == 0 {
		t.Fatal("nothing was truncated")
	}
	want := segmentFiles(d)
	d.Put(dir+fileName(0, 0, 0, logSuffix), old)                          // from before the purge
	d.Put(dir+fileName(3, 0, 0, logSuffix), []byte("to be removed"))      // below the first retained offset
	d.Put(dir+fileName(3, 0, 0, indexSuffix), nil)                        //
	d.Put(dir+fileName(3, r.st.next, 0, logSuffix), make([]byte, 4096))   // begun, preallocated, empty
	d.Put(dir+fileName(3, r.st.next, 0, indexSuffix), []byte("some"))     //
	d.Put(dir+fileName(4, 0, 0, logSuffix), []byte("garbage at the end")) // from after a purge that the log does not have
	d.Put(dir+"notes.txt", []byte("not a partition's"))
	cfg := r.cfg
	cfg.Disk, cfg.Files = d, nil
	c, _ := r.recovered()
	m, err := open(cfg, c, r.freed, 0)
	if err != nil {
		t.Fatalf("open: %v", err)
	}
	if got := segmentFiles(d.PowerLoss(nil)); !slices.Equal(got, want) {
		t.Fatalf("files after open %v, want %v", got, want)
	}
	if d.Bytes(dir+"notes.txt") == nil {
		t.Fatal("a file that is not ours was removed")
	}
	if got := m.Low(); got != low {
		t.Fatalf("first offset %d, want %d", got, low)
	}
}

// A store replaces a log only if it has tried to make that log itself.
func TestNewNeverTouchesWhatIsThere(t *testing.T) {
	r, d := checkpointedRig(t)
	before := d.Clone()
	other := newRig(t, r.cfg) // the same group, made a second time by mistake
	other.send(1, 8)
	if err := other.write(true); err == nil {
		t.Fatal("a second machine wrote into files that exist")
	}
	if diff := memdisk.Diff(before, d); diff != "" {
		t.Fatalf("files of the first machine changed: %s", diff)
	}
}

// TestDirectoryIsSyncedAgain: a failed attempt to make the directory, or a killed process, may
// have left the directory without syncing its name. The name is synced before a checkpoint is
// made.
//
// It fails without any of these:
//   - a write ends if the directory cannot be made
//   - its batches stay in memory until they are written
//   - it is recorded that the directory may exist
//   - after a start only a checkpoint with segments shows that the name is durable
func TestDirectoryIsSyncedAgain(t *testing.T) {
	d := &halfMkdir{Disk: newDisk()}
	cfg := smallConfig(d)
	r := newRig(t, cfg)
	r.send(1, 8)
	if err := r.write(true); !errors.Is(err, memdisk.ErrIO) {
		t.Fatalf("write with a failing mkdir: %v", err)
	}
	r.must(r.save())
	if !d.synced {
		t.Fatal("a checkpoint rests on a directory whose name was never synced")
	}
	d.synced, r.checkpoint, r.freed = false, nil, 0
	r.must(r.reopen(d))
	r.must(r.save())
	if !d.synced {
		t.Fatal("after a restart a checkpoint rests on a directory whose name was never synced")
	}
}

// TestHalfCreatedLogIsReplaced: a log that a failed attempt has left is replaced by the store
// that made the attempt. For that the attempt is recorded before the file is made.
func TestHalfCreatedLogIsReplaced(t *testing.T) {
	d := &halfCreate{Disk: newDisk()}
	r := newRig(t, smallConfig(d))
	r.send(1, 8)
	if err := r.write(true); !errors.Is(err, memdisk.ErrIO) {
		t.Fatalf("write with a failing create: %v", err)
	}
	r.must(r.save())
	if got := d.Bytes(r.st.segments[0].logName); !bytes.Equal(got, r.log[0].Body) {
		t.Fatalf("log has %d bytes, want the %d of one record", len(got), len(r.log[0].Body))
	}
}

// halfCreate is a disk whose first Create makes a file with other bytes and then fails.
type halfCreate struct {
	*memdisk.Disk
	failed bool
}

func (d *halfCreate) Create(name string, size int64) (disk.File, error) {
	if d.failed {
		return d.Disk.Create(name, size)
	}
	d.failed = true
	d.Put(name, make([]byte, 5000))
	return nil, memdisk.ErrIO
}

// halfMkdir is a disk whose first MkdirAll makes the directory and then fails, without a sync
// of its parent.
type halfMkdir struct {
	*memdisk.Disk
	failed, synced bool
}

func (d *halfMkdir) MkdirAll(name string) error {
	err := d.Disk.MkdirAll(name)
	if d.failed {
		return err
	}
	d.failed = true
	return memdisk.ErrIO
}

func (d *halfMkdir) SyncDir(name string) error {
	d.synced = d.synced || name == "groups"
	return d.Disk.SyncDir(name)
}
