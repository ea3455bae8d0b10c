package engine

import "galgo/internal/shard"

// ShardStats returns the statistics of one shard. loop is its index in Drivers. Call it on that
// shard's event loop.
func (e *Engine) ShardStats(loop int) shard.Stats {
	if loop == 0 {
		return e.meta.Stats()
	}
	return e.data[loop-1].Stats()
}
