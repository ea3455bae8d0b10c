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
	"galgo/internal/message/batch"
	"galgo/internal/message/compression"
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

func TestSearchByTimePassesOverUploads(t *testing.T) {
	r := newRig(t)
	r.makeTopic(1)
	s := r.conn.Sessionless(new(r.root()), "")
	var uploads []partition.UploadTimes
	for i, ms := range []uint64{10, 50, 20, 50, 30} {
		b, _ := batch.Append(nil, []galgo.Message{{Payload: []byte("a"), Timestamp: ms * 1000}})
		r.sendBatch(s, galgo.ToPartition(0), 0, b)
		newest, _ := new(compression.Expander).NewestTime(b)
		uploads = append(uploads, partition.UploadTimes{Base: uint64(i), Next: uint64(i + 1), Newest: newest})
	}
	uploads[3].Newest = 90 // as with an aborted record
	stats, _ := r.node.Stats(1)
	stats.UploadedBytes = 1
	var read []uint64
	r.node.Between(func() {
		r.node.OnStats = func(uint64) (partition.Snapshot, bool, bool) { return stats, true, true }
		r.node.OnPoll = func(q backend.PollRequest, done func(backend.PollReply)) bool {
			if reply := r.node.Read(q); q.Uploads {
				q.Plan.Uploads = uploads[:4]
				done(reply)
			} else {
				read = append(read, q.Strategy.Value)
			}
			return q.Uploads
		}
	})
	p, _ := r.node.View().PartitionOf(1)
	for ms, want := range map[int64]struct {
		offset int64
		read   []uint64
	}{10: {0, []uint64{0}}, 20: {1, []uint64{1}}, 51: {-1, []uint64{3, 4}}, fetch.Newest: {1, []uint64{4, 3, 1}}} {
		read = nil
		offset, _, code := r.conn.Fetcher().SearchTime(t.Context(), new(fetch.ServerLog(p)), fetch.Span{End: 5}, ms)
		if code != galgo.CodeOK || offset != want.offset || !slices.Equal(read, want.read) {
			t.Errorf("time %d: offset %d, %v, after reads of %d; want %+v", ms, offset, code, read, want)
		}
	}
}

// The cache has room for one block, and each partition is one.
func TestMergeOfColdPartitionsNeedsOneLoadForEachMessage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const partitions, messages = 8, 80
		r := newRig(t)
		r.makeTopic(partitions)
		s := r.conn.Sessionless(new(r.root()), "")
		for i := range uint32(messages) {
			r.send(s, galgo.ToPartition(i%partitions), 0, "old")
			time.Sleep(time.Millisecond)
		}
		held, reserved, loads, seen := uint64(0), false, 0, 0
		r.node.Between(func() {
			r.node.OnPoll = func(q backend.PollRequest, done func(backend.PollReply)) bool {
				if q.Count == 0 || q.Group == held {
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
		reader, _ := r.broker.NewReaders().Open(t.Context(), r.conn.Fetcher(), s.Actor, fetch.Reading{Stream: "s", Topic: "t", From: galgo.FromFirst(), Bytes: 1 << 20})
		defer reader.Close()
		for i, last := 0, uint64(0); i < messages; i++ {
			r.conn.Begin()
			reader.Read(t.Context(), messages, func(_ uint32, m *galgo.Message) bool {
				if m.ServerTimestamp < last {
					t.Errorf("message %d is out of order", seen)
				}
				seen, last = seen+1, m.ServerTimestamp
				return true
			})
		}
		if t.Log(loads, "loads"); seen != messages || loads > messages+partitions {
			t.Errorf("%d messages take %d loads", seen, loads)
		}
	})
}

func TestRequestsLoseOnlyTheMemoryThatColdReadsHaveUsed(t *testing.T) {
	pool := newRig(t).broker.Memory()
	eighth := pool.Size() / 8
	for _, used := range []int64{eighth, 0} {
		if pool.SetAside(func() int64 { return used }); !pool.TryAcquire(8 * eighth) {
			t.Fatal("the largest request never fits")
		}
		if pool.Release(2 * eighth); pool.TryAcquire(eighth) != (used == 0) {
			t.Errorf("beside a cache of %d bytes: %+v", used, pool.Usage())
		}
		pool.Release(pool.Usage().Used)
	}
}

func TestColdPartitionsOfAReaderSeekTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, asked := newRig(t), map[uint64]time.Time{}
		r.makeTopic(20)
		s := r.conn.Sessionless(new(r.root()), "")
		r.node.Between(func() {
			r.node.OnPoll = func(q backend.PollRequest, done func(backend.PollReply)) bool {
				if asked[q.Group].IsZero() {
					asked[q.Group] = time.Now()
				}
				reply := r.node.Read(q)
				if q.Group%3 > 0 && time.Since(asked[q.Group]) < time.Second {
					q.Plan.Receive(q.Group, partition.Received{Pending: true})
				}
				done(reply)
				return true
			}
		})
		r.conn.Begin()
		began := time.Now()
		reader, code := r.broker.NewReaders().Open(t.Context(), r.conn.Fetcher(), s.Actor, fetch.Reading{Stream: "s", Topic: "t", From: galgo.FromTimestamp(1), Clock: position.ServerClock})
		defer reader.Close()
		if code != galgo.CodeOK || reader.Partitions() != 20 || time.Since(began) > 2*time.Second {
			t.Errorf("%d partitions after %v: %v", reader.Partitions(), time.Since(began), code)
		}
	})
}
