package archive

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"galgo/internal/storage/objstore"
)

// PackListing is what one request shows of the packs of a series.
type PackListing struct {
	Packs  []Object // ascending
	Marked []Object // as suspect, ascending; the pack itself may be gone

	series SeriesID
	tiers  map[Pack]objstore.Tier
}

// ListPacks leaves out files that galgo has not named.
func (s *Series) ListPacks(ctx context.Context) (PackListing, error) {
	entries, err := s.store.List(ctx, s.path(string(Packs)))
	l := PackListing{series: s.id, tiers: make(map[Pack]objstore.Tier, len(entries))}
	for _, e := range entries {
		name, isMark := strings.CutSuffix(e.Name, suspectSuffix)
		switch o, ok := parseObject(Packs, name); {
		case !ok || e.Dir:
		case isMark:
			l.Marked = append(l.Marked, o)
		default:
			l.Packs, l.tiers[Pack{o, uint64(e.Size)}] = append(l.Packs, o), e.Tier
		}
	}
	return l, err
}

func (l PackListing) isMarked(p Pack) bool { return slices.Contains(l.Marked, p.Object) }

// problem returns why the listing shows that a pack cannot be read, or nil.
func (l PackListing) problem(p Pack) error {
	reason := objstore.ErrNotFound
	if tier, listed := l.tiers[p]; tier == objstore.Archived {
		reason = objstore.ErrArchived
	} else if listed {
		return nil
	}
	return fmt.Errorf("%s of %d bytes: %w", l.series.path(Packs, p.Object), p.Size, reason)
}

func (l PackListing) problems(x *Index) (problems []error) {
	for _, p := range x.Packs() {
		problems = append(problems, l.problem(p))
	}
	return withoutNil(problems)
}

// Stored returns the set of the packs on which a new backup can build. The restored copy of an archived one expires.
func (l PackListing) Stored() map[Pack]bool {
	stored := make(map[Pack]bool, len(l.tiers))
	for p, tier := range l.tiers { // order-free: it fills a set
		if tier == objstore.Online {
			stored[p] = true
		}
	}
	return stored
}

// CheckPacks returns an error that names the first pack of an index which the store lacks, has archived, or has with another size.
func (s *Series) CheckPacks(ctx context.Context, x *Index) error {
	l, err := s.ListPacks(ctx)
	switch problems := l.problems(x); {
	case err != nil || len(problems) == 0:
		return err
	case len(problems) > 1:
		return fmt.Errorf("%w, and %d more packs", problems[0], len(problems)-1)
	default:
		return problems[0]
	}
}
