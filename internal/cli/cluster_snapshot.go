package cli

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"time"

	"galgo/client"
)

// The sections and compression methods of galgo snapshot, by their names on the command line.
var (
	snapshotSections = map[string]client.SnapshotSection{
		"all": client.SnapshotAll, "filesystem_overview": client.SnapshotFilesystem, "process_list": client.SnapshotProcesses,
		"resource_usage": client.SnapshotResources, "test": client.SnapshotTest, "server_logs": client.SnapshotServerLogs,
		"server_config": client.SnapshotServerConfig,
	}
	snapshotMethods = map[string]client.SnapshotMethod{"stored": client.SnapshotStored, "deflated": client.SnapshotDeflated}
)

func snapshotCommand() *command {
	var method, dir string
	var sections []string
	return &command{
		use: "snapshot", short: "Save diagnostics of the server as a ZIP file", args: exactly(0), connects: true,
		long: `Save diagnostics for troubleshooting: a listing of the data directory, process names,
resource usage, the end of the log, and the configuration. Passwords and keys are
omitted. It needs manage_servers. The file name has a timestamp.`,
		example: "  galgo snapshot -s server_logs,server_config",
		flags: func(fs *flagSet) {
			fs.StringVarP(&method, "compression", "c", "deflated", "stored or deflated")
			fs.StringSliceVarP(&sections, "snapshot-types", "s", []string{"all"}, "filesystem_overview, process_list, resource_usage, test, server_logs, server_config; or all")
			fs.StringVar(&dir, "out-dir", ".", "directory of the file")
		},
		run: func(ctx context.Context, e *env, _ []string) error {
			return saveSnapshot(ctx, e, method, sections, dir)
		},
	}
}

func saveSnapshot(ctx context.Context, e *env, method string, sections []string, dir string) error {
	how, ok := snapshotMethods[strings.ToLower(method)]
	if !ok {
		return usagef("--compression %s: want stored or deflated", method)
	}
	var what []client.SnapshotSection
	for _, s := range sections {
		section, ok := snapshotSections[strings.ToLower(s)]
		switch {
		case !ok:
			return usagef("--snapshot-types %s: unknown; see --help", s)
		case section == client.SnapshotAll && len(sections) > 1:
			return usagef("--snapshot-types: all cannot be combined with other types")
		}
		what = append(what, section)
	}
	return e.with(ctx, func(ctx context.Context, c *client.Client) error {
		archive, err := c.Snapshot(ctx, how, what...)
		if err != nil {
			return err
		}
		name := filepath.Join(dir, "snapshot_"+time.Now().Format("20060102_150405")+".zip")
		if err := writeNew(name, archive); err != nil {
			return err
		}
		return e.print(map[string]any{"file": name, "bytes": len(archive)}, table{{"File", dualCell{"Bytes", "Size"}}, {name, sizeCell(uint64(len(archive)))}})
	})
}

// writeNew writes a new file that only its owner can read. It is an error if the file exists.
func writeNew(name string, data []byte) error {
	f, err := os.OpenFile(name, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	if _, err := f.Write(data); err != nil {
		f.Close()
		return err
	}
	return f.Close()
}
