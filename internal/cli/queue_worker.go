package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"galgo"
	"galgo/client"
	"galgo/internal/cli/human"
	"galgo/internal/cli/job"
	"galgo/internal/message/payload"
)

// drainInterval is how often an idle worker asks whether its queue is drained.
const drainInterval = 250 * time.Millisecond

// commandWorker runs a program for the messages of a queue.
type commandWorker struct {
	e       *env
	queue   queueRef
	program job.Program

	decoding sync.Mutex
	values   *valueDecoder

	stop    context.CancelFunc // ends the receives
	aborted context.Context    // ends the jobs
	failure atomic.Pointer[error]

	running           atomic.Int64
	succeeded, failed atomic.Uint64
}

func (w *commandWorker) run(ctx context.Context, cfg client.WorkerConfig, drain bool) error {
	interrupted, requests, release := catchStopRequests(ctx)
	defer release()
	ctx, w.stop = context.WithCancel(interrupted)
	aborted, abort := context.WithCancel(context.WithoutCancel(ctx))
	w.aborted = aborted
	w.program.Stdout = &jobOutput{to: interruptibleOutput(aborted, w.e.program.Stdout), fail: w.fail}
	w.program.Stderr = &jobOutput{to: interruptibleOutput(aborted, w.e.program.Stderr), fail: w.fail}
	w.e.program.Stderr = w.program.Stderr

	var watchers sync.WaitGroup
	watchers.Go(func() {
		if <-ctx.Done(); interrupted.Err() != nil && w.running.Load() > 0 {
			watchers.Go(func() {
				w.e.say("Waiting up to %v for the running commands; Ctrl-C stops them.", max(cfg.StopTimeout, 0))
			})
		}
		select {
		case <-requests.repeated:
		case <-time.After(cfg.StopTimeout):
		case <-aborted.Done():
		}
		abort()
	})
	if drain {
		watchers.Go(func() { w.stopWhenDrained(ctx) })
	}
	w.e.say("Working on %v.", w.queue)
	cfg.OnError = w.e.reportError
	err := w.queue.Work(ctx, cfg, w.handle)
	if err == nil {
		w.e.say("%s succeeded, and %s failed.", human.Count(w.succeeded.Load(), "attempt"), human.Number(w.failed.Load()))
	}
	w.stop()
	abort()
	watchers.Wait()
	return *cmp.Or(w.failure.Load(), &err)
}

// fail stops the worker for a cause that is not in the message, and so would use up the attempts of all others too.
func (w *commandWorker) fail(err error) {
	w.failure.CompareAndSwap(nil, &err)
	w.stop()
}

func (w *commandWorker) stopWhenDrained(ctx context.Context) {
	for ticks := time.Tick(drainInterval); ; {
		select {
		case <-ctx.Done():
			return
		case <-ticks:
		}
		if w.running.Load() > 0 {
			continue
		}
		q := w.queue
		if now, err := q.client.FindTopicIn(ctx, galgo.NumericID(q.topic.StreamID), galgo.NumericID(q.topic.TopicID)); err == nil {
			q.Queue = q.client.Queue(now.Name, q.name) // The worker follows a rename.
		}
		// Work reports the other errors, and may not have created the queue yet.
		if n, err := queueCounts(ctx, q); isDenied(err) {
			w.fail(fmt.Errorf("--drain: %w", err))
		} else if err == nil && n.Ready+n.Leased+n.Delayed == 0 {
			w.stop()
		}
	}
}

func (w *commandWorker) handle(ctx context.Context, d *client.Delivery) error {
	w.running.Add(1)
	defer w.running.Add(-1)
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(w.aborted, func() { cancel(errors.New("the worker was stopped")) })()

	err := w.runJob(ctx, d)
	if err == nil {
		w.succeeded.Add(1)
		return nil
	}
	w.failed.Add(1)
	failure, ran := errors.AsType[*job.Failure](err)
	if ran && failure.Status == exitReject {
		w.e.say("Message %d:%d is rejected.", d.Partition, d.Offset)
		return client.Reject(err)
	} else if ran {
		w.e.say("Attempt %d of message %d:%d has failed: %s.", d.Attempt, d.Partition, d.Offset, failure.Cause)
	}
	return err
}

func (w *commandWorker) runJob(ctx context.Context, d *client.Delivery) error {
	r, err := w.decode(ctx, &d.Record)
	if err != nil {
		return err
	}
	variables, omitted := job.Variables(w.queue.name, r, d.Attempt)
	if len(omitted) > 0 {
		w.e.say("Warning: message %d:%d comes without %.200s: too long for a variable, or binary.", d.Partition, d.Offset, strings.Join(omitted, ", "))
	}
	err = w.program.Run(ctx, r.Value, variables)
	if _, ran := errors.AsType[*job.Failure](err); err != nil && !ran {
		failure := &childError{fmt.Errorf("cannot run the command: %w", err), childStatus(nil, err)}
		w.fail(withHint(failure, "A script needs a first line such as #!/bin/sh, which names a program that exists and ends without a carriage return."))
	}
	return err
}

// decode fails for a value that does not fit its schema, because the program expects JSON.
func (w *commandWorker) decode(ctx context.Context, r *galgo.Record) (*galgo.Record, error) {
	w.decoding.Lock()
	defer w.decoding.Unlock()
	decoded, err := w.values.decode(ctx, r)
	if payload.IsOutage(err) && ctx.Err() == nil {
		w.fail(err)
	}
	return decodedRecord(*r, &decoded), cmp.Or(err, decoded.Value.Err)
}

// jobOutput is an output that concurrent jobs share. It writes nothing after its first error.
type jobOutput struct {
	fail func(error)

	mu  sync.Mutex
	to  io.Writer
	err error
}

func (o *jobOutput) Write(b []byte) (n int, _ error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.err == nil {
		if n, o.err = o.to.Write(b); o.err != nil {
			o.fail(fmt.Errorf("cannot pass on the output of the command: %w", o.err))
		}
	}
	return n, o.err
}
