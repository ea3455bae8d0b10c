package mirrors

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"galgo"
	"galgo/internal/metadata/schema"
)

// A mirrored topic stores the effective configs of its source as its own, and does not follow the defaults of this cluster.
// So no default here, present or future, can shorten its retention.

// NativeOptions are the options without a Kafka config that a galgo source lists among the configs, if a mirror asks.
var NativeOptions = []string{galgo.OptionCompressionAlgorithm, galgo.OptionEnforceFsync, galgo.OptionKeyHash, galgo.OptionPartitionResizePolicy, galgo.OptionProtected, HiddenKeys, HiddenKeysMovedAt}

// The names under which a source lists schema.TopicConfigs.MayHideKeys and schema.TopicOptions.HiddenKeysMovedAt. One of 0.5.0 knows neither.
const (
	HiddenKeys        = "hidden_keys"
	HiddenKeysMovedAt = "hidden_keys_moved_at"
)

// isAboutStorage reports whether a config belongs to this cluster, whose replicas and store are not those of the source.
func isAboutStorage(name string) bool {
	return name == schema.ConfigInSync || strings.HasSuffix(name, ".replication.throttled.replicas") || schema.IsTierConfig(name)
}

func followedConfigs(o *schema.TopicOptions) map[string]string {
	configs := maps.Collect(o.Configs.WithoutNotes().All)
	maps.DeleteFunc(configs, func(name, _ string) bool { return isAboutStorage(name) })
	return configs
}

// Overwrites reports whether options differ in anything that follows the source. The protection of a copy may be lifted, or one
// that has stopped could never be deleted. Below schema.WholeCopies a copy has none, and gets none.
func Overwrites(a, b *schema.TopicOptions, level schema.Level) bool {
	return !a.HasLimitsOf(b) || a.KeyHash != b.KeyHash || a.Compression != b.Compression ||
		a.Configs.Protected() != b.Configs.Protected() && !level.Has(schema.WholeCopies) || a.Configs.FollowsDefaults() != b.Configs.FollowsDefaults() ||
		a.Configs != b.Configs && !maps.Equal(followedConfigs(a), followedConfigs(b))
}

// Defaults has what the options of a mirrored topic need from a node. The zero value serves for tests.
type Defaults struct {
	MinReplicas int  // cluster.min_replicas
	Unsynced    bool // partition.durability is memory
	// CheckConfig returns the canonical form of a value, or why a topic cannot have it. It is topics.CheckConfig.
	CheckConfig func(name, value string) (string, error)
}

// Translation derives the options of a topic from the configs of its source.
type Translation struct {
	Defaults
	Level  schema.Level
	Rules  schema.ReplicaRules
	Values map[string]string
	Set    []string // the names that somebody has set
	// LocalRetention is the setting of the mirror, or empty.
	LocalRetention string
}

// Initial returns the options that a new topic needs before Follow.
func (t *Translation) Initial() (schema.TopicOptions, error) {
	var block []byte
	if t.Values[galgo.OptionEnforceFsync] == "true" || slices.ContainsFunc(t.Set, t.asksForSyncs) {
		block = schema.AppendOption(block, galgo.OptionEnforceFsync, galgo.BoolValue(true))
	}
	if t.Values[galgo.OptionPartitionResizePolicy] == galgo.ResizeFixed {
		block = schema.AppendOption(block, galgo.OptionPartitionResizePolicy, galgo.StringValue(galgo.ResizeFixed))
	}
	o, err := schema.ParseTopicOptions(block, 0)
	if err != nil {
		return o, err
	}
	if t.Level.Has(schema.OneRetention) {
		o = o.Normalized(0, false)
	}
	return t.Rules.Complete(o)
}

func isFlush(name string) bool {
	return name == schema.ConfigFlushMessages || name == schema.ConfigFlushMs
}

func (t *Translation) asksForSyncs(name string) bool {
	n, err := strconv.ParseInt(t.Values[name], 10, 64)
	return isFlush(name) && err == nil && n < math.MaxInt64
}

// Follow replaces all in o that follows the source. It also describes the configs that somebody has set, and that it leaves out.
func (t *Translation) Follow(o schema.TopicOptions, partitions uint32) (_ schema.TopicOptions, omitted []string, err error) {
	configs := maps.Collect(o.Configs.All)
	for name := range followedConfigs(&o) {
		delete(configs, name)
	}
	if t.Values[schema.ConfigTimeDifference] == "" { // A source with neither config has no limit, unlike a new topic here.
		configs[schema.ConfigTimeAhead] = strconv.FormatInt(math.MaxInt64, 10)
	}
	for _, name := range slices.Sorted(maps.Keys(t.Values)) {
		switch err := t.copyConfig(configs, name, &o); {
		case err == nil:
		case name == schema.ConfigCleanupPolicy: // The default would delete what the source may keep.
			return o, nil, fmt.Errorf("%s=%.100s cannot follow: %w", name, t.Values[name], err)
		case slices.Contains(t.Set, name):
			omitted = append(omitted, fmt.Sprintf("%.100s=%.100s: %v", name, t.Values[name], err))
		}
	}
	if policy := configs[schema.ConfigCleanupPolicy]; o.Configs.Tiered() && strings.Contains(policy, "compact") {
		// The empty policy deletes nothing, so the copy keeps all that the source does.
		if configs[schema.ConfigCleanupPolicy] = ""; strings.Contains(policy, "delete") {
			configs[schema.ConfigCleanupPolicy] = "delete"
		}
		omitted = append(omitted, fmt.Sprintf("%s=%.100s: the topic here is not compacted until you turn its %s off", schema.ConfigCleanupPolicy, policy, galgo.OptionLocalRetention))
	}
	copied := schema.NewTopicConfigs(configs).WhileCopied(t.getsLocalRetention())
	if t.Level.Has(schema.WholeCopies) {
		copied = copied.FollowingProtection(t.Values[galgo.OptionProtected] == "true")
	}
	o, err = o.Reconfigured(copied, "", partitions, false, false)
	if err != nil {
		return o, nil, err
	}
	// If a source names no hash, only Kafka's clients have placed its keys.
	hash := schema.SharedKeyHash
	if h, named := galgo.ParseKeyHash(t.Values[galgo.OptionKeyHash]); named && t.Level.HasKeyHash(h) {
		hash = h.String()
	}
	block := schema.AppendOption(nil, galgo.OptionKeyHash, galgo.StringValue(hash))
	if codec := cmp.Or(t.Values[galgo.OptionCompressionAlgorithm], galgo.CompressionNone.String()); codec != o.Compression.String() {
		block = schema.AppendOption(block, galgo.OptionCompressionAlgorithm, galgo.StringValue(codec))
	}
	if t.getsLocalRetention() {
		block = schema.AppendOption(block, galgo.OptionLocalRetention, galgo.StringValue(t.LocalRetention))
	}
	o, err = o.Edited(partitions, func(o schema.TopicOptions) (schema.TopicOptions, error) { return o.Update(block) })
	return t.followHiddenKeys(o), omitted, err
}

// followHiddenKeys gives a copy the notes of its source. The ids of the messages, which the copy keeps, say which of them hide a key.
func (t *Translation) followHiddenKeys(o schema.TopicOptions) schema.TopicOptions {
	said := t.Values[HiddenKeys]
	mayHide := said == "true" || said == "" && o.KeyHash == galgo.KeyHashIggy
	if !mayHide || !t.Level.Has(schema.SettledKeys) {
		return o
	}
	o = o.WithHiddenKeys()
	movedAt, _ := strconv.ParseUint(t.Values[HiddenKeysMovedAt], 10, 64) // Without a number they have not moved.
	if movedAt > o.HiddenKeysMovedAt() {
		return o.MovingHiddenKeys(movedAt)
	}
	return o
}

func (t *Translation) getsLocalRetention() bool {
	return t.LocalRetention != "" && !strings.Contains(t.Values[schema.ConfigCleanupPolicy], "compact")
}

func (t *Translation) copyConfig(into map[string]string, name string, o *schema.TopicOptions) (err error) {
	value, majority := t.Values[name], t.Rules.Of(o)/2+1
	switch n, _ := strconv.ParseInt(value, 10, 64); {
	case name == schema.ConfigInSync && n > int64(majority):
		return fmt.Errorf("a batch is acknowledged here when %d of the %d replicas have it", majority, t.Rules.Of(o))
	case name == schema.ConfigRemoteStorage && value == "true" && !o.Configs.Tiered() && !t.getsLocalRetention():
		return errors.New("the disks here keep all records, until you give the mirror or this cluster's topic --local-retention")
	case isAboutStorage(name), slices.Contains(NativeOptions, name), name == schema.ConfigFollowDefaults:
		return nil
	case schema.CheckConfigLevel(name, t.Level) != nil:
		return errors.New(schema.ExplicitRules.For("it").Refusal())
	case !slices.Contains(t.Set, name) && (schema.SettingOf(name).Effect == "" || isFlush(name) || schema.IsValidationConfig(name)):
		return nil
	case t.asksForSyncs(name) && !t.Rules.Placed && !o.Syncs(!t.Unsynced):
		return fmt.Errorf("the topic was created here without %s; change partition.durability", galgo.OptionEnforceFsync)
	case n < 0 && (name == schema.ConfigDeleteRetention || name == schema.ConfigSegmentMs): // Redpanda's way to say never.
		value = strconv.FormatInt(math.MaxInt64, 10)
	}
	if t.CheckConfig != nil {
		value, err = t.CheckConfig(name, value)
	}
	if err == nil {
		into[name] = value
	}
	return err
}
