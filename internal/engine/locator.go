package engine

import (
	"slices"
	"sync"
	"sync/atomic"

	"galgo/internal/backend"
	"galgo/internal/metadata"
	"galgo/internal/partition"
	"galgo/internal/shard/data"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// Locator knows which nodes have a group, and whether this one serves it. Both may change at any time, so it also
// remembers what the clients of this node have seen of each partition, wherever that came from. Any goroutine may call
// its methods.
type Locator struct {
	engine *Engine
	single bool // It has no links to other nodes.

	seen sync.Map // group id -> *seen; empty unless mayLack

	remote   atomic.Pointer[backend.Remote]
	mu       sync.Mutex
	deferred []func() // until Connect
}

// seen is what the clients of this node have seen of a partition.
type seen struct {
	op atomic.Uint64 // the highest that was acknowledged or read, except for what the local replica has applied
	// arrived is added to the local replica's count of arrived bytes. Each replica has a count of its own, and the sum must
	// not fall when the reads move to another.
	arrived atomic.Uint64
}

// MembersOf returns the members of a group according to a view of the metadata. During a reassignment the wanted members
// follow, because the group may be in either epoch.
func (l *Locator) MembersOf(v *metadata.View, group uint64) membership.List {
	a := l.engine.disk.Assignment(v, vsr.GroupID(group))
	if !a.Reassigning() {
		return a.Recorded
	}
	members := a.Recorded.Slice()
	for m := range a.Wanted.All() {
		if a.Recorded.Replica(membership.NodeID(m.Node)) == membership.NoReplica {
			members = append(members, m)
		}
	}
	return membership.ListOf(members...)
}

// View is Engine.View.
func (l *Locator) View() *metadata.View { return l.engine.View() }

// Serves reports whether this node has a replica of a partition that may serve clients, as its shard last published.
// One that is catching up counts as absent, if the node can read from others.
func (l *Locator) Serves(group uint64) bool { return l.serves(l.localStats(group)) }

func (l *Locator) serves(s *partition.Stats) bool {
	return s != nil && !s.Learner.Load() && (!s.CatchingUp.Load() || !l.mayLack())
}

// mayLack reports whether a node may be without a replica of a partition. If not, it reads from no other node.
func (l *Locator) mayLack() bool {
	return l.engine.disk.MemberID > 0 || !l.single && l.View().HasFounders()
}

// IsRemote reports whether the reads of a partition go to another node.
func (l *Locator) IsRemote(group uint64) bool {
	return l.mayLack() && !l.Serves(group) && l.exists(group) && l.remote.Load() != nil
}

func (l *Locator) exists(group uint64) bool {
	_, ok := l.engine.View().PartitionOf(group)
	return ok
}

// isMember reports whether the metadata gives this node a replica of a group.
func (l *Locator) isMember(view *metadata.View, group uint64) bool {
	_, ok := l.engine.disk.MemberOf(view, vsr.GroupID(group))
	return ok
}

func (l *Locator) localStats(group uint64) *partition.Stats {
	return l.engine.stats.get(group)
}

// OwnStats returns the statistics of the local replica, unless there is none or it is a learner.
func (l *Locator) OwnStats(group uint64) (partition.Snapshot, bool) {
	if s := l.localStats(group); s != nil && !s.Learner.Load() {
		return l.snapshot(group, s), true
	}
	return partition.Snapshot{}, false
}

func (l *Locator) snapshot(group uint64, s *partition.Stats) partition.Snapshot {
	d := l.engine.data[l.engine.shardOf(group)]
	revalidating := d.Revalidating() // Read first, so that the statistics are at least as new.
	f := s.Snapshot()
	late := f.LacksImport && !l.View().IsRestoringGroup(group)
	f.Behind, f.Shard = f.Behind || revalidating || late, d.Usage()
	return f
}

// Connect sets the reader of remote partitions. It must be called before the broker serves.
func (l *Locator) Connect(r backend.Remote) {
	l.mu.Lock()
	l.remote.Store(&r)
	deferred := l.deferred
	l.deferred = nil
	l.mu.Unlock()
	for _, f := range deferred {
		f()
	}
}

func (l *Locator) reader() backend.Remote { return *l.remote.Load() }

func (l *Locator) whenConnected(f func()) {
	l.mu.Lock()
	connected := l.remote.Load() != nil
	if !connected {
		l.deferred = append(l.deferred, f)
	}
	l.mu.Unlock()
	if connected {
		f()
	}
}

// seenOf returns nil for a partition that does not exist.
func (l *Locator) seenOf(group uint64) *seen {
	s, ok := l.seen.Load(group)
	if !ok && !l.exists(group) {
		return nil
	}
	if !ok {
		s, _ = l.seen.LoadOrStore(group, new(seen))
	}
	return s.(*seen)
}

// Progress returns what a read of a partition must include, or false if the partition does not exist.
func (l *Locator) Progress(group uint64) (backend.Progress, bool) {
	p, ok := l.engine.View().PartitionOf(group)
	local, s := l.localStats(group), l.seenOf(group) // A replica that leaves raises s.op first.
	if !ok || s == nil {
		return backend.Progress{}, false
	}
	op := s.op.Load()
	if local != nil {
		op = max(op, local.Snapshot().Applied, local.Expected.Load()) // Only Expected has what was acknowledged before the metadata stored the nodes.
	}
	return backend.Progress{Op: op, Generation: p.PurgeGeneration, Deleted: partition.Bound{Below: p.DeletedBelow, Until: p.DeletedUntil}}, true
}

// Observed records that a client of this node is about to see an op of a partition, and that some more bytes have arrived
// there. Later reads include the op, whichever replica serves them.
func (l *Locator) Observed(group, op, arrived uint64) {
	s := l.seenOf(group)
	if s == nil {
		return
	}
	raise(&s.op, op)
	s.arrived.Add(arrived)
	if l.localStats(group) != nil { // A replica that is created later takes the op in arrives.
		l.expect(group, op)
	}
}

// Arrived returns the count of arrived bytes that the statistics of a partition show on this node.
func (l *Locator) Arrived(group uint64) uint64 {
	n := l.arrivedElsewhere(group)
	if local := l.localStats(group); local != nil {
		n += local.Snapshot().Arrived
	}
	return n
}

func (l *Locator) arrivedElsewhere(group uint64) uint64 {
	if !l.mayLack() {
		return 0
	}
	if s, ok := l.seen.Load(group); ok {
		return s.(*seen).arrived.Load()
	}
	return 0
}

// arrives makes a local replica serve nothing older than the clients of this node have seen. It runs on the event loop,
// after the replica's statistics are published.
func (l *Locator) arrives(d *data.Shard, id vsr.GroupID, stats *partition.Stats) {
	if s, ok := l.seen.Load(uint64(id)); ok {
		op := s.(*seen).op.Load()
		raise(&stats.Expected, op)
		d.NoteReported(id, vsr.Op(op))
	}
}

// leaves must be called before a local replica is removed, whether or not its partition is deleted.
func (l *Locator) leaves(group uint64) {
	if !l.mayLack() || !l.exists(group) {
		l.forget(group)
		return
	}
	if local, s := l.localStats(group), l.seenOf(group); local != nil && s != nil {
		last := local.Snapshot()
		raise(&s.op, max(last.Applied, local.Expected.Load()))
		s.arrived.Add(last.Arrived)
	}
}

// forget drops what this node knows of a deleted partition.
func (l *Locator) forget(group uint64) {
	l.engine.members.ForgetPartition(group)
	if _, ok := l.seen.LoadAndDelete(group); ok && l.remote.Load() != nil {
		l.reader().Forget(group)
	}
}

// forgetDeleted is forget for the partitions whose deletion this node has skipped with a snapshot of the metadata.
func (l *Locator) forgetDeleted() {
	var deleted []uint64
	for group := range l.seen.Range {
		if !l.exists(group.(uint64)) {
			deleted = append(deleted, group.(uint64))
		}
	}
	slices.Sort(deleted) // The simulator needs a fixed order.
	for _, group := range deleted {
		l.forget(group)
	}
}
