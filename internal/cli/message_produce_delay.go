package cli

import (
	"context"
	"slices"
	"time"

	"galgo"
	"galgo/client"
	"galgo/internal/api/when"
	"galgo/internal/broker/dispatch"
	"galgo/internal/cli/human"
)

// produceDelay says when queues deliver the messages of produce.
type produceDelay struct {
	after *time.Duration
	at    time.Time
}

func (d *produceDelay) register(fs *flagSet) {
	fs.Func("delay", "`time` for which queues hold each message, such as 30s or 2d", func(s string) error {
		after, err := parseSpan("--delay", s)
		d.after = &after
		return err
	})
	fs.Func("deliver-at", "`time` until which queues hold the messages, such as \"2030-01-31 09:00\" (local) or RFC 3339", func(s string) error {
		µs, err := when.Parse("", s, time.Now())
		if _, isAge := when.ParseAge(s); isAge || err != nil { // Other flags read 2h as two hours ago.
			return usagef(`--deliver-at %q: want a time such as "2030-01-31 09:00" (local), 2030-01-31T09:00:00Z or a Unix time; --delay takes one from now`, s)
		}
		d.at = timeOfMicros(µs)
		return nil
	})
}

func (d *produceDelay) isSet() bool { return d.after != nil || !d.at.IsZero() }

// check takes the headers that the user has given.
func (d *produceDelay) check(e *env, common *galgo.Record) error {
	var header []byte
	for _, h := range common.Headers {
		if dispatch.IsDeliverAt(h) {
			header = h.Value
		}
	}
	if d.after != nil && !d.at.IsZero() || d.isSet() && header != nil {
		return usagef("give only one of --delay, --deliver-at and the header %s", galgo.HeaderDeliverAt)
	}
	if _, err := dispatch.ParseDeliverAt(string(header)); err != nil {
		e.say("Warning: queues make dead letters of these messages, because %v.", err)
	}
	if !d.at.IsZero() && time.Since(d.at) > time.Second {
		e.say("Warning: %s has passed, so queues deliver the messages at once.", human.DateOfTime(d.at))
	}
	return nil
}

// noteNoQueue says so if nothing will obey the delay. A user who may only send sees no queues.
func (d *produceDelay) noteNoQueue(ctx context.Context, e *env, c *client.Client, topic string) {
	if !d.isSet() || e.globals.quiet {
		return
	}
	if all, err := c.Admin().Queues(ctx, topic); err == nil && len(all) == 0 {
		e.say("%s has no queue that you may see. Only queues obey a delay; other consumers get the messages at once.", topic)
	}
}

// stamp sets the header of a record that is about to be sent. A delay counts from now, because the input may be slow.
func (d *produceDelay) stamp(r *galgo.Record) {
	if !d.isSet() {
		return
	}
	at := d.at
	if d.after != nil {
		at = time.Now().Add(*d.after)
	}
	r.Headers = append(slices.DeleteFunc(r.Headers, dispatch.IsDeliverAt), galgo.DeliverAt(at))
}
