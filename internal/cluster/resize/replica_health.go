package resize

import (
	"context"
	"time"

	"galgo/internal/observe/problem"
	"galgo/internal/sys/clock"
	"galgo/internal/vsr"
)

// secondLookDelay is longer than a group usually takes to start, or to change its members or its primary.
const secondLookDelay = 500 * time.Millisecond

// SurveyReplicas asks the nodes which members of each group are caught up, in the sense of CheckStop. It returns nothing
// if ctx ends first, or if this node itself has not reported.
func (s *Service) SurveyReplicas(ctx context.Context) []problem.Replicas {
	return confirmOutages(s.surveyReplicas(ctx), func() []problem.Replicas {
		if !clock.Sleep(ctx, s.reports.clock, secondLookDelay) {
			return nil
		}
		return s.surveyReplicas(ctx)
	})
}

// confirmOutages takes the groups without a quorum from a second survey, if that has them. While replicas move, a survey
// often meets some group between two epochs, which is no outage.
func confirmOutages(groups []problem.Replicas, again func() []problem.Replicas) []problem.Replicas {
	suspects := map[uint64]int{}
	for i, g := range groups {
		if g.CaughtUp.Len() < vsr.QuorumsOf(g.Members.Len()).Replication {
			suspects[g.Group] = i
		}
	}
	if len(suspects) == 0 {
		return groups
	}
	for _, g := range again() {
		if i, ok := suspects[g.Group]; ok {
			groups[i] = g
		}
	}
	return groups
}

func (s *Service) surveyReplicas(ctx context.Context) (groups []problem.Replicas) {
	reports := s.reports.get(ctx)
	if reports[s.o.Self.ID] == nil {
		return nil
	}
	c := s.replicaStatesOf(s.o.Engine.View(), &reports)
	for a := range c.view.Assignments() {
		members := c.memberLists(a)[0]
		groups = append(groups, problem.Replicas{Group: a.Group, Members: members.Set(), CaughtUp: c.caughtUp(a, members)})
	}
	return groups
}
