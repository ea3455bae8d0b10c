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
	"galgo/internal/config"
	"galgo/internal/metadata/schema"
)

// The configs that stand for options of a topic.
const (
	retentionMs    = schema.ConfigRetentionMs
	retentionBytes = schema.ConfigRetentionBytes
	segmentBytes   = schema.ConfigSegmentBytes
)

const (
	longest        = "9223372036854775807"
	configValueMax = schema.TopicConfigsMax / 2
)

// topicConfig is one of Kafka's configs of a topic. schema.ConfigEffect says what it does.
type topicConfig struct {
	kind  kmsg.ConfigType
	usual string // see also Server.usualConfigs
	least int64  // of a number
	oneOf string // words; empty: any
}

var topicConfigs = map[string]topicConfig{
	"cleanup.policy":         {kind: kmsg.ConfigTypeList, usual: "delete", oneOf: "compact delete"},
	"compression.type":       {kind: kmsg.ConfigTypeString, usual: "producer", oneOf: "producer uncompressed gzip snappy lz4 zstd"},
	"max.message.bytes":      {kind: kmsg.ConfigTypeInt},
	"message.timestamp.type": {kind: kmsg.ConfigTypeString, usual: "CreateTime", oneOf: "CreateTime LogAppendTime"},
	retentionBytes:           {kind: kmsg.ConfigTypeLong, usual: "-1", least: math.MinInt64},
	retentionMs:              {kind: kmsg.ConfigTypeLong, usual: "-1", least: -1},
	segmentBytes:             {kind: kmsg.ConfigTypeInt, least: 1},
	schema.ConfigKeepUnread:  {kind: kmsg.ConfigTypeBoolean, oneOf: "true false"},

	"compression.gzip.level":                  {kind: kmsg.ConfigTypeInt, usual: "-1", least: -1},
	"compression.lz4.level":                   {kind: kmsg.ConfigTypeInt, usual: "9"},
	"compression.zstd.level":                  {kind: kmsg.ConfigTypeInt, usual: "3", least: -131072},
	"delete.retention.ms":                     {kind: kmsg.ConfigTypeLong, usual: "86400000"},
	"errors.deadletterqueue.group.enable":     {kind: kmsg.ConfigTypeBoolean, usual: "false", oneOf: "true false"},
	"file.delete.delay.ms":                    {kind: kmsg.ConfigTypeLong, usual: "60000"},
	"flush.messages":                          {kind: kmsg.ConfigTypeLong, usual: longest},
	"flush.ms":                                {kind: kmsg.ConfigTypeLong, usual: longest},
	"follower.replication.throttled.replicas": {kind: kmsg.ConfigTypeList},
	"index.interval.bytes":                    {kind: kmsg.ConfigTypeInt, usual: "4096"},
	"leader.replication.throttled.replicas":   {kind: kmsg.ConfigTypeList},
	"local.retention.bytes":                   {kind: kmsg.ConfigTypeLong, usual: "-2", least: -2},
	"local.retention.ms":                      {kind: kmsg.ConfigTypeLong, usual: "-2", least: -2},
	"max.compaction.lag.ms":                   {kind: kmsg.ConfigTypeLong, usual: longest},
	"max.decompressed.message.bytes":          {kind: kmsg.ConfigTypeInt, usual: "2147483639"},
	"message.downconversion.enable":           {kind: kmsg.ConfigTypeBoolean, usual: "false", oneOf: "true false"},
	"message.format.version":                  {kind: kmsg.ConfigTypeString, usual: "3.0-IV1"},
	"message.timestamp.after.max.ms":          {kind: kmsg.ConfigTypeLong, usual: longest},
	"message.timestamp.before.max.ms":         {kind: kmsg.ConfigTypeLong, usual: longest},
	"message.timestamp.difference.max.ms":     {kind: kmsg.ConfigTypeLong, usual: longest},
	"min.cleanable.dirty.ratio":               {kind: kmsg.ConfigTypeDouble, usual: "0.5"},
	"min.compaction.lag.ms":                   {kind: kmsg.ConfigTypeLong, usual: "0"},
	"min.insync.replicas":                     {kind: kmsg.ConfigTypeInt, least: 1},
	"preallocate":                             {kind: kmsg.ConfigTypeBoolean, usual: "false", oneOf: "true false"},
	"remote.copy.lag.bytes":                   {kind: kmsg.ConfigTypeLong, usual: "-1", least: -1},
	"remote.copy.lag.ms":                      {kind: kmsg.ConfigTypeLong, usual: "0", least: -1},
	"remote.log.copy.disable":                 {kind: kmsg.ConfigTypeBoolean, usual: "false", oneOf: "true false"},
	"remote.log.delete.on.disable":            {kind: kmsg.ConfigTypeBoolean, usual: "false", oneOf: "true false"},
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

// itemsOf has each item of a list once.
func itemsOf(list string) (items []string) {
	for item := range strings.SplitSeq(list, ",") {
		if item = strings.TrimSpace(item); item != "" && !slices.Contains(items, item) {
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

// checkPromises refuses the values that promise what this server does not keep for a topic with the options. Values
// that the topic has already are not checked, so that they do not stand in the way of other changes.
func (s *Server) checkPromises(configs map[string]string, o *schema.TopicOptions) denial {
	for _, name := range slices.Sorted(maps.Keys(configs)) {
		n, err := strconv.ParseInt(configs[name], 10, 64)
		if err != nil || configs[name] == o.Configs.Get(name) {
			continue
		}
		switch frame, majority := int64(s.cfg.MessageBus.MaxMessageSize), int64(s.replicas()/2+1); {
		case name == "max.message.bytes" && n > frame:
			return deny(kerr.InvalidConfig, "%s=%d is above what the server takes in a request: want at most %d, or raise message_bus.max_message_size", name, n, frame)
		case name == "min.insync.replicas" && n > majority:
			return deny(kerr.InvalidConfig, "%s=%d: a batch is acknowledged when %d of the %d nodes have it, so want at most %d", name, n, majority, s.replicas(), majority)
		case (name == "flush.messages" || name == "flush.ms") && n < math.MaxInt64 && !s.syncs(o):
			return deny(kerr.InvalidConfig, "%s=%d: the topic does not wait for syncs; create it with durability=persisted, or change partition.durability", name, n)
		}
	}
	return denial{}
}

// syncs reports whether the batches of a topic are synced before they are acknowledged. In a cluster all are.
func (s *Server) syncs(o *schema.TopicOptions) bool {
	if s.replicas() > 1 || o.Durability() == schema.DurabilityFsync {
		return true
	}
	return o.Durability() == schema.DurabilityDefault && s.cfg.Partition.Durability != config.DurabilityMemory
}

// firstOptions are those of a new topic that cannot change later.
func firstOptions(configs map[string]string) schema.TopicOptions {
	o := schema.DefaultTopicOptions()
	size := min(max(schema.NewTopicConfigs(configs).Scaled(segmentBytes, 1), galgo.SegmentSizeMin), galgo.SegmentSizeMax)
	o.SegmentSize = size - size%galgo.SegmentSizeUnit
	return o
}

// setElsewhere is the value of retention.ms or retention.bytes where another protocol has set the limit. Such a limit
// has another meaning than the config, so it must not become one unless a client asks for that.
const setElsewhere = "set elsewhere"

// withConfigs replaces all configs in the options of a topic, and the retention with them.
func withConfigs(o schema.TopicOptions, configs map[string]string, partitions uint32) (schema.TopicOptions, denial) {
	stored, deletedNothing := maps.Clone(configs), o.Configs.DeletesNothing()
	maps.DeleteFunc(stored, func(name, _ string) bool { return isSetElsewhere(configs, name) })
	o.Configs = schema.NewTopicConfigs(stored)
	if len(o.Configs) > schema.TopicConfigsMax {
		return o, deny(kerr.InvalidConfig, "the configs of the topic take %d bytes together, want at most %d", len(o.Configs), schema.TopicConfigsMax)
	}
	expiry, size := o.ConfiguredRetention(partitions)
	if deletedNothing || !o.Configs.DeletesNothing() {
		if isSetElsewhere(configs, retentionMs) {
			expiry = o.MessageExpiry
		}
		if isSetElsewhere(configs, retentionBytes) {
			size = o.MaxTopicSize
		}
	}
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

func isSetElsewhere(configs map[string]string, name string) bool {
	return (name == retentionMs || name == retentionBytes) && configs[name] == setElsewhere
}

// configsOf is what is set for a topic, as withConfigs takes it.
func configsOf(o *schema.TopicOptions, partitions uint32) map[string]string {
	configs := maps.Collect(o.Configs.All)
	expiry, size := o.ConfiguredRetention(partitions)
	if expiry != o.MessageExpiry {
		configs[retentionMs] = setElsewhere
	}
	if size != o.MaxTopicSize {
		configs[retentionBytes] = setElsewhere
	}
	return configs
}

// shownConfigs is what clients read back. A limit that another protocol has set shows as the nearest config.
func shownConfigs(o *schema.TopicOptions, partitions uint32) map[string]string {
	configs := configsOf(o, partitions)
	if isSetElsewhere(configs, retentionMs) {
		configs[retentionMs] = unscaled(o.MessageExpiry, 1000)
	}
	if isSetElsewhere(configs, retentionBytes) {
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
