package node

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"galgo/internal/protocol/httpapi"
	"galgo/internal/replica"
	"galgo/internal/storage/space"
	"galgo/internal/vsr"
)

// turnMax is how long a shard's event loop may take to respond before it counts as stuck.
const turnMax = 3 * time.Second

// health is the state that the health endpoints report. Any goroutine may read it.
type health struct {
	running atomic.Pointer[loopSet]
	waits   atomic.Pointer[string] // what the start waits for
	failure atomic.Pointer[string]
	serves  atomic.Bool // clients can connect
}

// loopSet is the event loops of a running node.
type loopSet struct {
	loops         int
	visitStatuses func(loop int, visit func(replica.Status), done func()) // see engine.Engine.VisitStatuses
}

// openAdmin serves the health endpoints at admin.address until work ends. It starts before
// recovery. wait returns when the listener has stopped.
func (n *Node) openAdmin(work context.Context) (wait func(), err error) {
	if n.cfg.Admin.Address == "" {
		return func() {}, nil
	}
	l, err := n.listenStream(n.cfg.Admin.Address)
	if err != nil {
		return nil, fmt.Errorf("admin.address: %w; is another server running?", err)
	}
	n.log.Info("serving health checks and metrics", "address", l.Addr().String(), "paths", "/livez /readyz /metrics")
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		if err := httpapi.Serve(work, l, n, n.adminMetrics(), httpapi.NewOriginGuard(&n.cfg), n.log); err != nil {
			n.log.Error("the health listener failed; the node keeps serving clients, but health checks and metrics at admin.address fail until a restart", "err", err)
		}
	}()
	return func() { <-ended }, nil
}

// waitsFor sets what the startup is waiting for, as the health endpoints report it; "" for nothing.
func (h *health) waitsFor(what string) { h.waits.Store(&what) }

func (n *Node) phase() string {
	switch {
	case n.health.failure.Load() != nil:
		return "failed"
	case n.stopping.Load():
		return "stopping"
	case n.health.serves.Load():
		return "serving"
	}
	return "starting"
}

// Live implements httpapi.Health. A node that recovers, or waits for other nodes, is live.
func (n *Node) Live(ctx context.Context) httpapi.Status {
	s := httpapi.Status{Phase: n.phase()}
	if failure := n.health.failure.Load(); failure != nil {
		s.WaitsFor = append(s.WaitsFor, "the end of the process: "+*failure)
	} else if r := n.health.running.Load(); r != nil {
		groups, silent := r.statuses(ctx)
		s.WaitsFor = silent
		// The node stays ready: it still serves polls, and an operator must reach it to delete a
		// topic.
		if diskFull(groups) {
			s.Warnings = append(s.Warnings, n.fullDisk()+": sends, metadata changes and logins may be refused with code 58 until disk space is freed")
		} else if n.space.Level() >= space.Full {
			s.Warnings = append(s.Warnings, n.fullDisk()+", and the node takes no messages: "+n.space.Remedy())
		}
		if i := slices.IndexFunc(groups, func(g replica.Status) bool { return !g.Verdict.Sound() || g.Holes > 0 }); i >= 0 {
			s.Warnings = append(s.Warnings, fmt.Sprintf("%s is not served by this node, because its log is corrupt or its state differs from other replicas: see galgo cluster status", n.readiness.groupName(groups[i].Group)))
		}
	}
	s.OK = len(s.WaitsFor) == 0
	return s
}

// Ready implements httpapi.Health.
func (n *Node) Ready(ctx context.Context) httpapi.Status {
	s := n.Live(ctx)
	r := n.health.running.Load()
	switch what := n.health.waits.Load(); {
	case !s.OK:
	case s.Phase == "stopping":
		s.WaitsFor = append(s.WaitsFor, "the end of the process, which was asked to stop")
	case s.Phase == "starting" && what != nil && *what != "":
		s.WaitsFor = append(s.WaitsFor, *what)
	case r == nil:
		s.WaitsFor = append(s.WaitsFor, "the recovery of the data directory")
	default:
		if n.cluster.isolated() {
			s.WaitsFor = append(s.WaitsFor, "contact with a quorum of the nodes")
		}
		waits, warnings := n.readiness.check(ctx)
		s.WaitsFor, s.Warnings = append(s.WaitsFor, waits...), append(s.Warnings, warnings...)
		if len(s.WaitsFor) == 0 && s.Phase == "starting" {
			s.WaitsFor = append(s.WaitsFor, "the first user and the settings of the cluster, and the listeners")
		}
	}
	s.OK = len(s.WaitsFor) == 0
	return s
}

// diskFull reports whether any of the groups refuses writes because the disk is full.
func diskFull(groups []replica.Status) bool {
	return slices.ContainsFunc(groups, func(g replica.Status) bool { return g.DiskFull })
}

// statuses collects the state of the groups from every event loop. silent names the loops that have not finished when ctx
// ends, or when no group has been described for turnMax. A loop that has stopped has no groups.
func (r *loopSet) statuses(ctx context.Context) (groups []replica.Status, silent []string) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stuck := time.AfterFunc(turnMax, cancel)
	defer stuck.Stop()
	answers := make([]chan []replica.Status, r.loops)
	for i := range answers {
		answers[i] = make(chan []replica.Status, 1)
		var found []replica.Status
		r.visitStatuses(i, func(s replica.Status) { found = append(found, s); stuck.Reset(turnMax) }, func() { answers[i] <- found })
	}
	for i, answer := range answers {
		select {
		case found := <-answer:
			groups = append(groups, found...)
		case <-ctx.Done():
			if len(answer) == 0 {
				silent = append(silent, fmt.Sprintf("the event loop of %s, which has not responded for %v", loopName(i), turnMax))
			} else {
				groups = append(groups, <-answer...)
			}
		}
	}
	return groups, silent
}

func loopName(i int) string {
	if i == 0 {
		return "the metadata"
	}
	return fmt.Sprintf("shard %d", i-1)
}

// whyBehind says why reads of a group may return old state; "" if they do not.
func whyBehind(g *replica.Status) string {
	switch {
	case g.Moving:
		return "" // The members serve its reads, and a move may take hours.
	case !g.Verdict.Sound() && g.Group == vsr.MetadataGroup:
		return "its state differs from that of other replicas"
	case g.Holes > 0 && g.Group == vsr.MetadataGroup:
		return fmt.Sprintf("its log has %d corrupt ops", g.Holes)
	case !g.Verdict.Sound() || g.Holes > 0:
		return "" // The partition serves no reads, perhaps on any node. The other partitions must stay reachable.
	case g.NoSpace:
		return "its disk has no room for what it must copy from another node"
	case g.Transferring:
		return "it is receiving a checkpoint from another node"
	case !g.Led:
		return fmt.Sprintf("no heartbeat from the primary in view %d", g.State.View)
	case g.Barrier > 0:
		return fmt.Sprintf("it has applied op %d, and serves reads from op %d on", g.CommitMin, g.Barrier)
	case !g.Readable:
		return fmt.Sprintf("op %d of %d is applied", g.CommitMin, g.CommitMax)
	}
	return ""
}
