package upgrade

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/sys/clock"
)

const (
	// The pause between two attempts grows from pauseMin to pauseMax, because a survey visits all replicas of all nodes.
	pauseMin = 20 * time.Millisecond
	pauseMax = 250 * time.Millisecond
	// A wait is logged once it has lasted firstLogAfter, and then once in logInterval.
	firstLogAfter = 2 * time.Second
	logInterval   = 10 * time.Second
)

// AwaitServed returns when the cluster has schema.LevelServed, or with the cause of ctx. The primary of the metadata raises it
// as soon as it can. After each attempt, waits is told what the node waits for.
func (s *Service) AwaitServed(ctx context.Context, waits func(what string)) error {
	var backoff clock.Backoff
	logAt := s.o.Clock.Now().Add(firstLogAfter)
	for !s.o.View().Level().IsServed() {
		what := s.attempt(ctx)
		if s.o.View().Level().IsServed() {
			break
		}
		waits(what)
		now := s.o.Clock.Now()
		if !now.Before(logAt) {
			logAt = now.Add(logInterval)
			s.o.Log.Warn("the node serves no clients yet", "waits_for", what)
		}
		if !clock.Sleep(ctx, s.o.Clock, backoff.Next(pauseMin, pauseMax)) {
			return context.Cause(ctx)
		}
	}
	return nil
}

// attempt raises the level if this node can, and otherwise says what that waits for.
func (s *Service) attempt(ctx context.Context) string {
	nodes := s.o.Survey(ctx)
	leads := s.o.Leads() // The view is read afterwards, so that it has all that an earlier primary has committed.
	v := s.o.View()
	if v.Level().IsServed() || !haveEnough(v, nodes) || !leads {
		return describeWait(v, nodes)
	}
	err := s.raise(ctx, v, s.targetOf(v, nodes), nodes)
	if err != nil {
		return fmt.Sprintf("%s; the last attempt to raise the level: %v", describeWait(v, nodes), err)
	}
	if s.o.Single && v.RaiseMayCostAccess() {
		s.o.Log.Warn("the node stays below the highest level, which enforces ACLs, because users could lose access; run galgo cluster upgrade to see who")
	}
	return describeWait(v, nodes)
}

// haveEnough reports whether enough nodes run this release. That the op commits does not prove it: a node that has yet to
// learn the level of its cluster links to earlier releases too, and their votes count.
func haveEnough(v *metadata.View, nodes []Node) bool {
	if !v.HasFounders() {
		// The op that first stores the nodes names their disks, so none may still forget what a lost disk has promised.
		return !slices.ContainsFunc(nodes, func(n Node) bool { return !n.runsThisRelease() || n.Recovering })
	}
	voters, upgraded := 0, 0
	for _, n := range nodes {
		if n.Voter {
			voters++
		}
		if n.Voter && n.runsThisRelease() {
			upgraded++
		}
	}
	return upgraded > voters/2
}

// targetOf returns the level that needs no decision of an operator. A new cluster has nothing to lose. Nor has a single node,
// whose way back ends with any raise, unless its users could lose access, or its metadata lacks room. Other clusters may have nodes that are down.
func (s *Service) targetOf(v *metadata.View, nodes []Node) schema.Level {
	if v.Bootstrapped() && (!s.o.Single || v.RaiseMayCostAccess() || v.CheckRoomForRaise() != nil) {
		return schema.LevelServed
	}
	target := schema.LevelKnown
	for _, n := range nodes {
		target = min(target, max(n.Allowed, schema.LevelServed))
	}
	return target
}

func describeWait(v *metadata.View, nodes []Node) string {
	var silent, recovering []string
	for _, n := range nodes {
		if !n.runsThisRelease() {
			silent = append(silent, n.Name)
		} else if n.Recovering {
			recovering = append(recovering, n.Name)
		}
	}
	var what string
	switch {
	case !v.Bootstrapped():
		what = "the metadata, which a new cluster creates once all its nodes run this release"
	case v.HasFounders():
		what = fmt.Sprintf("the upgrade from level %d, which needs a majority of the voting nodes on this release", v.Level())
	default:
		what = fmt.Sprintf("the upgrade from level %d, which needs all nodes on this release, and --replace for one whose disk is lost", v.Level())
	}
	switch {
	case len(silent) > 0:
		return fmt.Sprintf("%s; down, or on an earlier release: %s", what, strings.Join(silent, ", "))
	case len(recovering) > 0 && v.Bootstrapped() && !v.HasFounders():
		return fmt.Sprintf("%s; catching up: %s; if that does not end, start all nodes on their earlier release, and repair or delete the partitions that have no leader there",
			what, strings.Join(recovering, ", "))
	case len(recovering) > 0:
		return fmt.Sprintf("%s; catching up: %s", what, strings.Join(recovering, ", "))
	}
	return what
}
