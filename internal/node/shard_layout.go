package node

import (
	"log/slog"

	"galgo/internal/config"
)

// shardLayout has what decides whether a number of shards suits a node.
type shardLayout struct {
	shards    int
	inCluster bool
	walLimit  config.ByteSize
	disk      config.ByteSize // 0 if it is unknown
}

func shardLayoutOf(n *Node) shardLayout {
	l := shardLayout{shards: len(n.engine.Drivers()) - 1, inCluster: n.cluster != nil, walLimit: n.cfg.WAL.Limit} // The other driver is the metadata's.
	if n.owned != nil {
		if _, total, err := n.owned.Free(); err == nil {
			l.disk = config.ByteSize(total)
		}
	}
	return l
}

func (l shardLayout) warn(log *slog.Logger) {
	// With its freed files, the log of a shard takes twice wal.limit.
	if logs := 2 * config.ByteSize(l.shards) * l.walLimit; l.shards > 1 && l.disk > 0 && logs > l.disk/2 {
		log.Warn("the logs of the shards may take over half of the disk; lower system.shards or wal.limit", "shards", l.shards, "logs", logs, "disk", l.disk)
	}
	// The remainder of a group's number chooses both its shard, and its primary among three or five replicas.
	if l.inCluster && (l.shards%3 == 0 || l.shards%5 == 0) {
		log.Warn("with a multiple of 3 or 5, the primaries of this node may gather in a few shards; set system.shards to a power of two", "shards", l.shards)
	}
}
