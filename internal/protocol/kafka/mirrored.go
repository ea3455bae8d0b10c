package kafka

import (
	"log/slog"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/kafka/gaps"
)

// checkNotMirrored refuses a write to a mirrored partition. It logs why, because some responses have no text.
func checkNotMirrored(r *request, group uint64) galgo.Code {
	if !r.conn.View().IsMirroredGroup(group) {
		return galgo.CodeOK
	}
	if !r.refresh() { // The refusal is final, and another node may just have promoted the topic.
		return galgo.CodeTransientNotAccepted
	}
	view := r.conn.View()
	if !view.IsMirroredGroup(group) {
		return galgo.CodeOK
	}
	p, _ := view.PartitionOf(group)
	t, _ := view.TopicOf(p)
	r.conn.Warn("a Kafka client cannot write to a mirrored topic", slog.String("reason", detailOf(view.MirrorRefusal(t))))
	return galgo.CodeTopicMirrored
}

// mirrorError is zero unless the topic is mirrored.
func mirrorError(r *request, t *metadata.Topic) apiError {
	if err := r.conn.View().MirrorRefusal(t); err != nil {
		return newAPIError(kerr.PolicyViolation, "%s", detailOf(err))
	}
	return apiError{}
}

func isFromMirror(tags *kmsg.Tags) (tagged bool) {
	tags.Each(func(tag uint32, _ []byte) { tagged = tagged || tag == gaps.Tag })
	return tagged
}

// withNativeOptions adds mirrors.NativeOptions to the configs of a topic, and makes them keep as much as its native limits do.
// Other clients must not get these names, because Kafka would reject a copy of them.
func withNativeOptions(r *request, name string, configs []describedConfig) []describedConfig {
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
	if o.FixedPartitions {
		put(galgo.OptionPartitionResizePolicy, galgo.ResizeFixed)
	}
	expiry, size := o.ConfiguredRetention(e.Topic.Partitions)
	byAge, bySize := o.MessageExpiry != expiry && o.MessageExpiry != galgo.Never, o.MaxTopicSize != size && o.MaxTopicSize != galgo.Never
	if (byAge || bySize) && r.server.cfg.DataMaintenance.Messages.Hold && o.Configs.Get(schema.ConfigKeepUnread) == "" {
		put(schema.ConfigKeepUnread, "true")
	}
	if bySize && o.MaxTopicSize < metadata.PartitionQuotaMin*uint64(e.Topic.Partitions) {
		put(retentionBytes, strconv.Itoa(metadata.PartitionQuotaMin))
	}
	return configs
}
