package cli

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"

	"galgo/internal/config"
	"galgo/internal/node"
	"galgo/internal/storage/cipher"
	"galgo/internal/storage/disk"
	"galgo/internal/storage/layout"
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

// inspection is an open data directory and the problems found in it.
type inspection struct {
	e         *env
	disk      *readOnly
	problems  []error
	keyFile   string
	vault     *cipher.Vault        // nil: encrypted data is not decrypted
	encrypted map[cipher.ID]uint64 // number of items encrypted with each key
}

// loadKeys loads the keys, if any are given and the directory is encrypted.
func (in *inspection) loadKeys() error {
	ring, err := in.e.keys(in.keyFile)
	if err != nil {
		return err
	}
	id, err := superblock.ReadIdentity(in.disk)
	if err != nil || cipher.ID(id.Key) == (cipher.ID{}) {
		return nil // the command itself reports the error
	}
	in.vault = ring.Vault(id.Node)
	return nil
}

// keys returns the keys of a file, or else those that a server would have with this environment. It
// returns nil if there are none.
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

// keyFileFlag is the flag for the keys of commands that read data directories.
func keyFileFlag(fs *flagSet, file *string) {
	fs.StringVar(file, "key-file", "", "file with the encryption keys, one per line")
}

// countKey counts n items that are encrypted with key.
func (in *inspection) countKey(key cipher.ID, n uint64) {
	if key == (cipher.ID{}) {
		return
	}
	if in.encrypted == nil {
		in.encrypted = map[cipher.ID]uint64{}
	}
	in.encrypted[key] += n
}

// printKeysInUse prints which keys are still needed.
func (in *inspection) printKeysInUse() {
	for _, id := range slices.SortedFunc(maps.Keys(in.encrypted), func(a, b cipher.ID) int { return slices.Compare(a[:], b[:]) }) {
		in.e.say("%d items are encrypted with key %v.", in.encrypted[id], id)
	}
	if len(in.encrypted) > 0 && in.vault == nil {
		in.e.say("They were verified but not decrypted; --key-file decrypts them.")
	}
}

// problem records a problem and returns its text for the report; "" if err is nil.
func (in *inspection) problem(err error) string {
	if err == nil {
		return ""
	}
	in.problems = append(in.problems, err)
	return err.Error()
}

func inspectSubcommand(name, short string, flags func(*flagSet), look func(context.Context, *inspection) error) *command {
	keyFile := ""
	return &command{
		use: name + " [DIRECTORY]", short: short, args: between(0, 1),
		flags: func(fs *flagSet) {
			keyFileFlag(fs, &keyFile)
			if flags != nil {
				flags(fs)
			}
		},
		run: func(ctx context.Context, e *env, args []string) (err error) {
			dir := dataDirDefault
			if len(args) > 0 {
				dir = args[0]
			}
			in := &inspection{e: e, keyFile: keyFile}
			if in.disk, err = openReadOnly(dir); err != nil {
				return err
			}
			defer in.disk.Close()
			if err := in.loadKeys(); err != nil {
				return err
			}
			if err := look(ctx, in); err != nil {
				return err
			}
			return in.verdict(dir)
		},
	}
}

func (in *inspection) verdict(dir string) error {
	in.printKeysInUse()
	if len(in.problems) == 0 {
		in.e.say("Nothing is wrong in %s.", dir)
		return nil
	}
	for _, p := range in.problems {
		in.e.say("%v", p)
	}
	return fmt.Errorf("%d problems in %s", len(in.problems), dir)
}

// dirs lists the directories in dir. There are none if dir does not exist.
func (in *inspection) dirs(dir string) ([]string, error) {
	entries, err := in.disk.List(dir)
	if errors.Is(err, disk.ErrNotExist) {
		return nil, nil
	}
	var all []string
	for _, e := range entries {
		if e.Dir {
			all = append(all, path.Join(dir, e.Name))
		}
	}
	return all, err
}

type superblockReport struct {
	Format   string        `json:"format"`
	Outcome  string        `json:"outcome"`
	Sequence uint64        `json:"sequence"`
	Slots    [2]string     `json:"slots"`
	Identity *identityView `json:"identity,omitempty"`
	State    *stateView    `json:"state,omitempty"`
}

type identityView struct {
	Cluster     string `json:"cluster"`
	Node        string `json:"node"`
	Replica     uint8  `json:"replica"`
	Replicas    uint8  `json:"replica_count"`
	CreatedAt   string `json:"created_at"`
	MemberSince uint64 `json:"member_since_op"`
	Key         string `json:"key,omitempty"`
}

type stateView struct {
	View          uint32 `json:"view"`
	LogView       uint32 `json:"log_view"`
	CommitMax     uint64 `json:"commit_max"`
	CheckpointOp  uint64 `json:"checkpoint_op"`
	CheckpointSum string `json:"checkpoint_sum"`
}

func inspectSuperblock(_ context.Context, in *inspection) error {
	r := superblockReport{Format: "present"}
	t := table{{"Property", "Value"}}
	id, idErr := superblock.ReadIdentity(in.disk)
	if idErr != nil {
		r.Format = in.problem(idErr)
	}
	t.add(superblock.IdentityName, r.Format)
	if idErr == nil {
		r.Identity = identityOf(id)
		t.add("Cluster", r.Identity.Cluster)
		t.add("Node", r.Identity.Node)
		t.add("Replica", fmt.Sprintf("%d of %d", id.Replica, id.ReplicaCount))
		t.add("Created", r.Identity.CreatedAt)
		if r.Identity.Key != "" {
			t.add("Sealed under key", r.Identity.Key)
		}
	}
	state, err := in.readState(&r, &t)
	if err != nil {
		return err
	}
	if state != nil && idErr == nil {
		in.problem(state.CheckNode(layout.Metadata, id.Cluster, id.Replica, id.ReplicaCount))
	}
	if state == nil && r.Outcome == superblock.Empty.String() && idErr == nil {
		in.problem(fmt.Errorf("superblock: %s is empty although the %s file, which is written after it, exists: the superblock was lost", layout.Metadata, superblock.IdentityName))
	}
	return in.e.print(r, t)
}

func identityOf(id superblock.Identity) *identityView {
	key := ""
	if cipher.ID(id.Key) != (cipher.ID{}) {
		key = cipher.ID(id.Key).String()
	}
	return &identityView{
		Key: key, Cluster: hex.EncodeToString(id.Cluster[:]), Node: hex.EncodeToString(id.Node[:]),
		Replica: id.Replica, Replicas: id.ReplicaCount, CreatedAt: timeOf(id.CreatedAt), MemberSince: id.MemberSince,
	}
}

// readState reads both slots of the superblock. It returns nil if no slot has a state.
func (in *inspection) readState(r *superblockReport, t *table) (*superblock.State, error) {
	store, err := superblock.Open(in.disk, layout.Metadata)
	if err != nil {
		return nil, err
	}
	o := store.Latest()
	r.Outcome, r.Sequence = o.Kind.String(), o.Sequence
	t.add("Superblock", o.Kind)
	for i, slot := range o.Slots {
		r.Slots[i] = slot.String()
		t.add(fmt.Sprintf("superblock.%c", 'a'+i), slot)
	}
	in.problem(o.Err(layout.Metadata))
	if o.Kind != superblock.Present {
		return nil, nil
	}
	s, err := superblock.DecodeState(o.Payload)
	if err != nil {
		in.problem(err)
		return nil, nil
	}
	r.State = &stateView{s.View, s.LogView, s.CommitMax, s.CheckpointOp, hex.EncodeToString(s.CheckpointSum[:])}
	t.add("View", s.View)
	t.add("Log view", s.LogView)
	t.add("Commit max", s.CommitMax)
	t.add("Checkpoint op", s.CheckpointOp)
	t.add("Checkpoint sum", r.State.CheckpointSum)
	return &s, nil
}
