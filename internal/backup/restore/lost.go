package restore

import (
	"context"
	"errors"
	"fmt"
	"math"

	"galgo/internal/backup/archive"
	"galgo/internal/message/batch"
	"galgo/internal/metadata"
	"galgo/internal/partition"
	"galgo/internal/storage/objstore"
	"galgo/internal/sys/clock"
)

// All backups share an upload, so no other has the messages of a lost one. A restore leaves a gap for them, and goes on (O13).

func (e taskExtent) isGap() bool { return e.segment.Lost && e.Bytes == 0 }

// gapBatches returns batches without messages, of which the last has the time of the last lost one.
func (e taskExtent) gapBatches() (batches []byte) {
	for base := e.First; base < e.Next; {
		offsets, later := min(e.Next-base, math.MaxUint32), (e.Next-base-1)/math.MaxUint32
		batches = append(batches, batch.NewGap(uint64(e.source.Partition.ID), base, uint32(offsets), e.Last.Time-later)...)
		base += offsets
	}
	return batches
}

// lostFrom returns the start of the gaps that end at an offset, or else that offset.
func (t *Task) lostFrom(end uint64) (from uint64) {
	from = end
	for e := range t.extents(0) {
		switch {
		case e.First >= end:
		case e.isGap():
			from = min(from, e.First)
		default:
			from = end
		}
	}
	return from
}

// markLost turns the uploads that the store has lost since the backup into gaps, and counts them. One that only needs a key, a
// permission or its return from an archive is not lost.
func (p *plan) markLost(ctx context.Context, c clock.Clock, series *archive.Series) (count uint32, _ error) {
	suspects, lost := p.uploads(), make(map[*partition.SegmentInfo]bool)
	err := series.ConfirmAbsence(ctx, func() error {
		problems, err := series.FindUploads(ctx, c, suspects)
		if err != nil {
			return err
		}
		var left []*partition.SegmentInfo
		for i, s := range suspects {
			if lost[s] = errors.Is(problems[i], objstore.ErrNotFound) || errors.Is(problems[i], archive.ErrCorrupt); lost[s] {
				left, err = append(left, s), objstore.ErrNotFound
			}
		}
		suspects = left
		return err
	})
	if !errors.Is(err, objstore.ErrNotFound) {
		return 0, err
	}
	for _, t := range p.topics {
		for i := range t.tasks {
			for e := range t.tasks[i].extents(0) {
				e.segment.Lost = e.segment.Lost || lost[e.segment.Uploaded]
			}
		}
	}
	return uint32(len(suspects)), nil
}

// openUploads prepares a node to read the uploads of a plan. It opens the lenders now, because an import would take a failure
// of that for permanent.
func (p *plan) openUploads(ctx context.Context, c clock.Clock, series *archive.Series, source *metadata.RestoreSource) error {
	if source.LostUploads > 0 {
		if lost, err := p.markLost(ctx, c, series); err != nil {
			return err
		} else if lost > source.LostUploads {
			return fmt.Errorf("the store lacks %d cold segments, and lacked %d when the restore began; put them back, or cancel it and start it again", lost, source.LostUploads)
		}
	}
	for _, lender := range archive.Lenders(p.uploads(), series.ID()) {
		if _, err := series.Sibling(ctx, lender); err != nil {
			return err
		}
	}
	return nil
}

// warnOfGaps names the offsets of the lost uploads.
func (p *plan) warnOfGaps() (warnings []string) {
	for _, t := range p.topics {
		for id := range t.tasks {
			var gaps [][2]uint64
			for e := range t.tasks[id].extents(0) {
				if n := len(gaps); e.isGap() && n > 0 && gaps[n-1][1] == e.First {
					gaps[n-1][1] = e.Next
				} else if e.isGap() {
					gaps = append(gaps, [2]uint64{e.First, e.Next})
				}
			}
			for _, gap := range gaps {
				warnings = append(warnings, fmt.Sprintf("%s lacks the offsets %d to %d, whose cold data is lost", t.describePartition(uint32(id)), gap[0], gap[1]-1))
			}
		}
	}
	return shortened(warnings, "%d more ranges of offsets are lost too")
}
