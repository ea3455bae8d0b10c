package data

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/message/batch"
	"galgo/internal/message/compression"
	keyed "galgo/internal/message/record"
	"galgo/internal/partition"
	"galgo/internal/partition/queue"
	"galgo/internal/shard"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/storage/space"
	"galgo/internal/vsr"
)

// queuedShard has a partition with a queue, and four messages in each segment. It is its own Limits.
type queuedShard struct {
	*Shard
	t         *testing.T
	exec      *manual
	m         *partition.Machine
	rule      partition.Retention
	revision  uint64
	notes     string
	swappedAt uint64 // the op that has replaced the first segment
}

func (s *queuedShard) Revision() uint64                     { return 1 + s.revision }
func (s *queuedShard) Rule(vsr.GroupID) partition.Retention { return s.rule }

// groupAt is the only group of a topic, with the offset that it has committed.
type groupAt uint64

func (groupAt) Len() int { return 1 }
func (g groupAt) All(yield func(partition.DeclaredGroup) bool) {
	yield(partition.DeclaredGroup{Coordinated: true, Next: uint64(g)})
}

const pinsHour = 3600e6

var compactedForAnHour = partition.Compaction{Enabled: true, TombstoneRetention: pinsHour}

func newQueuedShard(t *testing.T, keys string, unfinished ...queue.Run) *queuedShard {
	s := &queuedShard{t: t}
	s.Shard, s.exec = newData(t, memdisk.New(memdisk.Options{}), func(c *Config) {
		c.Limits, c.Cleaners, c.CleanerMemory, c.Random = s, new(shard.CleanerQueues), 1<<20, func() uint64 { return 1 }
		c.Observe = func(p *vsr.Prepare) {
			if b := batch.Batch(p.Body); p.Operation == partition.OpRewritten && b.BaseOffset()+uint64(b.MessageCount()) == 4 {
				s.swappedAt = uint64(p.Op)
			}
		}
		c.Note = func(message string, _ ...any) { s.notes += message }
		c.Clocks = func() (int64, int64) { return 1e6, 0 }
		c.Post = func(f func()) bool {
			s.exec.jobs = append(s.exec.jobs, f)
			return true
		}
		c.Space = space.New(space.Options{Free: func() (free, total uint64, _ error) { return 1 << 30, 1 << 30, nil }})
	})
	small := spec(1)
	small.SegmentSize = 16 << 10
	s.Create(small)
	s.m = s.groups.byID[1].machine
	s.send(keys)
	s.scan(s.m.NextOffset(), unfinished...)
	return s
}

// send sends a message for each letter, which is its key. A capital is a tombstone.
func (s *queuedShard) send(keys string) {
	for _, key := range []byte(keys) {
		var w keyed.Writer
		payload := make([]byte, 4<<10)
		if key < 'a' {
			payload = nil
			w.Null()
		}
		w.Key(bytes.ToLower([]byte{key}))
		b, _ := batch.Append(nil, []galgo.Message{{ID: galgo.MessageID{1}, Payload: payload, UserHeaders: w.Bytes}})
		s.Send(partition.SendRequest{Group: 1, Batch: b}, func(partition.SendReply) {})
		drive(s.Shard, s.exec)
	}
}

func (s *queuedShard) write(scan queue.Scan, steps ...queue.Step) {
	s.WriteQueue(1, queue.Op{Rules: queue.Rules{LeasedMax: 100}, Scan: scan, Steps: steps}, func(r partition.OffsetReply) {
		if r.Code != galgo.CodeOK {
			s.t.Errorf("%+v: %v", steps, r.Code)
		}
	})
}

func (s *queuedShard) scan(to uint64, unfinished ...queue.Run) {
	s.write(queue.Scan{To: to, Runs: unfinished}, queue.Step{Action: queue.Start})
	drive(s.Shard, s.exec)
}

func (s *queuedShard) discard(offset uint64) {
	s.write(queue.Scan{}, queue.Step{Action: queue.Discard, From: offset, To: offset + 1})
	drive(s.Shard, s.exec)
}

func (s *queuedShard) retainAfter(µs uint64) {
	s.m.Observe(s.rule.Uptime)
	s.rule.Uptime, s.revision = s.rule.Uptime+µs, s.revision+1
	s.Retain(s.Rule)
	drive(s.Shard, s.exec)
}

// retainWith calls meanwhile after some jobs of a pass, and reports whether the pass was still running.
func (s *queuedShard) retainWith(jobs int, meanwhile func()) (running bool) {
	s.revision++
	s.Retain(s.Rule)
	for s.Turn(); jobs > 0 && len(s.exec.jobs) > 0; jobs-- {
		s.exec.run(0)
		s.Turn()
	}
	running = len(s.exec.jobs) > 0
	meanwhile()
	drive(s.Shard, s.exec)
	return running
}

func (s *queuedShard) offsets() (offsets []uint64) {
	var plan partition.Plan
	var reply partition.Reply
	s.Poll(1, partition.PollRequest{Strategy: galgo.FromFirst(), Count: 1000}, &plan)
	plan.Decompression.Pool = compression.NewPool(compression.Limits{Wait: func(string) func() { return func() {} }, Charge: func(int64) {}})
	if err := plan.Read(&reply); err != nil {
		s.t.Fatal(err)
	}
	for b := range batch.All(bytes.Join(reply.Chunks, nil)) {
		for _, m := range batch.AppendMessages(nil, b) {
			offsets = append(offsets, m.Offset)
		}
	}
	return offsets
}

// want also checks that another pass of retention has nothing to do.
func (s *queuedShard) want(offsets ...uint64) {
	s.t.Helper()
	op, stats := s.m.Op(), s.Stats().Cleaner
	if s.retainAfter(0); !slices.Equal(s.offsets(), offsets) || s.m.Op() != op || s.Stats().Cleaner != stats || stats.Failures > 0 {
		s.t.Fatalf("offsets %v after %d more ops, want %v after none; %+v", s.offsets(), s.m.Op()-op, offsets, s.Stats().Cleaner)
	}
}

func deadAt(offset uint64) queue.Run {
	return queue.Run{From: offset, To: offset + 1, State: queue.Dead}
}

func TestThinningKeepsPinsAndTheNewestMessages(t *testing.T) {
	s := newQueuedShard(t, "abcdefghijklmnop", deadAt(1), queue.Run{From: 6, To: 7, State: queue.Scheduled, Time: 1e9}, queue.Run{From: 9, To: 16})
	s.rule = partition.Retention{Bytes: 1, Keep: 16 << 10}
	s.retainAfter(0)
	s.want(1, 6, 12, 13, 14, 15)
	for range 20 {
		s.send("abcd")
		s.scan(s.m.NextOffset())
		s.retainAfter(0)
	}
	s.want(1, 6, 92, 93, 94, 95)
	if removed, segments := s.m.Queues.Status(0).Removed, s.m.Store().Len(); removed != 7 || segments != 3 {
		t.Errorf("%d removed and %d segments, want 7 and 3: the pins, the joined gaps and the newest", removed, segments)
	}
	s.discard(1)
	s.retainAfter(0)
	s.want(6, 92, 93, 94, 95)
}

func TestThinningWaitsForConsumersAndLeavesDenseSegments(t *testing.T) {
	s := newQueuedShard(t, "abcdefghijklm", queue.Run{To: 3, State: queue.Dead})
	s.rule = partition.Retention{Expiry: pinsHour, KeepUnread: true, Groups: groupAt(9)}
	s.retainAfter(pinsHour)
	s.want(0, 1, 2, 3, 8, 9, 10, 11, 12)
	s.send("no")
	s.scan(15)
	s.rule.Groups = nil
	s.retainAfter(pinsHour)
	s.want(0, 1, 2, 3, 14)
	s.send("p")
	s.scan(16)
	s.retainAfter(0)
	s.want(0, 1, 2, 3, 15)
}

func TestThinningKeepsTheSuccessorsOfPinnedKeys(t *testing.T) {
	s := newQueuedShard(t, "abcde", deadAt(0))
	s.rule = partition.Retention{Bytes: 1, Compaction: compactedForAnHour}
	s.retainAfter(0)
	s.send("Afghi")
	s.scan(10)
	s.retainAfter(0)
	s.want(0, 5, 9)
}

func TestEmptySegmentsBehindAPinAreJoined(t *testing.T) {
	s := newQueuedShard(t, "abbb", deadAt(0))
	s.rule = partition.Retention{Expiry: 8, Compaction: compactedForAnHour} // so short that compaction joins nothing
	for range 20 {
		s.send("bbbb")
		s.scan(s.m.NextOffset())
		s.retainAfter(0)
		s.retainAfter(3)
	}
	if segments := s.m.Store().Len(); segments > 8 {
		t.Errorf("%d segments for the offsets %v", segments, s.offsets())
	}
}

func TestRetentionFollowsScans(t *testing.T) {
	s := newQueuedShard(t, "")
	s.send("abcdefghi")
	s.rule.Expiry = pinsHour
	s.retainAfter(pinsHour)
	s.scan(2, queue.Run{To: 2})
	s.scan(9, queue.Run{From: 5, To: 6, State: queue.Scheduled, Time: 1e9})
	s.want(5, 8)
}

// Whenever an op pins a message that is still there, no pass in flight removes it.
func TestSwapSparesNewPins(t *testing.T) {
	take, backlog := queue.Step{Action: queue.Take, Count: 1, Time: 1000}, queue.Run{From: 1, To: 2}
	thins, compacts := partition.Retention{Bytes: 1}, partition.Retention{Compaction: compactedForAnHour}
	for i, c := range []struct {
		rule  partition.Retention
		run   queue.Run
		steps []queue.Step
	}{
		{thins, backlog, []queue.Step{{Action: queue.Seek, From: 1}, take}},
		{compacts, deadAt(2), []queue.Step{{Action: queue.Seek, From: 1}, take}},
		{compacts, backlog, []queue.Step{take}},
		{compacts, queue.Run{From: 1, To: 2, State: queue.Exported}, []queue.Step{{Action: queue.Revive, From: 1, To: 2}}},
	} {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			for jobs, running := 0, true; running; jobs++ {
				s, there := newQueuedShard(t, "aaaab", deadAt(0), c.run), false
				s.rule = c.rule
				running = s.retainWith(jobs, func() {
					s.WriteQueue(1, queue.Op{Rules: queue.Rules{LeasedMax: 1}, Scan: queue.Scan{To: 5, Runs: []queue.Run{backlog}}, Steps: c.steps}, func(r partition.OffsetReply) {
						there = s.swappedAt == 0 || s.swappedAt > r.Op
					})
				})
				if there && !slices.Contains(s.offsets(), 1) || jobs == 0 && !there {
					t.Fatalf("pinned after %d jobs: the offsets are %v", jobs, s.offsets())
				}
			}
		})
	}
}

func TestThinningEndsWithItsRule(t *testing.T) {
	s := newQueuedShard(t, "abcde", deadAt(0))
	s.rule.Bytes = 1
	if !s.retainWith(2, func() { s.rule.Bytes = 0 }) {
		t.Fatal("no pass was running")
	}
	s.want(0, 1, 2, 3, 4)
}

func TestTombstoneOutlastsAPinnedValue(t *testing.T) {
	for name, unpin := range map[string]func(*queuedShard){
		"discarded": func(s *queuedShard) { s.discard(0) },
		"queue deleted": func(s *queuedShard) {
			g := s.groups.byID[1]
			g.queueOffsetDeletion(0)
			s.groups.activate(g)
			drive(s.Shard, s.exec)
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newQueuedShard(t, "abABcc", deadAt(0))
			s.rule.Compaction = compactedForAnHour
			s.retainAfter(0)
			s.want(0, 2, 3, 5)
			for range 2 {
				s.retainAfter(pinsHour)
				s.want(0, 2, 5)
			}
			unpin(s)
			s.retainAfter(pinsHour)
			s.retainAfter(pinsHour - 1)
			s.want(2, 5)
			s.retainAfter(1)
			s.want(5)
		})
	}
}

func TestReviewsRestWhileTheyRemoveNothing(t *testing.T) {
	s := newQueuedShard(t, "aaaa", deadAt(0))
	s.rule.Compaction.Enabled = true
	s.retainAfter(0)
	s.retainAfter(0)
	s.want(0, 3)
	s.discard(0)
	s.retainAfter(pinsHour)
	s.want(3)
}

func TestPinsOutlastASeek(t *testing.T) {
	for _, rule := range []partition.Retention{{Bytes: 1}, {Compaction: compactedForAnHour}} {
		s := newQueuedShard(t, "aaaa", deadAt(1))
		s.write(queue.Scan{To: 4, Runs: []queue.Run{{To: 4}}}, queue.Step{Action: queue.Seek})
		drive(s.Shard, s.exec)
		s.rule = rule
		s.retainAfter(0)
		s.want(1, 3)
	}
}

func TestCompactionWaitsForScans(t *testing.T) {
	s := newQueuedShard(t, "")
	s.send("aaaa")
	s.rule.Compaction = compactedForAnHour
	s.want(0, 1, 2, 3)
	s.scan(4, queue.Run{From: 1, To: 2, State: queue.Scheduled, Time: 1e9})
	s.retainAfter(0)
	s.want(1, 3)
	s.wantNote("overtakes a queue", false)
	for last := uint64(3); last < 11; last += 4 { // The queue scans no more.
		s.send("aaaa")
		s.want(1, last, last+1, last+2, last+3, last+4)
		s.retainAfter(pinsHour / 6)
		s.retainAfter(pinsHour / 6)
		s.want(1, last+4)
	}
	s.wantNote("overtakes a queue", true)
}

func (s *queuedShard) wantNote(text string, want bool) {
	s.t.Helper()
	if strings.Contains(s.notes, text) != want {
		s.t.Errorf("the log has %q, want %q in it: %t", s.notes, text, want)
	}
}

// unstartedQueue declares the queue 1.
type unstartedQueue struct{}

func (unstartedQueue) IDs(yield func(uint32) bool) { yield(1) }
func (unstartedQueue) Creator(uint32) uint32       { return 0 }
func (unstartedQueue) Lapses(uint32) bool          { return false }

func TestRetentionWarnsIfAQueueHasNotStarted(t *testing.T) {
	s := newQueuedShard(t, "aaaaa")
	s.rule.Bytes, s.rule.Queues = 1, unstartedQueue{}
	s.retainAfter(0)
	s.wantNote("before a new queue could start", false)
	s.retainAfter(pinsHour)
	s.wantNote("before a new queue could start", true)
}

// dueForReview has a superseded message at offset 0, which is no longer pinned.
func dueForReview(t *testing.T) *queuedShard {
	s := newQueuedShard(t, "aAbbb", deadAt(0))
	s.rule.Compaction = compactedForAnHour
	s.retainAfter(0)
	s.want(0, 1, 4)
	s.discard(0)
	s.rule.Uptime += pinsHour
	return s
}

func TestAReviewDoesNotMakeCompactionShortAgain(t *testing.T) {
	s := dueForReview(t)
	compaction := &s.groups.byID[1].cleaning.kinds[partition.Compacts]
	compaction.long = true
	s.retainAfter(0)
	if s.want(1, 4); !compaction.long {
		t.Error("the next compaction would run out of time again")
	}
}

func TestReviewWaitsForScans(t *testing.T) {
	s := dueForReview(t)
	s.retainWith(1, func() { s.write(queue.Scan{}, queue.Step{Action: queue.Seek}) })
	s.want(0, 1, 4)

	s = dueForReview(t)
	s.write(queue.Scan{}, queue.Step{Action: queue.Seek})
	drive(s.Shard, s.exec)
	s.want(0, 1, 4)
	s.scan(5)
	s.retainAfter(0)
	s.want(1, 4)
}

func TestInterruptedReviewIsRepeated(t *testing.T) {
	for jobs, running := 0, true; running; jobs++ {
		s := dueForReview(t)
		running = s.retainWith(jobs, func() { s.rule.Compaction.Enabled, s.revision = false, s.revision+1 })
		s.rule.Compaction.Enabled = true
		s.retainAfter(0)
		s.want(1, 4)
	}
}
