package node

import "testing"

func TestWhatAPeerCanApply(t *testing.T) {
	for version, want := range []struct{ lacksKafka, lacksBundles bool }{{false, false}, {true, true}, {false, true}, {false, false}} {
		if v := release(version); v.lacksKafka() != want.lacksKafka || v.lacksBundles() != want.lacksBundles {
			t.Errorf("version %d lacks Kafka: %v, bundles: %v; want %+v", version, v.lacksKafka(), v.lacksBundles(), want)
		}
		if got := release(version).hasBundles(); got != (version == 3) {
			t.Errorf("version %d has bundles: %v", version, got)
		}
	}
}
