package mirror

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"galgo/internal/api/adminapi"
	"galgo/internal/sys/clock"
)

const (
	// delayAfter is how long something must fail before it is reported. A failover on either side takes less.
	delayAfter = 10 * time.Second
	// rateWindow is the time over which the bytes per second are measured.
	rateWindow = 3 * time.Second
)

// job is a part of a worker that can fail by itself.
type job int

const (
	jobConnect job = iota
	jobRounds
	jobWatermarks
	jobCommits
	jobExtras
	jobCount
)

// board holds what the tasks of a worker have to report. It is safe for concurrent use.
type board struct {
	clock clock.Clock
	log   *slog.Logger

	mu    sync.Mutex
	jobs  [jobCount]outcome
	stray map[string]uint64 // by topic

	fetched, rate, beforeWindow uint64
	window                      time.Time
}

type outcome struct {
	omissions []adminapi.MirrorOmission
	err       error
	failing   time.Time
	logged    bool
}

// post records an attempt. A failure that has found no omissions keeps the earlier ones.
func (b *board) post(j job, omissions []adminapi.MirrorOmission, err error) {
	if errors.Is(err, context.Canceled) {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	o, now := &b.jobs[j], b.clock.Now()
	if err == nil || omissions != nil {
		o.omissions = omissions
	}
	if o.err == nil {
		o.failing, o.logged = now, false
	}
	if o.err = err; o.isDelay(now) && !o.logged {
		o.logged = true
		b.log.Warn("a mirror waits, and goes on by itself once the cause is gone", "err", err)
	}
}

func (o *outcome) isDelay(now time.Time) bool {
	return o.err != nil && now.Sub(o.failing) >= delayAfter
}

func (b *board) postStray(stray map[string]uint64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.stray = stray
}

// clear forgets what this node has found as the metadata primary.
func (b *board) clear() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.jobs, b.stray = [jobCount]outcome{}, nil
}

func (b *board) count(bytes int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	now := b.clock.Now()
	if elapsed := now.Sub(b.window); elapsed >= rateWindow {
		b.rate, b.beforeWindow, b.window = uint64(float64(b.fetched-b.beforeWindow)/elapsed.Seconds()), b.fetched, now
	}
	b.fetched += uint64(bytes)
}

func (b *board) report() report {
	b.count(0)
	b.mu.Lock()
	defer b.mu.Unlock()
	r := report{Fetched: b.fetched, Rate: b.rate, Stray: b.stray, Topics: map[string]topicReport{}}
	for _, o := range b.jobs {
		if r.Omissions = append(r.Omissions, o.omissions...); o.isDelay(b.clock.Now()) {
			r.Delays = append(r.Delays, textOf(o.err))
		}
	}
	r.Omissions = mostImportant(r.Omissions)
	return r
}
