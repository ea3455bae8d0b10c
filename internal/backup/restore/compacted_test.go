package restore

import (
	"strings"
	"testing"
	"time"

	"galgo/internal/backup/archive"
	"galgo/internal/metadata"
)

func TestPointInTimeWarnsOfCompaction(t *testing.T) {
	const second = 1_000_000
	// Each segment has one message, and they are ten seconds apart.
	source := func(editions ...uint64) *Source {
		p := &archive.Partition{}
		for _, edition := range editions {
			extent := archive.Extent{First: p.Next, Next: p.Next + 1, Last: archive.BatchID{Time: (p.Next + 1) * 10 * second}}
			p.Segments, p.Next = append(p.Segments, archive.Segment{Edition: edition, Extents: []archive.Extent{extent}}), p.Next+1
		}
		return &Source{Partition: p}
	}
	c := choice{from: &archive.Manifest{}, earlier: &archive.Manifest{Time: time.Unix(15, 0)}, until: time.Unix(35, 0)}
	for want, from := range map[string]*Source{
		"only up to " + formatMicros(15*second): source(7, 7, 0, 0),
		"only up to " + formatMicros(20*second): source(0, 0, 7, 0),
		"":                                      source(7, 0, 0, 0, 7),
	} {
		p := &plan{topics: []plannedTopic{{tasks: []Task{{Earlier: source(0), From: from, Until: 35 * second}}}}}
		warnings, err := p.review(t.Context(), shortlist{choices: []choice{c}}, &metadata.RestoreSource{})
		if got := strings.Join(warnings, "; "); err != nil || !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("the warnings are %q, %v; want %q", got, err, want)
		}
	}
}
