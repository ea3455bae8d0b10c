package vsr

import "testing"

// present is a replica's response to the last quorum check of c.
func present(c *Core, from uint8, view View) Message {
	m := told(MessageGone, from, view)
	m.Op, m.Identity = quorumCheckOp, c.quorumCheckIdentity()
	return m
}

func TestQuorumCheckEnds(t *testing.T) {
	for _, tt := range []struct {
		name     string
		self     uint8
		replicas int
		views    map[uint8]View // of those who answer
		ends     bool
	}{
		{"a primary of two needs nobody", 0, 2, nil, true},
		{"a primary of three alone", 0, 3, nil, false},
		{"with a backup", 0, 3, map[uint8]View{2: 0}, true},
		{"the others have gone on", 0, 3, map[uint8]View{1: 1, 2: 1}, false},
		{"a backup without its primary", 1, 3, map[uint8]View{2: 0}, false},
		{"with it", 1, 3, map[uint8]View{0: 0}, true},
		{"two of five", 1, 5, map[uint8]View{0: 0}, false},
		{"three of five", 1, 5, map[uint8]View{0: 0, 4: 0}, true},
	} {
		c := fresh(tt.self, tt.replicas)
		c.NotePauses(1)
		for from, view := range tt.views {
			c.Step(present(c, from, view))
		}
		if c.Revalidating() == tt.ends {
			t.Errorf("%s: waking %v", tt.name, c.Revalidating())
		}
	}
}

// The host stops the ticks of all groups when it detects a pause, and a group of one never gets another.
func TestAGroupOfOneServesAfterAPause(t *testing.T) {
	c := fresh(0, 1)
	c.StopTicks()
	c.NotePauses(1)
	if c.Revalidating() || !c.IsPrimary() {
		t.Errorf("revalidating %t, primary %t", c.Revalidating(), c.IsPrimary())
	}
}

func TestFramesFromBeforeAPauseProveNothing(t *testing.T) {
	c := fresh(1, 3)
	c.NotePauses(1)
	old, beat := present(c, 0, 0), told(MessageCommit, 0, 0)
	beat.Beat = 1
	c.NotePauses(2)
	c.Step(old)
	if c.Step(beat); c.Hears() {
		t.Error("the primary counts as heard")
	}
	answer := present(c, 0, 0)
	answer.Commit = 4
	if c.Step(answer); !c.Hears() || c.Barrier() != 4 || !c.Revalidating() {
		t.Errorf("hears %v, barrier %d, waking %v; ops up to 4 are missing", c.Hears(), c.Barrier(), c.Revalidating())
	}
}

// A heartbeat or start_view of a deposed primary would have a backup answer from the past.
func TestPrimaryOnlyAsksAfterAPause(t *testing.T) {
	c := fresh(0, 3)
	c.Step(told(MessageRequestStartView, 1, 0))
	c.NotePauses(1)
	c.Step(told(MessageRequestStartView, 2, 0))
	c.Advance(uint64(c.timing.HeartbeatTicks) + 1)
	sent := c.Ready().Send
	for _, m := range sent {
		if m.Op != quorumCheckOp {
			t.Errorf("it sends %v", m.Kind)
		}
	}
	if len(sent) < 4 || c.Serving() {
		t.Errorf("%d questions, serving %v", len(sent), c.Serving())
	}
}

func TestWhoRespondsToAQuorumCheck(t *testing.T) {
	woken := fresh(2, 3)
	woken.NotePauses(1)
	for name, tt := range map[string]struct {
		c       *Core
		answers int
	}{
		"a replica in its own roll call": {woken, 1},
		"a restarted backup":             {New(config(2, 3), Recovered{}), 1},
		"a restarted primary":            {New(config(0, 3), Recovered{}), 0},
		"a replaced replica":             {New(config(2, 3), Recovered{State: State{Doubt: DoubtAll}}), 0},
	} {
		tt.c.Ready()
		m := told(MessageRequestHeaders, 1, 0)
		m.Op, m.Low = quorumCheckOp, quorumCheckOp
		tt.c.Step(m)
		if got := len(tt.c.Ready().Send); got != tt.answers {
			t.Errorf("%s: %d answers, want %d", name, got, tt.answers)
		}
	}
}
