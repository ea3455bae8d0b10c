package backup

import (
	"context"
	"errors"

	"galgo/internal/backup/archive"
	"galgo/internal/partition"
	"galgo/internal/storage/objstore"
)

// These limit the uploads that one attempt reads, and that it reports to the tier. A whole history may have been lost.
const lossReadsMax, lossReportsMax = 8, 256

var (
	errReportedLost = errors.New("a node finds an object of a cold segment corrupt, which galgo cluster status names")
	errMarked       = errors.New("a cold segment is marked as suspect; galgo backup verify --read names it if it is still corrupt")
)

// Tier is the part of tier.Service that backups need.
type Tier interface {
	LostUploads(context.Context) []partition.Upload
	SuspectEverywhere(partition.Upload)
}

// losses is what an attempt knows about uploads beyond their listing, which shows no changed byte (O13).
type losses struct {
	tier Tier
	// doubted has the verdicts for the uploads that the attempt does not get to read.
	doubted, read uploadSet
	reported      map[partition.Upload]bool
}

// newLosses also doubts what the base has as lost, because the nodes forget their findings in a restart.
func newLosses(ctx context.Context, tier Tier, base *archive.Index) *losses {
	l := &losses{tier, uploadSet{}, uploadSet{}, map[partition.Upload]bool{}}
	for _, s := range base.Uploads() {
		if s.Lost {
			l.doubted[s.Uploaded.Upload] = nil
		}
	}
	for _, u := range tier.LostUploads(ctx) {
		l.doubted[u] = errReportedLost
	}
	return l
}

// shareLosses adds what the tier knows to the listing of some uploads, and tells the tier what is lost. That waits for the cut,
// because an earlier state may have uploads that were rightly deleted.
func (a *attempt) shareLosses(ctx context.Context, segments []*partition.SegmentInfo, isCut bool) (err error) {
	if a.Tier == nil {
		return nil
	}
	if a.losses == nil {
		a.losses = newLosses(ctx, a.Tier(), a.base.Index)
	}
	for _, s := range segments {
		if a.marked[s.Upload] {
			a.losses.doubted[s.Upload] = errMarked
		}
		if _, doubted := a.losses.doubted[s.Upload]; doubted && a.base.uploads.has(s.Upload) {
			if a.base.uploads[s.Upload], err = a.losses.judge(ctx, a.series, s); err != nil {
				clear(a.base.uploads) // Another cut must not rely on the listing alone.
				return err
			}
		}
		if a.marked[s.Upload] && a.base.uploads.has(s.Upload) {
			if err := a.series.ClearSuspect(ctx, s.Upload); err != nil {
				a.Log.Warn("cannot delete the mark of an upload that is sound again; each backup reads the upload until you delete it", "err", err)
			}
		}
		if isCut && !a.base.uploads.has(s.Upload) {
			a.losses.report(s.Upload)
		}
	}
	return nil
}

// judge reads an upload, because it may have been put back, and a restore would still leave a gap for it.
func (l *losses) judge(ctx context.Context, series *archive.Series, s *partition.SegmentInfo) (problem, _ error) {
	if problem, ok := l.read[s.Upload]; ok {
		return problem, nil
	}
	if len(l.read) == lossReadsMax {
		l.report(s.Upload)
		return l.doubted[s.Upload], nil
	}
	problem = series.ConfirmAbsence(ctx, func() error { return series.ReadUpload(ctx, s) })
	if problem != nil && !archive.IsPermanent(problem) && !errors.Is(problem, objstore.ErrRefused) {
		return nil, problem
	}
	l.read[s.Upload] = problem
	return problem, nil
}

func (l *losses) report(u partition.Upload) {
	if !l.reported[u] && len(l.reported) < lossReportsMax {
		l.reported[u] = true
		l.tier.SuspectEverywhere(u)
	}
}
