package schema

import (
	"testing"

	"galgo"
)

func accepted(t *testing.T) func(TopicOptions, error) TopicOptions {
	return func(o TopicOptions, err error) TopicOptions {
		t.Helper()
		must(t, err)
		return o
	}
}

func TestALimitUnderIggysNameKeepsUnreadMessagesOnlyIfTheNodesHaveDoneSo(t *testing.T) {
	old := accepted(t)(DefaultTopicOptions().UpdateAtLevel(textOptions("message_expiry=1d"), Level6, 1))
	for _, keeps := range []bool{true, false} {
		want := Limits{Age: 86400e6, TopicBytes: galgo.Never, PartitionBytes: galgo.Never, KeepUnread: keeps}
		normalized := old.Upgraded(1, keeps)
		if got := normalized.Limits(1, !keeps); got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}
}

func TestAConfigAndNewPartitionsDoNotEndAHoldBeforeTheRaise(t *testing.T) {
	old := accepted(t)(DefaultTopicOptions().Reconfigured("retention.bytes=2147483648\n", "", 2, false, false))
	old = accepted(t)(old.UpdateAtLevel(textOptions("message_expiry=7d"), Level6, 2))
	to := accepted(t)(old.Reconfigured(old.Configs.with(ConfigRetentionMs, "2592000000"), old.Configs, 4, false, false))
	kept := to.KeepingAsBefore(&old, 2, 2, true)
	if to.Limits(4, true).KeepUnread || !kept.Limits(4, true).KeepUnread {
		t.Errorf("the change gives %q, and then %q", to.Configs, kept.Configs)
	}
}

func TestTheLaterNameOfTheCompressionWins(t *testing.T) {
	o := accepted(t)(DefaultTopicOptions().Normalized(1, false).UpdateAtLevel(textOptions("compression_algorithm=gzip"), Level7, 1))
	for _, c := range []struct {
		config string
		shown  galgo.CompressionAlgorithm
	}{{"gzip", galgo.CompressionGzip}, {"uncompressed", galgo.CompressionNone}, {"producer", galgo.CompressionNone}} {
		o = accepted(t)(o.Reconfigured(o.Configs.with(ConfigCompression, c.config), o.Configs, 1, false, false))
		if got := o.Info(TopicInfo{PartitionsCount: 1}).Compression; got != c.shown || o.Configs.Get(ConfigCompression) != c.config {
			t.Errorf("%s gives %q, and Iggy's clients see %v", c.config, o.Configs, got)
		}
	}
}
