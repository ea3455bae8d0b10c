package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"galgo/internal/backup/archive"
	"galgo/internal/metadata"
	"galgo/internal/sys/clock"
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
//
// A topic that was purged, or that a client has created again, is empty in the newest backup. So if open is set, which
// means that the request names neither a backup nor a time, it refuses an empty plan while another may have messages.
func (s *Service) search(ctx context.Context, series *archive.Series, l shortlist, open bool, source *metadata.RestoreSource) (*plan, error) {
	var lacks error  // of the first choice
	var empty *trial // the first that has the selection
	for searched := 0; searched < len(l.choices); {
		next := l.choices[searched:]
		for _, t := range s.try(ctx, series, next[:min(len(next), searched+1, searchersMax)], *source) {
			switch m := l.choices[searched].from; {
			case errors.Is(t.err, errNotInBackup):
				lacks = cmp.Or(lacks, t.err)
			case t.err == nil && open && t.plan.isEmpty():
				empty = cmp.Or(empty, &t)
			case t.err == nil && empty == nil:
				*source = t.source
				return t.plan, nil
			case t.err == nil:
				return nil, refuseEmpty(&empty.source, fmt.Sprintf(". It has messages in the older backup %v of %s, which --backup selects too", m.ID, formatTime(m.Time)))
			case empty != nil:
				return nil, refuseEmpty(&empty.source, fmt.Sprintf(". The search for an older one with messages has ended at backup %v: %v", m.ID, t.err))
			case searched > 0 && ctx.Err() != nil:
				last := l.choices[searched-1].from
				return nil, fmt.Errorf("the search has read the newest %d of %d backups, back to backup %v of %s, and none has %s; name an older one with --backup",
					searched, len(l.choices), last.ID, formatTime(last.Time), describeSelection(source))
			default:
				return nil, t.err
			}
			searched++
		}
	}
	switch {
	case empty == nil:
		return nil, l.notFound(source, lacks)
	case l.others != "":
		return nil, refuseEmpty(&empty.source, l.othersHint())
	}
	*source = empty.source
	return empty.plan, nil
}

func refuseEmpty(s *metadata.RestoreSource, more string) error {
	id := archive.ID{Series: archive.SeriesID(s.Series), Number: s.Backup}
	return invalidf("%s has no messages in the backup of %s; --backup %v restores it all the same%s", describeSelection(s), formatMicros(s.Time), id, more)
}

// notFound says that no choice has what source selects. lacks is the error of the first.
func (l shortlist) notFound(source *metadata.RestoreSource, lacks error) error {
	first := l.choices[0]
	text := fmt.Sprintf("backup %v %v", first.from.ID, lacks)
	switch {
	case len(l.choices) > 1:
		text += fmt.Sprintf(", and no earlier backup of its series has %s", describeSelection(source))
	case !first.until.IsZero():
		text = fmt.Sprintf("at %s, series %v %v", formatTime(first.until), first.from.ID.Series, lacks)
	}
	return notFoundf("%s; galgo backup show lists what a backup has%s", text, l.othersHint())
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
