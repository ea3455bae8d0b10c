package node

import (
	"context"
	"errors"
	"fmt"
	"time"

	"galgo/internal/protocol/kafka"
	"galgo/internal/storage/disk"
	"galgo/internal/storage/layout"
	"galgo/internal/storage/space"
)

// timesInterval is how often the results of searches by time are saved while they grow.
const timesInterval = time.Minute

// loadTimes gives a server what earlier processes have scanned. Without that it scans again, so no error stops the node.
func (n *Node) loadTimes(s *kafka.Server) {
	b, err := readTimes(n.owned)
	if err == nil {
		err = s.LoadTimes(b)
	}
	if err != nil && !errors.Is(err, disk.ErrNotExist) {
		n.log.Warn("cannot read the saved timestamps; Kafka's first search by time scans each partition, and replaces the file", "file", layout.Times, "err", err)
	}
}

func readTimes(d disk.Disk) ([]byte, error) {
	f, err := d.Open(layout.Times)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		return nil, err
	}
	if size > int64(kafka.SavedTimesMax) {
		return nil, fmt.Errorf("it has %d bytes, want at most %d", size, kafka.SavedTimesMax)
	}
	b := make([]byte, size)
	_, err = f.ReadAt(b, 0)
	return b, err
}

// saveTimes runs until ctx ends, and then saves once more.
func (n *Node) saveTimes(ctx context.Context, s *kafka.Server) {
	save := func() {
		if n.space.Level() >= space.Full { // The rest of the disk is for what the node cannot do without.
			return
		}
		view := n.engine.View()
		b := s.SaveTimes(func(group, generation uint64) bool {
			p, ok := view.PartitionOf(group)
			return ok && p.PurgeGeneration == generation
		})
		if b == nil {
			return
		}
		if err := disk.Replace(n.owned, layout.Times, [][]byte{b}); err != nil {
			n.log.Warn("cannot save the scanned timestamps; after a restart, Kafka's first search by time scans them again", "file", layout.Times, "err", err)
		}
	}
	every(ctx, timesInterval, save)
	save()
}
