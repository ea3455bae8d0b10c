package backup

import (
	"context"
	"errors"
	"time"

	"galgo/internal/backup/archive"
	"galgo/internal/metadata"
	"galgo/internal/sys/clock"
)

// A start on a snapshot of a disk looks like a restart, and only the original knows better. So a cluster watches its series, and
// closes it when another has written there. A new process leaves it the time for that before it deletes anything. Both then
// start a new series, and the old one no longer expires.

// watchesPerHold is the number of Options.WatchInterval for which a new process holds its deletions back.
const watchesPerHold = 3

// closingOwner is an attempt that no cluster has made.
var closingOwner = archive.Object{}

// Watch looks for another writer in the cluster's series until ctx ends. It runs beside Run, whose attempts may take hours, and
// leaves it to those to report the errors of the store. An idle cluster watches too. If it is the copy, that costs the original
// a new series; if it is the original, it would otherwise lose backups.
func (s *Scheduler) Watch(ctx context.Context) {
	var series *archive.Series
	for s.o.WatchInterval > 0 && clock.Sleep(ctx, s.o.Clock, s.o.WatchInterval) {
		records := s.o.Metadata.View().Backups()
		id, closed := archive.SeriesID(records.Series), archive.SeriesID(s.closed.Load())
		if !records.Created || id == closed || !s.leads() {
			continue
		}
		if series == nil || series.ID() != id {
			opened, err := archive.Open(ctx, s.o.Store, id, s.o.Keys)
			if err != nil {
				continue
			}
			series = opened
		}
		if _, err := checkOwners(ctx, series, records, s.o.freshView); errors.Is(err, errShared) && s.closeSeries(ctx, series) {
			s.closed.Store(records.Series)
			s.left.Store(&LeftSeries{s.o.Clock.Now(), err.Error()})
			s.o.Log.Warn("the next backup starts a new series; give any copy of this cluster its own store.url", "store", s.o.Store.String(), "reason", err)
		}
	}
}

// closeSeries ends all writing and expiry in a series that has an owner which the log lacks. It reports whether it has.
func (s *Scheduler) closeSeries(ctx context.Context, series *archive.Series) bool {
	if s.o.WatchInterval == 0 {
		return false
	}
	_, err := s.o.Fingerprint.findIn(ctx, series)
	if errors.Is(err, errCopied) {
		return false
	}
	if err == nil {
		err = series.WriteOwner(ctx, closingOwner)
	}
	if err != nil && ctx.Err() == nil {
		s.o.Log.Error("cannot keep a copy of this cluster from expiring the older backups; stop the copy, or give it another store.url", "series", series.ID(), "err", err)
	}
	return err == nil
}

// collectOrHold follows an attempt that has claimed the series, even a failed one. before has the records from before it.
func (s *Scheduler) collectOrHold(ctx context.Context, a *attempt, before metadata.Backups, packs bool) {
	series, records, hold := a.series, s.o.Metadata.View().Backups(), watchesPerHold*s.o.WatchInterval
	switch {
	case !s.signed && before.Created && hold > 0 && (a.signed || s.held == nil): // The failures on a full store must not prolong the hold.
		s.holdUntil = s.o.Clock.Now().Add(hold)
		// An earlier process may have ended during its hold. Without this, short-lived processes would never delete anything.
		if records.Started > before.Started+uint64(hold.Microseconds()) {
			before.Attempts = records.Attempts
			s.collect(ctx, series, before, true)
		}
		s.held = series
	case s.held == nil || s.held.ID() != series.ID():
		s.collect(ctx, series, records, packs)
	}
	s.signed = s.signed || a.signed
}

// collectHeld ends the hold when its time is over.
func (s *Scheduler) collectHeld(ctx context.Context) {
	if s.held != nil && !s.o.Clock.Now().Before(s.holdUntil) {
		s.collect(ctx, s.held, s.o.Metadata.View().Backups(), true)
		s.held = nil
	}
}

// holdsColdData reports whether cold data must stay although its backups have expired. An original that is stopped closes no
// series, and has no other copy of that data when it returns.
func (s *Scheduler) holdsColdData(series archive.SeriesID) bool {
	left := s.o.ColdHold - max(s.o.Clock.Now().Sub(s.started), 0)
	if left <= 0 || series == s.founded {
		return false
	}
	if !s.toldColdHold && usesTier(s.o.Metadata.View()) {
		s.toldColdHold = true
		s.o.Log.Info("expired cold data stays in the store for now, since this start may be that of a snapshot; "+
			"lower store.cold_deletion_delay if the node never runs for so long", "left", left.Round(time.Minute))
	}
	return true
}
