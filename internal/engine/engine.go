package engine

import (
	"fmt"
	"net/netip"
	"sync"
	"sync/atomic"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/metadata"
	"galgo/internal/metadata/feed"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
	"galgo/internal/replica/sched"
	"galgo/internal/shard"
	"galgo/internal/shard/data"
	"galgo/internal/shard/datadir"
	"galgo/internal/shard/meta"
	"galgo/internal/storage/segment"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// Loop is the event loop that owns a shard. Posted functions run on it in order, and disk jobs run
// on its I/O queues.
type Loop interface {
	sched.Executor
	// Post queues f to run on the loop. It returns false after the loop has ended.
	Post(f func()) bool
}

// Driver is the shard that an event loop runs. The loop calls Turn after each batch of posted
// functions, and Tick about every 10 ms while Ticking is true.
type Driver interface {
	Turn()
	Tick()
	Ticking() bool
	// IdleTicks returns the number of ticks that the loop may defer, so that an idle node wakes up
	// less often. The loop runs them together with the next one or, as far as their time has come,
	// before the next posted function.
	IdleTicks() int
	// Checkpoint takes a checkpoint now, or waits for the checkpoint in progress. done runs on the
	// event loop.
	Checkpoint(done func(error))
	// Checkpointed reports whether the last checkpoint covers every op in the WAL. A successful
	// Checkpoint does not imply this: it omits ops that are not applied yet, and state that has
	// diverged from the other replicas.
	Checkpointed() bool
}

// Engine holds the shards of one node and their shared state, and routes requests to them.
type Engine struct {
	Memory Memory

	cache *datadir.PageCache // may be nil

	meta      *meta.Shard
	metaLoop  Loop
	data      []*data.Shard
	dataLoops []Loop

	view   atomic.Pointer[metadata.View]
	commit atomic.Uint64
	stats  statsTable
	scrubs sync.Map // The event loops that have a scrub step queued.
	files  *segment.FileCache

	transferControl
	imports

	replicas    Replicas
	members     backend.Members
	retention   retention
	segmentSize uint64 // see Options

	Locator Locator
	disk    shard.Disk
	fail    func(error) // see Options

	levelServed schema.Level // see Options
	published   func()       // see Options
	revoking    func()       // see Options

	checkLateBatch BatchCheck // see Options

	node           membership.NodeID
	durable        bool          // partition.durability, for topics that do not set their own
	leader         atomic.Int32  // The metadata primary, or -1 while it is unknown.
	current        atomic.Bool   // The local metadata may be read. See Current.
	acknowledgedOp atomic.Uint64 // The highest metadata op that this node has acknowledged to a client.
	cluster        func(client netip.Addr) backend.Membership
	host           func() backend.Stats
}

// Drivers returns the shards in the order in which their event loops were created: the metadata
// shard, then each data shard.
func (e *Engine) Drivers() []Driver {
	drivers := []Driver{e.meta}
	for _, d := range e.data {
		drivers = append(drivers, d)
	}
	return drivers
}

// Announce sets the functions that describe the cluster and this process to clients. It must be
// called before the broker serves.
func (e *Engine) Announce(cluster func(client netip.Addr) backend.Membership, host func() backend.Stats) {
	e.cluster, e.host = cluster, host
}

// shardOf returns the index of the data shard that owns a group.
func (e *Engine) shardOf(group uint64) int { return int(group % uint64(len(e.data))) }

// onData runs f on the event loop of the shard that owns the group. If that loop has stopped, it
// calls lost instead.
func (e *Engine) onData(group uint64, f func(*data.Shard), lost func()) {
	i := e.shardOf(group)
	if !e.dataLoops[i].Post(func() { f(e.data[i]) }) {
		lost()
	}
}

// publish makes a metadata view visible to the broker.
func (e *Engine) publish(v *metadata.View, op vsr.Op) {
	e.view.Store(v)
	e.commit.Store(uint64(op))
	if e.published != nil {
		e.published()
	}
	if e.revoking != nil && v.IsRevoking() {
		e.revoking()
	}
}

// applyChanges creates, removes and purges partition groups as the metadata log has decided, on the
// event loops that own them. It calls done on the metadata loop when all have finished.
func (e *Engine) applyChanges(v *metadata.View, changes []metadata.Change, done func()) {
	if err := e.disk.Check(v); err != nil { // The replicas stay, because the metadata may still name them.
		e.fail(err)
		return
	}
	finish := countdown(len(changes), func() { e.metaLoop.Post(done) })
	for _, c := range changes {
		switch c.Kind {
		case metadata.GroupCreated, metadata.GroupRemoved, metadata.AssignmentChanged:
			if vsr.GroupID(c.Group) == vsr.MetadataGroup {
				finish()
				continue
			}
			spec, ok := e.spec(v, c.Group)
			e.onData(c.Group, func(d *data.Shard) {
				if ok {
					e.createGroup(d, spec)
				} else {
					e.removeGroup(v, d, vsr.GroupID(c.Group))
				}
				finish()
			}, func() {})
		case metadata.GroupPurged:
			e.members.ForgetPartition(c.Group)
			e.onData(c.Group, func(d *data.Shard) {
				d.Purge(vsr.GroupID(c.Group), c.Generation, e.Locator.afterPurges(c.Group, finish))
			}, func() {})
		case metadata.GroupTruncated:
			e.onData(c.Group, func(d *data.Shard) {
				d.Truncate(vsr.GroupID(c.Group), c.Generation, partition.Bound{Below: c.Below, Until: c.Until}, e.Locator.afterPurges(c.Group, finish))
			}, func() {})
		case metadata.ConsumerGroupRemoved:
			e.removeOffsetsOf(c, finish)
		default:
			finish()
		}
	}
}

// countdown returns a function that calls done on its n-th call. Any goroutine may call it.
func countdown(n int, done func()) func() {
	left := new(atomic.Int64)
	left.Store(int64(n))
	return func() {
		if left.Add(-1) == 0 {
			done()
		}
	}
}

func (e *Engine) createGroup(d *data.Shard, spec shard.GroupSpec) {
	if s, ok := d.Status(spec.ID); ok && s.MemberID != spec.MemberID {
		e.Locator.leaves(uint64(spec.ID))
		e.stats.set(uint64(spec.ID), nil)
	}
	d.Create(spec)
	e.keepStats(d, spec.ID)
}

func (e *Engine) removeGroup(v *metadata.View, d *data.Shard, id vsr.GroupID) {
	e.Locator.leaves(uint64(id))
	e.stats.set(uint64(id), nil)
	_, moved := v.PartitionOf(uint64(id))
	d.Remove(id, moved)
}

// keepStats stores a pointer to the statistics of a group, so that any goroutine can read them.
func (e *Engine) keepStats(d *data.Shard, id vsr.GroupID) {
	if s := d.PartitionStats(id); s != nil {
		old := e.stats.get(uint64(id))
		if old != nil {
			raise(&s.Expected, old.Expected.Load())
		}
		e.stats.set(uint64(id), s)
		e.Locator.arrives(d, id, s)
	}
}

// reconcileGroups makes the partition groups match a snapshot of the metadata that came from a
// peer. It calls done on the metadata event loop when the groups match.
func (e *Engine) reconcileGroups(done func()) {
	view := e.View()
	if err := e.disk.Check(view); err != nil {
		e.fail(err)
		return
	}
	e.Locator.forgetDeleted()
	done = countdown(len(e.data), done)
	for i, d := range e.data {
		specs := e.specs(view, i, len(e.data))
		made, deleted := e.meta.Hold()
		e.dataLoops[i].Post(func() {
			known := make(map[vsr.GroupID]bool, len(specs))
			for _, s := range specs {
				known[s.ID] = true
				e.createGroup(d, s)
			}
			for _, id := range d.Groups() {
				if !known[id] {
					e.removeGroup(view, d, id)
				}
			}
			d.Sweep()
			e.metaLoop.Post(made)
			e.catchUpPurges(d, specs, func() { deleted(); done() })
		})
	}
}

// catchUpPurges proposes the purges and truncations that are committed in the metadata log but not
// yet in the partitions' logs. It calls settled on the metadata event loop when they are applied.
func (e *Engine) catchUpPurges(d *data.Shard, specs []shard.GroupSpec, settled func()) {
	done := countdown(2*len(specs)+1, func() { e.metaLoop.Post(settled) })
	for _, s := range specs {
		d.Purge(s.ID, s.PurgeGeneration, done)
		d.Truncate(s.ID, s.PurgeGeneration, s.Deleted, e.Locator.afterPurges(uint64(s.ID), done))
	}
	if d == e.data[0] { // One shard is enough to wait for the partitions on other nodes.
		e.Locator.catchUpPurges(done)
	} else {
		done()
	}
}

// View implements backend.Backend.
func (e *Engine) View() *metadata.View { return e.view.Load() }

// CommitOp implements backend.Backend.
func (e *Engine) CommitOp() uint64 { return e.commit.Load() }

// Cluster implements backend.Backend.
func (e *Engine) Cluster(client netip.Addr) backend.Membership {
	return e.cluster(client)
}

// Host implements backend.Backend.
func (e *Engine) Host() backend.Stats { return e.host() }

// Stats implements backend.Backend.
func (e *Engine) Stats(group uint64) (partition.Snapshot, bool) {
	if e.Locator.IsRemote(group) {
		return e.Locator.reader().Stats(group), true
	}
	s := e.Locator.localStats(group)
	if s == nil && e.Locator.mayLack() && e.Locator.exists(group) { // The replica has just left.
		return partition.Snapshot{Remote: true, Behind: true, Unknown: true}, true
	}
	if s == nil {
		return partition.Snapshot{}, false
	}
	f := e.Locator.snapshot(group, s)
	f.Arrived += e.Locator.arrivedElsewhere(group)
	return f, true
}

// FirstOffset implements backend.Backend.
func (e *Engine) FirstOffset(group uint64) (first uint64, remote bool) {
	if s := e.Locator.localStats(group); e.Locator.serves(s) {
		return s.FirstOffset(), false
	}
	stats, _ := e.Stats(group)
	return stats.FirstOffset, stats.Remote
}

// Primary implements backend.Backend.
func (e *Engine) Primary(group uint64) partition.Primary {
	s := e.Locator.localStats(group)
	if s == nil {
		return partition.Primary{}
	}
	return s.Primary()
}

// youngPartition is the age, in µs, up to which a partition is taken to have lost nothing. Its replicas may still be starting.
const youngPartition = 5_000_000

// startOfNewGroup implements meta.Config.FirstOffset. A mirror's copy may yet begin at any offset.
func (e *Engine) startOfNewGroup(p *metadata.Partition, now uint64) uint64 {
	stats, exists := e.Stats(p.Group)
	isCurrent := exists && !stats.Unknown && !stats.Behind && !stats.CatchingUp && stats.Generation == p.PurgeGeneration
	if e.View().IsMirroredGroup(p.Group) || !isCurrent && now >= p.CreatedAt+youngPartition {
		return metadata.UnknownStart
	}
	return stats.AfterRemains()
}

// AwaitStats implements backend.Backend.
func (e *Engine) AwaitStats(group uint64, done func(ok bool)) {
	if e.Locator.IsRemote(group) {
		e.Locator.reader().AwaitStats(group, done)
		return
	}
	e.read(group, func(*data.Shard) { done(true) }, func() { done(false) })
}

// Feed implements backend.Backend.
func (e *Engine) Feed() *feed.Snapshot { return e.meta.Feed() }

// Metadata implements backend.Backend.
func (e *Engine) Metadata(req metadata.Request, done func(metadata.Response)) {
	if req.Operation == schema.OperationDeleteSegments {
		e.resolveSegments(req, func(req metadata.Request) { e.submit(req, done) }, done)
		return
	}
	e.submit(req, done)
}

func (e *Engine) submit(req metadata.Request, done func(metadata.Response)) {
	lost := metadata.Response{Outcome: metadata.OutcomeResult, Operation: req.Operation, Code: galgo.CodeTransientNotCommitted}
	var run func()
	post := func() {
		if !e.metaLoop.Post(run) {
			done(lost)
		}
	}
	run = func() {
		release, ok := e.members.BeginOperation(e.meta.View(), &req, post)
		if !ok {
			return
		}
		e.meta.Submit(req, func(r metadata.Response) { release(); done(r) })
	}
	post()
}

// Send is SendAll for one batch.
func (e *Engine) Send(req partition.SendRequest, done func(partition.SendReply)) {
	e.SendAll([]partition.Send{{SendRequest: req, Done: done}})
}

// SendAll implements backend.Backend.
func (e *Engine) SendAll(sends []partition.Send) {
	var usual [16]data.SendList // on the stack
	view, byShard := e.View(), append(usual[:0], make([]data.SendList, len(e.data))...)
	for i := range sends {
		s := &sends[i]
		if view.IsRestoringGroup(s.Group) || view.IsMirroredGroup(s.Group) {
			s.Done(partition.SendReply{Code: galgo.CodeTransientNotAccepted})
			continue
		}
		shard := e.shardOf(s.Group)
		byShard[shard].Add(e.data[shard], s)
	}
	for i, list := range byShard {
		if !list.IsEmpty() && !e.dataLoops[i].Post(list.Enqueuer()) {
			list.Refuse(galgo.CodeTransientNotAccepted)
		}
	}
}

// Write implements backend.Backend.
func (e *Engine) Write(req partition.WriteHeader, body partition.WriteBody, done func(partition.OffsetReply)) {
	if e.View().IsRestoringGroup(req.Group) {
		done(partition.OffsetReply{Code: galgo.CodeTransientNotAccepted})
		return
	}
	e.onData(req.Group, func(d *data.Shard) { e.writeOn(d, req, body, done) },
		func() { done(partition.OffsetReply{Code: galgo.CodeTransientNotAccepted}) })
}

// writeOn runs on the event loop of the shard.
func (e *Engine) writeOn(d *data.Shard, req partition.WriteHeader, body partition.WriteBody, done func(partition.OffsetReply)) {
	allowed := e.members.OwnerCheck(req, body)
	switch b := body.(type) {
	case partition.StoreOffset:
		d.StoreOffset(req, b, allowed, func(r partition.OffsetReply) {
			if r.Code == galgo.CodeOK {
				e.Stored(req.Group, b)
			}
			done(r)
		})
	case partition.DeleteOffset:
		d.DeleteOffset(req, b, allowed, done)
	case partition.RevertOffset:
		d.RevertOffset(req, b, allowed, done)
	case partition.Fence:
		d.Fence(req, b, allowed, done)
	case partition.DeleteRecords:
		d.DeleteRecords(req, b, allowed, done)
	case partition.ReadBarrier:
		d.Confirm(req, b, allowed, done)
	case partition.QueueOp:
		d.WriteQueue(req.Group, *b.Op, done)
	case partition.TransactionEnd:
		d.EndTransaction(req.Group, b, done)
	default:
		panic(fmt.Sprintf("engine: bug: a write has a body of type %T", body))
	}
}

// Stored reports that a consumer offset was committed, on this node or on the partition's primary.
// A group member that is connected to this node may now have committed all messages that it has
// received.
func (e *Engine) Stored(group uint64, o partition.StoreOffset) { e.members.Stored(group, o) }

// Poll implements backend.Backend.
func (e *Engine) Poll(req backend.PollRequest, done func(backend.PollReply)) {
	if req.Kind == galgo.ConsumerGroup {
		e.members.Poll(req, done)
		return
	}
	e.poll(req, done)
}

func (e *Engine) poll(req backend.PollRequest, done func(backend.PollReply)) {
	if e.Locator.IsRemote(req.Group) {
		e.Locator.poll(req, done)
		return
	}
	r := partitionPoll(req)
	refuse := func() { done(backend.PollReply{Code: galgo.CodeTransientNotAccepted}) }
	if req.Suspect != nil {
		e.pollAfterRepair(req, r, done)
		return
	}
	e.read(req.Group, func(d *data.Shard) { done(backend.PollReply{Code: d.Poll(vsr.GroupID(req.Group), r, req.Plan)}) }, refuse)
}

func partitionPoll(req backend.PollRequest) partition.PollRequest {
	return partition.PollRequest{
		Kind: req.Kind, Key: req.Key, Strategy: req.Strategy, Count: req.Count, Bytes: req.Bytes, Below: req.Below,
		Uncommitted: req.Uncommitted, EarlyCommits: req.EarlyCommits, SkipsOlder: req.SkipsOlder, NotBefore: req.NotBefore, SkipRemains: req.SkipRemains,
	}
}

// Watch implements backend.Backend.
func (e *Engine) Watch(group, arrived uint64, wake func()) (stop func()) {
	if e.Locator.IsRemote(group) {
		return e.Locator.reader().Watch(group, arrived, wake)
	}
	return e.Locator.WatchReplica(group, arrived-min(arrived, e.Locator.arrivedElsewhere(group)), wake)
}

// Offset implements backend.Backend.
func (e *Engine) Offset(group uint64, kind galgo.ConsumerKind, key uint32, done func(partition.OffsetReply)) {
	if e.Locator.IsRemote(group) {
		e.Locator.offset(group, kind, key, done)
		return
	}
	e.read(group, func(d *data.Shard) { done(d.Offset(vsr.GroupID(group), kind, key)) }, func() { done(partition.OffsetReply{Code: galgo.CodeTransientNotAccepted}) })
}

// read runs f on the event loop of a group, once the group has applied every op that this node has
// acknowledged to a client. If the wait times out, it calls refuse.
func (e *Engine) read(group uint64, f func(*data.Shard), refuse func()) {
	if e.Locator.mustRefuseReads(group) {
		refuse()
		return
	}
	e.onData(group, func(d *data.Shard) {
		d.WhenReadable(vsr.GroupID(group), func(there bool) {
			if there {
				f(d)
			} else {
				refuse()
			}
		})
	}, refuse)
}

// LinkDown notifies all groups that the connection to a node broke, which suggests that the
// node has failed.
func (e *Engine) LinkDown(node membership.NodeID) {
	e.metaLoop.Post(func() { e.meta.LinkDown(node) })
	for i, d := range e.data {
		e.dataLoops[i].Post(func() { d.LinkDown(node) })
	}
}
