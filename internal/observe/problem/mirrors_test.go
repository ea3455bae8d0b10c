package problem

import (
	"strings"
	"testing"
	"time"

	"galgo/internal/api/adminapi"
)

func TestProblemsOfMirrors(t *testing.T) {
	type mirror = adminapi.Mirror
	now := time.Now()
	for i, c := range []struct {
		want   string
		change func(*mirror)
	}{
		{"", func(*mirror) {}},
		{"", func(m *mirror) { m.CompleteAt = now.Add(-time.Minute) }},
		{"", func(m *mirror) { m.Topics[0].Stops = []adminapi.MirrorStop{{Accepted: true}} }},
		{"", func(m *mirror) { m.Omissions = []adminapi.MirrorOmission{{Kind: "config"}} }},
		{"", func(m *mirror) { m.CompleteAt, m.Topics[0].State = m.CreatedAt, adminapi.MirrorPromoted }},
		{"mirror_behind", func(m *mirror) { m.CompleteAt = m.CreatedAt }},
		{"mirror_behind", func(m *mirror) { m.CreatedAt = now.Add(-25 * time.Hour) }},
		{"mirror_stopped", func(m *mirror) { m.Topics[0].Stops = []adminapi.MirrorStop{{Partition: -1, Text: "private"}} }},
		{"mirror_waiting", func(m *mirror) { m.Delays = []string{"private"} }},
		{"mirror_omits_topics", func(m *mirror) { m.Omissions = []adminapi.MirrorOmission{{Kind: "topic", Name: "private"}} }},
		{"mirror_lacking", func(m *mirror) {
			m.Omissions = []adminapi.MirrorOmission{{Kind: "queue", Name: "private", Essential: true}}
		}},
		{"mirror_schema_conflict", func(m *mirror) {
			m.Omissions = []adminapi.MirrorOmission{{Kind: "schema", Name: "private", Misread: true}}
		}},
		{"mirror_stray_writes", func(m *mirror) { m.State, m.Delays, m.Topics[0].Stray = adminapi.MirrorPromoted, []string{"down"}, 1 }},
	} {
		a := mirror{Name: "a", CreatedAt: now.Add(-time.Hour), Topics: []adminapi.MirroredTopic{{Name: "private", State: adminapi.MirrorFollowing, Partitions: 2}}}
		c.change(&a)
		b := a
		b.Name = "b"
		var l List
		if l.CheckMirrors([]mirror{a, b}, now); len(l) == 0 && c.want == "" {
			continue
		}
		if len(l) != 2 || l[0].Code != c.want || l[0].repeats(l[1]) || strings.Contains(l[0].Reason, "private") {
			t.Errorf("case %d: got %+v, want %q for each mirror, without the topic", i, l, c.want)
		}
	}
}

func TestOnlyAMirrorThatLacksRecordsIsUnhealthy(t *testing.T) {
	for reason, want := range map[string]bool{"deleted": false, "recreated": true, "expired": true} {
		topic := adminapi.MirroredTopic{State: adminapi.MirrorStopped, Partitions: 1, Stops: []adminapi.MirrorStop{{Reason: reason}}}
		var l List
		l.CheckMirrors([]adminapi.Mirror{{CompleteAt: time.Now(), Topics: []adminapi.MirroredTopic{topic}}}, time.Now())
		if len(l) != 1 || l[0].Unhealthy != want {
			t.Errorf("%s: %+v", reason, l)
		}
	}
}
