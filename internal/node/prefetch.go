package node

import (
	"context"
	"path"

	"golang.org/x/sync/errgroup"

	"galgo/internal/storage/disk"
	"galgo/internal/storage/layout"
)

// prefetchesAtOnce is the number of directories that are read concurrently.
const prefetchesAtOnce = 32

// prefetchDirectories has the operating system cache the directories of all partitions, in the background. stop ends
// that, and waits until the disk is no longer in use.
//
// Recovery lists one directory after the other. After a reboot each of them costs a random read, and with 100,000
// partitions most of a start would be spent waiting for a disk that can serve many reads at once. Errors are left for
// recovery to report.
func prefetchDirectories(d disk.Disk) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var reads errgroup.Group
	reads.SetLimit(1 + prefetchesAtOnce)
	reads.Go(func() error {
		groups, err := d.List(layout.Groups)
		for i := 0; i < len(groups) && ctx.Err() == nil; i++ {
			reads.Go(func() error {
				_, err := d.List(path.Join(layout.Groups, groups[i].Name))
				return err
			})
		}
		return err
	})
	return func() {
		cancel()
		_ = reads.Wait()
	}
}
