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
