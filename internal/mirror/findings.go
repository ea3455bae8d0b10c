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
	jobUngrouped
	jobWatermarks
	jobCommits
	jobPrerequisites
	jobVerify
	jobClose
	jobHideAgain
	jobCount
)

// findings holds what the tasks of a worker have to report. It is safe for concurrent use.
type findings struct {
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
	known     bool // the omissions
	err       error
	failing   time.Time
	logged    bool
}

// post records an attempt. A failure that has found no omissions keeps the earlier ones.
func (f *findings) post(j job, omissions []adminapi.MirrorOmission, err error) {
	if errors.Is(err, context.Canceled) {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	o, now := &f.jobs[j], f.clock.Now()
	if err == nil || omissions != nil {
		o.omissions, o.known = omissions, true
	}
	if o.err == nil {
		o.failing, o.logged = now, false
	}
	if o.err = err; o.isDelay(now) && !o.logged {
		o.logged = true
		f.log.Warn("a mirror waits, and goes on by itself once the cause is gone", "err", err)
	}
}

func (o *outcome) isDelay(now time.Time) bool {
	return o.err != nil && now.Sub(o.failing) >= delayAfter
}

func (f *findings) postStray(stray map[string]uint64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.stray = stray
}

// clear forgets what this node has found as the metadata primary.
func (f *findings) clear() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.jobs, f.stray = [jobCount]outcome{}, nil
}

func (f *findings) count(bytes int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	now := f.clock.Now()
	if elapsed := now.Sub(f.window); elapsed >= rateWindow {
		f.rate, f.beforeWindow, f.window = uint64(float64(f.fetched-f.beforeWindow)/elapsed.Seconds()), f.fetched, now
	}
	f.fetched += uint64(bytes)
}

func (f *findings) report() report {
	f.count(0)
	f.mu.Lock()
	defer f.mu.Unlock()
	r := report{Fetched: f.fetched, Rate: f.rate, Stray: f.stray, Topics: map[string]topicReport{}}
	r.KnowsOmissions = f.jobs[jobRounds].known && f.jobs[jobCommits].known
	for _, o := range f.jobs {
		if r.Omissions = append(r.Omissions, o.omissions...); o.isDelay(f.clock.Now()) {
			r.Delays = append(r.Delays, textOf(o.err))
		}
	}
	r.Omissions = mostImportant(r.Omissions)
	return r
}
