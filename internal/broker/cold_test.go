package broker_test

import (
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"galgo"
	"galgo/internal/api/position"
	"galgo/internal/backend"
	"galgo/internal/broker"
	"galgo/internal/broker/fetch"
	"galgo/internal/broker/groups"
	"galgo/internal/metadata"
	"galgo/internal/partition"
)

// withColdPartition has two partitions. The first has a message, which the store does not deliver while it is away.
func withColdPartition(t *testing.T, test func(t *testing.T, r *rig, s *broker.Session, away *atomic.Bool)) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.makeTopic(2)
		s := r.conn.Sessionless(new(r.root()), "")
		r.send(s, galgo.ToPartition(0), 0, "old")
		test(t, r, s, r.node.MakeCold(1, 1))
	})
}

func TestColdReadsWaitWithoutMemoryAndNeverLookLikeTheEnd(t *testing.T) {
	fetchFor := func(wait time.Duration) func(*rig, *broker.Session) (bool, galgo.Code) {
		return func(r *rig, s *broker.Session) (bool, galgo.Code) {
			f := fetchOf(first(0, 1))
			f.Wait = wait
			sections, _ := r.conn.Consumer().Fetch(r.t.Context(), s.Caller(1), f)
			defer sections.Release()
			return sections[0].Messages != nil, sections[0].Code
		}
	}
	for name, read := range map[string]func(*rig, *broker.Session) (bool, galgo.Code){
		"fetch": fetchFor(0), "short wait": fetchFor(time.Millisecond), "long wait": fetchFor(time.Minute),
		"poll": func(r *rig, s *broker.Session) (bool, galgo.Code) {
			m, code := r.conn.Consumer().Poll(r.t.Context(), s.Caller(1), first(0, 1))
			return m != nil && m.Count == 1, code
		},
		"reader": func(r *rig, s *broker.Session) (found bool, code galgo.Code) {
			reader, _ := r.broker.NewReaders().Open(r.t.Context(), r.conn.Fetcher(), s.Actor, fetch.Reading{Stream: "s", Topic: "t", From: galgo.FromFirst(), Search: true, Bytes: 1 << 20})
			defer reader.Close()
			code = reader.Read(r.t.Context(), 1, func(uint32, *galgo.Message) bool { found = true; return true })
			return found, code
		},
		"time": func(r *rig, _ *broker.Session) (bool, galgo.Code) {
			p, _ := r.node.View().PartitionOf(1)
			offset, _, code := r.conn.Fetcher().SearchTime(r.t.Context(), new(fetch.ServerLog(p)), fetch.Span{End: 1}, 0)
			return offset == 0, code
		},
	} {
		withColdPartition(t, func(t *testing.T, r *rig, s *broker.Session, away *atomic.Bool) {
			if _, code := read(r, s); code != galgo.CodeTransientNotAccepted {
				t.Errorf("%s: %v while the store is away", name, code)
			}
			r.conn.Begin()
			time.AfterFunc(900*time.Millisecond, func() {
				if away.Store(false); r.broker.Memory().Usage().Used > 0 {
					t.Errorf("%s holds memory while it waits", name)
				}
			})
			if found, code := read(r, s); !found || code != galgo.CodeOK {
				t.Errorf("%s: %t, %v once the store is back", name, found, code)
			}
		})
	}
}

func TestHotTargetEndsTheWaitForAColdOne(t *testing.T) {
	withColdPartition(t, func(t *testing.T, r *rig, s *broker.Session, _ *atomic.Bool) {
		c, _ := r.connect()
		f, began := fetchOf(first(0, 10)), time.Now()
		f.Targets = append(f.Targets, groups.Target{Partition: 1, Strategy: galgo.FromFirst()})
		time.AfterFunc(time.Second, func() { r.send(s, galgo.ToPartition(1), 0, "new") })
		if sections, code := c.Consumer().Fetch(t.Context(), s.Caller(1), f); code != galgo.CodeOK || sections[1].Messages == nil || time.Since(began) != time.Second {
			t.Errorf("%+v, %v, after %v", sections, code, time.Since(began))
		}
		synctest.Wait()
	})
}

func TestLagIsKnownWhileTheStoreIsAway(t *testing.T) {
	withColdPartition(t, func(t *testing.T, r *rig, _ *broker.Session, away *atomic.Bool) {
		meter, began := new(groups.LagMeter), time.Now()
		for _, cold := range []bool{true, false} {
			away.Store(cold)
			for _, lag := range r.broker.Lags(t.Context(), meter) {
				if !lag.Known || lag.Messages != 1 || (lag.Oldest == 0) != cold || time.Since(began) > fetch.BriefWait {
					t.Errorf("%+v after %v", lag, time.Since(began))
				}
			}
		}
	})
}

// The cache has room for one block, and each partition is one.
func TestMergeOfColdPartitionsLoadsEachBlockOnce(t *testing.T) {
	testColdMerge(t, fetch.Reading{From: galgo.FromFirst()})
	testColdMerge(t, fetch.Reading{From: galgo.FromLast(), Backward: true})
}

func testColdMerge(t *testing.T, reading fetch.Reading) {
	reading.Stream, reading.Topic, reading.Bytes = "s", "t", 1<<20
	synctest.Test(t, func(t *testing.T) {
		const partitions, messages = 8, 80
		r := newRig(t)
		r.makeTopic(partitions)
		s := r.conn.Sessionless(new(r.root()), "")
		for i := range uint32(messages) {
			r.send(s, galgo.ToPartition(i%partitions), 0, "old")
			time.Sleep(time.Millisecond)
		}
		held, reserved, loads, trimmed := uint64(0), false, 0, uint64(0)
		r.node.Between(func() {
			r.node.OnPoll = func(q backend.PollRequest, done func(backend.PollReply)) bool {
				if q.Count == 0 || q.Strategy == galgo.FromOffset(messages/partitions) {
					reply := r.node.Read(q)
					q.Plan.First = trimmed
					done(reply)
					return true
				}
				if q.Group == held {
					reserved = false
					return false
				}
				if !reserved {
					held, reserved, loads = q.Group, true, loads+1
				}
				reply := r.node.Read(q)
				q.Plan.Receive(q.Group, partition.Received{Pending: true})
				done(reply)
				return true
			}
		})
		readers := r.broker.NewReaders()
		readPages := func(reading fetch.Reading, from uint64) {
			var got, want []uint64
			for i := from; i < messages; i++ {
				want = append(want, i)
				r.conn.Begin()
				reader, _ := readers.Open(t.Context(), r.conn.Fetcher(), s.Actor, reading)
				reader.Read(t.Context(), 3, func(p uint32, m *galgo.Message) bool {
					got = append(got, m.Offset*partitions+uint64(p))
					return true
				})
				reading.Marks, reading.Created = slices.Collect(reader.Marks), reader.Created()
				reader.Close()
			}
			if reading.Backward {
				slices.Reverse(got)
			}
			if !slices.Equal(got, want) || loads > partitions {
				t.Errorf("backward %t: %d loads give %d", reading.Backward, loads, got)
			}
		}
		readPages(reading, 0)
		r.node.Between(func() { trimmed = 4 })
		readPages(reading, 4*partitions)
		pool, began := r.broker.Memory(), time.Now()
		if pool.Acquire(t.Context(), pool.Size()) != nil || time.Since(began) > time.Second {
			t.Errorf("the largest request waits for %v", time.Since(began))
		}
		pool.Release(pool.Size())
	})
}

func TestRequestsLoseOnlyTheMemoryThatColdReadsHaveUsed(t *testing.T) {
	pool, used := newRig(t).broker.Memory(), int64(0)
	pool.SetAside(func() int64 { return used })
	eighth := pool.Size() / 8
	for _, used = range []int64{eighth, 0} {
		if !pool.TryAcquire(8 * eighth) {
			t.Fatal("the largest request never fits")
		}
		if pool.Release(2 * eighth); pool.TryAcquire(eighth) != (used == 0) {
			t.Errorf("beside a cache of %d bytes: %+v", used, pool.Usage())
		}
		pool.Release(pool.Usage().Used)
	}
}

func TestSeeksOverlapColdPartitions(t *testing.T) {
	ids, at := []uint32{0, 1, 2, 3, 4, 5, 6, 7}, galgo.FromTimestamp(1)
	for name, seek := range map[string]func(*rig, *broker.Session) galgo.Code{
		"reader": func(r *rig, s *broker.Session) galgo.Code {
			reader, code := r.broker.NewReaders().Open(r.t.Context(), r.conn.Fetcher(), s.Actor, fetch.Reading{Stream: "s", Topic: "t", From: at, Clock: position.ProducerClock})
			defer reader.Close()
			if marks := slices.Collect(reader.Marks); code == galgo.CodeOK && !slices.EqualFunc(marks, ids, func(m fetch.Mark, id uint32) bool { return m.Partition == id }) {
				r.t.Errorf("the marks are %v", marks)
			}
			return code
		},
		"group": func(r *rig, _ *broker.Session) galgo.Code {
			p, _ := r.node.View().PartitionOf(1)
			_, code := r.conn.Consumer().PlanSeek(r.t.Context(), r.node.View(), &metadata.ConsumerGroup{Stream: p.Stream, Topic: p.Topic}, ids, at, position.ProducerClock)
			return code
		},
		"locate": func(r *rig, s *broker.Session) galgo.Code {
			f := fetchOf(first(0, 1))
			f.Targets = nil
			for _, id := range ids {
				f.Targets = append(f.Targets, groups.Target{Partition: id, Strategy: at})
			}
			_, code := r.conn.Consumer().Locate(r.t.Context(), s.Caller(1), f)
			return code
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t)
			r.makeTopic(8)
			s := r.conn.Sessionless(new(r.root()), "")
			for _, id := range ids {
				r.send(s, galgo.ToPartition(id), 0, "old")
			}
			for i, want := range []galgo.Code{galgo.CodeTransientNotAccepted, galgo.CodeOK} {
				r.node.MakeColdUntilAllAsk(len(ids) + 1 - i)
				r.conn.Begin()
				began := time.Now()
				if code := seek(r, s); code != want || time.Since(began) > fetch.ColdWait || r.broker.Memory().Usage().Used != 0 {
					t.Errorf("%s: %v after %v, with %+v; want %v", name, code, time.Since(began), r.broker.Memory().Usage(), want)
				}
			}
		})
	}
}

// Each message is a block, and the cache has only the one that was last missed.
func TestLastColdMessagesEqualLocalOnes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.makeTopic(1)
		s := r.conn.Sessionless(new(r.root()), "")
		for range 12 {
			r.send(s, galgo.ToPartition(0), 0, "old")
		}
		p, _ := r.node.View().PartitionOf(1)
		poll := func(bytes int) ([]byte, galgo.Code) {
			r.conn.Begin()
			m, code := r.conn.Fetcher().Poll(t.Context(), p, fetch.Request{PollRequest: backend.PollRequest{Kind: galgo.ConsumerSingle, Strategy: galgo.FromLast(), Count: 10, Bytes: bytes}})
			if code != galgo.CodeOK {
				return nil, code
			}
			defer m.Release()
			return slices.Concat(m.Chunks...), code
		}
		all, _ := poll(1 << 20)
		some, _ := poll(len(all)/2 + 9)
		stats, _ := r.node.Stats(1)
		stats.UploadedBytes = 1
		var held galgo.PollingStrategy
		awayFrom := uint64(12)
		r.node.Between(func() {
			r.node.OnStats = func(uint64) (partition.Snapshot, bool, bool) { return stats, true, true }
			r.node.OnPoll = func(q backend.PollRequest, done func(backend.PollReply)) bool {
				q.Bytes = 1
				reply := r.node.Read(q)
				if q.Strategy != held || q.Strategy.Value >= awayFrom {
					held = q.Strategy
					q.Plan.Receive(q.Group, partition.Received{Pending: true})
				}
				done(reply)
				return true
			}
		})
		for _, want := range [][]byte{all, some} {
			if got, code := poll(len(want) + 9); code != galgo.CodeOK || !slices.Equal(got, want) {
				t.Errorf("%d of %d bytes, %v", len(got), len(want), code)
			}
		}
		r.node.Between(func() { awayFrom = 7 })
		if got, code := poll(1 << 20); code != galgo.CodeTransientNotAccepted || r.broker.Memory().Usage().Used != 0 {
			t.Errorf("without the newest blocks: %d bytes, %v, %+v", len(got), code, r.broker.Memory().Usage())
		}
	})
}

// polls are the two ways to read one partition without a wait. Protocol 0.12 takes the second.
var polls = map[string]func(*rig, *broker.Session, *groups.Poll) (*fetch.Messages, galgo.Code){
	"poll": func(r *rig, s *broker.Session, p *groups.Poll) (*fetch.Messages, galgo.Code) {
		r.conn.Begin()
		return r.conn.Consumer().Poll(r.t.Context(), s.Caller(1), p)
	},
	"fetch": func(r *rig, s *broker.Session, p *groups.Poll) (*fetch.Messages, galgo.Code) {
		r.conn.Begin()
		f := fetchOf(p)
		f.Commit = p.Commit
		sections, code := r.conn.Consumer().Fetch(r.t.Context(), s.Caller(1), f)
		if code != galgo.CodeOK {
			return nil, code
		}
		return sections[0].Messages, sections[0].Code
	},
}

// Iggy's SDKs give a poll up after 30 s, and keep its connection.
func TestPollThatHasWaitedForTheStoreCommitsNothing(t *testing.T) {
	for name, read := range polls {
		withColdPartition(t, func(t *testing.T, r *rig, s *broker.Session, away *atomic.Bool) {
			poll := func(storeReturnsAfter time.Duration) galgo.Code {
				away.Store(storeReturnsAfter > 0)
				defer time.AfterFunc(storeReturnsAfter, func() { away.Store(false) }).Stop()
				p := first(0, 1)
				p.Strategy, p.Commit = galgo.PollingStrategy{Kind: galgo.PollNext}, true
				m, code := read(r, s, p)
				if code == galgo.CodeOK && (m == nil || m.Count != 1) {
					t.Errorf("the %s lacks its message", name)
				}
				if m != nil {
					m.Release()
				}
				return code
			}
			got := []galgo.Code{poll(time.Second), poll(time.Millisecond), poll(0)}
			if want := []galgo.Code{galgo.CodeTransientNotAccepted, galgo.CodeTransientNotAccepted, galgo.CodeOK}; !slices.Equal(got, want) {
				t.Errorf("%s: a long wait, a brief one in its repeat, and none give %v, want %v", name, got, want)
			}
		})
	}
}

func TestPollReadsOnPastALoadingBlock(t *testing.T) {
	for name, read := range polls {
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t)
			r.makeTopic(1)
			s := r.conn.Sessionless(new(r.root()), "")
			for range 4 {
				r.send(s, galgo.ToPartition(0), 0, "old")
			}
			stats, _ := r.node.Stats(1)
			stats.UploadedBytes, stats.ColdEnd = 1, 4
			var held galgo.PollingStrategy
			r.node.Between(func() {
				r.node.OnStats = func(uint64) (partition.Snapshot, bool, bool) { return stats, true, true }
				r.node.OnPoll = func(q backend.PollRequest, done func(backend.PollReply)) bool {
					q.Bytes = 1
					reply := r.node.Read(q)
					if q.Strategy != held {
						held = q.Strategy
						q.Plan.Receive(q.Group, partition.Received{Pending: true})
					}
					done(reply)
					return true
				}
			})
			m, code := read(r, s, first(0, 10))
			if code != galgo.CodeOK {
				t.Fatal(name, code)
			}
			defer m.Release()
			if m.Count != 4 {
				t.Errorf("the %s has %d of 4 messages", name, m.Count)
			}
		})
	}
}
