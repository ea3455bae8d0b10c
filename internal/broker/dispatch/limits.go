package dispatch

import (
	"galgo/internal/broker/limits"
	"galgo/internal/partition/queue"
)

// The names of the limits in metrics and messages.
const (
	LimitTracked    = "queue_messages_per_partition"
	LimitReasons    = "queue_reason_bytes_per_partition"
	LimitShardBytes = "queue_bytes_per_shard"
	limitLeased     = "queue_leases_per_partition"
)

func trackedLimit(used uint64) limits.Limit {
	return limits.Limit{Name: LimitTracked, Used: used, Max: queue.TrackedMax}
}

func reasonsLimit(used uint64) limits.Limit {
	return limits.Limit{Name: LimitReasons, Used: used, Max: queue.ReasonsMax}
}

// Limits returns the highest usage among the sources that this node leads. Leases are measured against the most that a queue
// can allow, because one with a lower setting is meant to reach that.
func (s *Service) Limits() []limits.Limit {
	var tracked, reasons, leased, bytes uint64
	view := s.cfg.Backend.View()
	for source, status := range s.Led {
		stats, _ := s.cfg.OwnStats(view, source.Partition)
		tracked, reasons = max(tracked, status.Tracked()), max(reasons, status.ReasonBytes)
		leased, bytes = max(leased, status.Messages[queue.Leased]), max(bytes, stats.Shard.QueueBytes)
	}
	return []limits.Limit{
		trackedLimit(tracked), reasonsLimit(reasons),
		{Name: limitLeased, Used: leased, Max: queue.LeasedMax}, {Name: LimitShardBytes, Used: bytes, Max: s.cfg.ShardBytesMax},
	}
}

// limitOf returns the name of the limit that a full queue has reached.
func limitOf(full *queue.Status) string {
	if full.Tracked() >= queue.TrackedMax {
		return LimitTracked
	}
	return LimitShardBytes
}
