package backup

import (
	"cmp"
	"context"
	"log/slog"
	"slices"

	"galgo/internal/backup/archive"
)

// scrubPeriod is about the number of attempts that read all packs once, at most. By default they take a month.
const scrubPeriod = 3000

const unreadablePack = "cannot read an object of the backups; uploading its messages again. galgo backup verify --all --read shows the backups that need it"

// scrubber reads a few packs of the base in each attempt. One that cannot be read is uploaded again, or else all later
// backups would depend on it.
type scrubber struct {
	// The packs are read in the order of their random numbers, so new ones do not keep the cursor from the old.
	cursor     uint64
	unreadable []archive.Pack // as long as the base needs them
}

// scrub takes the unreadable packs out of from.stored.
func (s *scrubber) scrub(ctx context.Context, series *archive.Series, from base, log *slog.Logger) {
	packs := from.Packs()
	s.unreadable = slices.DeleteFunc(s.unreadable, func(p archive.Pack) bool { return !slices.Contains(packs, p) })
	slices.SortStableFunc(packs, func(a, b archive.Pack) int { return cmp.Compare(a.Random-s.cursor, b.Random-s.cursor) })
	for _, pack := range packs[:(len(packs)+scrubPeriod-1)/scrubPeriod] {
		if s.cursor = pack.Random + 1; !from.stored[pack] || from.flawed[pack] || slices.Contains(s.unreadable, pack) {
			continue
		}
		if series.ReadPack(ctx, pack) == nil {
			continue
		}
		// Later backups do without an unreadable pack, even if no replica has its messages. So an outage must not count.
		if series.CheckMarker(ctx) != nil {
			s.cursor = pack.Random
			break
		}
		err := series.ReadPack(ctx, pack)
		if err != nil && ctx.Err() == nil {
			log.Error(unreadablePack, "err", err)
			s.unreadable = append(s.unreadable, pack)
		}
		if err != nil && !archive.IsPermanent(err) { // The store may be away.
			break
		}
	}
	for _, pack := range s.unreadable {
		delete(from.stored, pack)
	}
}
