package datadir

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"galgo/internal/replica"
	"galgo/internal/storage/cipher"
	"galgo/internal/storage/disk"
	"galgo/internal/storage/layout"
	"galgo/internal/storage/superblock"
	"galgo/internal/storage/wal"
	"galgo/internal/vsr"
)

// Config identifies the node that owns a data directory, and says how to create its logs.
type Config struct {
	Identity superblock.Identity
	// InCluster is set also for a cluster of one node that others may join.
	InCluster bool
	// Shards is system.shards, which may be 0. A new directory then gets DefaultShards, or one.
	Shards, DefaultShards int
	WALFileSize           int64
	Salt                  uint64
	// Ring holds the encryption keys of the directory. It is nil if the directory is not encrypted.
	Ring *cipher.Ring
	// Replace says that this directory replaces a lost disk of the replica.
	Replace bool
}

// Format formats an empty data directory for this node, or checks that a formatted one belongs to
// it.
//
// The FORMAT file is written last. If it exists, the superblock and the logs were durable before
// it, so their absence means data loss. If it does not exist, nothing was ever acknowledged, and
// formatting starts or resumes, unless the directory shows that a node has run on it.
func Format(d disk.Disk, cfg Config) error {
	id, err := superblock.ReadIdentity(d)
	switch {
	case errors.Is(err, superblock.ErrIdentityAbsent):
		return format(d, cfg)
	case err != nil:
		return err
	}
	if err := checkOwner(cfg, &id); err != nil {
		return err
	}
	leftovers, err := finishReplacingShards(d)
	if err != nil {
		return err
	}
	shards, isRecorded, err := checkShards(d, cfg.Shards)
	if err == nil {
		err = checkLogs(d, shards)
	}
	if err == nil && leftovers {
		err = removeReplacedShards(d)
	}
	if err == nil && !isRecorded {
		if err = recordShards(d, layout.Shards, shards); errors.Is(err, disk.ErrNoSpace) { // The node must start, so that topics can be deleted.
			err = nil
		}
	}
	if err != nil {
		return err
	}
	return writeCurrentKey(d, cfg, id)
}

// checkOwner refuses a directory that belongs to another node or needs other keys.
func checkOwner(cfg Config, id *superblock.Identity) error {
	if err := id.Check(cfg.Identity.Cluster, cfg.Identity.Replica, cfg.Identity.ReplicaCount); err != nil {
		return err
	}
	return checkKey(cfg.Ring, id)
}

// checkKey refuses a directory that does not match the configured encryption keys.
func checkKey(ring *cipher.Ring, id *superblock.Identity) error {
	err := ring.Admit(cipher.ID(id.Key))
	next := ""
	switch {
	case err == nil:
		return nil
	case errors.Is(err, cipher.ErrKeyMissing):
		next = "set system.encryption.enabled to true, and system.encryption.key or key_file to that key"
	case errors.Is(err, cipher.ErrKeyUnknown):
		next = "set system.encryption.key to that key, or add it to system.encryption.older_keys"
	case errors.Is(err, cipher.ErrNotEncrypted):
		next = "encryption can only be enabled at the first start of a directory: set system.encryption.enabled to false, or copy the data into an empty directory through a client"
	}
	return fmt.Errorf("%s: %w; %s", superblock.IdentityName, err, next)
}

// writeCurrentKey records the current encryption key in FORMAT. It rewrites the file even if the
// key is unchanged: the previous process may have failed to sync the directory, a power loss could
// then remove the file, and a later sync would not reveal that.
//
// On a full disk the write is left to the next start, because the old key is still in the ring.
// That is only safe if a node has already run on the directory. Otherwise no FORMAT file is known
// to be durable.
func writeCurrentKey(d disk.Disk, cfg Config, id superblock.Identity) error {
	id.Key = cfg.Ring.Current()
	err := superblock.ReplaceIdentity(WithCopies(d, cfg.InCluster), id)
	if !errors.Is(err, disk.ErrNoSpace) {
		return err
	}
	if untouched, unknown := Unused(d, cfg); !untouched {
		return unknown
	}
	return err
}

// format creates the layout of the directory. An interrupted attempt may already have done any of
// the steps.
func format(d disk.Disk, cfg Config) error {
	if err := checkUnused(d, cfg); err != nil {
		return err
	}
	if err := removeTree(d, layout.Shards); err != nil { // An earlier attempt may have made another number of them.
		return fmt.Errorf("format: %w", err)
	}
	cfg.Shards = cmp.Or(cfg.Shards, cfg.DefaultShards, 1)
	dirs := []string{layout.Metadata, layout.MetadataLog, layout.MetadataSnapshots, layout.Groups}
	for i := range cfg.Shards {
		dirs = append(dirs, LogDir(uint32(i)), layout.ShardCheckpoints(uint32(i)))
	}
	for _, dir := range dirs {
		if err := d.MkdirAll(dir); err != nil {
			return fmt.Errorf("format: %w", err)
		}
	}
	if err := writeFirstSuperblock(WithCopies(d, cfg.InCluster), cfg.Identity); err != nil {
		return fmt.Errorf("format: %w", err)
	}
	shards := []uint32{MetadataShard}
	for i := range cfg.Shards {
		shards = append(shards, uint32(i))
	}
	for _, s := range shards {
		if err := createLog(d, cfg, s); err != nil {
			return fmt.Errorf("format: %w", err)
		}
	}
	if err := recordShards(d, layout.Shards, cfg.Shards); err != nil {
		return fmt.Errorf("format: %w", err)
	}
	if cfg.Replace {
		if err := writeDoubt(d, cfg); err != nil {
			return fmt.Errorf("format: %w", err)
		}
	}
	cfg.Identity.Key = cfg.Ring.Current()
	if err := superblock.WriteIdentity(WithCopies(d, cfg.InCluster), cfg.Identity); err != nil {
		return fmt.Errorf("format: %w", err)
	}
	return nil
}

// writeDoubt records in the metadata log that this disk does not know how the replica has voted
// before.
func writeDoubt(d disk.Disk, cfg Config) error {
	log, _, err := wal.Open(d, layout.MetadataLog, wal.Options{
		FileSize: cfg.WALFileSize, Salt: cfg.Salt, Cluster: cfg.Identity.Cluster, Replica: cfg.Identity.Replica, Shard: MetadataShard,
	})
	if err != nil {
		return err
	}
	doubt := replica.Promise{State: vsr.State{Doubt: vsr.DoubtAll}}
	return errors.Join(log.Write([]wal.Record{doubt.Record(vsr.MetadataGroup)}, true), log.Close())
}

// LogDir returns the directory of a shard's log. shard may be MetadataShard.
func LogDir(shard uint32) string {
	if shard == MetadataShard {
		return layout.MetadataLog
	}
	return layout.ShardLog(shard)
}

func writeFirstSuperblock(d disk.Disk, id superblock.Identity) error {
	store, err := superblock.Open(d, layout.Metadata)
	if err != nil {
		return err
	}
	if outcome := store.Latest(); outcome.Kind == superblock.Unreadable {
		return outcome.Err(layout.Metadata)
	}
	// Overwrite the record of an earlier attempt too, because the sync of its directory may have
	// failed.
	first := superblock.State{Cluster: id.Cluster, Replica: id.Replica, ReplicaCount: id.ReplicaCount}
	return store.Write(first.Append(nil))
}

// createLog creates the first file of a log. From then on, a log without files is known to be lost.
func createLog(d disk.Disk, cfg Config, shard uint32) error {
	log, _, err := wal.Open(d, LogDir(shard), wal.Options{
		FileSize: cfg.WALFileSize, Salt: cfg.Salt, Cluster: cfg.Identity.Cluster, Replica: cfg.Identity.Replica, Shard: shard,
	})
	if err != nil {
		return err
	}
	return log.Close()
}

// Unused reports whether no node has run on a directory, formatted or not. Its replica has then
// never voted or acknowledged an op.
func Unused(d disk.Disk, cfg Config) (bool, error) {
	err := checkUnused(d, cfg)
	if errors.Is(err, ErrFormatLost) {
		return false, nil
	}
	return err == nil, err
}

// checkUnused returns ErrFormatLost if a node has run on the directory.
func checkUnused(d disk.Disk, cfg Config) error {
	lost := func(what string) error {
		return fmt.Errorf("%w: %s; restore FORMAT from a copy of this directory, or use an empty directory", ErrFormatLost, what)
	}
	for _, dir := range []string{layout.MetadataSnapshots, layout.Groups} {
		names, err := disk.Names(d, dir)
		if err != nil {
			return err
		}
		if len(names) > 0 {
			return lost(dir + "/" + names[0] + " exists")
		}
	}
	if err := checkUnusedSuperblock(d, cfg.Identity, lost); err != nil {
		return err
	}
	return checkUnusedLogs(d, cfg, lost)
}

// checkUnusedSuperblock refuses any superblock record other than the one that formatting writes.
func checkUnusedSuperblock(d disk.Disk, id superblock.Identity, lost func(string) error) error {
	if _, err := d.List(layout.Metadata); errors.Is(err, disk.ErrNotExist) {
		return nil
	} else if err != nil {
		return fmt.Errorf("list %s: %w", layout.Metadata, err)
	}
	store, err := superblock.Open(d, layout.Metadata)
	if err != nil {
		return err
	}
	outcome := store.Latest()
	if outcome.Kind == superblock.Present {
		first := superblock.State{Cluster: id.Cluster, Replica: id.Replica, ReplicaCount: id.ReplicaCount}
		if string(outcome.Payload) != string(first.Append(nil)) {
			return lost("the superblock shows that a node has already run on this directory")
		}
	}
	return outcome.Err(layout.Metadata)
}

// checkUnusedLogs refuses logs with records other than those that formatting writes.
func checkUnusedLogs(d disk.Disk, cfg Config, lost func(string) error) error {
	dirs, err := logDirs(d)
	if err != nil {
		return err
	}
	for _, dir := range dirs {
		records := 0
		err := wal.Inspect(d, dir, nil, func(i wal.Item) error {
			if i.Record && i.Kind != 0 && i.Kind != wal.KindMark && !isDoubt(i) {
				records++
			}
			return nil
		})
		if errors.Is(err, wal.ErrDamaged) { // Only a start can tell whether that is repairable.
			return errors.Join(lost(dir+" may hold records"), err)
		}
		if err != nil && !errors.Is(err, disk.ErrNotExist) {
			return err
		}
		if records > 0 {
			return lost(dir + " holds records")
		}
	}
	return nil
}

// isDoubt reports whether a record is the one that formatting writes for a replaced disk.
func isDoubt(i wal.Item) bool {
	p, err := replica.DecodePromise(i.State)
	return i.Kind == wal.KindState && i.Group == vsr.MetadataGroup && err == nil && p == replica.Promise{State: vsr.State{Doubt: vsr.DoubtAll}}
}

// logDirs lists the log directories that exist.
func logDirs(d disk.Disk) ([]string, error) {
	dirs := []string{layout.MetadataLog}
	names, err := disk.Names(d, layout.Shards)
	for _, n := range names {
		dirs = append(dirs, layout.Shards+"/"+n+"/wal")
	}
	return dirs, err
}

// checkLogs refuses a formatted directory that lacks a log.
func checkLogs(d disk.Disk, shards int) error {
	dirs := []string{layout.MetadataLog}
	for i := range shards {
		dirs = append(dirs, LogDir(uint32(i)))
	}
	for _, dir := range dirs {
		names, err := disk.Names(d, dir)
		if err != nil {
			return err
		}
		if !slices.ContainsFunc(names, isLogFile) {
			return fmt.Errorf("%w: %s has no files; restore it, or rebuild this replica from its peers", ErrLogLost, dir)
		}
	}
	return nil
}

// isLogFile distinguishes a log file from a temporary file that a stop has left behind.
func isLogFile(name string) bool { return strings.HasSuffix(name, ".wal") }

// MetadataShard is the shard number in the files of the metadata log.
const MetadataShard = ^uint32(0)

// OpenSuperblock opens the superblock and returns its state. It refuses an empty superblock,
// because formatting writes the first record before FORMAT.
func OpenSuperblock(d disk.Disk, cluster [16]byte, r *replica.Replication) (superblock.Store, superblock.State, error) {
	store, err := superblock.Open(WithCopies(d, r.InCluster()), layout.Metadata)
	if err != nil {
		return nil, superblock.State{}, err
	}
	outcome := store.Latest()
	switch outcome.Kind {
	case superblock.Unreadable:
		return nil, superblock.State{}, outcome.Err(layout.Metadata)
	case superblock.Empty:
		return nil, superblock.State{}, fmt.Errorf("%w: %s/superblock.a and .b: the node may have forgotten a view it voted in; restore them, or rebuild this replica from its peers", ErrSuperblockLost, layout.Metadata)
	}
	state, err := superblock.DecodeState(outcome.Payload)
	if err != nil {
		return nil, superblock.State{}, fmt.Errorf("%s: %w", layout.Metadata, err)
	}
	return store, state, state.CheckNode(layout.Metadata, cluster, uint8(r.Node), uint8(r.Founders))
}
