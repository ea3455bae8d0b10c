package schema

import (
	"strconv"
	"strings"

	"galgo"
)

// The Kafka configs that control compaction, beside ConfigSegmentMs.
const (
	ConfigCleanupPolicy    = "cleanup.policy"
	ConfigMinCompactionLag = "min.compaction.lag.ms"
	ConfigMaxCompactionLag = "max.compaction.lag.ms"
	ConfigDeleteRetention  = "delete.retention.ms"
	ConfigDirtyRatio       = "min.cleanable.dirty.ratio"
)

// Compacted reports whether the cleanup policy includes compact.
func (k TopicConfigs) Compacted() bool {
	return strings.Contains(k.Get(ConfigCleanupPolicy), "compact")
}

// LagsConflict reports whether a change from the configs old has put the minimum compaction lag above
// the maximum. Earlier releases have stored such values, and those must not block other changes.
func (k TopicConfigs) LagsConflict(old TopicConfigs) bool {
	least, most := k.Get(ConfigMinCompactionLag), k.Get(ConfigMaxCompactionLag)
	if least == "" || least == old.Get(ConfigMinCompactionLag) && most == old.Get(ConfigMaxCompactionLag) {
		return false
	}
	return k.Scaled(ConfigMinCompactionLag, 1) > k.Scaled(ConfigMaxCompactionLag, 1)
}

// CompactionRules are the values of the configs for compaction, or Kafka's defaults. Times are in µs, or galgo.Never.
type CompactionRules struct {
	DirtyRatio                         float64
	MinLag, MaxLag, TombstoneRetention uint64
}

// CompactionRules returns false unless the cleanup policy includes compact.
func (k TopicConfigs) CompactionRules() (r CompactionRules, ok bool) {
	if !k.Compacted() {
		return r, false
	}
	µs := func(name string, otherwise uint64) uint64 {
		if k.Get(name) == "" {
			return otherwise
		}
		return k.Scaled(name, 1000)
	}
	r = CompactionRules{0.5, µs(ConfigMinCompactionLag, 0), µs(ConfigMaxCompactionLag, galgo.Never), µs(ConfigDeleteRetention, 24*60*60*1e6)}
	if ratio, err := strconv.ParseFloat(k.Get(ConfigDirtyRatio), 64); err == nil && 0 <= ratio && ratio <= 1 {
		r.DirtyRatio = ratio
	}
	return r, true
}
