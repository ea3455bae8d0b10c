package schema

import (
	"testing"

	"galgo"
)

func TestDefaultsSpareWhatOthersHaveSet(t *testing.T) {
	const from, to = "retention.ms=7\n", "retention.ms=8\n"
	following := DefaultTopicOptions()
	following.Configs, following.expiry = Defaults{Cluster: from}.Initial(), 7000
	updated := func(expiry uint64) TopicOptions {
		o, err := following.UpdateAtLevel(rawBlock(galgo.OptionMessageExpiry, galgo.Uint64Value(expiry)), Level5, 1)
		if err != nil {
			t.Fatal(err)
		}
		return o
	}
	for name, c := range map[string]struct {
		options TopicOptions
		from    TopicConfigs
		want    uint64
	}{
		"inherited": {following, from, 8000}, "set": {updated(5000), from, 5000}, "lifted": {updated(galgo.Never), from, galgo.Never}, "older": {DefaultTopicOptions(), "", galgo.Never},
	} {
		if o, err := c.options.FollowingDefaults(c.from, to, 1); err != nil || o.expiry != c.want {
			t.Errorf("%s: the expiry is %d, want %d: %v", name, o.expiry, c.want, err)
		}
	}
}

func TestGoldenNotes(t *testing.T) {
	o := TopicOptions{Configs: Defaults{Static: "a=1\n"}.Initial()}.WithDeclaredFactor(2)
	got, _ := o.Configs.Succeeding(ConfigTimestampType+"=LogAppendTime\n", 9)
	if want := "a=1\ngalgo.factor=2/0\ngalgo.follows.defaults=true\ngalgo.inherited.a=1\ngalgo.static.a=1\ngalgo.timestamp.changes=9\n"; string(got) != want {
		t.Errorf("the format has changed: %q", got)
	}
	if raised := o.WithReplicas(5); o.DeclaredFactor() != 2 || raised.DeclaredFactor() != 0 {
		t.Errorf("the factor is %d, and %d with other replicas", o.DeclaredFactor(), raised.DeclaredFactor())
	}
}

func TestBatchKeepsItsTimestampType(t *testing.T) {
	first, _ := TopicConfigs(ConfigTimestampType+"=LogAppendTime\n").Succeeding("", 10)
	second, _ := first.with(ConfigTimestampType, "CreateTime").Succeeding(first, 20)
	for stored, want := range map[uint64]bool{10: false, 11: true, 20: true, 21: false} {
		if got := second.TimestampTypes().IsAppendTime(stored); got != want {
			t.Errorf("a batch from %d has the append time: %v", stored, got)
		}
	}
}
