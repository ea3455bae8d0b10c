package node

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/topology"
	"galgo/internal/shard/datadir"
	"galgo/internal/storage/disk"
	"galgo/internal/storage/superblock"
	"galgo/internal/vsr/membership"
)

// storeSingle records that a cluster of one runs without its links again.
func storeSingle(ctx context.Context, n *Node) error {
	if n.engine.View().IsSingle() {
		return nil
	}
	self := topology.SingleNode(n.engine.Replicas().DiskID())
	return n.runOperation(ctx, schema.OperationNode, topology.NodeOp{Step: topology.NodeUpdate, NodeInfo: self}.Encode())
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
