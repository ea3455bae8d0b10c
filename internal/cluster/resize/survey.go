package resize

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"sync"
	"time"

	"galgo/internal/cluster/allocator"
	"galgo/internal/cluster/peer"
	"galgo/internal/cluster/upgrade"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/topology"
	"galgo/internal/replica"
	"galgo/internal/sys/clock"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

const (
	surveyTimeout = 2 * time.Second
	// historyMax is the longest gap between two surveys across which a node counts as having stayed up or down.
	historyMax = 30 * time.Second
	// reportedBytesMin keeps idle partitions out of the reports. They count as empty.
	reportedBytesMin = 64 << 10
)

// report is the response to peer.SubjectUsage, as JSON.
type report struct {
	Node topology.NodeInfo `json:"node"`
	// Recovering is that of upgrade.Node.
	Recovering bool `json:"recovering,omitempty"`
	// Level is Options.Level.
	Level schema.Level `json:"level,omitempty"`
	// Gated is the opposite of upgrade.Node.Earlier. Level cannot tell, because a setting lowers it.
	Gated bool `json:"gated,omitempty"`
	// Ready means that the node has the metadata up to the admission of its disk.
	Ready        bool          `json:"ready"`
	Uptime       time.Duration `json:"uptime_ns"`
	Capacity     uint64        `json:"capacity"`
	Used         uint64        `json:"used"`
	ReplicaBytes uint64        `json:"replica_bytes"`
	Evictable    uint64        `json:"evictable,omitempty"` // the part of Used that makes way for new replicas
	Primaries    int           `json:"primaries"`           // of partitions
	// Groups leaves out the replicas that are caught up and have nothing else to report.
	Groups []groupReport `json:"groups,omitempty"`
}

type groupReport struct {
	Group    uint64 `json:"group"`
	Bytes    uint64 `json:"bytes,omitempty"`
	Disputed bool   `json:"disputed,omitempty"`
	// Behind means that the replica cannot be relied on to acknowledge the next op. Missing, that it does not exist yet.
	Behind  bool      `json:"behind,omitempty"`
	Missing bool      `json:"missing,omitempty"`
	Learner bool      `json:"learner,omitempty"`
	Epoch   vsr.Epoch `json:"epoch,omitempty"`

	// See replica.Status.
	Fetching  bool   `json:"fetching,omitempty"`
	NoSpace   bool   `json:"no_space,omitempty"`
	BytesLeft uint64 `json:"bytes_left,omitempty"`
}

func groupReportOf(st *replica.Status) groupReport {
	learner := st.Status == vsr.StatusLearner
	current := st.Readable && (learner || st.Status == vsr.StatusNormal) && st.State.Doubt == 0 && !st.Transferring
	return groupReport{
		Group: uint64(st.Group), Bytes: st.Bytes, Disputed: st.Verdict&replica.Disputed != 0, Learner: learner, Epoch: st.State.Epoch,
		Behind: !current || !st.Verdict.Sound() || st.Holes > 0 || st.DiskFull, Fetching: st.Fetching, NoSpace: st.NoSpace, BytesLeft: st.BytesLeft,
	}
}

// HandleCall responds to peer.SubjectUsage. It does not block.
func (s *Service) HandleCall(respond func([]byte)) {
	s.report(func(r *report) {
		b, _ := json.Marshal(r) // A report has no value that JSON lacks.
		respond(b)
	})
}

// report calls done, on any goroutine, unless the node stops first.
func (s *Service) report(done func(*report)) {
	e := s.o.Engine
	current := e.Current() // The view is read afterwards, so that it is current too.
	v, loops := e.View(), len(e.Drivers())
	_, named := v.NodeWithDisk(s.o.Self.Disk)
	r := &report{Node: s.o.Self, Level: s.o.Level, Gated: true, Ready: named, Uptime: s.o.Clock.Now().Sub(s.started)}
	var mu sync.Mutex
	left, trusted, exists := loops, 0, map[uint64]bool{}
	visit := func(st replica.Status) {
		g := groupReportOf(&st)
		a, _ := v.Assignment(g.Group)
		mu.Lock()
		defer mu.Unlock()
		exists[g.Group] = true
		r.ReplicaBytes += g.Bytes
		r.Evictable += st.Evictable
		if st.Primary && st.Group != vsr.MetadataGroup {
			r.Primaries++
		}
		if g.Behind || g.Learner || a.Reassigning() || st.Primary && g.Bytes >= reportedBytesMin {
			r.Groups = append(r.Groups, g)
		}
		if st.State.Doubt == 0 {
			trusted++
		} else {
			r.Recovering = true
		}
	}
	finish := func() {
		for a := range v.Assignments() {
			if !exists[a.Group] && a.Nodes().Has(s.o.Self.ID) {
				r.Groups = append(r.Groups, groupReport{Group: a.Group, Behind: true, Missing: true})
			}
		}
		// A partition that a replaced disk has not created yet may still begin in doubt.
		r.Recovering = r.Recovering || !current || trusted < 1+int(v.Counts().Partitions)
		if s.o.Free != nil {
			if free, total, err := s.o.Free(); err == nil {
				r.Capacity, r.Used = total, total-min(free, total)
			}
		}
		done(r)
	}
	for loop := range loops {
		e.VisitStatuses(loop, visit, func() {
			mu.Lock()
			defer mu.Unlock()
			if left--; left == 0 {
				s.o.Clock.Go(finish) // An event loop must not wait for the file system.
			}
		})
	}
}

// collect asks all nodes for their reports. That of a node which has not responded is nil.
func (s *Service) collect(ctx context.Context) (reports [membership.NodesMax]*report) {
	all, _ := s.o.Engine.Replicas().Nodes()
	var mu sync.Mutex
	var arrived [membership.NodesMax]*report
	var cancels []func()
	left := all.Len()
	clock.Await(ctx, s.o.Clock, s.o.Clock.Now().Add(surveyTimeout), func(done func(struct{})) {
		for id := range all.Nodes() {
			take := func(r *report) {
				mu.Lock()
				defer mu.Unlock()
				if arrived[id], left = r, left-1; left == 0 {
					done(struct{}{})
				}
			}
			switch {
			case id == s.o.Self.ID:
				s.report(take)
			case !s.responds(id):
				take(nil)
			default:
				cancels = append(cancels, s.o.Call(id, peer.Control, peer.SubjectUsage, nil, nil, func(b []byte, _ error) { take(decodeReport(b, id)) }))
			}
		}
	})
	for _, cancel := range cancels {
		cancel()
	}
	mu.Lock()
	defer mu.Unlock()
	return arrived
}

// SurveyForUpgrade implements upgrade.Options.Survey.
func (s *Service) SurveyForUpgrade(ctx context.Context) (nodes []upgrade.Node) {
	reports := s.collect(ctx)
	all, voters := s.o.Engine.Replicas().Nodes()
	for id := range all.Nodes() {
		n := upgrade.Node{NodeInfo: topology.NodeInfo{Name: s.nameOf(s.o.Engine.View(), id)}}
		if r := reports[id]; r != nil {
			n = upgrade.Node{NodeInfo: r.Node, Responded: true, Earlier: !r.Gated, Allowed: r.Level, Recovering: r.Recovering}
		}
		n.Voter = voters.Has(id)
		nodes = append(nodes, n)
	}
	return nodes
}

func decodeReport(b []byte, from membership.NodeID) *report {
	r := new(report)
	if json.Unmarshal(b, r) != nil || r.Node.ID != from {
		return nil
	}
	return r
}

// survey returns the metadata, and what the allocator needs besides.
func (s *Service) survey(ctx context.Context) (*metadata.View, allocator.Input, [membership.NodesMax]*report) {
	reports := s.collect(ctx)
	v, now := s.o.Engine.View(), s.o.Clock.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	if now.Sub(s.surveyed) > historyMax {
		s.nodes, s.progress = nil, nil
	}
	nodes, groups := map[membership.NodeID]allocator.NodeReport{}, map[uint64]allocator.GroupReport{}
	for n := range v.Nodes() {
		r := reports[n.ID]
		if r == nil || r.Node.Disk != n.Disk {
			r = &report{}
		}
		last, known := s.nodes[n.ID]
		nodes[n.ID] = allocator.NodeReport{Up: r.Ready, Since: since(r, last, known, s.silences.byDisk[n.Disk], now), Capacity: r.Capacity, Used: r.Used - min(r.Used, r.Evictable)}
		for _, g := range r.Groups {
			groups[g.Group] = allocator.GroupReport{Bytes: max(g.Bytes, groups[g.Group].Bytes), Disputed: g.Disputed || groups[g.Group].Disputed}
		}
	}
	c, all := s.replicaStatesOf(v, &reports), map[uint64]progress{}
	for a := range v.Reassignments() {
		if m, ok := s.moved[a.Group]; ok {
			s.moved[a.Group] = move{now, m.to}
		}
		g := groups[a.Group]
		all[a.Group] = s.progress[a.Group].next(c, a, g.Bytes, now)
		g.Progress = all[a.Group].at
		groups[a.Group] = g
	}
	maps.DeleteFunc(s.moved, func(_ uint64, m move) bool { return now.Sub(m.ended) > s.o.Limits.Rest })
	for group, m := range s.moved {
		g := groups[group]
		g.Moved, g.MovedTo = m.ended, m.to
		groups[group] = g
	}
	s.progress = all
	s.nodes, s.surveyed = nodes, now
	return v, s.input(nodes, groups), reports
}

// since returns when a node last went up or down. Without a history its uptime or its silence counts, so that a new
// primary of the metadata does not wait for all nodes again.
func since(r *report, last allocator.NodeReport, known bool, silence time.Duration, now time.Time) time.Time {
	started := now.Add(-r.Uptime)
	switch {
	case known && last.Up != r.Ready:
		return now
	case !known && !r.Ready:
		return now.Add(-silence)
	case !r.Ready:
		return last.Since
	}
	return slices.MaxFunc([]time.Time{last.Since, started}, time.Time.Compare)
}
