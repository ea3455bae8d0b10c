package node

import (
	"net/netip"
	"slices"
	"time"

	"galgo/internal/backend"
	"galgo/internal/backup"
	"galgo/internal/metadata"
	"galgo/internal/observe/problem"
	"galgo/internal/replica"
	"galgo/internal/shard"
	"galgo/internal/storage/space"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// memoryLowPercent is the available memory below which a node reports a problem.
const memoryLowPercent = 5

// replicaProblems are those that a node has in some of its partitions. The text takes the name of the node.
var replicaProblems = []struct {
	kind problem.Kind
	text string
	has  func(*replica.Status) bool
}{
	{problem.Leaderless, "partitions in which node %q hears no leader", func(g *replica.Status) bool { return !g.Moving && !g.Led && !g.Transferring }},
	{problem.Behind, "partitions in which node %q is catching up", func(g *replica.Status) bool { return !g.Moving && (g.Transferring || g.Led && !g.Readable) }},
	{problem.NoRoomToCatchUp, "partitions that node %q has no room to catch up in", func(g *replica.Status) bool { return g.NoSpace }},
}

// examination is the state of this node at one moment, and the problems that were found in it.
type examination struct {
	problem.List
	name   string
	view   *metadata.View
	host   backend.Stats
	shards []shard.Stats // The first is that of the metadata.
}

// examine finds the problems that only this node can know. It may block, and returns nil if the node stops.
func (f *problemFinder) examine() *problem.Report {
	n := f.node
	x := examination{host: n.engine.Host()}
	for i := range n.loops {
		stats, ok := shardStats(f.work, n.engine, n.loops[i], i)
		if !ok {
			return nil
		}
		x.shards = append(x.shards, stats)
	}
	m := n.membership(anyClient)
	x.name, x.view = m.Nodes[m.Self].Name, n.engine.View()

	x.checkReplicas(n.cluster.isolated(), unreachableIn(m))
	if lacking := n.readiness.unreplacedMembers(); lacking > 0 {
		x.Add(problem.DiskReplaced, x.name, "node %q has a new disk, and still lacks %d of the replicas that the former one had", x.name, lacking)
	}
	n.cluster.reportCollision(&x.List, x.name)
	if n.cluster != nil {
		n.cluster.invalid.reportContradiction(&x.List, x.name)
	}
	x.checkFollowers(m)
	x.checkSpace(n.space.Level())
	x.checkStorage()
	if rate, overloaded := n.engine.Replicas().Background().Overloaded(); overloaded && rate == 0 {
		x.Add(problem.DiskSlow, x.name, "writes to the disk of node %q keep being slow", x.name)
	} else if overloaded {
		x.Add(problem.DiskSlow, x.name, "writes to the disk of node %q keep being slow, so compaction, backups, the scrub and catching up share %d MiB a second", x.name, rate>>20)
	}
	n.certificates.report(&x.List, x.name)
	n.broker.CheckTokens(&x.List)
	for _, failure := range n.issuers.Failures() {
		x.Add(problem.IssuerKeys, x.name, "node %q cannot fetch the keys of the issuer %s", x.name, failure)
	}
	n.broker.CheckExports(&x.List)
	n.broker.CheckLimits(&x.List, x.name)
	n.broker.CheckHolds(f.work, &x.List)
	n.broker.CheckMirrorHolds(&x.List)
	n.broker.CheckLosses(&x.List)
	n.broker.CheckPromisedReplicas(&x.List)
	n.broker.CheckQueues(f.work, &x.List)
	n.broker.CheckKeyPlaces(f.work, &x.List)
	if n.cfg.Store.URL != "" {
		if !backup.IsScheduled(x.view) {
			f.unscheduled.Store(time.Now().UnixNano())
		}
		x.CheckBackups(x.view.Backups(), n.cfg.Backup.Interval, f.started, time.Unix(0, f.unscheduled.Load()), time.Now())
	}
	if left := n.backups.scheduler.Left(); left != nil {
		x.CheckLeftSeries(left.Reason, time.Since(left.At))
	}
	if reason := n.backups.expiryFailure(); reason != "" {
		x.Add(problem.ExpiryFailed, x.name, "node %q cannot delete expired backups: %s", x.name, reason)
	}
	x.checkTier(n)
	x.CheckMirrors(n.mirrors.Local(), time.Now())
	n.broker.CheckACLs(&x.List, x.name)
	if len(m.Nodes) > 1 {
		n.broker.CheckStrandedClients(&x.List, x.name)
		if moves := n.cluster.services.Load().Resize.LastMoves(); moves != nil && moves.Stalled > 0 {
			x.Add(problem.MovesStalled, "", "moves of replicas that make no progress: %d", moves.Stalled)
		}
	}

	r := &problem.Report{Supported: true, Problems: x.List, Settled: n.readiness.settled.Load(), Allowed: highestLevel(&n.cfg.Cluster)}
	for _, other := range m.Nodes {
		if other.Status == backend.NodeUnreachable {
			r.Unreachable = append(r.Unreachable, other.Name)
		}
	}
	return r
}

// anyClient is the address for which Node.membership chooses no particular network.
var anyClient netip.Addr

func unreachableIn(m backend.Membership) (nodes membership.NodeSet) {
	for _, n := range m.Nodes {
		if n.Status == backend.NodeUnreachable {
			nodes = nodes.With(n.Replica)
		}
	}
	return nodes
}

// lacksQuorum reports whether too many members of a group are down. A primary takes a while to notice that itself.
func lacksQuorum(g *replica.Status, down membership.NodeSet) bool {
	members := g.Members.Set()
	return !members.Empty() && members.Minus(down).Len() < vsr.QuorumsOf(members.Len()).Replication
}

func (x *examination) checkReplicas(isolated bool, down membership.NodeSet) {
	for _, g := range x.shards[0].Groups {
		if isolated || !g.Led || lacksQuorum(&g, down) {
			x.Add(problem.NoQuorum, x.name, "node %q has no quorum or no leader: nothing can be sent or changed through it", x.name)
			return
		}
		if why := whyBehind(&g); why != "" {
			x.Add(problem.NodeCatchingUp, x.name, "node %q is behind with the metadata: %s", x.name, why)
		}
	}
	for _, rule := range replicaProblems {
		var found problem.Partitions
		for _, s := range x.shards[1:] {
			for i := range s.Groups {
				if g := &s.Groups[i]; rule.has(g) {
					found.Add(x.view, uint64(g.Group))
				}
			}
		}
		found.Report(&x.List, rule.kind, x.name, rule.text, x.name)
	}
}

// checkFollowers names the nodes that lose ground in the partitions which this one leads.
func (x *examination) checkFollowers(m backend.Membership) {
	var slow, hopeless [membership.NodesMax]problem.Partitions
	for _, s := range x.shards[1:] {
		for i := range s.Groups {
			g, found := &s.Groups[i], &hopeless
			if g.Throttled {
				found = &slow
			}
			for id := range g.Slow.Nodes() {
				found[id].Add(x.view, uint64(g.Group))
			}
		}
	}
	for _, n := range m.Nodes {
		slow[n.Replica].Report(&x.List, problem.SlowReplica, n.Name, "partitions whose producers are slowed until node %q has caught up", n.Name)
		hopeless[n.Replica].Report(&x.List, problem.SlowReplica, n.Name, "partitions that lack a copy, because node %q is too slow for the producers to wait for it", n.Name)
	}
}

// checkSpace goes by the level and by failed writes, because under a quota the free bytes of the filesystem say nothing.
func (x *examination) checkSpace(level space.Level) {
	const megabyte = 1_000_000
	free, total := x.host.FreeDiskSpace/megabyte, x.host.TotalDiskSpace/megabyte
	switch {
	case level >= space.Full || slices.ContainsFunc(x.shards, func(s shard.Stats) bool { return diskFull(s.Groups) }):
		x.Add(problem.DiskFull, x.name, "the disk or the quota of node %q is full: it takes no messages, and its filesystem reports %d of %d MB as free", x.name, free, total)
	case level == space.Low:
		x.Add(problem.DiskLow, x.name, "the disk of node %q has %d of %d MB free, and takes no messages below %d MB", x.name, free, total, space.Watermark(x.host.TotalDiskSpace)/megabyte)
	}
	if available := 100 * x.host.AvailableMemory; available < memoryLowPercent*x.host.TotalMemory {
		x.Add(problem.MemoryLow, x.name, "%d %% of the memory of the machine or container of node %q is available", available/x.host.TotalMemory, x.name)
	}
}

func (x *examination) checkStorage() {
	var corrupt problem.Partitions
	for _, s := range x.shards {
		for _, f := range s.Findings.Unrepaired {
			corrupt.Add(x.view, uint64(f.Group))
		}
	}
	corrupt.Report(&x.List, problem.Corruption, x.name, "corrupt files or states on node %q that are not repaired", x.name)
	if slices.ContainsFunc(x.shards, func(s shard.Stats) bool { return s.CheckpointFailures > 0 }) {
		x.Add(problem.CheckpointFailed, x.name, "the last checkpoint of node %q has failed; until one succeeds, its log grows and retention may free no space", x.name)
	}
}
