package schema

import (
	"bytes"
	"strings"
	"testing"

	"galgo"
)

func localRetention(text string) []byte {
	return AppendOption(nil, galgo.OptionLocalRetention, galgo.StringValue(text))
}

func TestLocalRetentionValues(t *testing.T) {
	old := DefaultTopicOptions()
	old.Configs = "local.retention.bytes=5\nlocal.retention.ms=5\nremote.log.copy.disable=true\n"
	for text, want := range map[string]string{
		"7 days": "7d", "10 gb, 36h": "36h,10GB", "1.5GiB": "1536MiB", "10G": "10GB", "90m": "90min", "0s": "0ms", "0B": "0B", "Unlimited": "unlimited",
		"7": "", "10M": "", "1.5m": "", "1d,2d": "", "1d,": "", " ": "", "off,1d": "", "1us": "", "-1": "", "9EiB": "", "true": "",
	} {
		o, err := old.UpdateAtLevel(localRetention(text), Level5, 1)
		if (err != nil) != (want == "") {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
		if err != nil {
			continue
		}
		again, err := ParseTopicOptions(o.ShownExplicit(), 1)
		if err != nil || again != o || !bytes.Equal(o.ShownExplicit(), localRetention(want)) {
			t.Errorf("%q is stored as %q, shown as %q, and read back as %q, %v; want %s", text, o.Configs, o.ShownExplicit(), again.Configs, err, want)
		}
		if off, err := (Update{reset: []string{galgo.OptionLocalRetention}}).Apply(o, Level5, 1); err != nil || off != DefaultTopicOptions() {
			t.Errorf("%q leaves %q after a reset, %v", text, off.Configs, err)
		}
	}
	if CheckOptionsLevel(localRetention("1d"), Level4) == nil {
		t.Error("level 4 accepts the option")
	}
}

func TestLocalRetentionExcludesCompaction(t *testing.T) {
	compaction := AppendOption(nil, galgo.OptionCompaction, galgo.BoolValue(true))
	compacted, _ := ParseTopicOptions(compaction, 1)
	tiered, _ := ParseTopicOptions(localRetention("1d"), 1)
	refused := func(o TopicOptions, err error) {
		t.Helper()
		if err == nil || !strings.Contains(err.Error(), galgo.OptionLocalRetention) {
			t.Errorf("got %q, %v", o.Configs, err)
		}
	}
	refused(ParseTopicOptions(append(localRetention("1d"), compaction...), 1))
	refused(compacted.UpdateAtLevel(localRetention("1d"), Level5, 1))
	refused(tiered.UpdateAtLevel(compaction, Level5, 1))
	if _, err := tiered.UpdateAtLevel(append(localRetention("off"), compaction...), Level5, 1); err != nil {
		t.Error(err)
	}
	tiered.Configs = tiered.Configs.with(noteFollows, "true")
	refused(tiered.FollowingDefaults("", "cleanup.policy=compact\n", 1))
}

func TestLocalRetentionTakesASegmentAge(t *testing.T) {
	tiered, _ := ParseTopicOptions(localRetention("1d"), 1)
	o, err := tiered.UpdateAtLevel(textOptions("segment_age=1s"), Level5, 1)
	if err != nil || o.Configs.Get(ConfigSegmentMs) != "1000" {
		t.Fatalf("got %q, %v", o.Configs, err)
	}
	if again, err := ParseTopicOptions(o.ShownExplicit(), 1); err != nil || again != o {
		t.Errorf("read back as %q, %v", again.Configs, err)
	}
	for _, wrong := range []string{"compaction_min_lag=1s", "local_retention=off segment_age=1s"} {
		if _, err := tiered.UpdateAtLevel(textOptions(wrong), Level5, 1); err == nil {
			t.Errorf("%s is accepted", wrong)
		}
	}
}
