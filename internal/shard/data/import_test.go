package data

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"galgo"
	"galgo/internal/message/batch"
	keyed "galgo/internal/message/record"
	"galgo/internal/partition"
	"galgo/internal/partition/queue"
	"galgo/internal/shard"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/vsr"
)

// copyShard has a compacted copy in group 1. It is its own Limits.
type copyShard struct {
	Importer
	t        *testing.T
	exec     *manual
	disk     *memdisk.Disk
	spec     shard.GroupSpec
	promoted bool
}

func (s *copyShard) Revision() uint64                         { return 1 }
func (s *copyShard) Unread(vsr.GroupID, uint64) (uint64, int) { return 0, 0 }
func (s *copyShard) Rule(vsr.GroupID) partition.Retention {
	return partition.Retention{Compaction: partition.Compaction{Enabled: true}, RollBytes: 12 << 10, Bytes: 1, Mirrored: true}
}

func (s *copyShard) configure(c *Config) {
	c.Limits, c.Cleaners, c.CleanerMemory, c.Random, c.DirectFrom = s, new(shard.CleanerQueues), 1<<20, func() uint64 { return 1 }, 1500
	c.Clocks = func() (int64, int64) { return 1, 1 }
	c.Post = func(f func()) bool {
		s.exec.jobs = append(s.exec.jobs, f)
		return true
	}
	c.Histories = &Histories{
		Cache: func() uint64 { return 1 }, Gap: func(_, _ uint64) uint64 { return 1000 },
		Mirrored: func(vsr.GroupID) bool { return !s.promoted },
	}
}

func newCopyShard(t *testing.T, sync bool) *copyShard {
	s := &copyShard{t: t, disk: memdisk.New(memdisk.Options{}), spec: spec(1)}
	s.Shard, s.exec = newData(t, s.disk, s.configure)
	s.spec.Sync, s.spec.BytesToSave = sync, 2000
	s.Create(s.spec)
	drive(s.Shard, s.exec)
	s.CopyOf(1)
	s.want(partition.ImportRequest{Group: 1, Source: &partition.Source{Version: 1, Start: 500}}, galgo.CodeOK)
	return s
}

func (s *copyShard) restart(d *memdisk.Disk) {
	s.t.Helper()
	s.disk, s.exec = d, &manual{}
	c := dataConfig(s.t, d, s.exec)
	s.configure(&c)
	var err error
	if s.Shard, err = Open(c, []shard.GroupSpec{s.spec}, 1<<20); err != nil {
		s.t.Fatal(err)
	}
	drive(s.Shard, s.exec)
}

func (s *copyShard) want(req partition.ImportRequest, want galgo.Code) {
	s.t.Helper()
	got := "no response"
	s.Import(req, func(err error) { got = fmt.Sprint(err) })
	if drive(s.Shard, s.exec); got != fmt.Sprint(importError(want)) {
		s.t.Fatalf("the import at offset %d returns %s, want %v", req.After, got, want)
	}
}

// sourceKey returns the key at an offset of the source, or "" for a marker. Those at even offsets are unique.
func sourceKey(offset uint64) string {
	switch {
	case offset%3 == 0:
		return ""
	case offset%2 == 0:
		return fmt.Sprint(offset)
	}
	return "k"
}

func copied(from, n uint64) partition.ImportRequest {
	req := partition.ImportRequest{Group: 1, After: from, SourceVersion: 1}
	for offset := from; offset < from+n; offset++ {
		b := batch.NewCompressed(batch.Compressed{Encoding: batch.EncodingBlock}, nil, 0, 1)
		if key := sourceKey(offset); key != "" {
			b, _ = batch.Append(nil, []galgo.Message{{ID: galgo.MessageID{1}, Payload: make([]byte, 300), UserHeaders: keyed.AppendKeyed(nil, nil, []byte(key))}})
		}
		b.Stamp(0, offset, offset)
		req.Batches = append(req.Batches, b...)
	}
	return req
}

func TestAnImportNeedsTheVersionOfItsSource(t *testing.T) {
	s := newCopyShard(t, true)
	for _, version := range []uint64{0, 2} {
		req := copied(500, 1)
		req.SourceVersion = version
		s.want(req, partition.CodeOutdated)
	}
	s.groups.byID[1].ledTerm = noTerm // Another node has been the primary.
	s.want(copied(500, 1), partition.CodeOutdated)
	s.CopyOf(1)
	s.want(copied(500, 1), galgo.CodeOK)
}

func TestACopyIsSyncedWhateverTheDurability(t *testing.T) {
	s := newCopyShard(t, false)
	s.want(copied(500, 1), galgo.CodeOK)
	s.restart(s.disk.Durable())
	wantMessages(t, s.Shard, 1, 501)
}

func TestALostEndOfACopyIsRepeatedWithAGap(t *testing.T) {
	for _, byQueue := range []bool{false, true} {
		s := newCopyShard(t, true)
		s.want(copied(500, 2), galgo.CodeOK)
		code := s.store(1, 10)
		if drive(s.Shard, s.exec); *code != galgo.CodeTransientNotAccepted {
			t.Fatalf("a send to a copy returns %v", *code)
		}
		if s.promoted = true; byQueue {
			s.WriteQueue(1, queue.Op{}, func(partition.OffsetReply) {})
			if drive(s.Shard, s.exec); !s.PartitionStats(1).Snapshot().Imported {
				t.Error("a queue waits for ever")
			}
		}
		stored(t, s.Shard, s.exec, 1, 10)
		wantMessages(t, s.Shard, 1, 1503)
	}
}

func TestACopyIsCleanedBetweenPowerLosses(t *testing.T) {
	for _, sync := range []bool{true, false} {
		s, rng := newCopyShard(t, sync), rand.New(rand.NewPCG(3, 4))
		acknowledged, sourceFirst, direct := uint64(500), uint64(500), false
		for range 40 {
			c, _ := s.CopyOf(1)
			for range rng.IntN(200) {
				switch n := rng.IntN(40); {
				case n < 5:
					end := c.Next + 1 + uint64(n)
					s.Import(copied(c.Next, end-c.Next), func(err error) {
						if acknowledged = end; err != nil {
							t.Error(err)
						}
					})
					c.Next = end
				case n == 5:
					sourceFirst = max(sourceFirst, acknowledged-100)
					s.PartitionStats(1).SourceFirst.Store(sourceFirst)
					s.Retain(s.Rule)
				case n == 6:
					s.Checkpoint(func(error) {})
				case len(s.exec.jobs) > 0:
					s.exec.run(0)
				}
				s.Turn()
			}
			direct = direct || s.groups.byID[1].directWriter.highest > 0
			s.restart(s.disk.PowerLoss(rng))
			s.wantUniqueKeys(sourceFirst, acknowledged)
		}
		if stats := s.PartitionStats(1).Snapshot(); stats.CleanedBelow == 0 || stats.FirstOffset == 500 || direct != sync {
			t.Errorf("compaction, retention or direct writes (%t) have not run: %+v", direct, stats)
		}
	}
}

func (s *copyShard) wantUniqueKeys(from, to uint64) {
	var plan partition.Plan
	var reply partition.Reply
	s.Poll(1, partition.PollRequest{Strategy: galgo.FromFirst(), Count: 1 << 20}, &plan)
	if err := plan.Read(&reply); err != nil || reply.Count > 0 && reply.Last+1 != plan.End {
		s.t.Fatalf("a read up to %d ends at %d: %v", plan.End, reply.Last, err)
	}
	for offset := from; offset < to; offset++ {
		if slices.Contains([]string{"", "k"}, sourceKey(offset)) {
			continue
		}
		s.Poll(1, partition.PollRequest{Strategy: galgo.FromOffset(offset), Count: 1}, &plan)
		if err := plan.Read(&reply); err != nil || reply.First != offset {
			s.t.Fatalf("offset %d is lost: %v", offset, err)
		}
	}
}

func TestACopyIsHeldInDoubt(t *testing.T) {
	for name, test := range map[string]struct {
		rule           partition.Retention
		inFlight, held bool
	}{
		"within its limit":         {partition.Retention{Mirrored: true, Bytes: 1 << 30}, false, false},
		"in flight without limits": {partition.Retention{Mirrored: true}, true, false},
		"in flight with a size":    {partition.Retention{Mirrored: true, Bytes: 1 << 30}, true, true},
		"in flight with an expiry": {partition.Retention{Mirrored: true, Expiry: 1 << 60}, true, true},
		"metadata in doubt":        {partition.Retention{}, false, true},
	} {
		s := newCopyShard(t, true)
		s.want(copied(500, 1), galgo.CodeOK)
		if test.inFlight {
			s.Import(copied(501, 2), func(error) {})
			s.Turn()
		}
		g := s.groups.byID[1]
		g.spec.Mirrored, g.limits.rule = true, test.rule
		if c, ok := s.CopyOf(1); !ok || c.Held != test.held {
			t.Errorf("%s: got %+v, %t", name, c, ok)
		}
	}
}

func TestASendEndsNoCopyThatMustHideMessages(t *testing.T) {
	s := newCopyShard(t, true)
	s.want(copied(500, 3), galgo.CodeOK)
	s.promoted, s.cfg.Histories.AtPoint = true, func(vsr.GroupID) bool { return true }
	code := s.store(1, 10)
	if drive(s.Shard, s.exec); *code != galgo.CodeTransientNotAccepted {
		t.Fatalf("the send returns %v", *code)
	}
	end := &partition.ImportEnd{Next: 503, Time: 502, Aborted: partition.Ranges{{From: 501, To: 503}}}
	s.want(partition.ImportRequest{Group: 1, After: 503, SourceVersion: 1, End: end}, galgo.CodeOK)
	stored(t, s.Shard, s.exec, 1, 10)
}
