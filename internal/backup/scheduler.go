package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"galgo/internal/backup/archive"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/storage/cipher"
	"galgo/internal/storage/objstore"
	"galgo/internal/sys/clock"
)

const (
	// pollInterval is how often a node looks whether a backup is due, and whether a running one is still its own.
	pollInterval = 200 * time.Millisecond
	// progressInterval is how often the progress of a backup is written to the metadata.
	progressInterval = time.Second
	// retryInterval replaces a longer Options.Interval after a failure.
	retryInterval = time.Minute
	// Finding the packs to delete takes the index of every kept backup. So scheduled backups do it after collectInterval,
	// or once they have uploaded a collectPart of their size.
	collectInterval = time.Hour
	collectPart     = 16
)

// Options configure a Scheduler.
type Options struct {
	Store objstore.Store // It retries by itself.
	Keys  *cipher.Ring   // nil if backups are not encrypted

	Interval time.Duration // between the starts of backups; 0 means only on request
	Expiry   metadata.Expiry
	Rate     uint64 // bytes per second; 0 means that uploads pace themselves
	PackSize int    // bytes; 0 means 16 MiB
	Memory   uint64 // bytes for packs; 0 means no limit
	// Spend is sched.Budget.Spend of the node's background work. It may be nil.
	Spend func(bytes uint64) (wait uint64)

	// For manifests. The name is known only once the metadata is there.
	ClusterName   func() string
	Host, Release string

	Fingerprint *Fingerprint // nil if the node has no real directory
	// WatchInterval is how often Watch looks for another writer. With 0 no series is closed, and no deletion waits for that.
	WatchInterval time.Duration
	// ColdHold is how long after its start the process deletes no cold data, and releases no loan, in a series that it has inherited.
	ColdHold time.Duration
	// ReadOnly means that Store refuses all changes, so that no data may depend on a series of this cluster.
	ReadOnly bool

	Tier func() Tier // It may be nil. It is a function because the tier is made after the scheduler.

	Metadata  Metadata
	Forwarder Forwarder // for OwnSeries and for fresh views
	Holder    *Holder
	Cluster   Cluster
	Clock     clock.Clock
	Random    func() uint64 // Keys are made from it. It must be safe for concurrent use.
	Log       *slog.Logger
}

// Scheduler makes the backups while its node is the metadata primary.
type Scheduler struct {
	o   Options
	log metadataLog

	// The latest attempt of this process, and when it began.
	number uint64
	began  time.Time
	// index is that of the latest backup of this process, which is stored as indexName.
	index     *archive.Index
	indexName archive.Object
	// When packs were last collected, and the bytes that have been uploaded since, or whose uploads were dropped.
	collected time.Time
	uploaded  uint64
	scrubber  scrubber
	pins      pinMirror
	copies    copyGuard
	signer    signer
	// Up to the first signed attempt of this process, the deletions in the series held wait until holdUntil; see watch.go.
	signed    bool
	held      *archive.Series
	holdUntil time.Time
	// For Options.ColdHold. founded is the last series that this process has created.
	started      time.Time
	founded      archive.SeriesID
	toldColdHold bool
	// expiryFailure is set from a failed collection until one succeeds that includes the packs.
	expiryFailure atomic.Value // string
	loanFailure   atomic.Value // string
	left          atomic.Pointer[LeftSeries]
	closed        atomic.Uint64 // the last series that Watch has closed
	released      time.Time     // by releaseUndone
}

// NewScheduler returns the scheduler of a node.
func NewScheduler(o Options) *Scheduler {
	if o.ClusterName == nil {
		o.ClusterName = func() string { return "" }
	}
	o.PackSize = cmp.Or(o.PackSize, defaultPackSize)
	o.Expiry.Interval = uint64(o.Interval.Microseconds())
	log := metadataLog{o.Metadata, o.Clock}
	s := &Scheduler{o: o, log: log, scrubber: scrubber{cursor: o.Random()}, pins: pinMirror{metadata: log, log: o.Log}, copies: copyGuard{place: o.Fingerprint, log: o.Log}}
	s.started = o.Clock.Now()
	s.signer = signer{Options: &s.o, turn: clock.NewSemaphore(o.Clock, 1)}
	return s
}

// Run makes backups until ctx ends.
func (s *Scheduler) Run(ctx context.Context) {
	s.copies.start(s.o.Metadata.View().Backups(), s.o.Clock)
	for clock.Sleep(ctx, s.o.Clock, pollInterval) {
		if s.o.Metadata.View().Backups().Last != s.number { // Another node has taken over.
			s.expiryFailure.Store("")
			s.loanFailure.Store("")
		}
		if records := s.o.Metadata.View().Backups(); s.pins.observe(records) && records.Created && s.leads() {
			s.storePins(ctx, archive.SeriesID(records.Series))
		}
		if view := s.o.Metadata.View(); s.leads() && s.due(view) {
			s.backUp(ctx, view.Backups())
		}
		s.storePlace(ctx)
		s.collectHeld(ctx)
		s.releaseUndone(ctx)
	}
}

// storePlace leaves it to the backups to report a series that does not open.
func (s *Scheduler) storePlace(ctx context.Context) {
	records := s.o.Metadata.View().Backups()
	if id := archive.SeriesID(records.Series); records.Created && s.copies.startRecording(records, s.o.Clock.Now()) {
		if series, err := archive.Open(ctx, s.o.Store, id, s.o.Keys); err == nil {
			_ = s.copies.enter(ctx, series) // This node is no copy, so only the place that it may have there matters.
			s.copies.record(ctx, series)
		}
	}
}

func (s *Scheduler) storePins(ctx context.Context, id archive.SeriesID) {
	series, err := archive.Open(ctx, s.o.Store, id, s.o.Keys)
	if err == nil {
		err = s.copies.enter(ctx, series)
	}
	if err == nil {
		err = s.pins.sync(ctx, series)
	}
	s.pins.warn(err)
}

// ExpiryFailure says why expired backups are still in the store, or returns "". Only the node that has made the latest
// attempt knows it. It is safe for concurrent use.
func (s *Scheduler) ExpiryFailure() string {
	reason, _ := s.expiryFailure.Load().(string)
	return reason
}

// LoanFailure is like ExpiryFailure, and says why another series may delete uploads that the cluster needs. s may be nil.
func (s *Scheduler) LoanFailure() (reason string) {
	if s != nil {
		reason, _ = s.loanFailure.Load().(string)
	}
	return reason
}

// FindSeries returns an error unless a series of the store opens. It is safe for concurrent use.
func (s *Scheduler) FindSeries(ctx context.Context, id archive.SeriesID) error {
	_, err := archive.Open(ctx, s.o.Store, id, s.o.Keys)
	return err
}

// LeftSeries is a series that the cluster has given up, because another one writes to it.
type LeftSeries struct {
	At     time.Time
	Reason string
}

// Left returns the last series that this process has given up, or nil. It is safe for concurrent use, and on a nil Scheduler.
func (s *Scheduler) Left() *LeftSeries {
	if s == nil {
		return nil
	}
	return s.left.Load()
}

func (s *Scheduler) leads() bool {
	leader, known := s.o.Metadata.MetadataLeader()
	return known && leader == s.o.Cluster.Self
}

// IsScheduled reports whether a cluster makes backups without a request. The backup of a new, empty cluster would be the newest
// in the store just when an older one is to be restored.
func IsScheduled(view *metadata.View) bool {
	return view.Counts().Partitions > 0 && !isRestoringAll(view)
}

func (s *Scheduler) due(view *metadata.View) bool {
	records, restore, interval := view.Backups(), view.Restore(), s.o.Interval
	_, recorded := records.Find(records.Last)
	switch {
	case records.Requested || records.Running: // A running attempt has lost its node.
		return true
	case interval == 0 || !IsScheduled(view):
		return false
	case records.Last == 0 && restore.Whole() && restore.Phase == metadata.RestoreDone:
		// The store has this state already. A rehearsal that ends within the interval leaves no series behind.
		return s.o.Clock.Now().Sub(time.UnixMicro(int64(restore.Ended))).Abs() >= interval
	case records.Failure.Number == records.Last && !recorded: // Frequent partial backups would expire the older ones.
		interval = min(interval, retryInterval)
	}
	if s.number == records.Last && s.number > 0 {
		return s.o.Clock.Now().Sub(s.began) >= interval
	}
	// A start that lies far in the future is that of a wrong clock, and must not stop the backups.
	return s.o.Clock.Now().Sub(time.UnixMicro(int64(records.Started))).Abs() >= interval
}

// backUp makes one attempt, and reports its outcome.
func (s *Scheduler) backUp(ctx context.Context, before metadata.Backups) {
	begin := metadata.BackupOp{Step: metadata.BackupBegin, Number: before.Last + 1, Token: s.o.Random(), Series: max(s.o.Random(), 1)}
	_ = s.log.propose(ctx, begin) // The records show the outcome, even if the response was lost.
	a := &attempt{Options: &s.o, scrubber: &s.scrubber, pins: &s.pins, copies: &s.copies, log: s.log, cutter: cutter{s.o.Holder, s.o.Cluster}, records: s.o.Metadata.View().Backups()}
	if !a.records.Running || a.records.Last != begin.Number || a.records.Token != begin.Token {
		return
	}
	s.number, s.began = begin.Number, s.o.Clock.Now()
	if s.index != nil && s.indexName == archive.Object(a.records.Base) {
		a.base = base{Index: s.index, local: true}
	}
	if !a.records.Created {
		s.founded = archive.SeriesID(a.records.Series)
	}
	m, err := s.supervise(ctx, a)
	switch {
	case err == nil:
		s.uploaded += m.Uploaded + turnover(s.index, a.base.Index)
		s.index, s.indexName = a.base.Index, m.IndexObject()
		s.o.Log.Info("made a backup", "id", m.ID, "bytes", m.Bytes, "uploaded", m.Uploaded, "took", s.o.Clock.Now().Sub(s.began).Round(time.Millisecond))
		if m.Partial > 0 {
			s.o.Log.Error("the backup is partial", "id", m.ID, "err", s.o.Metadata.View().Backups().Failure.Reason)
		}
		s.collectOrHold(ctx, a, before, before.Requested || s.uploaded > m.Bytes/collectPart)
	case ctx.Err() != nil || errors.Is(err, errReplaced):
	case errors.Is(err, errShared):
		if !errors.Is(err, errCopied) && s.closed.Load() != a.records.Series {
			s.closeSeries(ctx, a.series)
		}
		s.left.Store(&LeftSeries{s.o.Clock.Now(), err.Error()})
		s.o.Log.Warn("starting a new series of backups; the old one stays in the store, and galgo backup list shows it", "store", s.o.Store.String(), "reason", err)
		_ = s.log.propose(ctx, metadata.BackupOp{Step: metadata.BackupInit, Series: a.records.Series}) // Otherwise the next attempt repeats this.
	default:
		s.o.Log.Error("the backup failed", "store", s.o.Store.String(), "attempt", begin.Number, "err", err)
		fail := metadata.BackupOp{Step: metadata.BackupFail, Number: begin.Number, Reason: err.Error()}
		if a.claimed { // Until then the store may have pins that the metadata lacks.
			fail.Expiry = s.o.Expiry
		}
		// If the op is lost, the next attempt ends this one. The store may be full of objects that nothing needs.
		if s.log.propose(ctx, fail) == nil && a.claimed {
			s.collectOrHold(ctx, a, before, true)
		}
	}
}

// supervise runs an attempt, publishes its progress, and stops it once it is no longer the cluster's.
func (s *Scheduler) supervise(ctx context.Context, a *attempt) (*archive.Manifest, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	c := s.o.Clock // The task may outlive the attempt.
	c.Go(func() {
		for reported := c.Now(); clock.Sleep(ctx, c, pollInterval); {
			records, now := s.o.Metadata.View().Backups(), c.Now()
			if leader, known := s.o.Metadata.MetadataLeader(); records.Token != a.records.Token || known && leader != s.o.Cluster.Self {
				cancel(errReplaced)
			} else if s.closed.Load() == a.records.Series { // No node uploads a segment until there is a new one.
				cancel(fmt.Errorf("series %v was closed: %w", archive.SeriesID(a.records.Series), errShared))
			} else if done, total := a.done.Load(), a.total.Load(); now.Sub(reported) >= progressInterval && (done != records.Done || total != records.Total) {
				reported = now
				op := metadata.BackupOp{Step: metadata.BackupProgress, Number: a.records.Last, Done: done, Total: total}
				s.o.Metadata.Metadata(metadata.Request{Operation: schema.OperationBackup, Body: op.Encode()}, func(metadata.Response) {})
			}
		}
	})
	m, err := a.run(ctx)
	if err == nil || a.loanFailure != "" {
		s.loanFailure.Store(a.loanFailure)
	}
	if err != nil {
		err = cmp.Or(context.Cause(ctx), err)
	}
	return m, err
}

// collect deletes what has expired, and what failed attempts have left. With packs it does not wait for collectInterval.
func (s *Scheduler) collect(ctx context.Context, series *archive.Series, records metadata.Backups, packs bool) {
	restore, now := s.o.Metadata.View().Restore(), s.o.Clock.Now()
	if records.Running || archive.SeriesID(records.Series) != series.ID() {
		return
	}
	if restore.Cancellable() && restore.Series == records.Series { // Its backup may have expired just before it began.
		return
	}
	packs = packs || s.collected.IsZero() || now.Sub(s.collected) >= collectInterval
	c := collector{s.o.Clock, series, records, s.o.freshView}
	err := c.collect(ctx, packs)
	if err == nil && packs && s.leads() && !s.holdsColdData(series.ID()) {
		err = c.collectUploads(ctx, s.o.Store)
	}
	if err != nil && ctx.Err() == nil {
		s.o.Log.Warn("cannot delete expired backups; the next backup tries again", "store", s.o.Store.String(), "err", err)
		s.expiryFailure.Store(err.Error())
	} else if packs {
		s.expiryFailure.Store("")
	}
	if packs && (err == nil || errors.Is(err, archive.ErrBorrowed)) { // A borrower stays for days.
		s.collected, s.uploaded = now, 0
	}
}
