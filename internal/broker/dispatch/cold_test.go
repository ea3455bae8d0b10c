package dispatch

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/broker/brokertest"
	"galgo/internal/broker/fetch"
	"galgo/internal/broker/limits"
	"galgo/internal/metadata/queues"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition/queue"
	"galgo/internal/sys/clock"
)

func TestColdMessagesAreNeitherPassedNorSpent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node, clk := brokertest.NewNode(t), clock.System{}
		node.AddTopic(t, 1, 3)
		away := node.MakeCold(1, 1)
		memory := limits.New(slog.New(slog.DiscardHandler), clk).NewMemoryPool("test", 8<<20)
		s := New(Config{
			Backend: node, Clock: clk, Timeout: time.Minute, Isolated: func() bool { return false }, Delivered: func(int, int) {},
			Fetch: fetch.New(fetch.Config{Backend: node, Clock: clk, Memory: memory}),
		})
		p, _ := node.View().PartitionOf(1)
		r := newRunner(s.dispatcherOf(Source{new(queues.Queue), p}))
		r.running = true

		var found scanner
		if code := r.readNew(&found, 1, new(r.stats()), true); code != galgo.CodeTransientNotAccepted || found.To > 0 {
			t.Errorf("the scan reaches %d, %v", found.To, code)
		}

		g := &Grant{
			Source: r.source, Log: fetch.ServerLog(p), Lease: time.Second, Runs: []queue.Run{{To: 1}, {From: 2, To: 3}},
			caller: s.For(t.Context(), &r.waiter, &r.fetcher, schema.Actor{}), from: r.dispatcher,
		}
		began := time.Now()
		if code := g.Read(1<<20, func(*fetch.Messages) {}); code != galgo.CodeOK || len(g.Runs) != 1 || g.Runs[0].From != 2 || time.Since(began) > g.Lease/4 {
			t.Errorf("the worker gets %+v, %v, after %v", g.Runs, code, time.Since(began))
		}
		if len(r.calls) != 1 || r.calls[0].steps[0].Action != queue.GiveBack || r.calls[0].steps[0].To != 1 || r.calls[0].steps[0].State != queue.Retrying {
			t.Error("the cold message is not given back")
		} else if ms := r.calls[0].steps[0].Time; ms != Millis(postponementMin) {
			t.Errorf("one slow load postpones the message by %d ms", ms)
		}

		e := export{source: r.source}
		if err := e.read(g.caller, new(copier), queue.Result{Runs: []queue.Run{{To: 3}}}, 1<<20); err != nil || e.from != 1 || e.failure == nil {
			t.Errorf("the export goes on at %d after %v, %v", e.from, e.failure, err)
		}

		s.mu.Lock()
		r.calls = nil
		s.mu.Unlock()
		time.AfterFunc(time.Millisecond, func() { away.Store(false) })
		if code := r.readNew(&found, 1, new(r.stats()), true); code != galgo.CodeOK || found.To == 0 {
			t.Errorf("once the store is back, the scan reaches %d, %v", found.To, code)
		}

		// The store works again, but the message is not in the cache.
		time.Sleep(postponementMax)
		away.Store(true)
		time.AfterFunc(time.Millisecond, func() { away.Store(false) })
		g.Runs = []queue.Run{{To: 1}}
		if code := g.Read(1<<20, func(*fetch.Messages) {}); code != galgo.CodeOK || len(g.Runs) != 1 {
			t.Errorf("long after the outage, the worker gets %+v, %v", g.Runs, code)
		}

		node.Between(func() {
			node.OnPoll = func(q backend.PollRequest, done func(backend.PollReply)) bool {
				if q.Strategy.Value < 2 {
					done(backend.PollReply{Code: galgo.CodeCannotReadMessage})
				}
				return q.Strategy.Value < 2
			}
		})
		s.mu.Lock()
		r.calls, g.Runs, g.Log.Stats.UploadedEnd = nil, []queue.Run{{To: 3}}, 3
		s.mu.Unlock()
		if code := g.Read(1<<20, func(*fetch.Messages) {}); code != galgo.CodeOK || queue.Count(g.Runs) != 1 || len(r.calls) != 1 || r.calls[0].steps[0].Action != queue.GiveBack {
			t.Errorf("behind a lost object, the worker gets %+v, %v", g.Runs, code)
		}
	})
}

func TestPostponementGrowsWithTheOutage(t *testing.T) {
	var o storeOutage
	now := time.Unix(1e9, 0)
	for range 10 {
		now = now.Add(o.pause(now) + stallTimeout)
		o.delivered([]queue.Run{{From: 8, To: 9}})
		o.extend(7, now)
	}
	if got := o.pause(now); got != postponementMax {
		t.Errorf("a long outage pauses the waits for %v", got)
	}
	o.delivered([]queue.Run{{To: 9}})
	if o.extend(20, now); o.pause(now) != postponementMin {
		t.Errorf("the next outage begins with %v", o.pause(now))
	}
}
