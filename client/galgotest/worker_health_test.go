package galgotest_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"galgo/client"
)

// cutOff returns a queue whose client reaches no server between cut and mend.
func (j jobs) cutOff() (q client.Queue, cut, mend func()) {
	var mu sync.Mutex
	var conns []net.Conn
	isCut := false
	c := j.client(client.WithDialer(func(ctx context.Context, addr string) (net.Conn, error) {
		mu.Lock()
		defer mu.Unlock()
		if isCut {
			return nil, errors.New("no route")
		}
		conn, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
		if err == nil {
			conns = append(conns, conn)
		}
		return conn, err
	}))
	set := func(to bool) {
		mu.Lock()
		defer mu.Unlock()
		isCut = to
		for _, conn := range conns {
			conn.Close()
		}
	}
	return c.Queue(orders, "q"), func() { set(true) }, func() { set(false) }
}

func TestHandlerRunsUntilAServerEndsItsLease(t *testing.T) {
	for _, strict := range []bool{false, true} {
		t.Run(fmt.Sprint("strict=", strict), func(t *testing.T) {
			j := newJobs(t, client.QueueOptions{Lease: new(time.Second), Attempts: new(uint32(1))}, "slow", "clock")
			q, cut, mend := j.cutOff()
			running := make(chan context.Context)
			_, result := jobs{j.shop, q}.start(client.WorkerConfig{Limit: 1, StrictLease: strict}, func(ctx context.Context, _ *client.Delivery) error {
				cut()
				running <- ctx
				<-ctx.Done()
				return nil
			})
			ctx := <-running
			_, err := j.q.Receive(t.Context(), client.ReceiveOptions{Lease: 2 * time.Second})
			j.must(err)
			j.await(client.QueueCounts{Dead: 2, Died: 2, Failed: 2})
			if (ctx.Err() != nil) != strict {
				t.Errorf("after two leases without a server, the context of the handler has %v", context.Cause(ctx))
			}
			mend()
			j.must(<-result)
			if context.Cause(ctx) != client.ErrLeaseLost {
				t.Errorf("the handler has ended with %v", context.Cause(ctx))
			}
		})
	}
}

func TestLaterCostsNoAttempt(t *testing.T) {
	j := newJobs(t, client.QueueOptions{Attempts: new(uint32(1))}, "job")
	delays := []time.Duration{0, time.Millisecond, time.Hour}
	_, result := j.start(client.WorkerConfig{Limit: len(delays)}, func(_ context.Context, d *client.Delivery) error {
		defer func() { delays = delays[1:] }()
		return fmt.Errorf("wrapped: %w", client.Later(delays[0]))
	})
	j.must(<-result)
	j.await(client.QueueCounts{Delayed: 1})
}

func TestStopGivesRunningMessagesBack(t *testing.T) {
	for attempts, want := range map[uint32]client.QueueCounts{2: {Ready: 1}, 1: {Dead: 1, Died: 1, Failed: 1}} {
		t.Run(fmt.Sprint(attempts), func(t *testing.T) {
			j := newJobs(t, client.QueueOptions{Attempts: &attempts}, "job")
			ctx, stop := context.WithCancel(t.Context())
			defer stop()
			j.must(j.q.Work(ctx, client.WorkerConfig{StopTimeout: -1}, func(ctx context.Context, _ *client.Delivery) error {
				stop()
				<-ctx.Done()
				return errors.New("interrupted")
			}))
			j.await(want)
		})
	}
}

// failElsewhere costs the first messages an attempt, as the crash of another worker does.
func (j jobs) failElsewhere(n int, delay time.Duration) {
	got, err := j.q.Receive(j.Context(), client.ReceiveOptions{Max: n})
	j.must(err)
	acks := client.AckAll(got, client.AckDelay)
	for i := range acks {
		acks[i].Delay = delay
	}
	j.must(j.q.Acknowledge(j.Context(), acks))
}

func TestLastAttemptRunsAlone(t *testing.T) {
	const n, suspects = 60, 8
	j := newJobs(t, client.QueueOptions{Attempts: new(uint32(2))}, manyJobs(n)...)
	j.failElsewhere(suspects, 0)
	var running, started atomic.Int32
	_, result := j.start(client.WorkerConfig{Concurrency: 8, Limit: n}, func(_ context.Context, d *client.Delivery) error {
		beside, before := running.Add(1)-1, started.Add(1)
		defer running.Add(-1)
		time.Sleep(time.Duration(5+d.Offset%4*10) * time.Millisecond)
		if since := started.Load() - before; d.Attempt == 2 && beside+since > 0 {
			t.Errorf("the last attempt of offset %d began beside %d handlers, and %d began after it", d.Offset, beside, since)
		}
		return nil
	})
	j.must(<-result)
	j.await(client.QueueCounts{Accepted: n, Failed: suspects})
}

func TestLastAttemptIsNotHeldBesideASuspect(t *testing.T) {
	j := newJobs(t, client.QueueOptions{Attempts: new(uint32(3))}, "healthy", "poison")
	j.failElsewhere(2, 0)
	healthy, err := j.q.Receive(t.Context(), client.ReceiveOptions{Lease: time.Hour})
	j.must(err)
	crash := make(chan struct{})
	_, result := j.start(client.WorkerConfig{Concurrency: 2, Limit: 2}, func(context.Context, *client.Delivery) error {
		<-crash
		return nil
	})
	j.await(client.QueueCounts{Leased: 2, Failed: 2})
	j.must(j.q.Acknowledge(t.Context(), []client.Ack{{Delivery: &healthy[0], Action: client.AckDelay, Delay: 100 * time.Millisecond}}))
	j.await(client.QueueCounts{Leased: 1, Ready: 1, Failed: 3})
	close(crash)
	j.must(<-result)
	j.await(client.QueueCounts{Accepted: 2, Failed: 3})
}

func TestOrdinaryFailuresShareTheirLastAttempts(t *testing.T) {
	const n = 4
	j := newJobs(t, client.QueueOptions{Attempts: new(uint32(2)), Backoff: []time.Duration{}}, manyJobs(n)...)
	var arrived atomic.Int32
	together := make(chan struct{})
	_, result := j.start(client.WorkerConfig{Concurrency: n, Limit: 2 * n, StopTimeout: -1}, func(ctx context.Context, d *client.Delivery) error {
		if d.Attempt == 1 {
			return errors.New("the database is down")
		}
		if arrived.Add(1) == n {
			close(together)
		}
		select {
		case <-together:
		case <-ctx.Done():
		}
		return ctx.Err()
	})
	j.must(<-result)
	j.await(client.QueueCounts{Accepted: n, Failed: n})
}

// wantUnleased takes all ready messages, as another worker would, and wants n of them at their first attempt.
func (j jobs) wantUnleased(n int) {
	j.Helper()
	got, err := j.q.Receive(j.Context(), client.ReceiveOptions{Max: n + 1})
	if j.must(err); len(got) != n || slices.ContainsFunc(got, func(d client.Delivery) bool { return d.Attempt != 1 }) {
		j.Errorf("another worker gets %d messages, want %d that have had no attempt", len(got), n)
	}
}

func TestWorkerLeasesNothingBetweenItsStarts(t *testing.T) {
	j := newJobs(t, client.QueueOptions{}, manyJobs(3)...)
	stop, result := j.start(client.WorkerConfig{Concurrency: 4, StartInterval: time.Hour}, func(context.Context, *client.Delivery) error { return nil })
	j.await(client.QueueCounts{Accepted: 1, Ready: 2})
	j.wantUnleased(2)
	stop()
	j.must(<-result)
}

func TestStartsAreSpaced(t *testing.T) {
	for _, interval := range []time.Duration{time.Millisecond, 80 * time.Millisecond} {
		t.Run(interval.String(), func(t *testing.T) {
			n := uint64(250 * time.Millisecond / interval)
			j := newJobs(t, client.QueueOptions{}, manyJobs(int(n))...)
			begun := time.Now()
			_, result := j.start(client.WorkerConfig{Concurrency: 4, StartInterval: interval, Limit: int(n)}, func(context.Context, *client.Delivery) error { return nil })
			if j.must(<-result); time.Since(begun) < time.Duration(n-1)*interval {
				t.Errorf("%d starts took %v", n, time.Since(begun))
			}
			j.await(client.QueueCounts{Accepted: n})
		})
	}
}

func TestThrottledWorkerGivesBackWhatItHolds(t *testing.T) {
	j := newJobs(t, client.QueueOptions{Attempts: new(uint32(1))}, manyJobs(200)...)
	handled := 0
	stop, result := j.start(client.WorkerConfig{}, func(context.Context, *client.Delivery) error {
		switch handled++; handled {
		case 10:
			return client.Throttled(time.Millisecond)
		case 52:
			return fmt.Errorf("wrapped: %w", client.Throttled(time.Hour))
		}
		return nil
	})
	j.await(client.QueueCounts{Accepted: 50, Delayed: 1, Ready: 149})
	stop()
	if j.must(<-result); handled != 52 {
		t.Errorf("%d messages were handled, want 52", handled)
	}
}

func TestThrottledWorkerGivesBackALastAttemptThatWaits(t *testing.T) {
	j := newJobs(t, client.QueueOptions{Attempts: new(uint32(2))}, "suspect", "throttled")
	j.failElsewhere(1, time.Hour)
	throttle := make(chan struct{})
	stop, result := j.start(client.WorkerConfig{Concurrency: 2}, func(_ context.Context, d *client.Delivery) error {
		if <-throttle; d.Attempt > 1 {
			t.Error("the last attempt has started")
		}
		return client.Throttled(time.Hour)
	})
	j.await(client.QueueCounts{Delayed: 1, Leased: 1, Failed: 1})
	page, err := j.q.Jobs(t.Context(), client.JobQuery{})
	j.must(err)
	_, err = j.q.RunNow(t.Context(), client.PartitionOffset{Partition: page.Jobs[0].Partition, Offset: page.Jobs[0].Offset})
	j.must(err)
	j.await(client.QueueCounts{Leased: 2, Failed: 1})
	close(throttle)
	j.await(client.QueueCounts{Delayed: 1, Ready: 1, Failed: 1})
	stop()
	j.must(<-result)
}
