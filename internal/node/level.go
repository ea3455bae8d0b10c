package node

import (
	"context"
	"errors"
	"fmt"

	"galgo/internal/cluster/peer"
	"galgo/internal/cluster/upgrade"
	"galgo/internal/config"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/topology"
	"galgo/internal/sys/clock"
)

// ErrLevelAboveMax means that cluster.level_max is below the feature level that the cluster has
// reached.
var ErrLevelAboveMax = errors.New("node: the level of the cluster is above cluster.level_max")

// highestLevel is the highest feature level that this release and cluster.level_max allow.
func highestLevel(c *config.Cluster) schema.Level {
	if c.LevelMax == 0 || c.LevelMax >= int(schema.LevelKnown) {
		return schema.LevelKnown
	}
	return schema.Level(c.LevelMax)
}

// resolved is valid once the root user exists, which is before any client is served.
func (n *Node) resolved() config.Resolved {
	d := n.engine.View().NodeDefaults()
	return n.cfg.Resolve(config.ClusterDefaults{NoRegistry: d.NoRegistry, NoSCRAM: d.NoSCRAM, IggyNames: d.IggyNames})
}

// checkLevel refuses a cluster.level_max below the cluster's feature level. The operator would
// otherwise rely on a downgrade that is no longer possible.
func (n *Node) checkLevel() error {
	if level := n.engine.View().Level(); level > highestLevel(&n.cfg.Cluster) {
		return fmt.Errorf("%w: it is %d and is never lowered, but the setting is %d; remove the setting. Only a backup from before the raise opens in an earlier release",
			ErrLevelAboveMax, level, n.cfg.Cluster.LevelMax)
	}
	return nil
}

func (n *Node) newUpgrades() *upgrade.Service {
	o := upgrade.Options{
		View: n.engine.View, Leads: func() bool { return n.leads() && n.engine.Current() }, Submit: n.propose,
		Single: n.cluster == nil, Random: randomUint64, Clock: clock.System{}, Log: n.log,
	}
	if n.cluster != nil {
		resizes := n.cluster.services.Load().Resize
		o.Survey, o.Submit = resizes.SurveyForUpgrade, resizes.Submit
		return upgrade.New(o)
	}
	o.Survey = upgrade.SurveyOfSingle(topology.SingleNode(n.engine.Replicas().DiskID()), highestLevel(&n.cfg.Cluster))
	return upgrade.New(o)
}

// awaitServedLevel returns when this node has a feature level that it serves, and that its settings allow.
func (n *Node) awaitServedLevel(ctx context.Context) error {
	defer n.health.waitsFor("")
	err := n.upgrades.AwaitServed(ctx, func(what string) {
		n.health.waitsFor(what)
		if c := n.cluster; c != nil && n.engine.Current() && c.hasMetadata() && !c.knowsLevel.Swap(true) {
			notify(c.published)
		}
	})
	if err != nil {
		return err
	}
	return n.checkLevel()
}

// linkVersionMin returns peer.Table.VersionMin. The previous release is a peer only at its own level. Below that it would
// serve clients and this node could not, and it has no link version of its own that tells it from the release before.
func (c *cluster) linkVersionMin(level schema.Level) uint16 {
	if level > schema.LevelServed || level < schema.LevelServed && c.knowsLevel.Load() {
		return peer.VersionMax
	}
	return peer.VersionMin
}
