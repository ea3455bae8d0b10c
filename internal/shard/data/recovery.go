package data

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"galgo/internal/partition"
	"galgo/internal/replica"
	"galgo/internal/shard"
	"galgo/internal/shard/datadir"
	"galgo/internal/storage/disk"
	"galgo/internal/storage/layout"
	"galgo/internal/storage/segment"
	"galgo/internal/storage/wal"
	"galgo/internal/vsr"
)

// Open recovers the groups in specs, each from its checkpoint and the WAL after it. issued is the
// highest group id that the metadata has ever assigned. Any other group on disk with an id up to
// issued was deleted or has moved away, and is dropped from the WAL. A higher id is an error, because the metadata is
// then older than the partitions.
func Open(cfg Config, specs []shard.GroupSpec, issued uint64) (*Shard, error) {
	d, err := OpenLog(cfg)
	if err != nil {
		return nil, err
	}
	if err := d.Recover(specs, issued); err != nil {
		return nil, errors.Join(err, d.log.Close())
	}
	return d, nil
}

// OpenLog opens the shard's write-ahead log and reads its checkpoint table; the caller then calls
// Recover. The shard can be driven meanwhile, but until Recover has succeeded it has no groups,
// creates no group, and takes no checkpoint.
func OpenLog(cfg Config) (*Shard, error) {
	host := replica.NewHost(replica.HostConfig{
		Replication: cfg.Replication, Cluster: cfg.Cluster, Pipeline: cfg.Pipeline, Shard: cfg.Shard, Shards: cfg.Shards, Disk: cfg.Disk, Vault: cfg.Vault,
		VerdictDir: replica.VerdictDir(cfg.Shard), StagingDir: transferDir(cfg.Shard), Executor: cfg.Executor, Note: cfg.Note, Fail: cfg.Fail,
	})
	if err := host.LoadVerdicts(); err != nil {
		return nil, err
	}
	bodies, recovered, err := openBodyStore(&cfg, datadir.LogDir(cfg.Shard), cfg.logOptions(cfg.Shard))
	if err != nil {
		return nil, err
	}
	// Read the checkpoint table now, and not in Recover, because the start has just repaired it from its copy.
	number, rows, err := tablesOf(cfg).readPaired(recovered)
	if err != nil {
		return nil, errors.Join(err, bodies.log.Close())
	}
	d := newShard(&cfg, host, bodies)
	d.ckpt.number, d.Eraser.inherited = number, len(recovered.Groups) > 0
	d.scrub.files = d.newFileScrubber(recovered)
	d.recovery = &recovery{env: d.env, cfg: &cfg, bodies: bodies, found: recovered, rows: rows}
	d.recovery.replayWriter = replayWriter{segments: d.segments, memory: d.memory, cfg: &cfg}
	for _, f := range replica.RestoredHeaders(recovered) {
		d.findings.Repaired(f)
	}
	return d, nil
}

// recovery holds what the WAL and the checkpoint table contained at startup, and prepares the files of each group. The
// shard drops it once the groups are recovered.
type recovery struct {
	*env
	cfg    *Config
	bodies *bodyStore
	found  *wal.Recovered
	rows   map[vsr.GroupID]tableRow

	replayWriter replayWriter
}

// Recover rebuilds the groups of a shard that OpenLog has returned, each from its checkpoint and
// the WAL. specs and issued are as for Open. The engine calls Recover once the metadata is at least
// as new as the groups on disk. It does blocking I/O, even when it is called on the event loop.
// After an error the node must stop.
func (d *Shard) Recover(specs []shard.GroupSpec, issued uint64) error {
	if err := d.recover(datadir.LogDir(d.cfg.Shard), specs, d.recovery.found, vsr.GroupID(issued)); err != nil {
		for _, g := range d.groups.sorted {
			d.memory.remove(g)
		}
		d.groups.clear() // the last group may be only partly created
		d.direct.recent, d.resumer.backlog = nil, nil
		return err
	}
	d.recovery = nil
	return nil
}

func (d *Shard) recover(dir string, specs []shard.GroupSpec, recovered *wal.Recovered, issued vsr.GroupID) error {
	rows := d.recovery.rows
	known := make(map[vsr.GroupID]bool, len(specs))
	for _, s := range specs {
		known[s.ID] = true
	}
	for _, id := range slices.Sorted(maps.Keys(rows)) { // sorted, so that the writes to the WAL are deterministic
		if err := d.recovery.forgetDeleted(dir, id, known, issued); err != nil {
			return err
		}
	}
	for _, g := range recovered.Groups {
		if err := errors.Join(d.recovery.checkIssued(dir, g), d.recovery.forgetDeleted(dir, g.Group, known, issued)); err != nil {
			return err
		}
	}
	staged, err := d.recovery.removeStaleStaging(known)
	if err != nil {
		return err
	}
	slices.SortFunc(specs, func(a, b shard.GroupSpec) int { return int(int64(a.ID) - int64(b.ID)) })
	var absent []shard.GroupSpec
	for _, s := range specs {
		promised, err := promiseOf(dir, replica.RecoveredGroup(recovered, s.ID))
		if err != nil {
			return err
		}
		if d.successions.mayFollow(&s) && (promised == nil || promised.MemberID != s.MemberID) {
			d.log.Forget(s.ID)
			absent = append(absent, s)
		} else if err := d.recoverGroup(dir, s, rows[s.ID], promised, staged[s.ID]); err != nil {
			return err
		}
	}
	d.groups.recovering = false
	for _, s := range absent {
		d.Create(s)
	}
	d.scrub.load()
	d.cleaner.removeSpill()
	return nil
}

// checkIssued fails for a replica that is newer than the metadata. It would be deleted, and later be created again with the
// same member id but without its promises (G7).
func (rc *recovery) checkIssued(dir string, g wal.RecoveredGroup) error {
	if g.Group == pairingGroup || rc.cfg.IsMemberIDIssued == nil {
		return nil
	}
	if p, err := replica.DecodePromise(g.State); err == nil && p.MemberID != 0 && !rc.cfg.IsMemberIDIssued(p.MemberID) {
		return fmt.Errorf("%w: %s holds member %d of group %d, but the metadata has not given out that id; restore the metadata directory that belongs to this partition data", datadir.ErrMetadataLost, dir, p.MemberID, g.Group)
	}
	return nil
}

// forgetDeleted drops a deleted group from the WAL. It fails for a group id that the metadata has
// never assigned.
func (rc *recovery) forgetDeleted(dir string, id vsr.GroupID, known map[vsr.GroupID]bool, issued vsr.GroupID) error {
	switch {
	case known[id] || id == pairingGroup:
		return nil
	case id > issued:
		return fmt.Errorf("%w: %s holds group %d, but its consensus group id is above %d, the highest that the metadata has assigned; restore the metadata directory that belongs to this partition data", datadir.ErrMetadataLost, dir, id, issued)
	}
	rc.log.Forget(id)
	return nil
}

func (d *Shard) recoverGroup(dir string, s shard.GroupSpec, row tableRow, promised *replica.Promise, staged bool) (err error) {
	if row.memberID != s.MemberID { // It is of a former replica.
		row = tableRow{}
	}
	installed := false
	if staged {
		if installed, err = d.recovery.resumeInstall(s, &row); err != nil {
			return err
		}
	}
	var ckpt *partition.Checkpoint
	if row.head.Op > 0 {
		if ckpt, err = partition.SkimCheckpoint(row.blob); err != nil { // The machine validates the queues as it loads them.
			return fmt.Errorf("group %d: %w", s.ID, err)
		}
	}
	self, members := vsr.Member{Node: uint8(d.cfg.Node), ID: s.MemberID}, replica.RecoveredMembership(s.Assignment, cmp.Or(promised, &replica.Promise{}).Membership, row.membership)
	machine, err := d.recovery.openMachine(s, ckpt, row.head.Op, members.IsOnly(self))
	if err != nil {
		return err
	}
	g := d.addGroup(s, machine, row.groupCheckpoint)
	g.install.leftovers = staged || machine.Store().FoundStaged()
	g.directWriter.resume(row.head.Op)
	if installed {
		g.saved, g.install.unsaved = savedCheckpoint{}, row.head.Op // the checkpoint is not in a checkpoint table yet
		d.ckpt.request()
	}
	r, err := replica.ReplayLog(replica.ReplayConfig{
		Log: d.log, Dir: dir, Group: s.ID, Self: self, Membership: members, Checkpoint: row.head, KeepHoles: d.cfg.RepairLogs, CorruptFile: corruptFile,
		Sheds: func(p *vsr.Prepare) bool {
			return d.cfg.IsOversize(p.Size) || d.recovered.sheds(p, d.cfg.recoveredLimit())
		},
	}, func(p *vsr.Prepare) {
		d.apply(g, p)
		d.recovery.replayWriter.afterOp(g)
		if p.Operation == partition.OpQueue {
			d.queueMemory.packReplayed(g)
		}
	})
	g.machine.Queues.Pack()
	if err == nil {
		err = d.recovery.replayWriter.afterGroup(g)
	}
	if err != nil {
		return err
	}
	machine.Recovered()
	d.Tier.notice(g)
	d.startCore(g, &r, promised)
	g.anchored = s.Sync || r.Head.Op > row.head.Op // recovered ops are durable
	return nil
}

// promiseOf decodes the view state of a group, and returns nil if the WAL has none.
func promiseOf(dir string, log wal.RecoveredGroup) (*replica.Promise, error) {
	if log.State == nil {
		return nil, nil
	}
	p, err := replica.DecodePromise(log.State)
	if err != nil {
		return nil, fmt.Errorf("%s: group %d: %w", dir, log.Group, err)
	}
	return &p, nil
}

// logFrom returns the first op of a group in the WAL, or 0 if the WAL has no op after the
// checkpoint.
func (rc *recovery) logFrom(id vsr.GroupID, checkpoint vsr.Op) uint64 {
	if last, _ := rc.log.Last(id); last <= checkpoint {
		return 0
	}
	return uint64(rc.log.First(id))
}

// RemoveDeletedGroups removes the directories of the groups that the metadata has deleted. It fails
// for a group id that the metadata has never assigned, and logs files that belong to no partition.
// Call it once at startup, before the shards run.
func RemoveDeletedGroups(d disk.Disk, named func(vsr.GroupID) bool, issued uint64, note func(string, ...any)) error {
	entries, err := d.List(layout.Groups)
	if errors.Is(err, disk.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("list %s: %w", layout.Groups, err)
	}
	for _, e := range entries {
		id, err := strconv.ParseUint(e.Name, 10, 64)
		if err != nil || !e.Dir || segment.Dir(id) != layout.Groups+"/"+e.Name {
			note("ignoring a file that belongs to no partition; the node neither reads nor removes it", "name", layout.Groups+"/"+e.Name)
			continue
		}
		if named(vsr.GroupID(id)) {
			continue
		}
		if id > issued {
			return fmt.Errorf("%w: %s/%s exists, but its consensus group id is above %d, the highest that the metadata has assigned; restore the metadata directory that belongs to this partition data", datadir.ErrMetadataLost, layout.Groups, e.Name, issued)
		}
		if err := segment.RemoveDir(d, segment.Dir(id)); err != nil {
			note("cannot remove the files of a deleted partition; they only use disk space, and the next start tries again", "group", id, "err", err)
		}
	}
	return nil
}
