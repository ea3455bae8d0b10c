package schema

import (
	"math"
	"slices"
	"strconv"

	"galgo"
)

// The configs that control retention. ConfigKeepUnread is galgo's own.
const (
	ConfigRetentionMs    = "retention.ms"
	ConfigRetentionBytes = "retention.bytes"
	ConfigSegmentBytes   = "segment.bytes"
	ConfigSegmentMs      = "segment.ms"
	ConfigKeepUnread     = galgo.OptionKeepUnread
)

// Limits says what retention deletes from a topic. A limit that is not set is galgo.Never.
type Limits struct {
	Age uint64 // µs
	// A topic has at most one limit of size. The partitions share TopicBytes, and each keeps at least PartitionBytes.
	TopicBytes, PartitionBytes uint64
	// KeepUnread makes every limit wait for consumers, groups and queues.
	KeepUnread bool
}

// Any reports whether a limit is set.
func (l Limits) Any() bool { return min(l.Age, l.TopicBytes, l.PartitionBytes) != galgo.Never }

// PartitionQuotaMin is the least share of Limits.TopicBytes that a partition gets.
const PartitionQuotaMin = 64 << 10

// PartitionSize returns the bytes above which a partition loses segments, and those that it keeps then. Without a limit of
// size both are galgo.Never.
func (l Limits) PartitionSize(partitions uint32) (most, least uint64) {
	if l.TopicBytes == galgo.Never {
		return max(l.PartitionBytes, 1), l.PartitionBytes
	}
	quota := max(l.TopicBytes/uint64(max(partitions, 1)), PartitionQuotaMin)
	return quota, quota / 4 * 3 // Deleting an oversized segment must not remove most of the quota.
}

// Limits is the one way to read the retention of a topic. optionsKeep matters only until the options are Normalized: it says
// whether a limit that was set under Iggy's name keeps unread messages.
func (o *TopicOptions) Limits(partitions uint32, optionsKeep bool) Limits {
	if !o.normalized {
		return o.level6Limits(partitions, optionsKeep)
	}
	age, bytes := o.Configs.limits()
	return Limits{Age: age, TopicBytes: o.topicSize, PartitionBytes: bytes, KeepUnread: o.Configs.KeepsUnread()}
}

// HasLimitsOf reports whether the limits that are stored outside the configs are equal.
func (o *TopicOptions) HasLimitsOf(other *TopicOptions) bool {
	return o.expiry == other.expiry && o.topicSize == other.topicSize
}

// limits returns retention.ms in µs and retention.bytes, as far as the cleanup policy lets them delete.
func (k TopicConfigs) limits() (age, bytes uint64) {
	if k.DeletesNothing() {
		return galgo.Never, galgo.Never
	}
	return max(k.Scaled(ConfigRetentionMs, 1000), 1), k.Scaled(ConfigRetentionBytes, 1)
}

// KeepsUnread returns the stored value of ConfigKeepUnread.
func (k TopicConfigs) KeepsUnread() bool { return k.Get(ConfigKeepUnread) == "true" }

// DeletesNothing reports whether the cleanup policy turns retention.ms and retention.bytes off: it is compact
// alone, or empty.
func (k TopicConfigs) DeletesNothing() bool {
	policy, isSet := k.Lookup(ConfigCleanupPolicy)
	return isSet && (policy == "compact" || policy == "")
}

// Scaled returns the numeric value of a config times a factor. It returns galgo.Never if the value
// is absent, negative or too large.
func (k TopicConfigs) Scaled(name string, by uint64) uint64 {
	text := k.Get(name)
	if text == "" {
		return galgo.Never
	}
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil || n < 0 || uint64(n) > math.MaxInt64/by {
		return galgo.Never
	}
	return uint64(n) * by
}

// Unscaled returns the value of a config that counts in larger units than a limit. It rounds up, so that the config deletes
// no more than the limit.
func Unscaled(limit, by uint64) string {
	if limit > math.MaxInt64 {
		return "-1"
	}
	return strconv.FormatUint((limit+by-1)/by, 10)
}

// WithFittingSegments adds a segment size to the options of a new topic if they have none, and
// their max_topic_size would be rejected for being below the default segment size.
func WithFittingSegments(options []galgo.Header) []galgo.Header {
	o := DefaultTopicOptions()
	for _, h := range options {
		switch h.Key.String() {
		case galgo.OptionSegmentSize:
			return options
		case galgo.OptionMaxTopicSize:
			if _, err := setMaxTopicSize(&o, h.Value); err != nil {
				return options
			}
		}
	}
	if o.topicSize < galgo.SegmentSizeMin || o.topicSize >= o.SegmentSize {
		return options
	}
	size := galgo.Uint64Value(o.topicSize - o.topicSize%galgo.SegmentSizeUnit)
	return append(slices.Clip(options), galgo.Header{Key: galgo.StringValue(galgo.OptionSegmentSize), Value: size})
}
