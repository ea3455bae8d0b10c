package problem

import (
	"testing"
	"time"

	"galgo/internal/metadata"
)

func TestProblemsOfTheTier(t *testing.T) {
	now := time.Unix(1000, 0)
	lasting := Failure{"403", now.Add(-tierGrace)}
	for i, c := range []struct {
		code   string
		change func(*Tier)
	}{
		{"", func(s *Tier) { *s = Tier{} }},
		{"", func(s *Tier) { s.Work, s.Reads, s.Backlog = Failure{"503", now}, Failure{"503", now}, 10 }},
		{"tier_without_store", func(s *Tier) { s.HasStore, s.Work = false, lasting }},
		{"tier_without_store", func(s *Tier) { s.HasStore, s.InUse, s.Cold = false, false, 1 }},
		{"tier_segments_lost", func(s *Tier) { s.Lost.Add(metadata.New().View(), 1) }},
		{"tier_unreadable", func(s *Tier) { s.Reads = lasting }},
		{"tier_failing", func(s *Tier) { s.Work = lasting }},
		{"tier_backlog", func(s *Tier) { s.Backlog = 11 }},
		{"tier_without_backups", func(s *Tier) { s.Scheduled = false }},
	} {
		s, l, got := Tier{InUse: true, HasStore: true, Scheduled: true, FreeDisk: 10}, List{}, ""
		c.change(&s)
		l.CheckTier("n1", &s, now)
		for _, p := range l {
			got += p.Code
		}
		if got != c.code {
			t.Errorf("case %d: got %q, want %q", i, got, c.code)
		}
	}
}
