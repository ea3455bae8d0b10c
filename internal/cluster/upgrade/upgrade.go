// Package upgrade raises the feature level of a cluster. It is the gate between the stored data of any release and the code
// that serves clients: a node waits in [Service.AwaitServed] until the cluster has [schema.LevelServed], and the level above
// that takes [Service.Upgrade].
//
// Below that level the nodes link only to their own release, and run only consensus. Its view changes settle the tails of
// the old logs, whose ops are applied with their old effects. The shards propose nothing but the raise, so a node that has
// not seen one has stored nothing that its previous release could not read.
package upgrade

import (
	"context"
	"encoding/binary"
	"log/slog"
	"strings"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/topology"
	"galgo/internal/sys/clock"
)

// Node is what a survey has found out about one node of the cluster.
type Node struct {
	// NodeInfo has only the name unless the node has responded.
	topology.NodeInfo
	Voter     bool // of the metadata
	Responded bool
	// Earlier means that it has responded, but runs a release which serves clients below schema.LevelServed.
	Earlier bool
	// Allowed is the highest level that its release and its settings allow.
	Allowed schema.Level
	// Recovering means that it has yet to recover what a lost disk had promised, or to catch up.
	Recovering bool
}

func (n Node) runsThisRelease() bool { return n.Responded && !n.Earlier }

// Options connect a service to its node. All are required.
type Options struct {
	View func() *metadata.View
	// Leads reports whether this node is the primary of the metadata, and has applied all that is committed.
	Leads func() bool
	// Survey asks all nodes of the cluster, this one too.
	Survey func(context.Context) []Node
	// Submit returns once this node has applied an op, or with an error.
	Submit func(context.Context, metadata.Request) error
	// Single is set on a node without links.
	Single bool
	Random func() uint64
	Clock  clock.Clock
	Log    *slog.Logger
}

// SurveyOfSingle returns Options.Survey for a node without links.
func SurveyOfSingle(self topology.NodeInfo, allowed schema.Level) func(context.Context) []Node {
	return func(context.Context) []Node {
		return []Node{{NodeInfo: self, Voter: true, Responded: true, Allowed: allowed}}
	}
}

// Service is the part of one node in raising the level. It is safe for concurrent use.
type Service struct{ o Options }

// New returns a service, which has no background work.
func New(o Options) *Service { return &Service{o} }

// Upgrade raises a cluster that serves to a level. A raise cannot be undone, so every node must allow it at this moment: one
// that is down may return with the previous release.
func (s *Service) Upgrade(ctx context.Context, target schema.Level) error {
	if s.o.View().Level() >= target {
		return nil
	}
	nodes := s.o.Survey(ctx)
	var obstacles []string
	for _, n := range nodes {
		switch {
		case !n.Responded:
			obstacles = append(obstacles, n.Name+" does not respond")
		case n.Allowed < target:
			obstacles = append(obstacles, n.Name+" runs an earlier release, or has a lower cluster.level_max")
		}
	}
	if len(obstacles) > 0 {
		return galgo.Errorf(topology.CodeNodeInUse, "the cluster cannot be raised to level %d: %s", target, strings.Join(obstacles, "; "))
	}
	return s.raise(ctx, s.o.View(), target, nodes)
}

// raise proposes the op. Unless the metadata stores the nodes already, all must have responded.
func (s *Service) raise(ctx context.Context, before *metadata.View, target schema.Level, nodes []Node) error {
	op := metadata.RaiseLevel{Level: target}
	binary.LittleEndian.PutUint64(op.ID[:], s.o.Random())
	binary.LittleEndian.PutUint64(op.ID[8:], s.o.Random())
	for _, n := range nodes {
		op.Founders = append(op.Founders, n.NodeInfo)
	}
	if before.HasFounders() {
		op.Founders = IgnoredFounders()
	}
	err := s.o.Submit(ctx, metadata.Request{Operation: schema.OperationRaiseLevel, Body: op.Encode()})
	if err != nil && s.o.View().Level() < target {
		return err
	}
	if before.Bootstrapped() {
		s.o.Log.Info("raised the level of the cluster: releases without that level no longer open its data", "from", before.Level(), "to", target)
	}
	users := before.UsersWithDanglingPermissions()
	if (before.Level() < schema.Level3 || target >= schema.Level7) && len(users) > 0 {
		s.o.Log.Warn("removed permissions on streams and topics that do not exist: grant them again if they were meant for future ones", "users", users)
	}
	return nil
}

// IgnoredFounders returns metadata.RaiseLevel.Founders for a cluster that stores its nodes. The op needs a valid list even then.
func IgnoredFounders() []topology.NodeInfo {
	return []topology.NodeInfo{{Name: "ignored", Disk: topology.DiskID{1}}}
}
