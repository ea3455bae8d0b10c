package cli

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"

	"galgo/internal/replica"
	"galgo/internal/storage/disk"
	"galgo/internal/storage/layout"
	"galgo/internal/vsr"
)

func trustCommand() *command {
	return &command{
		use: "trust DIRECTORY GROUP", short: "Mark a stopped node's state of a diverged consensus group as authoritative", args: exactly(2),
		long: `Mark a stopped node's state of a group as authoritative. This is the last resort when the replicas
have diverged and no majority agrees. First start the nodes that are down, and restart the others one
at a time: a start rebuilds the state from disk. GROUP is the number in the log; 0 is the metadata.
Run this on one node only, as the server's user, and start that node. It serves that state again, and
diverged replicas replace their state with this node's. A majority still overrules it.

A node that is still joining has no vote. If it is alone in its dispute, and the restarts do not help,
trust one replica that its log calls an unconfirmed copy. The joining node then loses its own state,
even if that was the right one.`,
		example: "  galgo trust /var/lib/galgo 0",
		run: func(_ context.Context, e *env, args []string) error {
			group, err := strconv.ParseUint(args[1], 10, 64)
			if err != nil {
				return usagef("GROUP is a number, 0 for the metadata; got %q", args[1])
			}
			if err := trust(args[0], vsr.GroupID(group)); err != nil {
				return fmt.Errorf("trust consensus group %d in %s: %w", group, args[0], err)
			}
			e.say("The state of consensus group %d in %s is trusted. Start the node.", group, args[0])
			return nil
		},
	}
}

func trust(dir string, group vsr.GroupID) error {
	if _, err := os.Stat(filepath.Join(dir, layout.Identity)); err != nil { // OpenOS would create the directory
		return fmt.Errorf("it is not a data directory: %w", err)
	}
	d, err := disk.OpenOS(dir)
	if err != nil {
		return err
	}
	defer d.Close()
	return replica.Trust(d, group)
}
