package tier

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"galgo/internal/backup/archive"
	"galgo/internal/metadata"
	"galgo/internal/partition"
	"galgo/internal/sys/clock"
)

const (
	// A node plans after planInterval, or when a task has ended. Without any replica to plan for, it looks after idleInterval.
	planInterval = 250 * time.Millisecond
	idleInterval = 2 * time.Second
	// restPerSegment lies between any two plans, so that a long history costs only a small share of a CPU.
	restPerSegment = 2 * time.Microsecond
	// recallCooldown is how long after a shortage of space the files within a local retention stay in the store.
	recallCooldown = 10 * time.Minute
	// warnInterval lies between two warnings in the log, since an outage fails all tasks alike.
	warnInterval = time.Minute
)

// Options configure a Service.
type Options struct {
	Catalog *archive.Catalog // Its store retries by itself. It is nil without store.url.
	// OwnSeries is backup.Scheduler.OwnSeries. It may be nil if Catalog is.
	OwnSeries func(context.Context) (archive.SeriesID, error)
	Layout    partition.UploadLayout // of new uploads; zero means archive.DefaultLayout
	Rate      uint64                 // bytes of segments per second, or 0
	Memory    uint64                 // bytes for pieces; 0 means no limit
	// ScrubInterval is the time in which the node reads each upload that it leads once. 0 means never.
	ScrubInterval time.Duration
	// ReadOnly means that the store refuses all changes, so that nothing is uploaded, copied or evicted.
	ReadOnly bool
	// Spend is sched.Budget.Spend of the node's background work.
	Spend func(bytes uint64) (wait uint64)
	// Free returns the free and the total bytes of the disk. A total of 0 means that they are unknown.
	Free func() (free, total uint64)

	View     func() *metadata.View
	Replicas Replicas
	Peers    Peers
	Clock    clock.Clock
	Random   func() uint64 // It must be safe for concurrent use.
	Log      *slog.Logger
}

// Service is one node's part in the cold tier. It is safe for concurrent use.
type Service struct {
	o     Options
	mover *mover
	wake  clock.Signal
	jobs  clock.Tasks
	// surveying is set while a job of survey runs.
	surveying atomic.Bool

	// Only Run uses these.
	opened            map[segmentID]uint64 // see replica
	shortAt, scrubbed time.Time
	warned            time.Time
	table             taskTable
	moved             [kinds]uint64
	withoutRoomSince  time.Time
	surveyed          map[uint64]bool // by group

	mu      sync.Mutex
	ctx     context.Context // of Run, while that takes jobs
	results []result
	status  Status
}

// result is that of a task.
type result struct {
	kind  kind
	task  task
	began time.Time
	err   error
}

// New returns the service of a node. It makes no request to the store.
func New(o Options) *Service {
	o.Layout = cmp.Or(o.Layout, archive.DefaultLayout)
	s := &Service{o: o, wake: clock.NewSignal(), table: newTaskTable(), surveyed: make(map[uint64]bool)}
	s.mover = newMover(&s.o)
	return s
}

// Run works until ctx ends, and returns when no task uses the replicas any more.
func (s *Service) Run(ctx context.Context) {
	s.mu.Lock()
	s.ctx = ctx
	s.mu.Unlock()
	s.scrubbed, s.withoutRoomSince = s.o.Clock.Now(), s.o.Clock.Now()
	for ctx.Err() == nil {
		interval := idleInterval
		if replicas, segments := s.step(ctx); replicas > 0 {
			interval = planInterval
			clock.Sleep(ctx, s.o.Clock, time.Duration(replicas+segments)*restPerSegment)
		}
		s.o.Clock.Wait(ctx, s.wake, s.o.Clock.Now().Add(interval))
	}
	s.mu.Lock()
	s.ctx = nil
	s.mu.Unlock()
	s.jobs.Wait(s.o.Clock)
}

// spawn runs a job unless Run is not running.
func (s *Service) spawn(job func(context.Context)) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if ctx := s.ctx; ctx != nil {
		s.jobs.Go(s.o.Clock, func() { job(ctx) })
	}
	return s.ctx != nil
}

// Suspect has an upload checked, because a reader has found it missing or corrupt. Until then its file stays.
func (s *Service) Suspect(u partition.Upload) {
	if s.mover.trust.suspect(u) {
		s.wake.Notify()
	}
}

// step makes a plan, and starts its tasks. It returns how much it had to look at.
func (s *Service) step(ctx context.Context) (replicas, segments int) {
	s.takeResults() // before the states are read, which then show the effects
	// With a deadline, the questions would pile up at a loop that hangs.
	states, ok := clock.Await(ctx, s.o.Clock, time.Time{}, s.o.Replicas.TierStates)
	if !ok {
		return 0, 0
	}
	now, view := s.o.Clock.Now(), s.o.View()
	all := s.replicas(view, states, now)
	p := newPlan(s.conditions(view, now, len(all) > 0), all)
	if s.mover.short.Store(p.short); p.short {
		s.shortAt = now
	}
	for _, r := range p.seals {
		if r.Leads {
			s.o.Replicas.Seal(r.Group, r.Active.Base)
		} else {
			s.o.Peers.notify(request{kind: requestSeal, group: r.Group, value: r.Active.Base})
		}
	}
	for k := range kinds {
		for _, t := range s.table.start(k, p.tasks[k], now) {
			s.spawn(func(ctx context.Context) { s.finish(result{k, t, now, s.mover.run(ctx, k, t)}) })
		}
	}
	s.forgetSuspects(p)
	s.scrub(all, p.series, now)
	s.survey(all, p.series)
	s.publish(p, now)
	return len(all), p.segments
}

// replicas adds the rules to states, and leaves out those of deleted topics.
func (s *Service) replicas(view *metadata.View, states []partition.TierState, now time.Time) []replica {
	all, opened := make([]replica, 0, len(states)), make(map[segmentID]uint64, len(states))
	for _, state := range states {
		p, ok := view.PartitionOf(state.Group)
		if !ok {
			continue
		}
		t, _ := view.TopicOf(p)
		r := replica{TierState: state, rule: t.Options.Configs.LocalRetention()}
		if id := (segmentID{r.Group, r.Active.Start(r.Generation)}); r.Active.Size > 0 {
			r.opened = cmp.Or(s.opened[id], uint64(now.UnixMicro()))
			opened[id] = r.opened
		}
		all = append(all, r)
	}
	s.opened = opened
	return all
}

func (s *Service) conditions(view *metadata.View, now time.Time, measure bool) conditions {
	c := conditions{now: uint64(now.UnixMicro()), layout: s.o.Layout, readOnly: s.o.ReadOnly, cooldownOver: now.Sub(s.shortAt).Abs() >= recallCooldown, stuck: make(map[segmentID]bool)}
	if measure {
		c.free, c.total = s.o.Free()
	}
	if records := view.Backups(); records.Created {
		c.series = records.Series
	}
	for _, f := range s.table.reported() {
		c.stuck[f.segmentID] = true
	}
	c.suspects = s.mover.trust.allSuspects()
	return c
}

func (s *Service) finish(r result) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.results = append(s.results, r)
	s.wake.Notify()
}

func (s *Service) takeResults() {
	s.mu.Lock()
	results := s.results
	s.results = nil
	s.mu.Unlock()
	now := s.o.Clock.Now()
	for _, r := range results {
		if r.err == nil {
			s.moved[r.kind] += r.task.Size
		} else {
			r.err = s.explain(r)
		}
		if errors.Is(r.err, errLost) || r.kind == copyUpload && errors.Is(r.err, archive.ErrNoSeries) { // Another replica may have the file.
			s.o.Peers.notify(request{kind: requestCheck, group: r.task.Group, upload: r.task.Upload})
		}
		if s.table.end(r.kind, r.task, r.began, now, r.err) && now.Sub(s.warned).Abs() >= warnInterval {
			s.warned = now
			s.o.Log.Warn("the cold tier fails, and keeps trying; galgo store check tests the store", "err", r.err)
		}
	}
}

func (s *Service) explain(r result) error {
	where := cmp.Or(metadata.PartitionName(s.o.View(), r.task.Group), "a deleted partition")
	return fmt.Errorf("cannot %s the offsets %d to %d of %s: %w", kindSpecs[r.kind].verb, r.task.Base, r.task.Last, where, r.err)
}

// forgetSuspects drops those that no segment of a plan has.
func (s *Service) forgetSuspects(p *plan) {
	for _, t := range p.tasks[check] {
		delete(p.suspects, t.Upload)
	}
	s.mover.trust.forget(p.suspects)
}
