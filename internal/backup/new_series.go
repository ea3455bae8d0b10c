package backup

import (
	"context"
	"fmt"

	"galgo/internal/backup/archive"
)

// ConfirmMount lets a series start in a store that has lost the cold data. It is safe for concurrent use.
func (s *Scheduler) ConfirmMount(ctx context.Context) error {
	return archive.ConfirmMount(ctx, s.o.Store)
}

// createSeries writes the marker that every node then takes as the proof of its mount. So it needs a proof itself, or the
// nodes would evict their files into a directory that the mount is going to hide (O12).
func (a *attempt) createSeries(ctx context.Context, id archive.SeriesID) error {
	// A store that only takes writes would otherwise gain a marker with every attempt.
	if _, err := a.Store.List(ctx, ""); err != nil {
		return err
	}
	if err := a.findColdData(ctx); err != nil {
		return err
	}
	if err := archive.Create(ctx, a.Store, id, a.Keys, a.fillRandom); err != nil {
		return err
	}
	return a.findColdData(ctx) // The mount may have gone meanwhile.
}

// findColdData returns an error if the cluster may refer to uploads, and the store has none of their series.
func (a *attempt) findColdData(ctx context.Context) error {
	view := a.Metadata.View()
	if a.records.Last == 1 { // An upload needs an earlier attempt, even an adopted one.
		return nil
	}
	s, err := a.cutter.current(ctx, view)
	if err != nil {
		return err
	}
	var lacking string
	lenders := archive.Lenders(base{Index: &archive.Index{}}.uploadsIn(s), 0)
	if len(lenders) > 0 {
		lacking = fmt.Sprintf("lacks series %v, which has cold data of this cluster", lenders[0])
	}
	for i := 0; i < len(s.groups) && lacking == ""; i++ {
		if s.states[i] == nil && hasLocalRetention(view, s.groups[i]) {
			lacking = fmt.Sprintf("has no series, and %s, which does not respond, may have cold data", s.describe(s.groups[i]))
		}
	}
	if lacking == "" {
		return nil
	}
	if mounted, err := archive.IsMounted(ctx, a.Store, lenders); mounted || err != nil {
		return err
	}
	return fmt.Errorf("cannot start a new series, because %v %s. Check that it is mounted, and the same on every node; "+
		"only if that data is gone for good, run galgo store init --cold-data-lost", a.Store, lacking)
}
