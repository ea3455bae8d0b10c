package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"time"

	"galgo"
	"galgo/client"
	"galgo/internal/cli/escape"
	"galgo/internal/message/payload"
)

// commitInterval is how often a member of a group commits what it has printed.
const commitInterval = time.Second

// readMessage is a record with the message that it was decoded from, and what schemas make of it. Its bytes are valid only
// during the call that gets it.
type readMessage struct {
	*galgo.Record
	stored  galgo.Message
	decoded payload.Record
}

// recordOutput takes what a reading selects. A group commits a record only after flush has returned nil.
type recordOutput interface {
	print(context.Context, *readMessage) error
	flush() error
}

// reading is the loop of all commands that read a topic. It decodes and filters what a client.Reader returns, and passes
// that to an output.
type reading struct {
	e        *env
	client   *client.Client
	command  string // for notes
	out      recordOutput
	values   *valueDecoder
	namer    *schemaNamer
	selector selector
	left     uint64 // messages to print
	// isEndless makes it outlast outages, and an interrupt its normal end. A script that reads to an end must not hang.
	isEndless bool
	// waitMax, unless it is 0, limits each wait for a record. The time that the output takes does not count.
	waitMax time.Duration
	begin   func(context.Context, *client.Reader) error // runs before the first record; may be nil
	onLost  func(*client.LostError) error

	reader      *client.Reader
	message     readMessage
	waiting     *time.Timer // ends the reading after waitMax; nil between the waits
	next        uint64      // the offset after the last message that was printed
	inGroup     bool
	stalled     bool
	committedAt time.Time
}

// newReading returns one that prints all messages as they are stored, and reports those that are lost.
func newReading(e *env, c *client.Client, command string, out recordOutput) *reading {
	return &reading{e: e, client: c, command: command, out: out, left: math.MaxUint64, onLost: func(lost *client.LostError) error {
		e.reportError(lost)
		return nil
	}}
}

// run may be called again with another configuration, and then prints what is left of the count.
func (r *reading) run(ctx context.Context, cfg client.ReaderConfig) (err error) {
	running, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	r.reader, err = client.NewReader(r.client, r.complete(running, cfg, stop))
	if err != nil {
		return usagef("%v", err)
	}
	r.inGroup, r.committedAt = cfg.Group != "", time.Now()
	r.beginWait(stop)
	defer r.endWait()
	if r.begin != nil {
		err = r.begin(running, r.reader)
	}
	if err == nil {
		err = r.printAll(running)
	}
	if running.Err() != nil {
		err = context.Cause(running)
	}
	if ctx.Err() != nil && r.isEndless {
		err = nil
	}
	closing, cancel := context.WithTimeout(context.WithoutCancel(ctx), r.e.globals.timeout)
	defer cancel()
	err = cmp.Or(err, r.out.flush())
	if errors.Is(err, client.ErrRetryBudget) {
		cancel()
	} else {
		err = cmp.Or(err, r.commit(closing))
	}
	err = cmp.Or(err, r.selector.finish())
	if r.inGroup && r.selector.mayBeMistyped() {
		r.e.say("The filter may be mistyped, so the group has not committed these messages.")
	}
	r.inGroup = false // Close calls OnRevoked.
	return cmp.Or(err, r.reader.Close(closing), r.values.result())
}

// complete adds what the loop needs to a configuration that says what to read.
func (r *reading) complete(ctx context.Context, cfg client.ReaderConfig, stop context.CancelCauseFunc) client.ReaderConfig {
	stopOn := func(err error) {
		if err != nil {
			stop(err)
		}
	}
	cfg.ReuseRecords, cfg.ManualCommit, cfg.OnStalled = true, cfg.Group != "", r.noteStall
	cfg.OnIdle = func() {
		stopOn(cmp.Or(r.out.flush(), r.commitIfDue(ctx)))
		if r.isEndless {
			r.selector.idle()
		}
		r.beginWait(stop)
	}
	cfg.OnRevoked = func([]client.TopicPartition) { stopOn(r.commit(ctx)) }
	cfg.OnOutage = func(err error) { stopOn(r.outlast(ctx, err)) }
	return cfg
}

func (r *reading) beginWait(stop context.CancelCauseFunc) {
	if r.waitMax > 0 && r.waiting == nil {
		r.waiting = time.AfterFunc(r.waitMax, func() {
			stop(&client.Error{Call: "wait for a message", Outcome: client.NotApplied, Err: r.client.ExplainWait(context.DeadlineExceeded)})
		})
	}
}

func (r *reading) endWait() {
	if r.waiting != nil {
		r.waiting.Stop()
		r.waiting = nil
	}
}

// outlast explains an outage, or returns its error if the command must not wait.
func (r *reading) outlast(ctx context.Context, err error) error {
	if !r.isEndless && !errors.Is(err, client.ErrThrottled) {
		return err
	}
	cause := restoreBehind(ctx, r.e, r.client, err)
	if cause != nil {
		r.e.say("Waiting, because %v.", cause)
	} else {
		sayOutage(r.e, r.command, err)
	}
	return nil
}

// noteStall speaks only once, since one cause stalls many partitions.
func (r *reading) noteStall(p client.TopicPartition, offset uint64) {
	if !r.stalled {
		r.e.say("Waiting for offset %d of partition %d of %s: the store of its cold messages is away or slow, or the partition is unavailable. "+
			"Nothing is skipped; galgo cluster status shows the cause.", offset, p.Partition, escape.Text(p.Topic))
	}
	r.stalled = true
}

func (r *reading) printAll(ctx context.Context) error {
	const recordsPerClockRead = 256
	for read := 1; r.left > 0; read++ {
		record, err := r.reader.Next(ctx)
		r.endWait()
		lost, isLost := err.(*client.LostError)
		switch {
		case err == io.EOF:
			return nil
		case isLost:
			err = r.onLost(lost)
		case err == nil:
			err = r.printIfSelected(ctx, record, r.reader.Message())
		}
		if err == nil && read%recordsPerClockRead == 0 {
			err = r.commitIfDue(ctx)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (r *reading) printIfSelected(ctx context.Context, record *galgo.Record, stored galgo.Message) (err error) {
	m := &r.message
	m.Record, m.stored = record, stored
	m.decoded, err = r.values.decode(ctx, record)
	if err != nil {
		r.inGroup = false // A commit would cover this record, which is not printed.
		return err
	}
	selected, isJudged := r.selector.judge(m)
	switch {
	case !isJudged && r.inGroup:
		return r.stopBefore(ctx, record)
	case !selected:
		return nil
	}
	r.left, r.next = r.left-1, record.Offset+1
	r.namer.addSums(ctx, record, &m.decoded)
	return r.out.print(ctx, m)
}

// stopBefore leaves a record to the next member of the group, whose filter may be able to judge it.
func (r *reading) stopBefore(ctx context.Context, record *galgo.Record) error {
	stopped := fmt.Errorf("the group has stopped before offset %d of partition %d of %s, which the filter cannot judge; galgo group seek can pass it",
		record.Offset, record.Partition, record.Topic)
	err := r.reader.Seek(ctx, client.AtOffset(record.Offset), client.TopicPartition{Topic: record.Topic, Partition: record.Partition})
	if err != nil {
		r.inGroup = false
		return err
	}
	return withHint(stopped, undecidedHint)
}

// commitIfDue ignores an outage, which the reader reports and outlasts. A later commit covers the same records.
func (r *reading) commitIfDue(ctx context.Context) error {
	if time.Since(r.committedAt) < commitInterval {
		return nil
	}
	err := r.commit(ctx)
	if errors.Is(err, client.ErrRetryBudget) {
		return nil
	}
	return err
}

func (r *reading) commit(ctx context.Context) error {
	defer func() { r.committedAt = time.Now() }()
	// After a failed write flush keeps failing, so nothing is committed that was not printed.
	err := r.out.flush()
	if err != nil || !r.inGroup || r.selector.mayBeMistyped() {
		return err
	}
	return r.reader.Commit(ctx)
}
