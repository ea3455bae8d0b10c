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
		use: "trust DIRECTORY GROUP", short: "Say that a stopped node has the right state of a group whose replicas differ", args: exactly(2),
		long: `Say that a stopped node has the right state of a group. This is the last resort when the replicas
differ and no majority shows. First start the nodes that are away, and restart the others one after
the other: a start rebuilds the state from the disk. GROUP is the number that the log names; 0 is
the metadata. Do it for one node only, as the user of the server, and start that node. It serves the
group again, and replicas that differ give up their states for its state. A majority still outvotes
it.`,
		example: "  galgo trust /var/lib/galgo 0",
		run: func(_ context.Context, e *env, args []string) error {
			group, err := strconv.ParseUint(args[1], 10, 64)
			if err != nil {
				return usagef("GROUP is a number, 0 for the metadata; got %q", args[1])
			}
			if err := trust(args[0], vsr.GroupID(group)); err != nil {
				return fmt.Errorf("trust group %d in %s: %w", group, args[0], err)
			}
			e.say("The state of group %d in %s is trusted. Start the node.", group, args[0])
			return nil
		},
	}
}

func trust(dir string, group vsr.GroupID) error {
	if _, err := os.Stat(filepath.Join(dir, layout.Identity)); err != nil { // OpenOS would make the directory
		return fmt.Errorf("it is no data directory: %w", err)
	}
	d, err := disk.OpenOS(dir)
	if err != nil {
		return err
	}
	defer d.Close()
	return replica.Trust(d, group)
}
