package kafka

import (
	"cmp"
	"errors"
	"log/slog"
	"maps"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/internal/config"
	"galgo/internal/message/codec"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

// The Kafka configs that map to options of a galgo topic.
const (
	retentionMs    = schema.ConfigRetentionMs
	retentionBytes = schema.ConfigRetentionBytes
	segmentBytes   = schema.ConfigSegmentBytes
)

const (
	longest        = "9223372036854775807"
	configValueMax = schema.TopicConfigsMax / 2
)

// configSpec defines one of Kafka's configs.
type configSpec struct {
	kind         kmsg.ConfigType
	defaultValue string // the default; see also Server.builtInDefault
	least, most  int64  // of a numeric value; most is 0 for that of its kind
	oneOf        string // allowed values, separated by spaces; empty allows any
	pattern      *regexp.Regexp
}

var throttledReplica = regexp.MustCompile(`^(\*|\d+:\d+)$`)

// configSpecs has the configs that a kind of resource can be given.
type configSpecs map[string]configSpec

// schema.ConfigEffect says what these do.
var topicConfigs = configSpecs{
	"cleanup.policy":         {kind: kmsg.ConfigTypeList, defaultValue: "delete", oneOf: "compact delete"},
	"compression.type":       {kind: kmsg.ConfigTypeString, defaultValue: "producer", oneOf: "producer uncompressed gzip snappy lz4 zstd"},
	"max.message.bytes":      {kind: kmsg.ConfigTypeInt},
	"message.timestamp.type": {kind: kmsg.ConfigTypeString, defaultValue: "CreateTime", oneOf: "CreateTime LogAppendTime"},
	retentionBytes:           {kind: kmsg.ConfigTypeLong, defaultValue: "-1", least: math.MinInt64},
	retentionMs:              {kind: kmsg.ConfigTypeLong, defaultValue: "-1", least: -1},
	segmentBytes:             {kind: kmsg.ConfigTypeInt, least: 1},
	schema.ConfigKeepUnread:  {kind: kmsg.ConfigTypeBoolean, oneOf: "true false"},

	"compression.gzip.level":                  {kind: kmsg.ConfigTypeInt, defaultValue: "-1", least: -1, most: 9},
	"compression.lz4.level":                   {kind: kmsg.ConfigTypeInt, defaultValue: "9", least: 1, most: 17},
	"compression.zstd.level":                  {kind: kmsg.ConfigTypeInt, defaultValue: "3", least: -131072, most: 22},
	"delete.retention.ms":                     {kind: kmsg.ConfigTypeLong, defaultValue: "86400000"},
	"errors.deadletterqueue.group.enable":     {kind: kmsg.ConfigTypeBoolean, defaultValue: "false", oneOf: "true false"},
	"file.delete.delay.ms":                    {kind: kmsg.ConfigTypeLong, defaultValue: "60000"},
	"flush.messages":                          {kind: kmsg.ConfigTypeLong, defaultValue: longest, least: 1},
	"flush.ms":                                {kind: kmsg.ConfigTypeLong, defaultValue: longest},
	"follower.replication.throttled.replicas": {kind: kmsg.ConfigTypeList, pattern: throttledReplica},
	"index.interval.bytes":                    {kind: kmsg.ConfigTypeInt, defaultValue: "4096"},
	"leader.replication.throttled.replicas":   {kind: kmsg.ConfigTypeList, pattern: throttledReplica},
	"local.retention.bytes":                   {kind: kmsg.ConfigTypeLong, defaultValue: "-2", least: -2},
	"local.retention.ms":                      {kind: kmsg.ConfigTypeLong, defaultValue: "-2", least: -2},
	"max.compaction.lag.ms":                   {kind: kmsg.ConfigTypeLong, defaultValue: longest, least: 1},
	"max.decompressed.message.bytes":          {kind: kmsg.ConfigTypeInt, defaultValue: "2147483639"},
	"message.downconversion.enable":           {kind: kmsg.ConfigTypeBoolean, defaultValue: "false", oneOf: "true false"},
	"message.format.version":                  {kind: kmsg.ConfigTypeString, defaultValue: "3.0-IV1"},
	"message.timestamp.after.max.ms":          {kind: kmsg.ConfigTypeLong, defaultValue: longest},
	"message.timestamp.before.max.ms":         {kind: kmsg.ConfigTypeLong, defaultValue: longest},
	"message.timestamp.difference.max.ms":     {kind: kmsg.ConfigTypeLong, defaultValue: longest},
	"min.cleanable.dirty.ratio":               {kind: kmsg.ConfigTypeDouble, defaultValue: "0.5"},
	"min.compaction.lag.ms":                   {kind: kmsg.ConfigTypeLong, defaultValue: "0"},
	"min.insync.replicas":                     {kind: kmsg.ConfigTypeInt, least: 1},
	"preallocate":                             {kind: kmsg.ConfigTypeBoolean, defaultValue: "false", oneOf: "true false"},
	"remote.copy.lag.bytes":                   {kind: kmsg.ConfigTypeLong, defaultValue: "-1", least: -1},
	"remote.copy.lag.ms":                      {kind: kmsg.ConfigTypeLong, defaultValue: "0", least: -1},
	"remote.log.copy.disable":                 {kind: kmsg.ConfigTypeBoolean, defaultValue: "false", oneOf: "true false"},
	"remote.log.delete.on.disable":            {kind: kmsg.ConfigTypeBoolean, defaultValue: "false", oneOf: "true false"},
	"remote.storage.enable":                   {kind: kmsg.ConfigTypeBoolean, defaultValue: "false", oneOf: "true false"},
	"segment.index.bytes":                     {kind: kmsg.ConfigTypeInt, defaultValue: "10485760", least: 4},
	"segment.jitter.ms":                       {kind: kmsg.ConfigTypeLong, defaultValue: "0"},
	"segment.ms":                              {kind: kmsg.ConfigTypeLong, defaultValue: "604800000", least: 1},
	"unclean.leader.election.enable":          {kind: kmsg.ConfigTypeBoolean, defaultValue: "false", oneOf: "true false"},
}.withValidation()

func (specs configSpecs) unknown(name string) apiError {
	if _, ofTopic := specs[retentionMs]; ofTopic {
		return newAPIError(kerr.InvalidConfig, "Unknown topic config name: %.100s", name)
	}
	return newAPIError(kerr.InvalidConfig, "%.100s cannot be set on this resource; these can: %s", name, strings.Join(slices.Sorted(maps.Keys(specs)), ", "))
}

// set validates a value and stores it in canonical form.
func (specs configSpecs) set(configs map[string]string, name string, value *string) apiError {
	c, known := specs[name]
	switch {
	case !known:
		return specs.unknown(name)
	case value == nil || len(*value) > configValueMax || strings.Contains(*value, "\n"):
		return newAPIError(kerr.InvalidConfig, "%s must be a single line of at most %d bytes", name, configValueMax)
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
			return newAPIError(kerr.InvalidConfig, "Invalid value %q for configuration %s: want %s", *value, name, want)
		}
	}
	configs[name] = strings.Join(items, ",")
	return apiError{}
}

// CheckTopicConfig returns a value in canonical form, or why no topic can have it.
func CheckTopicConfig(name, value string) (string, error) {
	configs := map[string]string{}
	if d := topicConfigs.set(configs, name, &value); d.failed() {
		return "", errors.New(*d.text)
	}
	return configs[name], nil
}

// itemsOf splits a comma-separated list and removes duplicates.
func itemsOf(list string) (items []string) {
	for item := range strings.SplitSeq(list, ",") {
		item = strings.TrimSpace(item)
		if item != "" && !slices.Contains(items, item) {
			items = append(items, item)
		}
	}
	return items
}

func (c *configSpec) accepts(item string) (ok bool, want string) {
	switch c.kind {
	case kmsg.ConfigTypeInt, kmsg.ConfigTypeLong:
		most := int64(math.MaxInt64)
		if c.kind == kmsg.ConfigTypeInt {
			most = math.MaxInt32
		}
		most = cmp.Or(c.most, most)
		n, err := strconv.ParseInt(item, 10, 64)
		return err == nil && c.least <= n && n <= most, strconv.FormatInt(c.least, 10) + " to " + strconv.FormatInt(most, 10)
	case kmsg.ConfigTypeDouble:
		f, err := strconv.ParseFloat(item, 64)
		return err == nil && 0 <= f && f <= 1, "0 to 1"
	}
	if c.pattern != nil {
		return c.pattern.MatchString(item), "items that match " + c.pattern.String()
	}
	return c.oneOf == "" || slices.Contains(strings.Fields(c.oneOf), item), "one of: " + c.oneOf
}

// checkGuarantees rejects config values that promise more than this server provides for a topic
// with these options. Values that the topic already has are not checked, so that they do not block
// other changes.
func (s *Server) checkGuarantees(configs map[string]string, o *schema.TopicOptions) apiError {
	for _, name := range slices.Sorted(maps.Keys(configs)) {
		n, err := strconv.ParseInt(configs[name], 10, 64)
		if err != nil || configs[name] == o.Configs.Get(name) {
			continue
		}
		warn := func(reason string) {
			s.broker.Warn("a Kafka config asks for more than this cluster can give", slog.String("config", name+"="+configs[name]), slog.String("reason", reason))
		}
		switch majority := int64(s.replicas(o)/2 + 1); {
		case name == "max.message.bytes" && n > int64(s.cfg.MessageBus.MaxMessageSize):
			warn("a request above message_bus.max_message_size is still refused")
		case name == "min.insync.replicas" && n > majority && s.broker.ReplicaRules().Nodes == 1:
			warn("a single node has the only replica") // Kafka too waits for no more replicas than there are.
		case name == segmentBytes && min(n, galgo.SegmentSizeMax)-int64(o.SegmentSize) >= galgo.SegmentSizeUnit:
			if schema.OwnConfigs(configs)[name] != "" && schema.NewTopicConfigs(configs).FollowsDefaults() { // Programs rely on success in older topics.
				return newAPIError(kerr.InvalidConfig, "%s=%d: the topic was created with a %s of %d bytes, which is fixed; ask for at most that, or copy the messages to a new topic",
					name, n, galgo.OptionSegmentSize, o.SegmentSize)
			}
			warn("segments never exceed the size that their topic was created with")
		case name == "min.insync.replicas" && n > majority:
			return newAPIError(kerr.InvalidConfig, "%s=%d: a batch is acknowledged when %d of the %d replicas have it, so want at most %d", name, n, majority, s.replicas(o), majority)
		case (name == "flush.messages" || name == "flush.ms") && n < math.MaxInt64 && !s.syncs(o):
			return newAPIError(kerr.InvalidConfig, "%s=%d: the topic does not wait for syncs; create it with durability=persisted, or change partition.durability", name, n)
		}
	}
	return apiError{}
}

// syncs reports whether a topic's batches are synced before they are acknowledged. In a cluster
// they always are.
func (s *Server) syncs(o *schema.TopicOptions) bool {
	rules := s.broker.ReplicaRules()
	return rules.Placed || rules.Nodes > 1 || o.Syncs(s.cfg.Partition.Durability != config.DurabilityMemory)
}

// defaults returns what topics inherit. A topic stores kafka.retention, so a later change of the setting deletes no
// messages, and nodes with different settings agree.
func (s *Server) defaults(view *metadata.View) schema.Defaults {
	d := schema.Defaults{Cluster: view.Configs().TopicDefaults()}
	if s.cfg.Kafka.Retention > 0 {
		d.Static = schema.NewTopicConfigs(map[string]string{retentionMs: strconv.FormatInt(max(s.cfg.Kafka.Retention.Milliseconds(), 1), 10)})
	}
	return d
}

// withOwn is schema.Defaults.WithOwn. Below level 5 there are no notes, so an inherited value becomes the topic's own.
func (s *Server) withOwn(view *metadata.View, all, own map[string]string) map[string]string {
	configs := s.defaults(view).WithOwn(all, own)
	if !view.Level().Has(schema.StrictTopics) {
		return maps.Collect(schema.NewTopicConfigs(configs).WithoutNotes().All)
	}
	return configs
}

// initialOptions returns the options of a new topic, including the durability and the segment size, which cannot
// change later. Kafka's clients will place the keys, so those of the other protocols must hash them alike.
// The options of block go first.
func (s *Server) initialOptions(block codec.Options, configs schema.TopicConfigs, partitions uint32, level schema.Level) (schema.TopicOptions, error) {
	given, err := schema.ParseTopicOptions(block, partitions)
	if err != nil {
		return given, err
	}
	entries, _ := block.Entries() // They have just been parsed.
	if level.Has(schema.StrictTopics) && !slices.ContainsFunc(entries, func(e galgo.Header) bool { return e.Key.String() == galgo.OptionKeyHash }) {
		block = schema.AppendOption(block, galgo.OptionKeyHash, galgo.StringValue(galgo.KeyHashKafka.String()))
	}
	if min(configs.Scaled("flush.messages", 1), configs.Scaled("flush.ms", 1)) < math.MaxInt64 && !s.syncs(&given) && !given.Explicit(galgo.OptionEnforceFsync) {
		block = schema.AppendOption(block, galgo.OptionEnforceFsync, galgo.BoolValue(true))
	}
	o, err := schema.ParseTopicOptions(block, partitions)
	// Segments are sealed early at segment.bytes, which can be raised again if their fixed size is the largest.
	if err != nil || given.Explicit(galgo.OptionSegmentSize) || level.Has(schema.StrictTopics) && !o.PreallocateSegments {
		return o, err
	}
	size := min(max(configs.Scaled(segmentBytes, 1), galgo.SegmentSizeMin), galgo.SegmentSizeMax)
	o.SegmentSize = size - size%galgo.SegmentSizeUnit
	return o, nil
}

// setElsewhere is the placeholder value of retention.ms or retention.bytes when the limit was set
// through another protocol. Such a limit has different semantics from the Kafka config, so it must
// not turn into one unless a client sets the config.
const setElsewhere = "set elsewhere"

// withConfigs replaces all Kafka configs in a topic's options, and updates the retention options to
// match.
func withConfigs(o schema.TopicOptions, configs map[string]string, partitions uint32) (schema.TopicOptions, apiError) {
	stored, old := maps.Clone(configs), o.Configs
	maps.DeleteFunc(stored, func(name, _ string) bool { return isSetElsewhere(configs, name) })
	o.Configs = schema.NewTopicConfigs(stored)
	o, err := o.Reconfigured(old, partitions, isSetElsewhere(configs, retentionMs), isSetElsewhere(configs, retentionBytes))
	if err != nil {
		return o, newAPIError(kerr.InvalidConfig, "%s", detailOf(err))
	}
	return o, apiError{}
}

func isSetElsewhere(configs map[string]string, name string) bool {
	return (name == retentionMs || name == retentionBytes) && configs[name] == setElsewhere
}

// configsOf returns the stored configs of a topic, in the form that withConfigs takes.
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

// shownConfigs returns the configs as clients see them. A limit that was set through another
// protocol appears as the closest Kafka config.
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

// unscaled divides a limit and rounds up, so that writing the result back deletes no additional
// messages.
func unscaled(limit, by uint64) string {
	if limit > math.MaxInt64 {
		return "-1"
	}
	return strconv.FormatUint((limit+by-1)/by, 10)
}
