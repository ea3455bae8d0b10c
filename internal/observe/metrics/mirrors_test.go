package metrics

import (
	"testing"
	"time"

	"galgo/internal/api/adminapi"
)

func TestPromotedMirrorDoesNotAge(t *testing.T) {
	for state, want := range map[string]bool{adminapi.MirrorStopped: true, adminapi.MirrorPromoted: false} {
		var m Metrics
		m.WatchMirrors(func() []adminapi.Mirror {
			return []adminapi.Mirror{{Name: "m", CompleteAt: time.Now(), Topics: []adminapi.MirroredTopic{{State: state, Partitions: 1}}}}
		})
		var found samples
		m.sources[0].read(&found)
		if got := metricName.FindString(found[len(found)-1].Desc().String()) == mirrorComplete.name; got != want {
			t.Errorf("%s: has %s: %t, want %t", state, mirrorComplete.name, got, want)
		}
	}
}
