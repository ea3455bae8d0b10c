package engine

import "galgo/internal/shard"

// ShardStats returns the statistics of the shard of one loop, numbered as in Drivers. It must be
// called on that loop.
func (e *Engine) ShardStats(loop int) shard.Stats {
	if loop == 0 {
		return e.meta.Stats()
	}
	return e.data[loop-1].Stats()
}
