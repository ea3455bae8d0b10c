package vsr

import (
	"slices"
	"testing"
)

// bodiesKept counts the bodies that a core refers to.
func bodiesKept(c *Core) (n int) {
	c.Uncommitted(func(_ *Header, p *Prepare) {
		if p != nil {
			n++
		}
	})
	for op := c.log.head + 1; c.target != nil && op <= c.target.op; op++ {
		it := c.target.at(op)
		if it != nil && it.prepare != nil {
			n++
		}
	}
	return n
}

// A backup with memory for one body gets three, out of order and before any is committed.
func TestNoOversizeBodyWaitsInMemory(t *testing.T) {
	g := newGroup(3)
	primary, small := g.cores[0], g.cores[1]
	small.cfg.OversizeAbove = 1
	for range 3 {
		propose(t, primary, "large")
	}
	sent, _ := g.perform(0, true, func(Message) bool { return true })
	sent = slices.DeleteFunc(sent, func(m Message) bool { return m.To != 1 })
	for _, i := range []int{2, 0, 1, 2} {
		small.Step(sent[i])
		g.perform(1, true, func(Message) bool { return true })
		if bodiesKept(small) > 0 {
			t.Fatalf("a body waits in memory after op %d", i+1)
		}
	}
	g.perform(1, true, nil)
	primary.SendHeartbeat()
	g.perform(0, true, nil)
	for _, m := range sent {
		r := small.Ready()
		if len(r.Commit) > 0 || r.Load == nil || r.Load.Op != m.Op {
			t.Fatalf("the backup applies %v and loads %v, want only a load of op %d", r.Commit, r.Load, m.Op)
		}
		small.Loaded(m.Prepare)
		if !slices.Equal(small.out.Commit, []Committed{{Op: m.Op, Identity: m.Identity, Prepare: m.Prepare}}) {
			t.Fatalf("the backup applies %v after the load of op %d", small.out.Commit, m.Op)
		}
		small.out.Commit = nil
		small.Applied(m.Op)
	}
}

// Otherwise the backup would acknowledge a whole window more than it has applied, and never catch up with a steady load.
func TestRepairFetchesNoOversizeOpDuringALoad(t *testing.T) {
	g := newGroup(3)
	primary, small := g.cores[0], g.cores[1]
	small.cfg.OversizeAbove = 1
	propose(t, primary, "first")
	propose(t, primary, "missed")
	sent, _ := g.perform(0, true, func(m Message) bool { return m.Op == 2 })
	for _, i := range []int{1, 1, 2, 2, 0} {
		g.perform(i, true, nil)
	}
	primary.SendHeartbeat()
	g.perform(0, true, nil)
	repairs := func() bool {
		for range 3 {
			small.Tick()
			g.perform(1, true, nil)
			g.perform(0, true, nil)
		}
		return small.log.head == 2
	}
	if repairs() || !small.Loads(&sent[0].Prepare.Header) {
		t.Fatalf("the backup has op %d before it has loaded op 1", small.log.head)
	}
	small.Loaded(sent[0].Prepare)
	if !repairs() {
		t.Fatal("the repair does not go on after the load")
	}
}
