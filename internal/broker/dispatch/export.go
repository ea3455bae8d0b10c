package dispatch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"galgo"
	"galgo/internal/broker/await"
	"galgo/internal/broker/fetch"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition/queue"
	"galgo/internal/sys/clock"
)

const (
	// exportsPerUser bounds the sources that a node exports for one user at a time.
	exportsPerUser = 4
	// exportPage and exportBytes bound the copies of a source in flight. The target must remember them all, to recognise a retry.
	exportPage  = 64
	exportBytes = 1 << 20
	// exportTimeout bounds the turn of a source, so that a target without a primary hardly delays the user's other exports.
	exportTimeout = 5 * time.Second
	// exportPause follows a pass through the dead letters in which one has failed.
	exportPause = 5 * time.Second
	// A target that refuses a copy within busyWithin of storing one is only busy, and gets it again after busyPause.
	busyWithin = 2 * time.Second
	busyPause  = 100 * time.Millisecond
)

// exports moves dead letters to the dead-letter topics of their queues, for the partitions that this node leads. A dead letter
// stays until its copy is stored.
type exports struct {
	mu      sync.Mutex
	sources map[key]*export
	busy    map[schema.Actor]bool // the users whose exports are running
}

// export is the progress of one source. The task that is running it owns from, failure and storedAt; exports.mu guards the rest.
type export struct {
	source   Source
	from     uint64    // the offset that the pass has reached
	failure  error     // the first of the pass
	storedAt time.Time // of the last copy

	running   bool
	notBefore time.Time
	reported  error
}

// start runs the exports that are due. The keeper calls it.
func (x *exports) start(s *Service, withDead []Source) {
	x.mu.Lock()
	defer x.mu.Unlock()
	view, wanted, due := s.cfg.Backend.View(), map[key]*export{}, map[schema.Actor][]*export{}
	var users []schema.Actor
	for _, source := range withDead {
		if view.QueueSettings(source.Queue).DeadLetterTopic == "" {
			continue
		}
		e, who := cmp.Or(x.sources[source.key()], &export{source: source}), source.Queue.Exporter
		if wanted[source.key()] = e; e.running || x.busy[who] || s.cfg.Clock.Now().Before(e.notBefore) {
			continue
		}
		if e.running, due[who] = true, append(due[who], e); len(due[who]) == 1 {
			users = append(users, who)
		}
	}
	if x.sources = wanted; x.busy == nil {
		x.busy = map[schema.Actor]bool{}
	}
	for _, who := range users {
		x.busy[who] = true
		s.running.Go(s.cfg.Clock, func() { x.run(s, who, due[who]) })
	}
}

func (x *exports) run(s *Service, who schema.Actor, due []*export) {
	group, ctx := clock.NewGroup(s.life, s.cfg.Clock, exportsPerUser)
	for _, e := range due {
		group.Go(func() error {
			passed := e.turn(ctx, s)
			x.mu.Lock()
			defer x.mu.Unlock()
			if e.running = false; passed || e.failure != nil {
				e.reported = e.failure
			}
			if passed && e.failure != nil {
				e.notBefore = s.cfg.Clock.Now().Add(exportPause)
			}
			if passed {
				e.from, e.failure = 0, nil
			}
			return nil
		})
	}
	_ = group.Wait() // No task returns an error.
	x.mu.Lock()
	defer x.mu.Unlock()
	delete(x.busy, who)
}

// FailedExports yields the sources of this node with dead letters that cannot be exported, and why.
func (s *Service) FailedExports(yield func(Source, error) bool) {
	for source := range s.led(s.cfg.Backend.View()) {
		s.exports.mu.Lock()
		err := cmp.Or(s.exports.sources[source.key()], &export{}).reported
		s.exports.mu.Unlock()
		if err != nil && !yield(source, err) {
			return
		}
	}
}

// turn exports until shortly before the keeper's next visit, and reports whether the pass has ended.
func (e *export) turn(ctx context.Context, s *Service) (passed bool) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer s.cfg.Clock.AfterFunc(exportTimeout, cancel).Stop()
	waiter := await.NewWaiter(s.cfg.Clock, s.cfg.Timeout, s.cfg.Isolated, nil)
	fetcher := s.cfg.Fetch.NewFetcher(&waiter)
	c := s.For(ctx, &waiter, &fetcher, schema.Actor{})
	for end := c.now().Add(keepInterval * 3 / 4); e.from != queue.End && c.now().Before(end); {
		waiter.Begin()
		if err := e.page(c); err != nil {
			e.from, e.failure = queue.End, err
		}
	}
	return e.from == queue.End
}

// page exports the next dead letters. It passes over one that fails by itself, and returns an error if all would.
func (e *export) page(c Caller) error {
	s, view := c.service, c.service.cfg.Backend.View()
	source, exists := e.source.in(view)
	if !exists || view.QueueSettings(source.Queue).DeadLetterTopic == "" {
		e.from = queue.End
		return nil
	}
	target, err := view.ExportTarget(source.Queue)
	if err != nil {
		return err
	}
	if target.Partitions == 0 || view.IsRestoring(target) {
		return errors.New("the dead-letter topic has no partition, or is being restored")
	}
	listed, status, code := s.list(c.ctx, c.waiter, source, queue.Step{Action: queue.List, State: queue.Dead, From: e.from, To: queue.End, Count: exportPage})
	if code != galgo.CodeOK || !s.cfg.Backend.Current() {
		return errors.New("the partition or the metadata is unavailable")
	}
	charge, capacity, ok := c.fetcher.Reserve(c.ctx, 1, exportBytes)
	if !ok {
		return errors.New("the node has no memory left for messages")
	}
	defer c.fetcher.ResponsePool().Release(charge)
	defer c.fetcher.Lend(charge)()
	copier := newCopier(view, source, status.Epoch, c.now())
	if err := e.read(c, copier, listed, int(min(capacity, exportBytes))); err != nil || len(copier.copies) == 0 {
		return err
	}
	copier.place(c, view, target)
	s.cfg.SendCopies(c.ctx, source.Queue.Exporter, target, copier.copies)
	err = e.record(c, copier)
	if e.failure == nil && e.from != queue.End { // A job that has died behind the pass goes before the later ones of its key.
		e.from = 0
	}
	return err
}

// read makes the copies of as many listed dead letters as fit, and moves the pass beyond them.
func (e *export) read(c Caller, to *copier, listed queue.Result, bytes int) error {
	got, cold := Reading{Missing: listed.Runs}, false
	if !to.headersOnly {
		log := fetch.ServerLog(e.source.Partition)
		log.Uncommitted = true
		_, cold = c.fetcher.RetryCold(c.ctx, exportTimeout/2, func() galgo.Code {
			got = ReadRuns(c.ctx, c.fetcher, &log, listed.Runs, bytes, EachMessage(listed.Runs, to.addMessage))
			return got.Code
		})
	}
	for _, r := range got.Missing {
		for offset := r.From; offset < r.To; offset++ {
			to.add(&galgo.Record{Offset: offset, Tombstone: true}, &r, false)
		}
	}
	switch e.from = listed.Next; {
	case len(got.Unread) == 0:
	case got.Code == galgo.CodeOK:
		e.from = got.Unread[0].From
	case cold: // The local ones need not wait.
		stats, _ := c.service.cfg.Backend.Stats(e.source.Partition.Group)
		e.from, e.failure = max(got.Unread[0].From+1, stats.ColdEnd), fmt.Errorf("the store has not delivered the dead letter at offset %d; run galgo store check", got.Unread[0].From)
	case got.Code == galgo.CodeCannotReadMessage:
		e.from, e.failure = got.Unread[0].From+1, fmt.Errorf("the dead letter at offset %d is corrupt on disk or lost in the store", got.Unread[0].From)
	default:
		return galgo.Errorf(got.Code, "cannot read the dead letter at offset %d", got.Unread[0].From)
	}
	return nil
}

// record tells the partition which copies are stored. A message that has been revived and has died again is spared, by its time.
func (e *export) record(c Caller, sent *copier) (err error) {
	var steps []queue.Step
	isBusy := c.now().Sub(e.storedAt) < busyWithin
	for _, copied := range sent.copies {
		code, _ := galgo.CodeOf(copied.Err)
		switch n := len(steps); {
		case code == galgo.CodeTransientNotAccepted && (n > 0 || isBusy): // The target has taken as many as fit its pipeline.
			e.from = min(e.from, copied.offset)
		case copied.Err != nil:
			e.failure = cmp.Or(e.failure, fmt.Errorf("the copy of offset %d is not stored: %w", copied.offset, copied.Err))
			if code.Retriable() { // More sends could make the target forget this one.
				err = e.failure
			}
		case n > 0 && steps[n-1].To == copied.offset:
			steps[n-1].To, steps[n-1].Time = copied.offset+1, max(steps[n-1].Time, copied.diedAt)
		default:
			steps = append(steps, queue.Step{Action: queue.Export, Epoch: sent.epoch, From: copied.offset, To: copied.offset + 1, Time: copied.diedAt})
		}
	}
	if len(steps) > 0 {
		e.storedAt = c.now()
	} else if isBusy {
		clock.Sleep(c.ctx, c.service.cfg.Clock, busyPause)
	}
	changes := []Change{{Source: e.source, Steps: steps}}
	c.service.mu.Lock()
	c.submit(changes)
	c.service.mu.Unlock()
	if c.awaitChanges(changes); err == nil && changes[0].Code != galgo.CodeOK {
		return galgo.Errorf(changes[0].Code, "the partition does not record the copies")
	}
	return err
}
