package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"
)

// A jobQueue is one partition or stream that workers share. Its jobs are numbered from 0.
type jobQueue interface {
	// send stores jobs, in batches of the given size if the protocol has batches.
	send(ctx context.Context, jobs, batch int) error
	newWorker(context.Context) (worker, error)
	// verify fails unless all jobs are finished.
	verify(context.Context) error
}

// A worker acknowledges its previous jobs, and waits for at most workerWait for up to so many new ones, which may be 0. It
// calls got for each range of them, and returns their number.
type worker func(most int, got func(first, count int64)) (int64, error)

// workerWait is the default of Kafka's consumers.
const workerWait = 500 * time.Millisecond

// jobs is workers that do nothing but acknowledge. They drain a backlog, or with perSecond get each job as it is sent.
type jobs struct{ workers, batch, perSecond int }

// jobsLoad is the state of that load.
type jobsLoad struct {
	jobs
	cluster *cluster
	queue   jobQueue
	all     []worker
	next    int64 // the first job of the turn
	size    int   // of the turn
}

func (j jobs) open(ctx context.Context, c *cluster) (_ load, err error) {
	l := &jobsLoad{jobs: j, cluster: c, size: 20 * max(j.batch, 50), all: make([]worker, j.workers)}
	if l.queue, err = c.openQueue(ctx, j.workers); err != nil {
		return load{}, err
	}
	for i := 0; i < j.workers && err == nil; i++ {
		l.all[i], err = l.queue.newWorker(ctx)
	}
	verify := func(ctx context.Context) error { return retry(ctx, func() error { return l.queue.verify(ctx) }) }
	if j.perSecond > 0 {
		return load{run: l.follow, verify: verify}, err
	}
	return load{run: l.drain, verify: verify, prepare: func(ctx context.Context) error {
		return errors.Join(l.queue.send(ctx, l.size, min(j.batch, 100)), c.awaitIdle(ctx, time.Second))
	}}, err
}

// drain also chooses the next backlog, so that it lasts for a turn.
func (l *jobsLoad) drain(ctx context.Context, d time.Duration) (outcome, error) {
	received, err := l.work(ctx, time.Now())
	o := outcome{count: int64(l.size), took: slices.Max(received)}
	l.size = min(int(float64(l.size)*d.Seconds()/o.took.Seconds())+1, 1_000_000)
	return o, err
}

func (l *jobsLoad) follow(ctx context.Context, d time.Duration) (outcome, error) {
	l.size = int(float64(l.perSecond)*d.Seconds()) + 1
	sent, start := make([]time.Duration, l.size), time.Now()
	ages, err := l.work(ctx, start, func(ctx context.Context, _ *outcome) (err error) {
		for i := 0; i < l.size && err == nil; i++ {
			time.Sleep(workerWait/10 + time.Duration(i)*time.Second/time.Duration(l.perSecond) - time.Since(start))
			sent[i] = time.Since(start)
			err = l.queue.send(ctx, 1, 1)
		}
		return err
	})
	for i := range ages {
		ages[i] -= sent[i]
	}
	slices.Sort(ages)
	return outcome{count: int64(l.size), took: d, p50: ages[l.size/2], p99: ages[l.size*99/100]}, err
}

// work runs the workers until each job of the turn has arrived once, and returns when each did.
func (l *jobsLoad) work(ctx context.Context, start time.Time, tasks ...task) ([]time.Duration, error) {
	received := make([]time.Duration, l.size)
	var total atomic.Int64
	got := func(first, count int64) {
		for now, i := time.Since(start), max(first-l.next, 0); i < min(first-l.next+count, int64(l.size)); i++ {
			received[i] = now
		}
		total.Add(count)
	}
	for _, next := range l.all {
		tasks = append(tasks, func(context.Context, *outcome) (err error) {
			held := int64(0)
			for err == nil && total.Load() < int64(l.size) {
				held, err = next(l.batch, got)
			}
			if err == nil && held > 0 {
				_, err = next(0, got)
			}
			return err
		})
	}
	_, err := l.cluster.together(ctx, tasks)
	if l.next += int64(l.size); err == nil && (total.Load() != int64(l.size) || slices.Contains(received, 0)) {
		err = fmt.Errorf("the workers got %d jobs, want each of %d once", total.Load(), l.size)
	}
	return received, err
}

func (c *cluster) openQueue(ctx context.Context, workers int) (jobQueue, error) {
	if c.isNATS {
		return openPullConsumer(ctx, c, workers)
	}
	return openShareGroup(ctx, c)
}
