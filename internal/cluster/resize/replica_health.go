package resize

import (
	"context"

	"galgo/internal/metadata/schema"
	"galgo/internal/problem"
)

// SurveyReplicas asks the nodes which members of each group are caught up, in the sense of CheckStop. It returns nothing
// if ctx ends first, or if this node itself has not reported.
func (s *Service) SurveyReplicas(ctx context.Context) (groups []problem.Replicas) {
	reports := s.reports.get(ctx)
	if reports[s.o.Self.ID] == nil {
		return nil
	}
	c := s.replicaStatesOf(s.o.Engine.View(), &reports)
	all, _ := s.o.Engine.Replicas().Nodes()
	for id := range all.Nodes() {
		// Releases below this level send no report. If they counted as down, a rolling upgrade would look like an outage.
		if c.view.Level() < schema.Level3 && reports[id] == nil && s.responds(id) {
			c.up = c.up.With(id)
		}
	}
	for a := range s.assignments(c.view) {
		members := c.memberLists(a)[0]
		groups = append(groups, problem.Replicas{Group: a.Group, Members: members.Set(), CaughtUp: c.caughtUp(a, members)})
	}
	return groups
}
