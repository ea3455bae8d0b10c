package verify

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"path"
	"slices"
	"strconv"

	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/replica"
	"galgo/internal/shard"
	"galgo/internal/shard/data"
	"galgo/internal/shard/datadir"
	"galgo/internal/shard/meta"
	"galgo/internal/storage/cipher"
	"galgo/internal/storage/disk"
	"galgo/internal/storage/disk/overlay"
	"galgo/internal/storage/layout"
	"galgo/internal/storage/segment"
	"galgo/internal/storage/snapshot"
	"galgo/internal/storage/superblock"
	"galgo/internal/storage/wal"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// filesKept is the number of idle segment files that stay open for each directory.
const filesKept = 16

// directory is a data directory, and the state that recovery builds from it.
type directory struct {
	name     string
	source   disk.Disk
	disk     *overlay.Disk // overlay on source that takes the writes of recovery
	problems []Problem

	id         superblock.Identity
	keys       *cipher.Ring
	vault      *cipher.Vault // nil if the directory is not encrypted, or no key was given
	boot       superblock.Boot
	identified bool // id was read
	givenUp    bool // recovery has failed, or cannot be attempted
	shards     int

	snapshots  map[uint64]snapshot.Sum // of the metadata, by op
	meta       *meta.Shard
	audit      *shard.Audit
	data       []*data.Shard
	files      *segment.FileCache
	partitions map[vsr.GroupID]*shard.Audit
	sends      map[vsr.GroupID][]sendOrPurge
	counted    count
}

// count holds the number of messages that were read, and the size of their batches.
type count struct{ messages, bytes uint64 }

func newDirectory(s Source) *directory {
	d := overlay.New(s.Disk)
	return &directory{
		name: s.Name, source: s.Disk, disk: d, keys: s.Keys, files: segment.NewFileCache(d, filesKept),
		snapshots: map[uint64]snapshot.Sum{}, partitions: map[vsr.GroupID]*shard.Audit{}, sends: map[vsr.GroupID][]sendOrPurge{},
	}
}

func (p *directory) close() {
	if p.meta != nil {
		_ = p.meta.Close() // it wrote to the overlay only: an error loses nothing
	}
	for _, d := range p.data {
		_ = d.Close()
	}
	p.files.Close()
}

// problem records a problem of the directory. If several checks find the same problem, it is
// recorded once.
func (p *directory) problem(format string, args ...any) {
	found := Problem{Directory: p.name, What: fmt.Sprintf(format, args...)}
	if !slices.ContainsFunc(p.problems, func(q Problem) bool { return q.What == found.What }) {
		p.problems = append(p.problems, found)
	}
}

// giveUp records a problem that prevents the recovery of the directory.
func (p *directory) giveUp(format string, args ...any) {
	p.problem(format, args...)
	p.givenUp = true
}

// examine verifies the files that can be read without recovery.
func (p *directory) examine() {
	var err error
	if p.id, err = superblock.ReadIdentity(p.disk); err != nil {
		p.giveUp("%v", err)
	} else {
		p.identified = true
		p.unlock()
		p.checkBoot()
	}
	p.checkSuperblock()
	p.countShards()
	p.readLogs()
	p.readCheckpoints()
	p.checkCopies()
	if p.identified {
		format := datadir.Config{Identity: p.id, Shards: p.shards, Ring: p.keys}
		if err := datadir.Format(p.disk, format); err != nil {
			p.giveUp("%v", err)
		}
	}
}

// unlock sets the vault if the directory is encrypted. If a key is missing or wrong, the code
// that reads the encrypted files reports it.
func (p *directory) unlock() {
	if cipher.ID(p.id.Key) == (cipher.ID{}) {
		p.keys = nil
		return
	}
	if p.keys != nil {
		p.vault = p.keys.Vault(p.id.Node)
	}
}

func (p *directory) checkBoot() {
	boot, found, err := superblock.ReadBoot(p.disk)
	p.boot = boot
	switch {
	case err != nil:
		p.problem("%v", err)
	case !found && p.id.ReplicaCount > 1:
		p.problem("%s is missing from the directory of one of %d replicas: the node has never joined the cluster, or the file is lost", superblock.BootName, p.id.ReplicaCount)
	case !found && p.id.MemberID > 0:
		p.problem("%s is missing from the directory of a node that has joined a cluster: the node has never run, or the file is lost", superblock.BootName)
	case boot.Outdated:
		p.problem("%s marks the data directory as an outdated copy, which lacks data that the replica has acknowledged; replace it with an empty directory and start the node with --replace", superblock.BootName)
	}
}

func (p *directory) checkSuperblock() {
	store, err := superblock.Open(p.disk, layout.Metadata)
	if err != nil {
		p.giveUp("%v", err)
		return
	}
	o := store.Latest()
	if err := o.Err(layout.Metadata); err != nil {
		p.giveUp("%v", err)
		return
	}
	if o.Kind == superblock.Empty {
		p.giveUp("%s: the superblock is empty", layout.Metadata)
		return
	}
	state, err := superblock.DecodeState(o.Payload)
	if err == nil && p.identified {
		err = state.CheckNode(layout.Metadata, p.id.Cluster, p.id.Replica, p.id.ReplicaCount)
	}
	if err != nil {
		p.giveUp("%v", err)
	}
}

// countShards counts the shards of the directory. Their names must be 0, 1, 2 and so on.
func (p *directory) countShards() {
	entries, err := p.disk.List(layout.Shards)
	if _, absent := p.disk.List(layout.OldShards); err != nil && absent == nil {
		err = errors.New("a change of the number of shards was interrupted; start the node once to finish it")
	}
	if err != nil {
		p.giveUp("%v", err)
		return
	}
	for _, e := range entries {
		if _, err := strconv.ParseUint(e.Name, 10, 32); err == nil && e.Dir {
			p.shards++
		}
	}
	for i := range p.shards {
		if _, err := p.disk.List(layout.Shard(uint32(i))); err != nil {
			p.giveUp("there are %d directories below %s, but not %s/%d: %v", p.shards, layout.Shards, layout.Shards, i, err)
		}
	}
}

// readLogs reads every record of every log.
func (p *directory) readLogs() {
	dirs := []string{layout.MetadataLog}
	for i := range p.shards {
		dirs = append(dirs, layout.ShardLog(uint32(i)))
	}
	for _, dir := range dirs {
		err := wal.Inspect(p.disk, dir, p.vault, func(wal.Item) error { return nil })
		for _, e := range splitErrors(err) {
			p.problem("%v", e)
		}
	}
}

// splitErrors returns the errors that errors.Join has joined.
func splitErrors(err error) []error {
	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		return joined.Unwrap()
	}
	if err == nil {
		return nil
	}
	return []error{err}
}

// readCheckpoints verifies every checkpoint file, also those that newer ones have replaced.
func (p *directory) readCheckpoints() {
	p.readStore(layout.MetadataSnapshots, snapshot.ExtMetadata, func(s *snapshot.Snapshot) {
		if p.vault == nil { // encrypted files differ between replicas even if their content is equal
			p.snapshots[s.Op] = s.Sum
		}
	})
	for i := range p.shards {
		p.readStore(layout.ShardCheckpoints(uint32(i)), snapshot.ExtPartition, func(*snapshot.Snapshot) {})
	}
}

func (p *directory) readStore(dir, ext string, visit func(*snapshot.Snapshot)) {
	store := snapshot.NewStore(p.disk, dir, ext, p.vault)
	found, err := store.List()
	if err != nil {
		p.problem("%v", err)
	}
	for _, g := range found {
		s, err := store.Read(g.Number)
		if err != nil {
			p.problem("%v", err)
			continue
		}
		visit(s)
	}
}

func (p *directory) replication() replica.Replication {
	r := replica.Replication{Node: membership.NodeID(p.id.Replica), Founders: int(p.id.ReplicaCount), Rand: rand.New(rand.NewPCG(0, 0))}
	if r.Founders != 1 || p.boot.Number > 0 {
		r.Boot, r.Network, r.Peers = p.boot.Number+1, replica.Inert{}, func() membership.NodeSet { return membership.NodeSet{} }
	}
	return r
}

func (p *directory) owner() *shard.Disk { return &shard.Disk{Identity: p.id} }

// openMetadata recovers the metadata group as the server does at startup. It returns nil if the
// server would refuse to start.
func (p *directory) openMetadata() *groupCopy {
	if p.givenUp {
		return nil
	}
	var err error
	p.meta, err = meta.Open(meta.Config{
		Disk: p.disk, Vault: p.vault, Clock: replica.Inert{}, Executor: replica.Inert{}, Cluster: p.id.Cluster, Replication: p.replication(), Pipeline: vsr.PipelineCeiling,
		Owner: p.owner(), Observe: p.observe, Fail: func(error) {}, Note: func(string, ...any) {},
	})
	if err != nil {
		p.meta = nil
		p.giveUp("%v", err)
		return nil
	}
	p.audit = p.meta.Audit()
	return &groupCopy{p, p.audit}
}

// openPartitions recovers the partitions that the metadata lists.
func (p *directory) openPartitions() {
	if p.meta == nil {
		return
	}
	view := p.meta.View()
	named := func(id vsr.GroupID) bool { _, ok := p.owner().MemberOf(view, id); return ok }
	if err := data.RemoveDeletedGroups(p.disk, named, view.GroupsIssued(), func(string, ...any) {}); err != nil {
		p.giveUp("%v", err)
		return
	}
	for i := range p.shards {
		if err := p.openShard(i, view); err != nil {
			p.problem("%v", err)
		}
	}
}

func (p *directory) openShard(i int, view *metadata.View) error {
	var specs []shard.GroupSpec
	for q := range view.AllPartitions() {
		if s, _, ok := p.owner().Spec(view, vsr.GroupID(q.Group)); ok && int(q.Group%uint64(p.shards)) == i {
			s.Sync, s.Doubtful = true, p.meta.Doubts(s.Incarnation)
			specs = append(specs, s)
		}
	}
	data, err := data.Open(data.Offline(data.Config{
		Disk: p.disk, Vault: p.vault, Cluster: p.id.Cluster, Shard: uint32(i), Replication: p.replication(), Files: p.files, Observe: p.observe,
	}), specs, view.GroupsIssued())
	if err != nil {
		return err
	}
	p.data = append(p.data, data)
	audits, err := data.Audit()
	for _, a := range audits {
		p.partitions[a.Group] = a
	}
	return err
}

func (p *directory) spec(id vsr.GroupID) (shard.GroupSpec, *schema.TopicOptions, bool) {
	if p.meta == nil {
		return shard.GroupSpec{}, nil, false
	}
	return shard.SpecOf(p.meta.View(), uint64(id))
}

// inspectUnopenedGroups verifies each segment of the partitions that could not be recovered, so
// that the report lists all their corruption, and not only the error that stopped the recovery.
func (p *directory) inspectUnopenedGroups(ctx context.Context) error {
	groups, err := p.source.List(layout.Groups)
	if err != nil && !errors.Is(err, disk.ErrNotExist) {
		p.problem("%v", err)
	}
	for _, g := range groups {
		id, err := strconv.ParseUint(g.Name, 10, 64)
		if err != nil || p.partitions[vsr.GroupID(id)] != nil || p.meta != nil && !p.givenUp && !p.has(id) {
			continue
		}
		files, err := p.source.List(path.Join(layout.Groups, g.Name))
		if err != nil {
			p.problem("%v", err)
		}
		for _, f := range files {
			if err := ctx.Err(); err != nil {
				return err
			}
			p.inspectSegment(path.Join(layout.Groups, g.Name, f.Name))
		}
	}
	return nil
}

// has reports whether the directory's metadata gives it a replica of the partition group.
func (p *directory) has(group uint64) bool {
	if p.meta == nil {
		return false
	}
	_, ok := p.owner().MemberOf(p.meta.View(), vsr.GroupID(group))
	return ok
}

func (p *directory) inspectSegment(name string) {
	if n, ok := segment.ParseName(path.Base(name)); !ok || n.Index {
		return
	}
	r, err := segment.Inspect(p.source, name, p.vault, nil)
	if err == nil {
		err = r.Problem
	}
	if err != nil {
		p.problem("%v", err)
	}
}

// checkCopies verifies the second copies that a cluster member keeps of its local files.
func (p *directory) checkCopies() {
	corrupt, err := datadir.CorruptCopies(p.disk)
	if err != nil {
		p.problem("%v", err)
	}
	for _, name := range corrupt {
		p.problem("%s is corrupt; check the device. The node rewrites the file when it next starts", name)
	}
}
