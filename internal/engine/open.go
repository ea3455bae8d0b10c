package engine

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"time"

	"galgo/internal/backend"
	"galgo/internal/config"
	"galgo/internal/metadata"
	"galgo/internal/metadata/feed"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/topology"
	"galgo/internal/partition"
	"galgo/internal/replica"
	"galgo/internal/replica/corruption"
	"galgo/internal/replica/sched"
	"galgo/internal/shard"
	"galgo/internal/shard/data"
	"galgo/internal/shard/datadir"
	"galgo/internal/shard/meta"
	"galgo/internal/storage/cipher"
	"galgo/internal/storage/disk"
	"galgo/internal/storage/segment"
	"galgo/internal/storage/space"
	"galgo/internal/storage/superblock"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// Tick is the approximate interval between timer ticks of an event loop.
const Tick = 10 * time.Millisecond

// walSpares is how many metadata WAL files are kept for reuse.
const walSpares = 2

// transferWindow is the number of bytes that the transfers of all shards may have in flight. It is
// half of what a link queues.
const transferWindow = 32 << 20

// spares is how many WAL files of a data shard are kept for reuse. It is as many as one checkpoint
// frees, so that no file is created in the steady state: the size at which a checkpoint is due,
// plus half of it for the writes during the checkpoint.
func spares(c config.WAL) int { return int(c.Limit/c.FileSize)*3/2 + 2 }

// neverGathered returns the value for data.Config.NeverGathered, after the metadata is recovered. Only release 0.4.0 gathers,
// at level 5. It can also have stored the raise to level 6 before it stopped at that op, but no later raise.
func (e *Engine) neverGathered() bool {
	s, level := e.meta.Status(), e.View().Level()
	settled := s.Head == s.CommitMin // An op that is not applied yet may raise the level, and may have been applied before a crash.
	return level >= schema.Level7 || level < schema.Level5 && settled
}

// directFrom returns the value for data.Config.DirectFrom.
func directFrom(c config.Partition) int {
	if !c.WriteOnce {
		return 0
	}
	return int(c.WriteOnceFrom)
}

// ClusterID derives the identity of a cluster from its name. A data directory belongs to one
// cluster for ever.
func ClusterID(name string) (id [16]byte) {
	sum := sha256.Sum256([]byte("galgo cluster " + name))
	copy(id[:], sum[:])
	return id
}

// Options holds the configuration and the dependencies of an engine. The server and the simulator
// supply different ones.
type Options struct {
	Config config.Config

	Node  membership.NodeID
	Nodes int // with which the cluster began; 0 means 1
	// Disk is the id that an empty disk gets. It is drawn if it is zero.
	Disk topology.DiskID
	// MemberID is topology.Node.FirstMemberID. Unless it is 0, the node has joined a running cluster, and Nodes is ignored.
	MemberID uint64
	// Peers returns the other nodes that this one has a link to. If it is nil, they are the other founders.
	Peers func() membership.NodeSet
	// RecordTimeout is how long the end of a reassignment waits for the last of the new members.
	RecordTimeout time.Duration
	// Members tracks the members of consumer groups. Open requires it.
	Members backend.Members
	// Boot is the boot number of this replica (see vsr.Config). In a cluster it is not 0.
	Boot uint64
	// MachineBoot identifies the present boot of the machine; see datadir.PageCache. With 0, a topic that does not sync
	// reuses the offsets of lost messages.
	MachineBoot uint64
	cache       *datadir.PageCache // set by Open; may be nil
	// Gap, unless 0, overrides partition.GapSize, so that a simulation can visit every offset.
	Gap uint64
	// Replace means that an empty disk replaces a lost one. The replica neither votes nor
	// acknowledges until it has recovered its state from the others.
	Replace bool
	// Network sends messages to other nodes; nil for a single node. Their messages come in
	// through Deliver.
	Network    replica.Network
	Timing     vsr.Timing
	QueueBytes uint64 // See data.Config. 0 follows the memory.

	Clock  sched.Clock
	Clocks sched.Clocks  // They time leases, and show a cluster node that its process was paused.
	Random func() uint64 // unguessable in production
	// Keys encrypt the disk; nil for no encryption.
	Keys  *cipher.Ring
	vault *cipher.Vault // keys of this directory; set by Open
	// Tails limits the total size in bytes of the recent batches that all partitions keep in
	// memory.
	Tails int64
	// SegmentFiles is how many idle segment files stay open. UnsyncedSegments is how many segments
	// may keep unsynced files open until a checkpoint.
	SegmentFiles, UnsyncedSegments int
	// CheckLateBatch judges a batch that has no partition.SendRequest.Placement, just before it is stored. Nil admits all.
	CheckLateBatch BatchCheck
	// ResumedMax: see data.Config.
	ResumedMax int
	// OversizeAbove, unless 0, overrides that of replica.Replication, so that a simulation loads ops. For the others, see there.
	OversizeAbove uint32
	Loaded        func()
	RefusesTurn   func(size uint32) bool
	// SyncApart: see data.Config.
	SyncApart int
	// TrustBodies is that of wal.Options, for the logs of partitions. Tests and the simulator leave it off.
	TrustBodies bool
	// Reproducible has compaction write the same bytes on every CPU, as a simulation needs. That is far slower.
	Reproducible bool
	// SegmentSize, unless 0, overrides the segment size of every topic, so that a simulation fills
	// many segments.
	SegmentSize uint64
	// Producers, unless 0, overrides the size of each partition's producer table, so that a
	// simulation fills it.
	Producers int
	// Ranges is data.Config.Ranges.
	Ranges partition.RangeLimits
	// CompactionConfigs, unless empty, override the configs for compaction of every topic, so that a
	// simulation compacts.
	CompactionConfigs schema.TopicConfigs
	// Space and EraseAfter: see data.Config.
	Space      *space.Manager
	EraseAfter int
	// Loop creates an event loop. It is called for the metadata shard first, then for each data
	// shard.
	Loop func() Loop
	// Observe, if set, is called with each operation before a group applies it, also during WAL
	// replay. It runs on the event loop of the group. The prepare is immutable.
	Observe func(*vsr.Prepare)
	// Applied is like Observe, but is called afterwards, and only for partitions. It must not change the machine.
	Applied func(*vsr.Prepare, *partition.Machine, partition.Result)
	// ChooseNodes: see meta.Config.
	ChooseNodes metadata.ChooseNodes
	// Revoking, if set, is called on an event loop after each change of the metadata while a consumer
	// group is moving a partition to another member. It must not block.
	Revoking func()
	// Published, if set, is called after each change of View. It must not block.
	Published func()
	// Refused, if set, is called on an event loop for each invalid message from a peer.
	Refused func(from membership.NodeID, err error)
	// LevelServed, unless 0, overrides schema.LevelServed, so that a simulation can write the logs of an earlier release.
	LevelServed schema.Level
	// Fail is called with the reason why the node must stop. Note is called with warnings to log.
	Fail func(error)
	Note func(string, ...any)

	repaired []corruption.Finding // before the shards are opened
}

// Open formats an empty disk, or recovers what is on it. The caller starts the event loops afterwards.
func Open(d disk.Disk, o Options) (*Engine, error) {
	if err := RepairFromCopies(d, &o); err != nil {
		return nil, err
	}
	if err := Format(d, o); err != nil {
		return nil, err
	}
	if o.MachineBoot == 0 {
		return openShards(d, o)
	}
	cache, fail := datadir.ReadPageCache(d, o.MachineBoot, o.Random()), o.Fail
	o.cache = cache
	o.Fail = func(err error) {
		cache.Distrust()
		fail(err)
	}
	e, err := openShards(d, o)
	if err == nil && !o.inCluster() { // A cluster syncs every topic.
		if err = cache.Begin(); err != nil {
			err = errors.Join(err, e.Close())
		}
	}
	if err != nil {
		cache.Distrust()
		return nil, err
	}
	return e, nil
}

func openShards(d disk.Disk, o Options) (*Engine, error) {
	c := o.Config
	cluster := ClusterID(c.Cluster.IDName())
	e := &Engine{node: o.Node, levelServed: cmp.Or(o.LevelServed, schema.LevelServed), revoking: o.Revoking, checkLateBatch: o.CheckLateBatch, published: o.Published, segmentSize: o.SegmentSize, durable: c.Partition.Durability != config.DurabilityMemory, files: segment.NewFileCache(d, o.SegmentFiles),
		members: o.Members, retention: retention{enabled: c.DataMaintenance.Messages.Enabled, hold: c.DataMaintenance.Messages.Hold, configs: o.CompactionConfigs}}
	e.transfers = shard.NewTransferMeter(o.Clock, uint64(c.Cluster.TransferRate))
	e.replicas.engine, e.imports.engine = e, e
	e.replicas.space, e.replicas.background = o.Space, sched.NewBudget(o.Clock)
	e.Locator.engine, e.fail = e, o.Fail
	e.members.Attach(e.View, e.poll, e.Leads)
	identity, err := superblock.ReadIdentity(d)
	if err != nil {
		return nil, err
	}
	e.disk, o.vault = shard.Disk{Identity: identity}, o.Keys.Vault(identity.Node)
	e.cache, e.Locator.single = o.cache, !o.inCluster()
	if err := e.openMetadata(d, cluster, o); err != nil {
		return nil, err
	}
	if !e.meta.BehindGroups() { // The logs may need the space.
		err = e.sweepGroups(d, o, false)
	}
	if err == nil {
		o.Config.System.Shards, err = convertShards(e, d, cluster, &o)
	}
	if err == nil {
		e.Memory = newMemory(&o, &e.retention.cleaners)
	}
	for i := 0; i < o.Config.System.Shards && err == nil; i++ {
		err = e.openData(d, cluster, i, o)
	}
	if err == nil && !e.meta.BehindGroups() && e.View().HasFounders() {
		err = e.sweepGroups(d, o, true)
	}
	if err == nil {
		err = e.meta.KeepCopies(o.repaired)
	}
	if err != nil {
		return nil, errors.Join(err, e.Close())
	}
	return e, nil
}

// Format prepares an empty disk for this replica, or checks that the disk belongs to it. Open calls
// it too. A disk that was formatted and never opened holds no vote and no acknowledgement.
func Format(d disk.Disk, o Options) error { return datadir.Format(d, o.format()) }

// Untouched reports whether no replica has ever stored anything on a disk, formatted or not.
func Untouched(d disk.Disk, o Options) (bool, error) { return datadir.Unused(d, o.format()) }

func (o *Options) format() datadir.Config {
	c := o.Config
	format := datadir.Config{
		Identity:  superblock.Identity{Cluster: ClusterID(c.Cluster.IDName()), Replica: uint8(o.Node), ReplicaCount: o.founders(), MemberID: o.MemberID, CreatedAt: o.Clock.Now()},
		InCluster: o.inCluster(), Shards: c.System.Shards, DefaultShards: DefaultShards(&o.Config, o.Space), WALFileSize: int64(c.WAL.FileSize), Salt: o.Random(), Ring: o.Keys, Replace: o.Replace,
	}
	binary.LittleEndian.PutUint64(format.Identity.Node[:], o.Random())
	binary.LittleEndian.PutUint64(format.Identity.Node[8:], o.Random())
	format.Identity.Node = cmp.Or(o.Disk, format.Identity.Node)
	return format
}

// founders returns superblock.Identity.ReplicaCount.
func (o *Options) founders() uint8 {
	if o.MemberID > 0 {
		return 0
	}
	return uint8(max(o.Nodes, 1))
}

// inCluster is true for a single founder that has a network, because others may join it.
func (o *Options) inCluster() bool { return o.Network != nil || o.founders() != 1 }

func (e *Engine) openMetadata(d disk.Disk, cluster [16]byte, o Options) (err error) {
	c := o.Config
	e.metaLoop = o.Loop()
	e.meta, err = meta.Open(meta.Config{
		Disk: d, Clock: o.Clock, Executor: e.metaLoop, Cluster: cluster, Replication: o.replication(&e.replicas), Owner: &e.disk, Pipeline: c.Metadata.PrepareQueueDepth,
		WALFileSize: int64(c.WAL.FileSize), WALSpare: walSpares, Salt: o.Random(), SyncApart: o.SyncApart, Vault: o.vault,
		CheckpointSlots: uint64(c.Metadata.JournalSlots), CheckpointMargin: uint64(c.Metadata.CheckpointMargin),
		CheckpointBytes: int64(c.Metadata.CheckpointBytes), PartitionsMax: c.Metadata.PartitionsMax, ChooseNodes: o.ChooseNodes, LevelServed: e.levelServed, Single: !o.inCluster(), MinReplicas: c.Cluster.ReplicasFloor(),
		DeletesUnread: !c.DataMaintenance.Messages.Hold,
		Feed:          feed.Capacity{Resources: c.Metadata.ChangeLogResources, Activity: c.Metadata.ChangeLogActivity},
		Publish:       e.publish, Changed: e.applyChanges, Busy: func(g *metadata.ConsumerGroup) []uint32 { return e.members.Busy(e.meta.View(), g) }, HandOvers: e.members.HandOvers, FirstOffset: e.startOfNewGroup, AbsenceTicks: absenceTicks(c.Heartbeat.Interval, o.Timing), Absent: e.replicas.absent.Load, Installed: e.reconcileGroups, CaughtUp: func() { e.recoverLate(d, o) }, OnPrimary: e.setLeader, Observe: o.Observe, Fail: o.Fail, Note: o.Note,
	})
	if err == nil {
		e.publish(e.meta.View(), e.meta.CommitMin())
		primary, known := e.meta.Primary()
		e.setLeader(primary, known, e.meta.Readable())
		if err = e.disk.Check(e.View()); err != nil {
			err = errors.Join(err, e.meta.Close())
		}
	}
	return err
}

// absenceTicks is how long a node may be unreachable before its sessions are detached: the
// heartbeat timeout of clients, but at least two election timeouts.
func absenceTicks(heartbeat time.Duration, t vsr.Timing) uint64 {
	return uint64(max(int(backend.SessionTimeout(heartbeat)/Tick), 2*t.Election()))
}

func (e *Engine) openData(d disk.Disk, cluster [16]byte, i int, o Options) error {
	c, l := o.Config, o.Loop()
	var sh *data.Shard
	var err error
	sh, err = data.OpenLog(data.Config{
		Disk: d, Clock: o.Clock, Executor: l, Cluster: cluster, Shard: uint32(i), Shards: uint32(c.System.Shards), ResumedMax: o.ResumedMax, Replication: o.replication(&e.replicas), Pipeline: c.Partition.PrepareQueueDepth,
		WALFileSize: int64(c.WAL.FileSize), WALSpare: spares(c.WAL), Salt: o.Random(), SyncApart: o.SyncApart, TrustBodies: o.TrustBodies, Reproducible: o.Reproducible, Vault: o.vault, WALLimit: int64(c.WAL.Limit),
		TailBytes: tailBytes(&c), TailsBytes: o.Tails / int64(c.System.Shards), RecoveredBytes: int64(c.RecoveredMemory()) / int64(c.System.Shards), Files: e.files,
		GroupDeleted: func(p vsr.GroupID, group uint32) bool { return e.members.OffsetsObsolete(uint64(p), group) }, Limits: limits{e}, Producers: o.Producers, MetadataSound: e.meta.Sound, DirectFrom: directFrom(c.Partition),
		EndedSessions: func() func(uint64) bool {
			sound, view := e.meta.Sound(), e.View()
			return func(session uint64) bool { return sound && view.SharedSessionEnded(session) }
		},
		Transfers: e.transfers, TransferWindow: min(max(transferWindow/c.System.Shards, 1<<20), transferWindow/2), Space: o.Space, EraseAfter: o.EraseAfter,
		IsMemberIDIssued: func(id uint64) bool { return e.View().IsMemberIDIssued(id) },
		Ranges:           o.Ranges, TransactionForgotten: limits{e}.transactionForgotten, CheckPlacement: e.checkPlacement,
		Cleaners: &e.retention.cleaners, CleanerMemory: int(c.DataMaintenance.Compaction.Memory), Post: l.Post, Random: o.Random, IsRemote: e.Locator.IsRemote, Histories: o.histories(e),
		Clocks: o.Clocks, QueueBytes: e.Memory.ShardQueueBytes, Applied: o.Applied,
		NeverGathered: e.neverGathered(), AwaitsRaise: func() bool { return e.View().Level() < e.levelServed },
		Level:       func() schema.Level { return e.View().Level() },
		UnsyncedMax: max(1, o.UnsyncedSegments/c.System.Shards), Moved: func(id vsr.GroupID) { e.keepStats(sh, id) }, Observe: o.Observe, Fail: o.Fail, Note: o.Note,
	})
	if err != nil {
		return err
	}
	e.data = append(e.data, sh)
	e.dataLoops = append(e.dataLoops, l)
	if e.meta.BehindGroups() {
		return nil
	}
	return e.recovery(i, c.System.Shards)()
}

// sweepGroups removes the directories of deleted partitions and, with moved, of the replicas that have moved away. Only the
// logs show whether one of those is newer than the metadata instead.
func (e *Engine) sweepGroups(d disk.Disk, o Options, moved bool) error {
	view := e.View()
	named := func(id vsr.GroupID) bool {
		_, exists := view.PartitionOf(uint64(id))
		_, here := e.disk.MemberOf(view, id)
		return here || exists && !moved
	}
	return data.RemoveDeletedGroups(d, named, view.GroupsIssued(), o.Note)
}

// recovery returns a function that recovers the groups of a data shard from the current metadata.
// Call recovery on the metadata event loop, and the returned function on the shard's event loop.
func (e *Engine) recovery(i, shards int) func() error {
	view, data := e.View(), e.data[i]
	specs := e.specs(view, i, shards)
	made, deleted := e.meta.Hold()
	return func() error {
		if err := data.Recover(specs, view.GroupsIssued()); err != nil {
			return err
		}
		for _, id := range data.Groups() {
			e.keepStats(data, id)
		}
		e.metaLoop.Post(made)
		e.catchUpPurges(data, specs, deleted)
		return nil
	}
}

// ErrLateRecovery is a failure of the part of a start that had to wait for a repair of the metadata. The logs were checked
// before that wait, so another start may be able to repair them.
var ErrLateRecovery = errors.New("cannot open the partitions after the repair of the metadata; first start the node again")

// recoverLate recovers the partitions of a node that started with corrupt ops in its metadata log,
// after those ops are repaired. Each event loop does the I/O itself, so that all later changes and
// requests queue behind the recovery.
func (e *Engine) recoverLate(d disk.Disk, o Options) {
	err := e.disk.Check(e.View())
	if err == nil {
		err = e.sweepGroups(d, o, true)
	}
	if err != nil {
		o.Fail(err)
		return
	}
	for i, l := range e.dataLoops {
		run := e.recovery(i, len(e.data))
		l.Post(func() {
			if err := run(); err != nil {
				o.Fail(fmt.Errorf("%w: %w", ErrLateRecovery, err))
			}
		})
	}
}

// histories returns data.Config.Histories.
func (o *Options) histories(e *Engine) *data.Histories {
	h := &data.Histories{Cache: o.cache.ID, NoteLoss: o.cache.NoteLoss, Gap: partition.GapSize}
	h.Mirrored = func(id vsr.GroupID) bool { return e.View().IsMirroredGroup(uint64(id)) }
	h.AtPoint = func(id vsr.GroupID) bool { return isPromotedAtPoint(e.View(), uint64(id)) }
	if gap := o.Gap; gap > 0 {
		h.Gap = func(_, _ uint64) uint64 { return gap }
	}
	return h
}

// replication returns the options that the shards pass to each vsr.Core.
func (o *Options) replication(r *Replicas) replica.Replication {
	founders, peers := membership.All(int(o.founders())).Set().Without(o.Node), o.Peers
	if peers == nil {
		peers = func() membership.NodeSet { return founders }
	}
	return replica.Replication{
		Peers: peers, IsFounder: func() bool { return r.engine.disk.IsNamed(r.engine.View()) && !r.engine.meta.Unproven() }, RecordTicks: uint64(o.RecordTimeout / Tick),
		Liveness: r.currentLiveness, Lagging: &r.lagging, Background: r.background, OversizeAbove: cmp.Or(o.OversizeAbove, uint32(oversizeBody(&o.Config))),
		Loaded: o.Loaded, RefusesTurn: o.RefusesTurn,
		Node: o.Node, Founders: int(o.founders()), Boot: o.Boot, Network: o.Network, Timing: o.Timing, Pauses: o.pauseLimits(), Refused: o.Refused, RepairLogs: o.inCluster(),
		Rand:           rand.New(rand.NewPCG(o.Random(), o.Random())),
		HeartbeatLimit: (2 * time.Duration(o.Timing.Heartbeat()) * Tick).Microseconds(),
		CompareTicks:   uint64((o.Config.Cluster.Timing.Compare + Tick - 1) / Tick),
	}
}

// specs lists the partition groups that the metadata assigns to one shard.
func (e *Engine) specs(v *metadata.View, index, shards int) []shard.GroupSpec {
	var specs []shard.GroupSpec
	for p := range v.AllPartitions() {
		if int(p.Group%uint64(shards)) != index {
			continue
		}
		if s, ok := e.spec(v, p.Group); ok {
			specs = append(specs, s)
		}
	}
	return specs
}

// spec describes a partition group as the metadata knows it. It returns false if the metadata has
// no group with that id, or gives this node no replica of it.
func (e *Engine) spec(v *metadata.View, group uint64) (shard.GroupSpec, bool) {
	s, o, ok := e.disk.Spec(v, vsr.GroupID(group))
	if ok {
		s.Sync, s.Doubtful = o.Syncs(e.durable), e.meta.Doubts(s.Incarnation)
		s.SegmentSize = cmp.Or(e.segmentSize, s.SegmentSize)
	}
	return s, ok
}

// Close marks the WALs as complete and closes them. No request or disk job may be in flight.
func (e *Engine) Close() error {
	err := e.meta.Close()
	for _, d := range e.data {
		err = errors.Join(err, d.Close())
	}
	e.files.Close()
	if err != nil {
		e.cache.Distrust()
		return err
	}
	return e.cache.End()
}

// oversizeBody returns the size above which a body may be in oversize memory, together with the headers of its frame, or 0.
func oversizeBody(c *config.Config) int {
	const headers = 4 << 10
	return max(c.OversizeAbove()-headers, 0)
}

// tailBytes keeps oversize batches out of the cache, where they would never give up their turn.
func tailBytes(c *config.Config) int {
	return min(int(c.Partition.TailBytes), cmp.Or(oversizeBody(c), math.MaxInt))
}
