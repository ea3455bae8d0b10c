package metadata

import (
	"strings"
	"testing"

	"galgo"
	"galgo/internal/message/codec"
	"galgo/internal/metadata/schema"
)

// A node of level 2 knows no compaction option, so it would apply such an op with another result.
func TestCompactionOptionsNeedLevel3(t *testing.T) {
	r, stream := newRig(t), galgo.NamedID("s")
	on := codec.AppendField(codec.AppendField(nil, galgo.StringValue(galgo.OptionCompaction)), galgo.BoolValue(true))
	create := func(name string, options codec.Options) schema.Body {
		return schema.CreateTopicRequest{Stream: stream, Partitions: 1, Name: name, Options: options}
	}
	update := func(name string, options codec.Options) schema.Body {
		return schema.UpdateTopicRequest{Stream: stream, Topic: galgo.NamedID(name), Name: name, Options: options}
	}
	r.must(schema.OperationCreateStream, schema.CreateStreamRequest{Name: "s"}.Append(nil))
	r.must(schema.OperationCreateTopic, create("updated", nil).Append(nil))
	kafkas := schema.DefaultTopicOptions()
	kafkas.Configs = "cleanup.policy=compact\n"
	r.must(schema.OperationCreateConfiguredTopic, ConfiguredTopic{Stream: stream, Partitions: 1, Name: "limited", Options: kafkas}.Append(nil))
	limit := update("limited", sizeOption(galgo.OptionMessageExpiry, 1e6)).Append(nil)

	r.wantCode(galgo.CodeUnsupportedOptionKey, schema.OperationCreateTopic, create("created", on).Append(nil))
	r.wantCode(galgo.CodeUnsupportedOptionKey, schema.OperationUpdateTopic, update("updated", on).Append(nil))
	r.wantCode(galgo.CodeInvalidOptionValue, schema.OperationUpdateTopic, limit)
	if parts, _ := r.bundle(part(schema.OperationCreateTopic, create("bundled", on))); parts[0].Code != galgo.CodeUnsupportedOptionKey {
		t.Errorf("in a bundle: %v", parts[0].Code)
	}

	r.raise()
	r.must(schema.OperationCreateTopic, create("created", on).Append(nil))
	r.must(schema.OperationUpdateTopic, update("updated", on).Append(nil))
	r.must(schema.OperationUpdateTopic, limit)
	r.bundle(part(schema.OperationCreateTopic, create("bundled", on)))
	r.reopen()
	for name, want := range map[string]string{"created": "compact", "updated": "compact", "bundled": "compact", "limited": "compact,delete"} {
		if topic, err := r.m.View().Topic(stream, galgo.NamedID(name)); err != nil || topic.Options.Configs.Get(schema.ConfigCleanupPolicy) != want {
			t.Errorf("topic %s is %+v, want the policy %s: %v", name, topic, want, err)
		}
	}
}

func TestResponseAboutACompactedTopicFitsIntoABundle(t *testing.T) {
	topic := Topic{Name: strings.Repeat("n", NameMax)}
	topic.Options, _ = schema.ParseTopicOptions(updateOf(galgo.ScopeTopic, "", text("partition_resize_policy", "mutable"), text("replication_factor", "1")).Options, 1)
	topic.Options.Configs = schema.NewTopicConfigs(map[string]string{
		schema.ConfigCleanupPolicy: "compact", schema.ConfigDirtyRatio: "1.2345678901234567e-300", schema.ConfigSegmentMs: "1",
		schema.ConfigMinCompactionLag: "1", schema.ConfigMaxCompactionLag: "1", schema.ConfigDeleteRetention: "1",
	})
	if size := len(schema.Part{Body: TopicInfo(&topic).Append(nil)}.Append(nil)); size >= bundleResponseMax {
		t.Errorf("%d bytes, want less than %d", size, bundleResponseMax)
	}
}
