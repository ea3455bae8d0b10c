package data

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"galgo/internal/replica"
	"galgo/internal/replica/corruption"
	"galgo/internal/shard/datadir"
	"galgo/internal/storage/disk"
	"galgo/internal/storage/layout"
	"galgo/internal/storage/snapshot"
	"galgo/internal/storage/wal"
	"galgo/internal/vsr"
)

// reshardWrite is the number of bytes of ops that Reshard collects for one write.
const reshardWrite = 4 << 20

// Reshard changes a directory that has the given number of shards to cfg.Shards. No shard may be open.
//
// Segments do not belong to a shard, so only this moves for each group: its row in the checkpoint table, its state
// record, the ops after its checkpoint, its corrupt ranges, and its small files. The new shards recover what the old ones
// would have. has reports whether the node has a replica of a group. Recovery forgets the log of any other, and nothing
// would repair it, so it is not read. Reshard returns what it has repaired in the old logs.
func Reshard(cfg Config, from int, has func(vsr.GroupID) bool) ([]corruption.Finding, error) {
	r := resharder{cfg: cfg, has: has, rows: make([][]tableRow, cfg.Shards), scrubs: make([]scrubProgress, cfg.Shards)}
	err := datadir.ReplaceShards(cfg.Disk, int(cfg.Shards), func() (err error) {
		defer func() { err = errors.Join(err, r.close()) }()
		err = r.createLogs()
		for i := 0; i < from && err == nil; i++ {
			err = r.copyShard(uint32(i))
		}
		for i := uint32(0); i < cfg.Shards && err == nil; i++ {
			err = errors.Join(r.writeTable(i), r.writeScrub(i))
		}
		return err
	})
	if err != nil { // The cause is not wrapped, because a start would wait for free space if it were a full disk.
		err = fmt.Errorf("%w from %d to %d: %v; no data is lost: remove the cause, or set system.shards to %d", datadir.ErrShardsChanged, from, cfg.Shards, err, from)
	}
	return r.repaired, err
}

// resharder writes the new shards.
type resharder struct {
	has      func(vsr.GroupID) bool
	cfg      Config
	logs     []*wal.Log
	rows     [][]tableRow
	scrubs   []scrubProgress
	repaired []corruption.Finding
}

func (r *resharder) shardOf(id vsr.GroupID) uint32 { return uint32(uint64(id) % uint64(r.cfg.Shards)) }

func (r *resharder) createLogs() error {
	for i := range r.cfg.Shards {
		if err := r.cfg.Disk.MkdirAll(datadir.NewShardsName(layout.ShardCheckpoints(i))); err != nil {
			return err
		}
		log, _, err := wal.Open(r.cfg.Disk, datadir.NewShardsName(layout.ShardLog(i)), r.cfg.logOptions(i))
		if err != nil {
			return err
		}
		r.logs = append(r.logs, log)
	}
	return nil
}

func (r *resharder) close() (err error) {
	for _, log := range r.logs {
		err = errors.Join(err, log.Mark(), log.Close()) // Close alone accepts a full disk.
	}
	return err
}

func (r *resharder) copyShard(shard uint32) (err error) {
	old := r.cfg
	old.Shard = shard
	log, found, err := wal.Open(old.Disk, layout.ShardLog(shard), old.logOptions(shard))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, log.Close()) }()
	r.repaired = append(r.repaired, replica.RestoredHeaders(found)...)
	for _, corrupt := range readScrubProgress(old.Disk, shard).ranges { // A disputed one must not be served.
		to := &r.scrubs[r.shardOf(corrupt.group)]
		to.ranges = append(to.ranges, corrupt)
	}
	_, rows, err := tablesOf(old).readPaired(found)
	if err != nil {
		return err
	}
	for _, id := range slices.Sorted(maps.Keys(rows)) {
		r.rows[r.shardOf(id)] = append(r.rows[r.shardOf(id)], rows[id])
	}
	for _, g := range found.Groups {
		if g.Group == pairingGroup || !r.has(g.Group) {
			continue
		}
		if err := r.copyGroup(log, g, rows[g.Group]); err != nil {
			return err
		}
	}
	return errors.Join(r.copyFiles(shard, replica.VerdictDir), r.copyFiles(shard, transferDir))
}

// copyGroup copies the records of a group, without the ops that its checkpoint covers.
func (r *resharder) copyGroup(from *wal.Log, g wal.RecoveredGroup, row tableRow) error {
	var records []wal.Record
	if g.State != nil {
		records = append(records, wal.Record{Kind: wal.KindState, Group: g.Group, State: g.State})
	}
	base, err := firstHeader(from, g, row)
	if err != nil {
		return err
	}
	if base.Op > 0 {
		records = append(records, wal.Record{Kind: wal.KindReset, Group: g.Group, Header: &base})
	}
	to, size := r.logs[r.shardOf(g.Group)], 0
	for op := base.Op + 1; op <= g.Last; op++ {
		record, err := recordOf(from, g.Group, op)
		if err != nil {
			return err
		}
		if records, size = append(records, record), size+vsr.HeaderSize+len(record.Body); size >= reshardWrite {
			if err := to.Write(records, false); err != nil {
				return err
			}
			records, size = nil, 0
		}
	}
	return to.Write(records, false)
}

// firstHeader returns the header of the op after which the new log of a group begins. That is the op of its checkpoint only
// if recovery would use the row, and find that op in the log.
func firstHeader(log *wal.Log, g wal.RecoveredGroup, row tableRow) (vsr.Header, error) {
	promised, err := promiseOf(layout.Shards, g)
	if err != nil {
		return vsr.Header{}, err
	}
	logged, found := log.Identity(g.Group, row.head.Op)
	switch {
	case found && logged == row.head.Identity && row.memberID == cmp.Or(promised, &replica.Promise{}).MemberID:
		return row.head, nil
	case g.Base == 0:
		return vsr.Header{}, nil
	}
	return log.Header(g.Group, g.Base)
}

// recordOf returns the record of an op. The body of a direct write stays in its segment.
func recordOf(log *wal.Log, id vsr.GroupID, op vsr.Op) (wal.Record, error) {
	if ref, direct := log.BodyRefOf(id, op); direct {
		header, err := log.Header(id, op)
		return wal.Record{Kind: wal.KindDirect, Group: id, Header: &header, BodyRef: &ref}, err
	}
	p, err := log.Read(id, op)
	return wal.Record{Kind: wal.KindPrepare, Group: id, Header: &p.Header, Body: p.Body}, err
}

// copyFiles copies the files of one directory of a shard, whose names begin with their groups.
func (r *resharder) copyFiles(shard uint32, dirOf func(shard uint32) string) error {
	d := r.cfg.Disk
	names, err := disk.Names(d, dirOf(shard))
	for _, name := range names {
		stem, _, _ := strings.Cut(name, ".")
		if id, bad := strconv.ParseUint(stem, 10, 64); bad == nil && err == nil && !strings.HasSuffix(name, disk.TmpSuffix) {
			err = copyFile(d, path.Join(dirOf(shard), name), path.Join(datadir.NewShardsName(dirOf(r.shardOf(vsr.GroupID(id)))), name))
		}
	}
	return err
}

// copyFile makes a durable copy in pieces, because earlier releases stage whole partitions in one file.
func copyFile(d disk.Disk, from, to string) (err error) {
	in, err := d.Open(from)
	if err != nil {
		return err
	}
	defer in.Close()
	if err := d.MkdirAll(path.Dir(to)); err != nil {
		return err
	}
	out, err := d.Create(to, 0)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, out.Close()) }()
	buffer := make([]byte, 64<<10)
	for at, n := int64(0), 0; err == nil; at += int64(n) {
		if n, err = in.ReadAt(buffer, at); n > 0 {
			err = cmp.Or(out.WriteAt(buffer[:n], at), err)
		}
	}
	if err != io.EOF {
		return err
	}
	return errors.Join(out.Sync(), d.SyncDir(path.Dir(to)))
}

// writeTable writes the first checkpoint table of a new shard, and names it in its log.
func (r *resharder) writeTable(shard uint32) error {
	rows, cfg := r.rows[shard], &r.cfg
	if len(rows) == 0 {
		return nil
	}
	slices.SortFunc(rows, func(a, b tableRow) int { return cmp.Compare(a.id, b.id) })
	store := snapshot.NewStore(datadir.WithCopies(cfg.Disk, cfg.InCluster()), datadir.NewShardsName(layout.ShardCheckpoints(shard)), snapshot.ExtPartition, cfg.Vault)
	sum, err := tableStore{store, cfg.Cluster, shard}.write(1, rows)
	if err != nil {
		return err
	}
	return r.logs[shard].Write([]wal.Record{{Kind: wal.KindState, Group: pairingGroup, State: pairing{1, sum}.append(nil)}}, false)
}

// writeScrub stores the corrupt ranges of a new shard, whose scrub begins a round.
func (r *resharder) writeScrub(shard uint32) error {
	switch p := &r.scrubs[shard]; {
	case len(p.ranges) == 0:
		return nil
	case len(p.ranges) > rangesMax:
		return fmt.Errorf("shard %d would have %d corrupt ranges, and can track %d", shard, len(p.ranges), rangesMax)
	default:
		return disk.Replace(r.cfg.Disk, datadir.NewShardsName(layout.ShardScrub(shard)), [][]byte{p.append(nil)})
	}
}
