package importer

import (
	"context"
	"errors"
	"time"

	"galgo"
	"galgo/internal/mirror/source"
	"galgo/internal/partition"
	"galgo/internal/partition/queue"
	"galgo/internal/protocol/kafka/records"
	"galgo/internal/sys/clock"
)

// Behind a pinned message the first offset of a galgo source stays, so that alone would make a copy keep all later records. The
// importer reads which ones the source still has, and the retention of the copy then removes the others (M4).

const (
	thinningInterval = time.Second
	// restFactor has the reads take a tenth of the time, because each covers all that the source has left in a partition.
	restFactor = 9
	// remainsRunsMax bounds the memory of one read. The copy keeps all after that many.
	remainsRunsMax = 1 << 20
	// storedBatchMax bounds what any node has copied. Options.BatchMax may be lower on this one.
	storedBatchMax = 64 << 20
	remainsBytes   = 1 << 20
)

// thinning is an offset below which the source has thinned a copied part, and when it last did.
type thinning struct{ below, at uint64 }

func (im *Importer) followThinning(ctx context.Context) {
	for clock.Sleep(ctx, im.o.Clock, thinningInterval) {
		for _, c := range *im.copies.Load() {
			var p Progress
			c.report(func(now *Progress) { p = *now })
			due := thinning{min(p.Thinned, p.End), p.ThinnedAt}
			if !p.Measured || due.below <= p.SourceFirst || due == c.remainsOf || c.rules.Load().tombstoneRetention != galgo.Never {
				continue
			}
			began := im.o.Clock.Now()
			remains := im.readRemains(ctx, c, p.SourceFirst, due.below)
			if remains != nil {
				im.o.Local.KeepRemains(c.group, remains)
				c.remainsOf = due
			}
			clock.Sleep(ctx, im.o.Clock, restFactor*im.o.Clock.Now().Sub(began))
		}
	}
}

// readRemains returns nil if it has failed. The fetches of the copy report a cause that lasts.
func (im *Importer) readRemains(ctx context.Context, c *partitionCopy, from, below uint64) *partition.Remains {
	leader, err := im.directory.leaderOf(c.name)
	if err != nil {
		return nil
	}
	var kept []queue.Run
	var reader records.Reader
	at := source.Position{Partition: c.name, LeaderEpoch: leader.Epoch, Offset: c.base + from, Epoch: source.NoEpoch}
	for at.Offset < c.base+below && len(kept) < remainsRunsMax {
		req := source.FetchRequest{Broker: leader.Broker, Positions: []source.Position{at}, Bytes: remainsBytes, PartitionBytes: remainsBytes, Wait: fetchWait}
		got, err := im.Limit(im.o.Source).Fetch(ctx, req)
		if errors.Is(err, source.ErrThrottled) && clock.Sleep(ctx, im.o.Clock, paceMin) {
			continue
		}
		if err != nil || got[0].Err != nil || got[0].First > at.Offset {
			return nil
		}
		reader.Reset(got[0].Records, got[0].Aborted, at.Offset, storedBatchMax)
		record, err := reader.Next()
		for ; record != nil; record, err = reader.Next() {
			kept = queue.AppendRun(kept, queue.Run{From: record.Offset - c.base, To: record.Offset - c.base + 1})
		}
		if err != nil || reader.Position() == at.Offset {
			return nil
		}
		at.Offset = reader.Position()
	}
	return &partition.Remains{Below: min(below, at.Offset-c.base), Kept: queue.PinsOf(kept)}
}
