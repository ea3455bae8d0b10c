package restore

import (
	"strings"
	"testing"

	"galgo/internal/metadata"
)

func TestARestoreWarnsIfConsumersMaySkip(t *testing.T) {
	of := func(topic string, time uint64) metadata.RestoreSource {
		return metadata.RestoreSource{Time: time, Stream: "s", Topic: topic, AsStream: "s", AsTopic: topic}
	}
	after := func(number uint64, source metadata.RestoreSource, ended uint64) clusterPast {
		return clusterPast{now: 90, last: metadata.Restore{Number: number, RestoreSource: source, Phase: metadata.RestoreDone, Ended: ended}}
	}
	foreign := after(1, of("t", 10), 20)
	foreign.series = 7
	for name, c := range map[string]struct {
		past clusterPast
		want string
	}{
		"the first restore":     {clusterPast{now: 90}, ""},
		"a clock set back":      {clusterPast{now: 40}, "the clock shows"},
		"a recovery":            {clusterPast{now: 90, recovered: true}, "cluster recover"},
		"after an older backup": {after(1, of("t", 10), 60), "an earlier restore"},
		"after a whole restore": {after(1, metadata.RestoreSource{Time: 10}, 60), "an earlier restore"},
		"after unknown ones":    {after(2, of("u", 50), 60), "an earlier restore"},
		"after the same backup": {after(1, of("t", 50), 60), ""},
		"after another topic":   {after(1, of("u", 10), 60), ""},
		"a backup of a restore": {after(2, of("t", 10), 20), ""},
		"of another cluster":    {foreign, "an earlier restore"},
	} {
		source := of("t", 50)
		if got := strings.Join(c.past.warnOfSkips(&source), ""); !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
		if source.AsTopic = "copy"; c.past.warnOfSkips(&source) != nil {
			t.Errorf("%s: a restore under another name has a warning", name)
		}
	}
}
