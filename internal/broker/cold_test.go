package broker_test

import (
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"galgo"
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
