package kafka

import (
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/internal/codec"
	"galgo/internal/metadata/schema"
)

// The configs that stand for options of a topic.
const (
	retentionMs    = "retention.ms"
	retentionBytes = "retention.bytes"
	segmentBytes   = "segment.bytes"
)

const (
	longest        = "9223372036854775807"
	configValueMax = 200 // so that all configs fit into schema.KafkaConfigsMax
)

// topicConfig is one of Kafka's configs of a topic.
type topicConfig struct {
	kind   kmsg.ConfigType
	usual  string // see also Server.usualConfigs
	least  int64  // of a number
	oneOf  string // words; empty: any
	effect string // empty: it is only kept
}

var topicConfigs = map[string]topicConfig{
	"cleanup.policy": {kind: kmsg.ConfigTypeList, usual: "delete", oneOf: "compact delete",
		effect: "compact alone keeps every message, whatever retention says; nothing is compacted"},
	"compression.type": {kind: kmsg.ConfigTypeString, usual: "producer", oneOf: "producer uncompressed gzip snappy lz4 zstd",
		effect: "how fetched batches are compressed"},
	"max.message.bytes":      {kind: kmsg.ConfigTypeInt, effect: "the largest batch of a Kafka producer"},
	"message.timestamp.type": {kind: kmsg.ConfigTypeString, usual: "CreateTime", oneOf: "CreateTime LogAppendTime", effect: "which time consumers get"},
	retentionBytes:           {kind: kmsg.ConfigTypeLong, usual: "-1", least: -1, effect: "the share of each partition in max_topic_size"},
	retentionMs:              {kind: kmsg.ConfigTypeLong, usual: "-1", least: -1, effect: "message_expiry"},
	segmentBytes:             {kind: kmsg.ConfigTypeInt, least: 1, effect: "segment_size, when the topic is created"},

	"compression.gzip.level":                  {kind: kmsg.ConfigTypeInt, usual: "-1", least: -1},
	"compression.lz4.level":                   {kind: kmsg.ConfigTypeInt, usual: "9"},
	"compression.zstd.level":                  {kind: kmsg.ConfigTypeInt, usual: "3", least: -131072},
	"delete.retention.ms":                     {kind: kmsg.ConfigTypeLong, usual: "86400000"},
	"file.delete.delay.ms":                    {kind: kmsg.ConfigTypeLong, usual: "60000"},
	"flush.messages":                          {kind: kmsg.ConfigTypeLong, usual: longest},
	"flush.ms":                                {kind: kmsg.ConfigTypeLong, usual: longest},
	"follower.replication.throttled.replicas": {kind: kmsg.ConfigTypeList},
	"index.interval.bytes":                    {kind: kmsg.ConfigTypeInt, usual: "4096"},
	"leader.replication.throttled.replicas":   {kind: kmsg.ConfigTypeList},
	"local.retention.bytes":                   {kind: kmsg.ConfigTypeLong, usual: "-2", least: -2},
	"local.retention.ms":                      {kind: kmsg.ConfigTypeLong, usual: "-2", least: -2},
	"max.compaction.lag.ms":                   {kind: kmsg.ConfigTypeLong, usual: longest},
	"message.downconversion.enable":           {kind: kmsg.ConfigTypeBoolean, usual: "false", oneOf: "true false"},
	"message.format.version":                  {kind: kmsg.ConfigTypeString, usual: "3.0-IV1"},
	"message.timestamp.after.max.ms":          {kind: kmsg.ConfigTypeLong, usual: longest},
	"message.timestamp.before.max.ms":         {kind: kmsg.ConfigTypeLong, usual: longest},
	"message.timestamp.difference.max.ms":     {kind: kmsg.ConfigTypeLong, usual: longest},
	"min.cleanable.dirty.ratio":               {kind: kmsg.ConfigTypeDouble, usual: "0.5"},
	"min.compaction.lag.ms":                   {kind: kmsg.ConfigTypeLong, usual: "0"},
	"min.insync.replicas":                     {kind: kmsg.ConfigTypeInt, least: 1},
	"preallocate":                             {kind: kmsg.ConfigTypeBoolean, usual: "false", oneOf: "true false"},
	"remote.storage.enable":                   {kind: kmsg.ConfigTypeBoolean, usual: "false", oneOf: "false"},
	"segment.index.bytes":                     {kind: kmsg.ConfigTypeInt, usual: "10485760"},
	"segment.jitter.ms":                       {kind: kmsg.ConfigTypeLong, usual: "0"},
	"segment.ms":                              {kind: kmsg.ConfigTypeLong, usual: "604800000", least: 1},
	"unclean.leader.election.enable":          {kind: kmsg.ConfigTypeBoolean, usual: "false", oneOf: "true false"},
}

func unknownConfig(name string) denial {
	return deny(kerr.InvalidConfig, "Unknown topic config name: %.100s", name)
}

// setConfig checks a value, and stores it in its one spelling.
func setConfig(configs map[string]string, name string, value *string) denial {
	c, known := topicConfigs[name]
	switch {
	case !known:
		return unknownConfig(name)
	case value == nil || len(*value) > configValueMax || strings.Contains(*value, "\n"):
		return deny(kerr.InvalidConfig, "%s wants a value of one line with at most %d bytes", name, configValueMax)
	}
	items := []string{strings.TrimSpace(*value)}
	switch c.kind {
	case kmsg.ConfigTypeList:
		items = itemsOf(*value)
	case kmsg.ConfigTypeBoolean:
		items[0] = strings.ToLower(items[0])
	}
	for _, item := range items {
		if ok, want := c.accepts(item); !ok {
			return deny(kerr.InvalidConfig, "Invalid value %q for configuration %s: want %s", *value, name, want)
		}
	}
	configs[name] = strings.Join(items, ",")
	return denial{}
}

// itemsOf has each item of a list once. The empty list has one empty item.
func itemsOf(list string) (items []string) {
	for item := range strings.SplitSeq(list, ",") {
		if item = strings.TrimSpace(item); !slices.Contains(items, item) {
			items = append(items, item)
		}
	}
	return items
}

func (c *topicConfig) accepts(item string) (ok bool, want string) {
	switch c.kind {
	case kmsg.ConfigTypeInt, kmsg.ConfigTypeLong:
		most := int64(math.MaxInt64)
		if c.kind == kmsg.ConfigTypeInt {
			most = math.MaxInt32
		}
		n, err := strconv.ParseInt(item, 10, 64)
		return err == nil && c.least <= n && n <= most, strconv.FormatInt(c.least, 10) + " to " + strconv.FormatInt(most, 10)
	case kmsg.ConfigTypeDouble:
		f, err := strconv.ParseFloat(item, 64)
		return err == nil && 0 <= f && f <= 1, "0 to 1"
	}
	return c.oneOf == "" || slices.Contains(strings.Fields(c.oneOf), item), "one of: " + c.oneOf
}

// scaled multiplies a number. What is absent, negative or too large is no limit.
func scaled(number string, by uint64) uint64 {
	n, err := strconv.ParseInt(number, 10, 64)
	if err != nil || n < 0 || uint64(n) > math.MaxInt64/by {
		return galgo.Never
	}
	return uint64(n) * by
}

// retentionOf is the message_expiry and the max_topic_size that the configs of a topic stand for.
func retentionOf(o *schema.TopicOptions, partitions uint32) (expiry, size uint64) {
	if o.Kafka.KeepsAll() {
		return galgo.Never, galgo.Never
	}
	return max(scaled(o.Kafka.Get(retentionMs), 1000), 1), max(scaled(o.Kafka.Get(retentionBytes), uint64(max(partitions, 1))), o.SegmentSize)
}

// firstOptions are those of a new topic that cannot change later.
func firstOptions(configs map[string]string) schema.TopicOptions {
	o := schema.DefaultTopicOptions()
	size := min(max(scaled(configs[segmentBytes], 1), galgo.SegmentSizeMin), galgo.SegmentSizeMax)
	o.SegmentSize = size - size%galgo.SegmentSizeUnit
	return o
}

// withConfigs replaces all configs in the options of a topic, and the retention with them.
func withConfigs(o schema.TopicOptions, configs map[string]string, partitions uint32) (schema.TopicOptions, denial) {
	o.Kafka = schema.NewKafkaConfigs(configs)
	expiry, size := retentionOf(&o, partitions)
	var update codec.Options
	if expiry != o.MessageExpiry {
		update = appendOption(update, galgo.OptionMessageExpiry, expiry)
	}
	if size != o.MaxTopicSize {
		update = appendOption(update, galgo.OptionMaxTopicSize, size)
	}
	o, err := o.Update(update)
	if err != nil {
		return o, deny(kerr.InvalidConfig, "%v", err)
	}
	return o, denial{}
}

func appendOption(b codec.Options, key string, value uint64) codec.Options {
	return codec.AppendField(codec.AppendField(b, galgo.StringValue(key)), galgo.Uint64Value(value))
}

// configsOf is what is set for a topic. Where another protocol has changed the retention, it tells the one that holds.
func configsOf(o *schema.TopicOptions, partitions uint32) map[string]string {
	configs := maps.Collect(o.Kafka.All)
	expiry, size := retentionOf(o, partitions)
	if expiry != o.MessageExpiry {
		configs[retentionMs] = unscaled(o.MessageExpiry, 1000)
	}
	if size != o.MaxTopicSize {
		configs[retentionBytes] = unscaled(o.MaxTopicSize, uint64(max(partitions, 1)))
	}
	return configs
}

// unscaled rounds up, so that a limit that is read and written back deletes nothing more.
func unscaled(limit, by uint64) string {
	if limit > math.MaxInt64 {
		return "-1"
	}
	return strconv.FormatUint((limit+by-1)/by, 10)
}
