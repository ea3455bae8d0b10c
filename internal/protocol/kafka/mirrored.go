package kafka

import (
	"log/slog"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/internal/broker/topics"
	"galgo/internal/metadata/mirrors"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/kafka/gaps"
)

// refuseMirrored is for a send to a partition that seems to be mirrored. It logs why, because some responses have no text.
func refuseMirrored(r *request, group uint64) galgo.Code {
	err := topics.CheckWrite(r.conn, group, false, r.refresh)
	code, _ := galgo.CodeOf(err)
	if code == galgo.CodeTopicMirrored {
		r.conn.Warn("a Kafka client cannot write to a mirrored topic", slog.String("reason", detailOf(err)))
	}
	return code
}

func isFromMirror(tags *kmsg.Tags) (tagged bool) {
	_, tagged = gaps.In(tags)
	return tagged
}

// withNativeOptions adds mirrors.NativeOptions to the configs of a topic, and makes them keep as much as its native limits do.
// Other clients must not get these names, because Kafka would reject a copy of them.
func withNativeOptions(r *request, name string, configs []describedConfig, withNotes bool) []describedConfig {
	e, code := r.lookUp(name, [16]byte{})
	if code != galgo.CodeOK {
		return configs
	}
	put := func(name, value string) {
		configs = slices.DeleteFunc(configs, func(c describedConfig) bool { return c.Name == name })
		configs = append(configs, describedConfig{Name: name, Value: &value, ReadOnly: true, Source: kmsg.ConfigSourceDynamicTopicConfig, ConfigType: kmsg.ConfigTypeString})
	}
	o := &e.Topic.Options
	put(galgo.OptionKeyHash, o.KeyHash.String())
	put(galgo.OptionCompressionAlgorithm, o.Compression.String())
	put(galgo.OptionEnforceFsync, strconv.FormatBool(o.EnforceFsync))
	if withNotes {
		put(mirrors.HiddenKeys, strconv.FormatBool(o.WithUnknownSenders().Configs.MayHideKeys()))
		put(mirrors.HiddenKeysMovedAt, strconv.FormatUint(o.HiddenKeysMovedAt(), 10))
		put(galgo.OptionProtected, strconv.FormatBool(o.Configs.Protected()))
	}
	if o.FixedPartitions {
		put(galgo.OptionPartitionResizePolicy, galgo.ResizeFixed)
	}
	if o.Limits(e.Topic.Partitions, false).TopicBytes < schema.PartitionQuotaMin*uint64(e.Topic.Partitions) {
		put(schema.ConfigRetentionBytes, strconv.Itoa(schema.PartitionQuotaMin))
	}
	return configs
}
