package data

import (
	"galgo/internal/partition"
	"galgo/internal/partition/compaction"
	"galgo/internal/replica/sched"
	"galgo/internal/storage/segment"
	"galgo/internal/vsr"
)

// A client waits for a forecast, and the passes of other partitions wait behind its reads. Beyond these limits it gets a bound.
const (
	forecastBytesMax    = 64 << 20
	forecastMessagesMax = 1 << 20
	forecastsMax        = 2 // that read at the same time
)

// Foresee counts the stored messages that a partition would lose if its rule changed. With byKey that includes compaction. ok is
// false if this shard does not have the group, or if the group may not be read now.
func (d *Shard) Foresee(id vsr.GroupID, from, to partition.Retention, byKey bool, done func(_ partition.Forecast, ok bool)) {
	g := d.groups.byID[id]
	if g == nil || !g.readable() {
		done(partition.Forecast{}, false)
		return
	}
	f, pass := g.machine.Foresee(from, to)
	if !byKey || pass.Messages() == 0 {
		done(f, true)
		return
	}
	d.cleaner.countObsolete(g, pass, func(n uint64, exact bool) {
		f.Compacted, f.AtMost = n-min(n, pass.Unreadable()), f.AtMost || !exact
		done(f, true)
	})
}

// countObsolete marks the messages of a pass as compaction does, and rewrites nothing. If it cannot, it counts them all.
func (c *cleaner) countObsolete(g *dataGroup, pass partition.Cleaning, done func(n uint64, exact bool)) {
	size := uint64(0)
	for _, s := range pass.Segments {
		size += s.Size
	}
	if size > forecastBytesMax || pass.Messages() > forecastMessagesMax || c.forecasts == forecastsMax {
		done(pass.Messages(), false)
		return
	}
	marker := compaction.NewMarker(pass, c.shortPassConfig())
	c.forecasts++
	var step func(error)
	step = func(err error) {
		at, more := marker.Next(0)
		if err == nil && more {
			if x := g.scan(at); x != nil {
				c.exec.Go(sched.QueueCleaner, func() error { return marker.Read(x) }, step)
				return
			}
			err = segment.ErrStale
		}
		c.forecasts--
		if err == nil {
			_, err = marker.Merge() // Without a spill this does no I/O.
		}
		if err != nil {
			done(pass.Messages(), false)
			return
		}
		done(marker.Obsolete(), true)
	}
	step(nil)
}
