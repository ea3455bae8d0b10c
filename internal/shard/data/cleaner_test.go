package data

import (
	"slices"
	"testing"

	"galgo"
	"galgo/internal/message/batch"
	keyed "galgo/internal/message/record"
	"galgo/internal/partition"
	"galgo/internal/shard"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/storage/layout"
	"galgo/internal/storage/space"
	"galgo/internal/vsr"
)

// compactedShard has two partitions with 40 messages of one key each, in sealed segments. It is its own Limits.
type compactedShard struct {
	*Shard
	t        *testing.T
	exec     *manual
	disk     *memdisk.Disk
	revision uint64
	enabled  bool
	unsound  bool
	full     bool
	roll     uint64 // see Retention.RollBytes
	onRead   func() // is called before each read of a rewrite
}

func (s *compactedShard) Revision() uint64                         { return 1 + s.revision }
func (s *compactedShard) Unread(vsr.GroupID, uint64) (uint64, int) { return 0, 0 }
func (s *compactedShard) Rule(vsr.GroupID) partition.Retention {
	return partition.Retention{Compaction: partition.Compaction{Enabled: s.enabled}, RollBytes: s.roll}
}

func (s *compactedShard) setPolicy(enabled bool) { s.enabled, s.revision = enabled, s.revision+1 }

func newCompactedShard(t *testing.T) *compactedShard {
	s := &compactedShard{t: t, disk: memdisk.New(memdisk.Options{}), onRead: func() {}}
	s.Shard, s.exec = newData(t, s.disk, func(c *Config) {
		c.Limits, c.Cleaners, c.CleanerMemory, c.Random = s, new(shard.CleanerQueues), 1<<20, func() uint64 { return 1 }
		c.MetadataSound = func() bool { return !s.unsound }
		c.Post = func(f func()) bool {
			s.exec.jobs = append(s.exec.jobs, f)
			return true
		}
		c.Space = space.New(space.Options{Free: func() (free, total uint64, _ error) {
			if s.onRead(); s.full {
				return 0, 1 << 30, nil
			}
			return 1 << 30, 1 << 30, nil
		}})
	})
	for id := vsr.GroupID(1); id <= 2; id++ {
		small := spec(id)
		small.SegmentSize = 8 << 10
		s.Create(small)
		for range 40 {
			b, _ := batch.Append(nil, []galgo.Message{{ID: galgo.MessageID{1}, Payload: make([]byte, 500), UserHeaders: keyed.AppendKeyed(nil, nil, []byte("k"))}})
			s.Send(partition.SendRequest{Group: uint64(id), Batch: b}, func(partition.SendReply) {})
			drive(s.Shard, s.exec)
		}
	}
	s.setPolicy(true)
	return s
}

func (s *compactedShard) retain() {
	s.Retain(s.Rule)
	drive(s.Shard, s.exec)
}

func (s *compactedShard) wantMessages(want ...uint64) {
	s.t.Helper()
	got := []uint64{s.PartitionStats(1).Snapshot().Messages, s.PartitionStats(2).Snapshot().Messages}
	if stats := s.Stats().Cleaner; !slices.Equal(got, want) || stats.Partitions > 0 {
		s.t.Fatalf("the partitions have %v messages, want %v; %+v", got, want, stats)
	}
}

// A pass ends before its swap, and leaves nothing that keeps the next from succeeding.
func TestPassIsInterrupted(t *testing.T) {
	for name, set := range map[string]func(s *compactedShard, on bool){
		"full disk":            func(s *compactedShard, on bool) { s.full = on },
		"change of the policy": func(s *compactedShard, on bool) { s.setPolicy(!on) },
		"metadata in question": func(s *compactedShard, on bool) { s.unsound = on },
	} {
		t.Run(name, func(t *testing.T) {
			s, reads := newCompactedShard(t), 0
			s.onRead = func() {
				if reads++; reads == 2 {
					set(s, true)
				}
			}
			s.retain()
			s.wantMessages(40, 40)
			_, replacing := s.groups.byID[1].machine.Store().Rewriter().Replacement()
			if failures := s.Stats().Cleaner.Failures; s.full != (failures > 0) || replacing && !s.unsound {
				t.Errorf("%d passes have failed; a replacement is left: %t", failures, replacing)
			}
			stored(t, s.Shard, s.exec, 1, 10)
			set(s, false)
			s.retain()
			s.wantMessages(2, 1)
		})
	}
}

func TestPartitionThatGoesAwayEndsItsPass(t *testing.T) {
	for name, remove := range map[string]func(*compactedShard){
		"purge": func(s *compactedShard) { s.Purge(1, 1, func() {}) },
		"deleted records": func(s *compactedShard) {
			s.DeleteRecords(partition.WriteHeader{Group: 1}, partition.DeleteRecords{Below: partition.DeleteAllRecords}, nil, func(partition.OffsetReply) {})
		},
	} {
		t.Run(name, func(t *testing.T) {
			for jobs, busy := 0, true; busy; jobs++ {
				s := newCompactedShard(t)
				s.Retain(s.Rule)
				for i := 0; i < jobs && len(s.exec.jobs) > 0; i++ {
					s.exec.run(0)
					s.Turn()
				}
				busy = s.Stats().Cleaner.Passes == 0
				remove(s)
				drive(s.Shard, s.exec)
				if s.wantMessages(0, 1); s.Stats().Cleaner.Failures > 0 {
					t.Fatalf("after %d jobs, that counts as a failure", jobs)
				}
			}
		})
	}
}

// Another shard has a long pass, and the first partition turns out to need one too. The second waits for neither.
func TestShortPassWaitsForNoLongOne(t *testing.T) {
	s := newCompactedShard(t)
	long := &s.cleaner.cfg.Cleaners.Long
	long.Enter(func() {})
	s.Retain(s.Rule)
	for s.cleaner.short.running == nil {
		s.exec.run(0)
	}
	for range shortPassTicks + 1 {
		s.Tick()
	}
	drive(s.Shard, s.exec)
	if first, second := s.PartitionStats(1).Snapshot().Messages, s.PartitionStats(2).Snapshot().Messages; first != 40 || second != 1 {
		t.Fatalf("the partitions have %d and %d messages, want 40 and 1", first, second)
	}
	long.Leave()
	drive(s.Shard, s.exec)
	if s.wantMessages(1, 1); s.Stats().Cleaner.Failures > 0 || s.groups.byID[1].cleaning.kinds[0].long {
		t.Errorf("%+v; the next pass is long: %t", s.Stats().Cleaner, s.groups.byID[1].cleaning.kinds[0].long)
	}
}

// Replaced segments are removed only after a later checkpoint, and must not keep their files open until then.
func TestSyncClosesReplacedSegments(t *testing.T) {
	s := newCompactedShard(t)
	for _, g := range s.groups.sorted {
		s.segments.write(g, true)
	}
	drive(s.Shard, s.exec)
	files := s.groups.byID[1].machine.Store().Config().Files
	if inUse, _ := files.Open(); inUse <= 4 || inUse != 2*s.groups.byID[1].unsynced {
		t.Fatalf("%d files are in use, and the shard counts %d unsynced segments", inUse, s.groups.byID[1].unsynced)
	}
	s.retain()
	for _, g := range s.groups.sorted {
		j := g.machine.Store().BeginSync()
		g.machine.Store().SyncDone(j, j.Run())
	}
	if inUse, _ := files.Open(); inUse > 0 {
		t.Errorf("%d files are in use after the sync", inUse)
	}
}

func TestViewChangesThatStarveCompactionAreAFailure(t *testing.T) {
	var lost lostPasses
	for i, c := range []struct {
		cleanedAt uint64
		failure   bool
	}{{0, false}, {0, false}, {0, true}, {0, true}, {7, false}, {7, false}, {9, false}} {
		if lost.add(c.cleanedAt, false) != c.failure {
			t.Errorf("pass %d: a failure: %t", i, !c.failure)
		}
	}
	if lost.add(10, true) || !lost.add(11, true) {
		t.Error("the restart of a review counts as its end")
	}
}

// Nothing but the pass reads or writes the partition, so nothing else would find the corruption.
func TestPassRepairsABatchThatIsCorruptInMemory(t *testing.T) {
	s := newCompactedShard(t)
	s.setPolicy(false)
	s.roll = 1 // A short segment is not written when it is sealed.
	s.retain()
	stored(t, s.Shard, s.exec, 1, 5000)
	stored(t, s.Shard, s.exec, 1, 10)
	store := s.groups.byID[1].machine.Store()
	store.Evict(0)
	store.CorruptBatch(0, 8*100)
	s.setPolicy(true)
	s.retain()
	s.retain()
	s.wantMessages(3, 1)
	if failures := s.Stats().Cleaner.Failures; failures != 1 {
		t.Errorf("%d passes have failed, want the first", failures)
	}
}

func TestPassRemovesDeletedRecords(t *testing.T) {
	s := newCompactedShard(t)
	for i := range 40 { // Compaction keeps messages without a key, and every other one has none.
		m := galgo.Message{ID: galgo.MessageID{1}, Payload: make([]byte, 500)}
		if i%2 == 0 {
			m.UserHeaders = keyed.AppendKeyed(nil, nil, []byte("k"))
		}
		b, _ := batch.Append(nil, []galgo.Message{m})
		s.Send(partition.SendRequest{Group: 1, Batch: b}, func(partition.SendReply) {})
		drive(s.Shard, s.exec)
	}
	stored(t, s.Shard, s.exec, 1, 9000) // It seals the segment.
	s.retain()
	s.wantMessages(22, 1)
	s.DeleteRecords(partition.WriteHeader{Group: 1}, partition.DeleteRecords{Below: 44}, nil, func(partition.OffsetReply) {})
	stored(t, s.Shard, s.exec, 1, 9000)
	s.retain()
	s.wantMessages(22-2+1, 1)
}

// The peer has compacted a newer segment, and still has the older one.
func TestSegmentThatATransferKeepsIsRepaired(t *testing.T) {
	s := newCompactedShard(t)
	g := s.groups.byID[1]
	want := g.machine.Store().Manifest()
	kept, replaced := want.Segments[0].Start(0), want.Segments[1].Start(0)
	want.Segments[1].Edition = 99
	g.repair.droppedBelow, g.repair.wanted = want.DroppedBelow(), &want
	if s.repairer.suspect(g, kept) == nil || s.repairer.suspect(g, replaced) != nil {
		t.Error("the kept segment is not repaired, or the replaced one is")
	}
}

func TestStartRemovesASpill(t *testing.T) {
	s := newCompactedShard(t)
	s.disk.Put(layout.ShardSpill(0), []byte("hashes"))
	after, one, two := s.disk.Kill(), s.groups.byID[1].spec, s.groups.byID[2].spec
	if reopened(t, after, one, two); slices.Contains(after.Names(), layout.ShardSpill(0)) {
		t.Error("the file is still there")
	}
}

func TestWaitForAPeerIsBounded(t *testing.T) {
	const size = 1 << 30
	for name, c := range map[string]struct {
		term       vsr.Term
		now, bytes uint64
		continues  bool
	}{
		"within both limits": {1, offerTicks - 1, 2*size + waitBytes - 1, true},
		"after an hour":      {1, offerTicks, size, false},
		"after much growth":  {1, 1, 2*size + waitBytes, false},
		"in a new view":      {2, offerTicks, 3 * size, true},
	} {
		var w peerWait
		if !w.continues(1, 0, size) || w.continues(c.term, c.now, c.bytes) != c.continues {
			t.Errorf("%s: the wait continues: %t", name, !c.continues)
		}
	}
}
