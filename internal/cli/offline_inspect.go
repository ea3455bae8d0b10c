package cli

import (
	"context"
	"fmt"
	"strconv"

	"galgo/internal/cli/inspect"
	"galgo/internal/config"
	"galgo/internal/node"
	"galgo/internal/storage/cipher"
	"galgo/internal/storage/superblock"
)

const dataDirDefault = "local_data"

func inspectCommand() *command {
	return &command{
		use: "inspect", short: "Check a data directory for corruption",
		long: `Check a data directory for corruption. Nothing is changed and no lock is taken.
Writes in progress on a running server may look torn; stop the server for a reliable
result. The exit status is 1 if a server would refuse to start on the directory.
Encrypted data is verified without a key, and also decrypted if the server's keys
are given: --key-file, or GALGO_SYSTEM_ENCRYPTION_KEY and _OLDER_KEYS.`,
		subs: []*command{
			inspectSubcommand("superblock", "Show the node's identity and its durable consensus state", nil, inspectSuperblock),
			inspectWALCommand(),
			inspectSubcommand("snapshot", "Verify the checkpoints", nil, inspectSnapshots),
			inspectSegmentCommand(),
		},
	}
}

// keys returns the encryption keys from file or, if file is empty, the keys that a server would
// load in this environment. It returns nil if there are no keys.
func (e *env) keys(file string) (*cipher.Ring, error) {
	c := config.Encryption{
		KeyFile: orElse(file, e.getenv("GALGO_SYSTEM_ENCRYPTION_KEY_FILE")),
		Key:     e.getenv("GALGO_SYSTEM_ENCRYPTION_KEY"), OlderKeys: e.getenv("GALGO_SYSTEM_ENCRYPTION_OLDER_KEYS"),
	}
	c.Enabled = c.Key != "" || c.KeyFile != ""
	if file != "" {
		c.Key = ""
	}
	return node.Keys(c)
}

// keyFileFlag declares the flag for the encryption key file, for commands that read data
// directories.
func keyFileFlag(fs *flagSet, file *string) {
	fs.StringVar(file, "key-file", "", "file with the encryption keys, one per line")
}

// inspectRun runs one check, and returns its report for JSON and as a table.
type inspectRun func(context.Context, *inspect.Inspector) (any, table, error)

func inspectSubcommand(name, short string, flags func(*flagSet), run inspectRun) *command {
	keyFile := ""
	return &command{
		use: name + " [DIRECTORY]", short: short, args: between(0, 1),
		flags: func(fs *flagSet) {
			keyFileFlag(fs, &keyFile)
			if flags != nil {
				flags(fs)
			}
		},
		run: func(ctx context.Context, e *env, args []string) error {
			dir := dataDirDefault
			if len(args) > 0 {
				dir = args[0]
			}
			return e.inspectDirectory(ctx, dir, keyFile, run)
		},
	}
}

func (e *env) inspectDirectory(ctx context.Context, dir, keyFile string, run inspectRun) error {
	in, err := inspect.Open(dir)
	if err != nil {
		return err
	}
	defer in.Close()
	keys, err := e.keys(keyFile)
	if err != nil {
		return err
	}
	in.UseKeys(keys)
	report, t, err := run(ctx, in)
	if err != nil {
		return err
	}
	if err := e.print(report, t); err != nil {
		return err
	}
	encrypted := false
	for key, items := range in.KeysInUse() {
		e.say("%d items are encrypted with key %v.", items, key)
		encrypted = true
	}
	if encrypted && !in.Decrypts() {
		e.say("They were verified but not decrypted; --key-file decrypts them.")
	}
	if len(in.Problems()) == 0 {
		e.say("Nothing is wrong in %s.", dir)
		return nil
	}
	for _, p := range in.Problems() {
		e.say("%v", p)
	}
	return fmt.Errorf("%d problems in %s", len(in.Problems()), dir)
}

func inspectSuperblock(_ context.Context, in *inspect.Inspector) (any, table, error) {
	r, err := in.Superblock()
	t := table{{"Property", "Value"}}
	t.add(superblock.IdentityName, r.Format)
	if id := r.Identity; id != nil {
		t.add("Cluster", id.Cluster)
		t.add("Node", id.Node)
		t.add("Replica", fmt.Sprintf("%d of %d", id.Replica, id.Replicas))
		t.add("Created", id.CreatedAt)
		if id.Key != "" {
			t.add("Sealed under key", id.Key)
		}
	}
	t.add("Superblock", r.Outcome)
	for i, slot := range r.Slots {
		t.add(fmt.Sprintf("superblock.%c", 'a'+i), slot)
	}
	if s := r.State; s != nil {
		t.add("View", s.View)
		t.add("Log view", s.LogView)
		t.add("Commit max", s.CommitMax)
		t.add("Checkpoint op", s.CheckpointOp)
		t.add("Checkpoint sum", s.CheckpointSum)
	}
	return r, t, err
}

func inspectWALCommand() *command {
	records := false
	return inspectSubcommand("wal", "Verify the write-ahead logs",
		func(fs *flagSet) { fs.BoolVar(&records, "records", false, "list every record, not only the files") },
		func(ctx context.Context, in *inspect.Inspector) (any, table, error) {
			if records {
				return inspectWALRecords(ctx, in)
			}
			files, err := in.WAL(ctx, nil)
			t := table{{"File", "Bytes", "Records", "Highest Op", "Problem"}}
			for _, f := range files {
				t.add(f.File, numberCell(uint64(f.Bytes)), numberCell(uint64(f.Records)), f.Highest, f.Problem)
			}
			return files, t, err
		})
}

func inspectWALRecords(ctx context.Context, in *inspect.Inspector) (any, table, error) {
	all, t := []inspect.LogRecord{}, table{{"Position", "Kind", consensusGroupColumn, "Op", "View", "Operation", "Bytes", "Problem"}}
	_, err := in.WAL(ctx, func(r inspect.LogRecord) {
		all = append(all, r)
		t.add(r.Position, r.Kind, r.Group, r.Op, r.View, r.Operation, numberCell(uint64(r.Bytes)), r.Problem)
	})
	return all, t, err
}

func inspectSnapshots(_ context.Context, in *inspect.Inspector) (any, table, error) {
	all, err := in.Checkpoints()
	t := table{{"File", "Bytes", "Op", "Created", "Sections", "Checksum", "Problem"}}
	for _, r := range all {
		t.add(r.File, numberCell(uint64(r.Bytes)), r.Op, r.CreatedAt, r.Sections, r.Sum, r.Problem)
	}
	return all, t, err
}

func inspectSegmentCommand() *command {
	group := ""
	c := inspectSubcommand("segment", "Verify the messages of the partitions",
		func(fs *flagSet) {
			fs.StringVar(&group, "group", "", "check only this consensus group (default: all)")
		},
		func(ctx context.Context, in *inspect.Inspector) (any, table, error) {
			var only *uint64
			if group != "" {
				n, err := strconv.ParseUint(group, 10, 64)
				if err != nil {
					return nil, nil, usagef("--group %q: want a number", group)
				}
				only = &n
			}
			all, err := in.Segments(ctx, only)
			return all, segmentTable(all), err
		})
	check := c.run
	c.run = func(ctx context.Context, e *env, args []string) error {
		err := check(ctx, e, args)
		if err == nil {
			e.say("Cold segments, if any, have no file here; galgo backup verify --read checks them.")
		}
		return err
	}
	return c
}

func segmentTable(all []inspect.SegmentReport) table {
	t := table{{"File", "Partition", "Bytes", "Sound", "Messages", "Offsets", "Last Time", "Index", "Problem"}}
	for _, r := range all {
		offsets := "-"
		if r.Messages > 0 {
			offsets = fmt.Sprintf("%d-%d", r.FirstOffset, r.LastOffset)
		}
		t.add(r.File, r.Partition, numberCell(r.Bytes), numberCell(r.Sound), numberCell(r.Messages), offsets, r.LastTime, orElse(r.IndexProblem, strconv.Itoa(r.IndexEntries)), r.Problem)
	}
	return t
}
