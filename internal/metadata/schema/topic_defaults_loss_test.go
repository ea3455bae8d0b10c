package schema

import (
	"testing"

	"galgo"
)

func TestDefaultDeletesNothingThatWasMeantToStay(t *testing.T) {
	must := func(o TopicOptions, err error) TopicOptions {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return o
	}
	retention := func(ms string) TopicConfigs { return NewTopicConfigs(map[string]string{ConfigRetentionMs: ms}) }
	fresh := DefaultTopicOptions()
	fresh.Configs = Defaults{}.Initial()

	lifted := fresh
	for _, expiry := range []uint64{30e6, galgo.Never} {
		lifted = must(lifted.UpdateAtLevel(AppendOption(nil, galgo.OptionMessageExpiry, galgo.Uint64Value(expiry)), Level5, 1))
	}
	if got := must(lifted.FollowingDefaults("", retention("1"), 1)).expiry; got != galgo.Never {
		t.Errorf("a topic whose limit was lifted expires after %d µs", got)
	}
	restored := must(fresh.FollowingDefaults("", retention("365"), 1))
	if got := must(restored.FollowingDefaults(retention("1"), retention("2"), 1)).expiry; got != 365_000 {
		t.Errorf("a topic from a cluster with a longer default expires after %d µs", got)
	}
}
