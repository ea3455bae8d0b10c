package node

import (
	"context"
	"fmt"
	"net/http"
	"strconv"

	"galgo/internal/config"
	"galgo/internal/engine"
	"galgo/internal/observe/metrics"
	"galgo/internal/protocol/httpapi"
	"galgo/internal/replica"
	"galgo/internal/shard"
	"galgo/internal/storage/disk"
	"galgo/internal/vsr/membership"
)

// watchProcess adds the metrics that a node has before its recovery.
func (n *Node) watchProcess(o *Options) {
	n.metrics.WatchProcess(n.version, n.phase)
	if o.LogDropped != nil {
		n.metrics.WatchLog(o.LogDropped)
	}
}

// watchDisk returns d, wrapped for metrics if they are enabled.
func (n *Node) watchDisk(d disk.Disk) disk.Disk {
	if !n.cfg.HTTP.Metrics.Enabled {
		return d
	}
	return n.metrics.WatchDisk(d)
}

func (n *Node) watchPeers() {
	if n.cluster == nil {
		return
	}
	n.metrics.WatchPeers(func() map[string]metrics.Peer {
		peers := map[string]metrics.Peer{}
		for _, other := range n.cluster.nodes() {
			if id := membership.NodeID(other.ReplicaID); id != n.cluster.self {
				peers[other.Name] = metrics.Peer{Connected: n.cluster.links.Status(id).Connected, CatchingUp: n.cluster.catchingUp(id)}
			}
		}
		return peers
	})
}

// watchEngine adds the metrics of the broker and of the shards, and logs the limits that are nearly reached, until work ends.
func (n *Node) watchEngine(work context.Context) {
	go n.broker.Limits().Run(work)
	n.metrics.WatchBroker(n.broker, n.cfg.HTTP.Metrics.MaxNames)
	n.metrics.WatchTransfers(n.engine.Transfers)
	n.metrics.WatchProblems(n.problems.Load().forMetrics)
	n.backups.addMetrics(n)
	if n.cfg.Store.URL != "" {
		n.metrics.WatchTier(n.tier.service.Status, n.tier.cache.Stats, n.tier.requests)
	}
	n.metrics.WatchMirrors(n.mirrors.Local)
	if n.cluster != nil {
		n.metrics.WatchMoves(n.cluster.services.Load().Resize.LastMoves)
	}
	for i, l := range n.loops {
		name := "metadata"
		if i > 0 {
			name = strconv.Itoa(i - 1)
		}
		n.metrics.WatchShard(name, func() (shard.Stats, bool) { return shardStats(work, n.engine, l, i) })
	}
}

// shardStats waits for the statistics and the groups of an event loop. It returns false if work ends first.
func shardStats(work context.Context, e *engine.Engine, l *loop, index int) (shard.Stats, bool) {
	answer := make(chan shard.Stats, 1)
	l.Post(func() {
		f := e.ShardStats(index)
		e.VisitStatuses(index, func(s replica.Status) { f.Groups = append(f.Groups, s) }, func() { answer <- f })
	})
	select {
	case f := <-answer:
		return f, true
	case <-work.Done():
		return shard.Stats{}, false
	}
}

// adminMetrics returns the handler of /metrics at admin.address.
func (n *Node) adminMetrics() http.Handler {
	if !n.cfg.HTTP.Metrics.Enabled {
		return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			http.Error(w, "the metrics are off; set http.metrics.enabled=true", http.StatusNotFound)
		})
	}
	return n.metrics.Handler(n.cfg.Admin.ShowNames)
}

// addMetricsRoute must be called after all other routes are added, so that it detects a conflicting
// path.
func (n *Node) addMetricsRoute(s *httpapi.Server) error {
	c := n.cfg.HTTP.Metrics
	if !c.Enabled {
		return nil
	}
	if taken := s.RoutesAt(c.Endpoint); len(taken) > 0 {
		return &config.Problem{Kind: config.ErrInvalid, Key: "http.metrics.endpoint", Value: c.Endpoint,
			Want: fmt.Sprintf("the route %s has this path; choose another, such as /metrics", taken[0])}
	}
	s.Handle(n.metrics.Route(c.Endpoint))
	return nil
}
