package schema

import (
	"testing"

	"galgo"
)

func TestANewAgeKeepsKafkasMeaningFromLevel5(t *testing.T) {
	old := DefaultTopicOptions()
	old.Configs, old.expiry = NewTopicConfigs(map[string]string{ConfigRetentionMs: "9000"}), 9e6
	for _, tt := range []struct {
		level  Level
		expiry uint64
		want   string
	}{{Level4, 5e6, ""}, {Level5, 5e6, "5000"}, {Level5, 1500, "2"}, {Level5, galgo.Never, "-1"}} {
		o := old
		o.expiry = tt.expiry
		o = o.overriding(&old, tt.level)
		if expiry, _ := o.configuredRetention(1); o.Configs.Get(ConfigRetentionMs) != tt.want || tt.want != "" && expiry != o.expiry {
			t.Errorf("%+v: got %q with an expiry of %d", tt, o.Configs, o.expiry)
		}
	}
}
