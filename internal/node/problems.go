package node

import (
	"context"
	"encoding/json"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/singleflight"

	"galgo/internal/backend"
	"galgo/internal/cluster/peer"
	"galgo/internal/observe/problem"
	"galgo/internal/sys/clock"
	"galgo/internal/vsr/membership"
)

const (
	// reportTimeout limits the wait for the report of a node, also of this one.
	reportTimeout = 2 * time.Second
	// problemsTimeout limits the whole list. A scrape waits 3 s for it.
	problemsTimeout = 2700 * time.Millisecond
	// problemsRequest asks for a problem.Report, under peer.SubjectReport.
	problemsRequest = `{"problems":true}`
)

// problemFinder collects the problems of the cluster. It implements broker.ProblemFinder.
type problemFinder struct {
	node    *Node
	work    context.Context
	started time.Time
	// unscheduled is the last time, in ns since 1970, at which the cluster had nothing to back up.
	unscheduled atomic.Int64
	// Concurrent callers share the work, so that clients cannot multiply it, and a loop that hangs is asked only once.
	shared singleflight.Group
}

type reports = map[membership.NodeID]*problem.Report

func (f *problemFinder) All(ctx context.Context) problem.List { return f.find(ctx, f.allReports, true) }

func (f *problemFinder) OfNodes(ctx context.Context) problem.List {
	return f.find(ctx, f.allReports, false)
}

// forMetrics leaves out what the other nodes export. Every node is scraped, so only one surveys the partitions.
func (f *problemFinder) forMetrics() problem.List {
	self := f.node.broker.NodeID()
	leader, known := f.node.engine.MetadataLeader()
	return f.find(f.work, func() reports { return reports{self: f.ownReport()} }, known && leader == self)
}

func (f *problemFinder) find(ctx context.Context, ask func() reports, survey bool) problem.List {
	ctx, cancel := context.WithTimeout(ctx, problemsTimeout)
	defer cancel()
	n := f.node
	var c problem.Cluster
	var surveying sync.WaitGroup
	survey = survey && n.cluster != nil
	if survey && n.engine.Current() { // Without the metadata, every replica would count as absent.
		surveying.Go(func() { c.Replicas = n.cluster.services.Load().Resize.SurveyReplicas(ctx) })
	}
	c.Reports = ask()
	surveying.Wait()
	c.Membership, c.View = n.membership(anyClient), n.engine.View()
	l := c.Problems()
	if self := c.Nodes[c.Self].Name; survey && c.Replicas == nil && !l.Has(problem.NoQuorum) {
		l.Add(problem.Unknown, self, "node %q cannot find out the state of the partitions now", self)
	}
	l.Sort()
	return l
}

// allReports asks the nodes that are reachable. The caller must not change the result.
func (f *problemFinder) allReports() reports {
	result, _, _ := f.shared.Do("all", func() (any, error) {
		m, all := f.node.membership(anyClient), reports{}
		arrived := make([]*problem.Report, len(m.Nodes))
		var asking sync.WaitGroup
		for i, n := range m.Nodes {
			if i != m.Self && n.Status != backend.NodeUnreachable {
				asking.Go(func() { arrived[i] = f.reportOf(n.Replica) })
			}
		}
		arrived[m.Self] = f.ownReport()
		asking.Wait()
		for i, n := range m.Nodes {
			all[n.Replica] = arrived[i]
		}
		return all, nil
	})
	return result.(reports)
}

// reportOf returns nil unless another node responds in time.
func (f *problemFinder) reportOf(id membership.NodeID) *problem.Report {
	b, ok := peer.Caller(f.node.cluster.links.Call).Ask(f.work, clock.System{}, time.Now().Add(reportTimeout), id, peer.SubjectReport, []byte(problemsRequest))
	r := new(problem.Report)
	if !ok || json.Unmarshal(b, &r) != nil {
		return nil
	}
	return r
}

// ownReport returns nil while the node recovers, and while an event loop or the disk hangs. f may be nil.
func (f *problemFinder) ownReport() *problem.Report {
	if f == nil {
		return nil
	}
	select {
	case r := <-f.shared.DoChan("own", func() (any, error) { return f.examine(), nil }):
		return r.Val.(*problem.Report)
	case <-time.After(reportTimeout):
		return nil
	}
}
