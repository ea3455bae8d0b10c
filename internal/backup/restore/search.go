package restore

import (
	"context"
	"errors"
	"fmt"

	"galgo/internal/backup/archive"
	"galgo/internal/clock"
	"galgo/internal/metadata"
)

// searchersMax bounds the indexes that a search has in memory at a time.
const searchersMax = 8

// trial is the outcome of planning the restore of one choice.
type trial struct {
	source metadata.RestoreSource
	plan   *plan
	err    error
}

// search returns the plan of the first choice that has what source selects, and enters that choice into source. Mostly
// that is the very first, so it begins with one choice, and doubles the number that it reads at a time.
func (s *Service) search(ctx context.Context, series *archive.Series, choices []choice, source *metadata.RestoreSource) (*plan, error) {
	var lacks error
	for searched := 0; searched < len(choices); {
		next := choices[searched:]
		for _, t := range s.try(ctx, series, next[:min(len(next), searched+1, searchersMax)], *source) {
			switch {
			case t.err == nil:
				*source = t.source
				return t.plan, nil
			case errors.Is(t.err, errNotInBackup):
				lacks, searched = t.err, searched+1
			case searched > 0 && ctx.Err() != nil:
				return nil, fmt.Errorf("the search has read the newest %d of %d backups, back to backup %v of %s, which like the others %v; name an older one with --backup",
					searched, len(choices), choices[searched-1].from.ID, formatTime(choices[searched-1].from.Time), lacks)
			default:
				return nil, t.err
			}
		}
	}
	switch first := choices[0]; {
	case len(choices) > 1:
		return nil, notFoundf("backup %v %v, and neither have the %d before it; galgo backup show lists what a backup has", first.from.ID, lacks, len(choices)-1)
	case !first.until.IsZero():
		return nil, notFoundf("at %s, series %v %v; galgo backup show lists what a backup has", formatTime(first.until), series.ID(), lacks)
	}
	return nil, notFoundf("backup %v %v; galgo backup show lists what it has", choices[0].from.ID, lacks)
}

// try plans all choices concurrently.
func (s *Service) try(ctx context.Context, series *archive.Series, choices []choice, source metadata.RestoreSource) []trial {
	trials := make([]trial, len(choices))
	group, ctx := clock.NewGroup(ctx, s.o.Clock, len(choices))
	for i, c := range choices {
		group.Go(func() error {
			t := &trials[i]
			t.source = c.apply(source)
			var line timeline
			if line, t.err = c.read(ctx, series, t.source.Until); t.err == nil {
				t.plan, t.err = newPlan(line, &t.source, s.o.Metadata.View())
			}
			return nil
		})
	}
	_ = group.Wait() // Each trial has its own error.
	return trials
}
