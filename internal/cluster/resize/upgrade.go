package resize

import (
	"cmp"
	"context"
	"strings"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/topology"
	"galgo/internal/vsr/membership"
)

// Upgrade raises the cluster to target, which must be schema.Level4 or more. A raise cannot be undone, so it does not
// go a part of the way if a node allows less.
func (s *Service) Upgrade(ctx context.Context, target schema.Level) error {
	if s.o.Engine.View().Level() >= target {
		return nil
	}
	reports := s.collect(ctx)
	for id, r := range reports {
		if r != nil && cmp.Or(r.Level, schema.Level4) < target && (r.Obstacle == "" || s.o.Engine.View().Level() >= schema.Level4) {
			return galgo.Errorf(codeRefused, "the cluster cannot be raised to level %d; %s runs an earlier release, or has a lower cluster.level_max", target, s.o.Name(membership.NodeID(id)))
		}
	}
	return s.raise(ctx, target, reports)
}

// UpgradeFully raises the cluster as far as all nodes allow, and at least to schema.Level4.
func (s *Service) UpgradeFully(ctx context.Context) error {
	return s.raise(ctx, schema.LevelKnown, s.collect(ctx))
}

// Begin is UpgradeFully for a cluster that has not served yet. It does nothing if the settings or the release of a node keep
// the members fixed, so the caller retries after any error.
func (s *Service) Begin(ctx context.Context) error {
	if s.o.Engine.View().Level().Has(schema.Membership) || !s.o.Level.Has(schema.Membership) {
		return nil
	}
	reports := s.collect(ctx)
	for _, r := range reports {
		if r != nil && !r.Level.Has(schema.Membership) {
			return nil
		}
	}
	return s.raise(ctx, s.o.Level, reports)
}

// raise needs the report of every node, because one that is down may return with an earlier release. The op that ends
// the fixed members also names their disks, and a disk that is still recovering by rule 23 could forget what its
// predecessor has promised.
func (s *Service) raise(ctx context.Context, target schema.Level, reports [membership.NodesMax]*report) error {
	v := s.o.Engine.View()
	raise := metadata.RaiseLevel{Level: target, ID: v.ClusterID()}
	all, _ := s.o.Engine.Replicas().Nodes()
	var obstacles []string
	for id := range all.Nodes() {
		switch r := reports[id]; {
		case r == nil:
			obstacles = append(obstacles, s.o.Name(id)+": it does not respond, or runs an earlier release")
		case r.Obstacle != "" && !v.Level().Has(schema.Membership):
			obstacles = append(obstacles, s.o.Name(id)+": "+r.Obstacle)
		default:
			raise.Level = min(raise.Level, cmp.Or(r.Level, schema.Level4))
			raise.Founders = append(raise.Founders, r.Node)
		}
	}
	switch {
	case raise.Level <= v.Level():
		return nil
	case len(obstacles) > 0:
		return galgo.Errorf(codeRefused, "the cluster cannot be raised to level %d now; %s", raise.Level, strings.Join(obstacles, "; "))
	case v.Level().Has(schema.Membership): // The op needs a valid list, and ignores it once the nodes are stored.
		raise.Founders = []topology.NodeInfo{{Name: s.o.Self.Name, Disk: s.o.Self.Disk}}
	}
	err := s.submit(ctx, metadata.Request{Operation: schema.OperationRaiseLevel, Body: raise.Encode()})
	if err != nil && s.o.Engine.View().Level() < raise.Level {
		return err
	}
	if v.Bootstrapped() {
		s.o.Log.Info("raised the level of the cluster", "from", v.Level(), "to", raise.Level)
	}
	return nil
}
