package node

import (
	"context"
	"errors"
	"time"

	"galgo/internal/broker/fetch"
	"galgo/internal/storage/disk"
	"galgo/internal/storage/layout"
	"galgo/internal/storage/space"
)

// timesInterval is how often the results of searches by time are saved while they grow.
const timesInterval = time.Minute

// loadTimes gives the broker what earlier processes have scanned. Without that it scans again, so no error stops the node.
func (n *Node) loadTimes() {
	b, err := disk.ReadFile(n.owned, layout.Times, fetch.SavedTimesMax)
	if err == nil {
		err = n.broker.Times().Load(b)
	}
	if err != nil && !errors.Is(err, disk.ErrNotExist) {
		n.log.Warn("cannot read the saved timestamps; the first search by time scans each partition, and replaces the file", "file", layout.Times, "err", err)
	}
}

// saveTimes runs until ctx ends, and then saves once more.
func (n *Node) saveTimes(ctx context.Context) {
	save := func() {
		if n.space.Level() >= space.Full { // The rest of the disk is for what the node cannot do without.
			return
		}
		view := n.engine.View()
		exists := func(group, generation uint64) bool {
			p, ok := view.PartitionOf(group)
			return ok && p.PurgeGeneration == generation
		}
		write := func(b []byte) error { return disk.Replace(n.owned, layout.Times, [][]byte{b}) }
		if err := n.broker.Times().Save(exists, write); err != nil {
			n.log.Warn("cannot save the scanned timestamps, which is tried again in a minute; after a restart without them, the first search by time scans them again", "file", layout.Times, "err", err)
		}
	}
	every(ctx, timesInterval, save)
	save()
}
