package dispatch

import (
	"context"
	"time"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/broker/fetch"
	"galgo/internal/partition/queue"
)

// Description is a source as users see it.
type Description struct {
	queue.Status
	Ready, Leased, Delayed, Dead, Waiting uint64
	// Oldest is the time since which a ready or waiting message has waited for a worker; zero if there is none, or it cannot be read.
	Oldest time.Time
}

// Status returns that of a source. The code is retriable until the queue has started there.
func (c Caller) Status(source Source) (queue.Status, galgo.Code) {
	_, status, code := c.List(source, queue.Dead, queue.End, 0)
	if code == galgo.CodeOK && status.Epoch == 0 {
		c.service.Post(source)
		code = galgo.CodeTransientNotAccepted
	}
	return status, code
}

// Describe returns the present state of a source, with the codes of Status.
func (c Caller) Describe(source Source) (Description, galgo.Code) {
	status, code := c.Status(source)
	if code != galgo.CodeOK {
		return Description{}, code
	}
	return Describe(c.ctx, c.fetcher, source, status), code
}

// Describe completes a status with the messages that are not scanned yet, and with the time of the oldest, which it may read.
func Describe(ctx context.Context, f *fetch.Fetcher, source Source, status queue.Status) Description {
	return describe(ctx, f, source, status, new(head))
}

// head is the first message of a backlog. Its time is in µs, or 0 if it has not been read.
type head struct{ epoch, offset, time uint64 }

func describe(ctx context.Context, f *fetch.Fetcher, source Source, status queue.Status, h *head) Description {
	n, p := &status.Messages, source.Partition
	d := Description{Status: status, Ready: n[queue.Backlog], Leased: n[queue.Leased], Delayed: n[queue.Retrying] + n[queue.Scheduled], Dead: n[queue.Dead]}
	d.Waiting = n[queue.Waiting]
	if stats, _ := f.Stats(ctx, p.Group); stats.EndOffset > status.Next {
		d.Ready += f.Count(ctx, p, &stats, status.Next, stats.EndOffset).Messages
	}
	since := status.ReadySince
	if d.Ready+d.Waiting > 0 {
		if first := min(status.Lowest[queue.Backlog], status.Lowest[queue.Waiting], status.Next); h.time == 0 || h.epoch != status.Epoch || h.offset != first {
			if *h = (head{epoch: status.Epoch, offset: first}); ctx.Err() == nil {
				f.RetryColdForReport(ctx, func() galgo.Code {
					spot, _, code := f.PeekAs(ctx, p, backend.PollRequest{Strategy: galgo.FromOffset(first)}, true)
					h.time = spot.Time
					return code
				})
			}
		}
		if h.time > 0 {
			since = min(since, h.time/1000)
		}
	}
	if d.Ready += n[queue.Ready]; since != queue.End {
		d.Oldest = time.UnixMilli(int64(since))
	}
	return d
}
