package vsr

import "testing"

// The disk of a primary hangs: no append ends, and none fails. Both backups hold and apply what
// it proposed, but the primary applies nothing, so its pipeline stays full. It must stop
// answering reads and make way for another primary after about an election timeout.
func TestPrimaryWhoseDiskHangs(t *testing.T) {
	g := newGroup(3)
	primary := g.cores[0]
	for range primary.cfg.Pipeline {
		propose(t, primary, "x")
	}
	for range primary.timing.ElectionTicks + 3 {
		for _, c := range g.cores {
			c.Tick()
		}
		for range 2 {
			g.perform(0, false, nil)
			g.perform(1, true, nil)
			g.perform(2, true, nil)
		}
	}
	if got := g.cores[1].CommitMin(); int(got) != primary.cfg.Pipeline {
		t.Fatalf("backup applied up to op %d", got)
	}
	if primary.Current() {
		t.Errorf("the primary is current at op %d; its backups have applied op %d for an election timeout", primary.CommitMin(), g.cores[1].CommitMin())
	}
	if primary.IsPrimary() && primary.Capacity() == 0 {
		t.Error("the primary leads and takes nothing, and nobody else may")
	}
	if view := g.cores[1].View().View; view != 1 {
		t.Errorf("a backup is in view %d, want 1", view)
	}
}

// A primary stays if its disk stalls for less than an election timeout, or if all disks stall.
func TestStalledDisksCauseNoElection(t *testing.T) {
	for name, c := range map[string]struct {
		ticks       int
		backupsWork bool
	}{"the primary's, briefly": {config(0, 3).Timing.ElectionTicks * 2 / 3, true}, "all, for long": {1000, false}} {
		g := newGroup(3)
		propose(t, g.cores[0], "x")
		for range c.ticks {
			for i, core := range g.cores {
				core.Tick()
				g.perform(i, i > 0 && c.backupsWork, nil)
				if core.election.suspecting {
					t.Fatalf("%s: replica %d suspects the primary", name, i)
				}
			}
		}
	}
}

// Backups of an earlier release ignore a primary that suspects itself, and have a longer timeout.
// The primary must not wait for that once its disk is back.
func TestPrimaryResumesIfItIsNotReplaced(t *testing.T) {
	g := newGroup(3)
	primary := g.cores[0]
	for _, c := range g.cores[1:] {
		c.timing.ElectionTicks *= 10
		c.restartElectionClock()
	}
	propose(t, primary, "x")
	var stalled []*Prepare
	run := func(ticks int) {
		for range ticks {
			for _, c := range g.cores {
				c.Tick()
			}
			r := primary.Ready()
			stalled = append(stalled, r.Append...)
			for _, m := range r.Send {
				if m.Kind != MessageSuspect {
					g.cores[m.To].Step(m)
				}
			}
			for _, c := range r.Commit {
				primary.Applied(c.Op)
			}
			g.perform(1, true, nil)
			g.perform(2, true, nil)
		}
	}
	if run(2 * primary.timing.ElectionTicks); primary.IsPrimary() {
		t.Fatal("the primary does not suspect itself")
	}
	primary.AppendDone(stalled[0].Op, stalled[0].Identity)
	if run(2 * primary.timing.HeartbeatTicks); !primary.IsPrimary() {
		t.Error("the primary does not resume")
	}
}
