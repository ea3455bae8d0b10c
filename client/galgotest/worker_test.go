package galgotest_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"galgo"
	"galgo/client"
	"galgo/internal/protocol/iggy/wire"
)

// jobs is a shop with a queue.
type jobs struct {
	*shop
	q client.Queue
}

func newJobs(t *testing.T, o client.QueueOptions, values ...string) jobs {
	t.Parallel()
	s := newShop(t, 2)
	j := jobs{s, s.client().Queue(orders, "q")}
	_, err := j.q.Create(t.Context(), client.Beginning(), o)
	j.must(err)
	w := client.NewWriter(s.admin, client.WriterConfig{Topic: orders})
	for _, v := range values {
		j.must(w.Send(t.Context(), galgo.Record{Key: []byte("k"), Value: []byte(v), Headers: []galgo.RecordHeader{{Name: "h", Value: []byte(v)}}}, nil))
	}
	j.must(w.Close(t.Context()))
	return j
}

func manyJobs(n int) []string { return slices.Repeat([]string{"job"}, n) }

func (j jobs) start(cfg client.WorkerConfig, handle client.Handler) (stop func(), result <-chan error) {
	ctx, stop := context.WithTimeout(j.Context(), time.Minute)
	done := make(chan error, 1)
	go func() { done <- j.q.Work(ctx, cfg, handle) }()
	return stop, done
}

func (j jobs) await(want client.QueueCounts) {
	j.Helper()
	for end := time.Now().Add(20 * time.Second); ; time.Sleep(5 * time.Millisecond) {
		info, err := j.q.Describe(j.Context())
		j.must(err)
		if info.Counts != nil {
			if info.Counts.OldestSeconds = 0; *info.Counts == want {
				return
			}
		}
		if time.Now().After(end) {
			j.Fatalf("the queue has %+v, want %+v", info.Counts, want)
		}
	}
}

func TestResultOfAHandlerDecides(t *testing.T) {
	j := newJobs(t, client.QueueOptions{Attempts: new(uint32(2)), Backoff: []time.Duration{}}, "good", "error", "panic", "exit", "reject", "later")
	var reports atomic.Int32
	_, result := j.start(client.WorkerConfig{Limit: 9, OnError: func(error) { reports.Add(1) }}, func(_ context.Context, d *client.Delivery) error {
		switch d.Offset, d.Partition = 99, 99; string(d.Header("h")) {
		case "error":
			return errors.New(strings.Repeat("€", 999))
		case "panic":
			panic("boom")
		case "exit":
			runtime.Goexit()
		case "reject":
			return fmt.Errorf("bad: %w", client.Reject(errors.New("\xff")))
		case "later":
			return client.ReleaseAfter(time.Hour, nil)
		}
		return nil
	})
	j.must(<-result)
	j.await(client.QueueCounts{Accepted: 1, Delayed: 1, Dead: 4, Died: 4, Failed: 8})
	page, err := j.q.DeadLetters(t.Context(), client.DeadLetterQuery{})
	j.must(err)
	var got []string
	for _, d := range page.DeadLetters {
		got = append(got, fmt.Sprintf("%s %s %d %s %s", d.Key, d.Header("h"), d.Attempts, d.Cause, d.Reason))
	}
	want := []string{
		"k error 2 released " + strings.Repeat("€", 170), "k panic 2 released panic: boom",
		"k exit 2 released the handler has called runtime.Goexit", "k reject 1 rejected bad: \ufffd",
	}
	if !slices.Equal(got, want) || reports.Load() != 2 {
		t.Errorf("%d reports, and the dead letters %q", reports.Load(), got)
	}
}

func TestWorkerRenewsUntilItsLeaseIsLost(t *testing.T) {
	j := newJobs(t, client.QueueOptions{Lease: new(2 * time.Second), Attempts: new(uint32(1))}, "slow", "abandoned")
	var cause, reported error
	_, result := j.start(client.WorkerConfig{Limit: 1, OnError: func(err error) { reported = err }}, func(ctx context.Context, _ *client.Delivery) error {
		<-ctx.Done()
		cause = context.Cause(ctx)
		return nil
	})
	j.await(client.QueueCounts{Ready: 1, Leased: 1})
	_, err := j.q.Receive(t.Context(), client.ReceiveOptions{})
	j.must(err)
	j.await(client.QueueCounts{Leased: 1, Dead: 1, Died: 1, Failed: 1}) // The later lease has ended.
	page, err := j.q.DeadLetters(t.Context(), client.DeadLetterQuery{})
	if j.must(err); string(page.DeadLetters[0].Value) != "abandoned" {
		t.Fatal("the lease of the running handler has ended")
	}
	_, err = j.q.Seek(t.Context(), client.QueueSeek{To: client.End(), Force: true})
	j.must(err)
	if j.must(<-result); cause != client.ErrLeaseLost || !errors.Is(reported, client.ErrLeaseLost) {
		t.Errorf("the handler has ended with %v, and the worker reports %v", cause, reported)
	}
}

func TestSlowHandlerHoardsNothing(t *testing.T) {
	j := newJobs(t, client.QueueOptions{}, manyJobs(1000)...)
	handled := 0
	stop, result := j.start(client.WorkerConfig{StopTimeout: time.Millisecond}, func(ctx context.Context, _ *client.Delivery) error {
		if handled++; handled > 100 {
			<-ctx.Done()
		}
		return nil
	})
	j.await(client.QueueCounts{Accepted: 100, Leased: 1, Ready: 899})
	stop()
	j.must(<-result)
	j.await(client.QueueCounts{Accepted: 101, Ready: 899})
}

func TestStopCostsNoAttempts(t *testing.T) {
	j := newJobs(t, client.QueueOptions{Attempts: new(uint32(1))}, manyJobs(1000)...)
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	handled := 0
	j.must(j.q.Work(ctx, client.WorkerConfig{}, func(ctx context.Context, _ *client.Delivery) error {
		if handled++; handled == 100 {
			stop()
		}
		return ctx.Err()
	}))
	j.await(client.QueueCounts{Accepted: 100, Ready: 900})
}

func TestFastHandlersGetLargeBatches(t *testing.T) {
	const n = 20_000
	j := newJobs(t, client.QueueOptions{}, manyJobs(n)...)
	var calls, handled atomic.Int32
	j.q = j.client(client.WithDialer(func(ctx context.Context, addr string) (net.Conn, error) {
		return dialThrough(ctx, addr, func(*wire.RequestHeader) { calls.Add(1) })
	})).Queue(orders, "created")
	all := make(chan struct{})
	stop, result := j.start(client.WorkerConfig{Concurrency: 32}, func(context.Context, *client.Delivery) error {
		if handled.Add(1) == n {
			close(all)
		}
		return nil
	})
	select {
	case <-all:
	case err := <-result:
		t.Fatalf("the worker has ended after %d messages: %v", handled.Load(), err)
	}
	stop()
	j.must(<-result)
	if handled.Load() != n || calls.Load() > n/50 {
		t.Errorf("%d messages with %d calls", handled.Load(), calls.Load())
	}
	j.await(client.QueueCounts{Accepted: n})
}

func TestWorkerEndsWithItsQueue(t *testing.T) {
	j := newJobs(t, client.QueueOptions{}, "job")
	_, result := j.start(client.WorkerConfig{Limit: 2}, func(context.Context, *client.Delivery) error { return nil })
	j.await(client.QueueCounts{Accepted: 1})
	j.must(j.q.Delete(t.Context(), false))
	if err := <-result; !strings.Contains(fmt.Sprint(err), `has no queue "q"`) {
		t.Errorf("got %v", err)
	}
}

func TestAServerThatLacksACallIsNamed(t *testing.T) {
	j := newJobs(t, client.QueueOptions{}, "job")
	c := j.client(client.WithDialer(dialIggy))
	_, received := c.Queue(orders, "q").Receive(t.Context(), client.ReceiveOptions{})
	reader, err := client.NewReader(c, client.ReaderConfig{Topics: []string{orders}})
	j.must(err)
	defer reader.Close(t.Context())
	_, read := reader.Next(t.Context())
	for _, err := range []error{received, read} {
		if !strings.Contains(fmt.Sprint(err), "connect to galgo 0.5.0 or later") {
			t.Errorf("got %v", err)
		}
	}
	w := client.NewWriter(c, client.WriterConfig{Topic: orders})
	j.must(w.Write(t.Context(), galgo.Record{Value: []byte("a writer needs only Iggy's commands")}))
	j.must(w.Close(t.Context()))
}

func TestWorkerFollowsItsTopicUntilThatIsDeleted(t *testing.T) {
	j := newJobs(t, client.QueueOptions{}, "first", "second")
	ref, err := j.admin.FindTopic(t.Context(), orders)
	j.must(err)
	stream, topic, turn := galgo.NumericID(ref.StreamID), galgo.NumericID(ref.TopicID), make(chan struct{})
	_, result := j.start(client.WorkerConfig{}, func(context.Context, *client.Delivery) error {
		turn <- struct{}{}
		<-turn
		return nil
	})
	for _, name := range []string{"old", "older"} {
		select {
		case <-turn:
		case err := <-result:
			t.Fatalf("the worker has ended: %v", err)
		}
		j.must(j.admin.UpdateTopic(t.Context(), stream, topic, name))
		turn <- struct{}{}
	}
	jobs{j.shop, j.admin.Queue(ref.Stream+".older", "q")}.await(client.QueueCounts{Accepted: 2})
	j.must(j.admin.DeleteTopic(t.Context(), stream, topic))
	if err := <-result; err == nil {
		t.Error("the worker has outlived its topic")
	}
}

func TestEachAcknowledgementHasItsOutcome(t *testing.T) {
	const n = 5000 // more than one call, one page and one op hold
	j := newJobs(t, client.QueueOptions{}, manyJobs(n)...)
	got, err := j.q.Receive(t.Context(), client.ReceiveOptions{Max: n})
	if err != nil || len(got) != n {
		t.Fatalf("%d messages, %v", len(got), err)
	}
	j.must(j.q.Acknowledge(t.Context(), client.AckAll(got[2:3], client.AckAccept)))
	acks := client.AckAll(got, client.AckReject)
	for i := 5; i < n; i++ {
		acks[i].Reason = fmt.Sprint(i)
	}
	_, err = j.q.Receive(t.Context(), client.ReceiveOptions{Acks: acks})
	j.must(err)
	for i, a := range acks {
		if (a.Err == client.ErrLeaseLost) != (i == 2) || a.Err != nil && i != 2 {
			t.Fatalf("acknowledgement %d: %v", i, a.Err)
		}
	}
	page, err := j.q.DeadLetters(t.Context(), client.DeadLetterQuery{Limit: 3})
	if err != nil || len(page.DeadLetters) != 3 || page.Next.Offset != 4 {
		t.Errorf("page: %+v, %v", page, err)
	}
	stop, result := j.start(client.WorkerConfig{}, func(context.Context, *client.Delivery) error { return client.Reject(nil) })
	if retried, err := j.q.RetryAll(t.Context()); err != nil || retried.Count != n-1 {
		t.Errorf("retried %+v, %v", retried, err)
	}
	j.await(client.QueueCounts{Accepted: 1, Dead: n - 1, Died: 2 * (n - 1), Failed: 2 * (n - 1)})
	stop()
	j.must(<-result)
}
