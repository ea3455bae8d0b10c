package schema

import (
	"strings"
	"testing"

	"galgo"
	"galgo/internal/message/codec"
)

// textOptions encodes options such as "compaction=true segment_age=1h".
func textOptions(text string) (b codec.Options) {
	for pair := range strings.FieldsSeq(text) {
		key, value, _ := strings.Cut(pair, "=")
		b = AppendOption(b, key, galgo.StringValue(value))
	}
	return b
}

func configsLine(k TopicConfigs) string { return strings.Join(strings.Fields(string(k)), " ") }

func TestCompactionOptionsAreStoredAsConfigs(t *testing.T) {
	for options, want := range map[string]string{
		"compaction=false":                       "",
		"compaction=true":                        "cleanup.policy=compact",
		"compaction=true message_expiry=1h":      "cleanup.policy=compact,delete",
		"max_topic_size=2GiB compaction=true":    "cleanup.policy=compact,delete",
		"compaction=true compaction_min_lag=0":   "cleanup.policy=compact min.compaction.lag.ms=0",
		"compaction=true segment_age=never":      "cleanup.policy=compact segment.ms=9223372036854775807",
		"segment_age=server_default":             "",
		"tombstone_retention=1s compaction=true": "cleanup.policy=compact delete.retention.ms=1000",
		"compaction=true compaction_dirty_ratio=.10 compaction_min_lag=1s compaction_max_lag=1s": "cleanup.policy=compact max.compaction.lag.ms=1000 min.cleanable.dirty.ratio=0.1 min.compaction.lag.ms=1000",
	} {
		o, err := ParseTopicOptions(textOptions(options), 1)
		if got := configsLine(o.Configs); err != nil || got != want {
			t.Errorf("%s: configs %q, want %q: %v", options, got, want, err)
		}
		if again, err := ParseTopicOptions(o.ShownExplicit(), 1); err != nil || again != o {
			t.Errorf("%s: the shown options make the topic %+v: %v", options, again, err)
		}
	}
}

func TestBadCompactionOptionsAreRefusedByName(t *testing.T) {
	for _, options := range []string{
		"compaction=yes", "compaction_min_lag=1h", "segment_age=1h compaction=false",
		"compaction_min_lag=2s compaction_max_lag=1s compaction=true", "compaction_max_lag=0 compaction=true", "segment_age=0s compaction=true",
		"compaction_min_lag=7 compaction=true", "tombstone_retention=1500us compaction=true", "tombstone_retention=-1s compaction=true",
		"compaction_dirty_ratio=1.5 compaction=true", "compaction_dirty_ratio=NaN compaction=true", "compaction_dirty_ratio=0,5 compaction=true",
	} {
		_, created := ParseTopicOptions(textOptions(options), 1)
		_, updated := DefaultTopicOptions().UpdateAtLevel(textOptions(options), Level3, 1)
		key, _, _ := strings.Cut(options, "=")
		for _, err := range []error{created, updated} {
			if code, _ := galgo.CodeOf(err); code != galgo.CodeInvalidOptionValue || !strings.Contains(err.Error(), key) {
				t.Errorf("%s: %v", options, err)
			}
		}
	}
}

func TestUpdateOfATopicWithKafkasConfigs(t *testing.T) {
	const conflict = "cleanup.policy=compact max.compaction.lag.ms=1 min.compaction.lag.ms=2"
	for _, test := range []struct{ name, before, update, after string }{
		{"retention stays", "retention.ms=5", "compaction=true", "cleanup.policy=compact,delete retention.ms=5"},
		{"an empty policy has no retention", "cleanup.policy= retention.ms=5", "compaction=true", "cleanup.policy=compact retention.ms=5"},
		{"an empty policy stays", "cleanup.policy=", "compaction=false", "cleanup.policy="},
		{"the last limit goes", "cleanup.policy=compact,delete retention.ms=5", "message_expiry=none", "cleanup.policy=compact"},
		{"a limit revives no other", "cleanup.policy=compact retention.bytes=5", "message_expiry=1h", "cleanup.policy=compact,delete"},
		{"turning it off revives no limit", "cleanup.policy=compact retention.ms=5", "compaction=false", ""},
		{"turning it off keeps a limit", "cleanup.policy=compact,delete retention.ms=5", "compaction=false", "retention.ms=5"},
		{"a copy of the options", "cleanup.policy=delete,compact", "compaction=true message_expiry=none", "cleanup.policy=delete,compact"},
		{"the default", "cleanup.policy=compact segment.ms=1", "segment_age=server_default", "cleanup.policy=compact"},
		{"an earlier conflict blocks nothing", conflict, "compression_algorithm=gzip", conflict},
	} {
		o := DefaultTopicOptions()
		o.Configs = TopicConfigs(strings.ReplaceAll(test.before, " ", "\n") + "\n")
		o.expiry, o.topicSize = o.configuredRetention(1)
		got, err := o.UpdateAtLevel(textOptions(test.update), Level3, 1)
		if err != nil || configsLine(got.Configs) != test.after {
			t.Errorf("%s: configs %q, want %q: %v", test.name, configsLine(got.Configs), test.after, err)
		}
	}
}

func TestConfigsNeverOutgrowTheirFormat(t *testing.T) {
	o := DefaultTopicOptions()
	o.Configs = NewTopicConfigs(map[string]string{"a": strings.Repeat("1", TopicConfigsMax-10)})
	if _, err := o.UpdateAtLevel(textOptions("compaction=true"), Level3, 1); err == nil {
		t.Error("configs are accepted that no snapshot can hold")
	}
}

func TestRatioWithManyDigitsIsShown(t *testing.T) {
	o := DefaultTopicOptions()
	o.Configs = NewTopicConfigs(map[string]string{ConfigCleanupPolicy: "compact", ConfigDirtyRatio: "0.5" + strings.Repeat("0", 300)})
	if !strings.HasSuffix(string(o.ShownExplicit()), "\x000.5") {
		t.Errorf("%q", o.ShownExplicit())
	}
}
