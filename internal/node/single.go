package node

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/topology"
	"galgo/internal/shard/datadir"
	"galgo/internal/storage/disk"
	"galgo/internal/storage/superblock"
	"galgo/internal/vsr/membership"
)

// storeSingle gives a new single node the newest level, so that it can grow without an upgrade. It also records that a
// cluster of one runs without its links again.
func storeSingle(ctx context.Context, n *Node) error {
	isNew, self := !n.engine.View().Bootstrapped(), topology.SingleNode(n.engine.Replicas().DiskID())
	switch v := n.engine.View(); {
	case v.IsSingle():
	case v.Level().Has(schema.SingleNode):
		return n.runOperation(ctx, schema.OperationNode, topology.NodeOp{Step: topology.NodeUpdate, NodeInfo: self}.Encode())
	case isNew && highestLevel(&n.cfg.Cluster).Has(schema.SingleNode):
		return upgradeSingle(ctx, n, schema.LevelKnown)
	case isNew:
		n.raiseLevel(ctx)
	}
	return nil
}

// upgradeSingle raises a single node as far towards a level with schema.SingleNode as its settings allow.
func upgradeSingle(ctx context.Context, n *Node, target schema.Level) error {
	self := topology.SingleNode(n.engine.Replicas().DiskID())
	raise := metadata.RaiseLevel{Level: min(target, highestLevel(&n.cfg.Cluster)), Founders: []topology.NodeInfo{self}}
	switch {
	case !raise.Level.Has(schema.SingleNode):
		return galgo.Errorf(galgo.CodeFeatureUnavailable, "this is a single node, whose next level is %d, and its cluster.level_max is %d; restart it without that setting",
			schema.SingleNode.Level, n.cfg.Cluster.LevelMax)
	case raise.Level <= n.engine.View().Level():
		return nil
	}
	rand.Read(raise.ID[:])
	return n.runOperation(ctx, schema.OperationRaiseLevel, raise.Encode())
}

// chooseOnlyNode is the metadata.ChooseNodes of a single node.
func chooseOnlyNode(_ *metadata.View, topics []metadata.NewPartitions) [][]membership.NodeID {
	count := 0
	for _, t := range topics {
		count += t.Count
	}
	return slices.Repeat([][]membership.NodeID{{0}}, count)
}

// explainSingle names the missing settings if a single node could not open a disk because that belongs to a cluster.
func explainSingle(d disk.Disk, err error) error {
	if errors.Is(err, superblock.ErrIdentityForeign) {
		if _, booted, _ := superblock.ReadBoot(d); booted {
			err = fmt.Errorf("%w (%w)", datadir.ErrNeedsLinks, err)
		}
	}
	if errors.Is(err, datadir.ErrNeedsLinks) {
		return fmt.Errorf("%w; start it as before: with --host, cluster.peer_address or cluster.nodes, and with the shared secret and the cluster.name", err)
	}
	return err
}
