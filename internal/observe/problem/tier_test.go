package problem

import (
	"strings"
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

func TestAFailingTierChangesTheAdviceAboutSpace(t *testing.T) {
	now, l := time.Now(), List{}
	s := Tier{InUse: true, HasStore: true, Scheduled: true, FreeDisk: 1, Work: Failure{"503", now}}
	s.Backlog = 2
	l.Add(DiskFull, "n1", "full")
	if l.CheckTier("n1", &s, now); len(l) != 2 || l[0].Next != stalledTierAdvice || l[1].Next != stalledTierAdvice {
		t.Errorf("got %+v", l)
	}
}

func TestTheAdviceAboutSpaceIsThatOfTheTier(t *testing.T) {
	var l List
	l.Add(DiskLow, "n1", "low")
	l.Add(DiskFull, "n1", "full")
	l.CheckTier("n1", &Tier{InUse: true, HasStore: true, Scheduled: true, SpaceAdvice: "wait"}, time.Now())
	if l[0].Next != "wait" || !strings.HasPrefix(l[1].Next, "wait; sends") {
		t.Errorf("got %+v", l)
	}
}
