package mirrors

import (
	"testing"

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
	if err != nil || Overwrites(&plain, &own) || got.Configs.LocalRetention().String() != "7B" || len(omitted) != 0 {
		t.Errorf("got %q without %q, %v", got.Configs, omitted, err)
	}
}
