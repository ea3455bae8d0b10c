package mirrors

import (
	"testing"

	"galgo"
	"galgo/internal/metadata/schema"
)

func TestLocalRetentionDoesNotFollowTheSource(t *testing.T) {
	source := Translation{
		Values: map[string]string{schema.ConfigRemoteStorage: "true", schema.ConfigLocalRetentionMs: "1000"},
		Set:    []string{schema.ConfigRemoteStorage, schema.ConfigLocalRetentionMs},
	}
	plain, omitted, err := source.Follow(schema.DefaultTopicOptions(), 1)
	if err != nil || plain.Configs.Tiered() || len(omitted) != 1 {
		t.Fatalf("got %q without %q, %v", plain.Configs, omitted, err)
	}
	own := plain
	own.Configs += "local.retention.bytes=7\nremote.storage.enable=true\n"
	got, omitted, err := source.Follow(own, 1)
	if err != nil || Overwrites(&plain, &own, schema.LevelKnown) || got.Configs.LocalRetention().String() != "7B" || len(omitted) != 0 {
		t.Errorf("got %q without %q, %v", got.Configs, omitted, err)
	}
}

func TestOnlyCompactionWaitsForLocalRetention(t *testing.T) {
	for policy, expiry := range map[string]uint64{"compact": galgo.Never, "compact,delete": 5e6} {
		source := Translation{Values: map[string]string{schema.ConfigCleanupPolicy: policy, schema.ConfigRetentionMs: "5000"}}
		own := schema.DefaultTopicOptions()
		own, _ = own.Update(schema.AppendOption(nil, galgo.OptionMessageExpiry, galgo.Uint64Value(1e6)))
		own.Configs = "remote.storage.enable=true\n"
		got, omitted, err := source.Follow(own, 2)
		if err != nil || !got.Configs.Tiered() || got.Limits(1, true).Age != expiry || len(omitted) != 1 {
			t.Errorf("%s: got %+v without %q, %v", policy, got, omitted, err)
		}
	}
}

func TestACopyHoldsForIdleGroupsButNeverFollowsDefaults(t *testing.T) {
	for level, holds := range map[schema.Level]bool{schema.Level6: false, schema.Level7: true} {
		source := Translation{Level: level, Values: map[string]string{schema.ConfigIdleGroupsHold: "true", schema.ConfigFollowDefaults: "true"}}
		got, _, err := source.Follow(schema.DefaultTopicOptions(), 1)
		if err != nil || got.Configs.IdleGroupsHold() != holds || got.Configs.Get(schema.ConfigFollowDefaults) != "" {
			t.Errorf("at level %d the copy has the configs %q, %v", level, got.Configs, err)
		}
	}
}
