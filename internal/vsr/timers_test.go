package vsr

import "testing"

// Views that never begin make the election timeout longer. Once a primary is followed the
// timeout is the usual one again, for the backups and for the primary.
func TestTimeoutBackoffEndsWhenAViewRuns(t *testing.T) {
	most := fresh(0, 3).timing.ElectionTicks * 5 / 4

	t.Run("backup", func(t *testing.T) {
		c := fresh(2, 3)
		durable := func() { c.Ready(); c.StateDurable(c.state()) }
		for v := View(1); v <= 6; v++ { // six views in a row come to nothing
			c.Step(told(MessageStartViewChange, 1, v))
			durable()
		}
		c.Step(startView(1, 7, 0))
		durable()
		c.Step(told(MessageCommit, 1, 7)) // not counted
		for n := range 1000 {
			m := told(MessageCommit, 1, 7)
			m.Beat = uint64(n + 1)
			c.Step(m)
			c.Tick()
			c.Ready()
		}
		if !c.Hears() {
			t.Fatal("it follows nobody")
		}
		n := 0
		for ; !c.election.suspecting; n++ {
			c.Tick()
			c.Ready()
		}
		if n > most {
			t.Errorf("a backup suspects its primary after %d ticks of silence, want %d at most: it was followed for long", n, most)
		}
	})

	t.Run("primary", func(t *testing.T) {
		c := fresh(1, 3)
		durable := func() { c.Ready(); c.StateDurable(c.state()); c.Ready() }
		for v := View(1); v <= 7; v++ {
			c.Step(told(MessageStartViewChange, 2, v))
			durable()
		}
		c.Step(told(MessageDoViewChange, 2, 7))
		durable()
		if !c.IsPrimary() {
			t.Fatal("it does not lead view 7")
		}
		for range 1000 {
			c.Step(told(MessagePrepareOk, 2, 7))
			c.Tick()
			c.Ready()
		}
		n := 0
		for ; !c.election.suspecting; n++ {
			c.Tick()
			c.Ready()
		}
		if most += 2 * c.timing.HeartbeatTicks; n > most {
			t.Errorf("a primary without a quorum says that it leads for %d ticks, want %d at most", n, most)
		}
	})
}

// An idle group quiesces right after a view change, without a heartbeat. Its backups took each such view for one that had
// failed, so after a few moves of its primary the group needed eight election timeouts to fail over.
func TestQuiescenceEndsTheBackoff(t *testing.T) {
	c := New(config(1, 3), Recovered{Fresh: true})
	c.election.tries = 6
	c.restartElectionClock()
	if c.SetQuiesced(c.Primary(), true); c.timeoutBackedOff() || c.election.tries != 0 {
		t.Errorf("the election timeout is %d ticks, after %d failed views", c.clocks.electionTimeout, c.election.tries)
	}
}

// heartbeatsAndAcks runs a group for some ticks with an op every so many, and counts these messages to and from one backup.
func heartbeatsAndAcks(t *testing.T, ticks, every int) (heartbeats, acks int) {
	g := newGroup(3)
	g.cores[0].timing.CommitTicks, g.cores[0].heard = 1, true
	for tick := range ticks {
		if tick%every == 0 {
			propose(t, g.cores[0], "a")
		}
		for range 3 {
			for i := range g.cores {
				sent, _ := g.perform(i, true, nil)
				for _, m := range sent {
					if m.Kind == MessageCommit && m.To == 1 {
						heartbeats++
					}
					if m.Kind == MessagePrepareOk && m.From == 1 {
						acks++
					}
				}
			}
		}
		for _, c := range g.cores {
			c.Tick()
		}
		if !g.cores[0].CaughtUp(1) {
			t.Fatalf("at tick %d the primary has not heard its backup lately", tick)
		}
	}
	return heartbeats, acks
}

// A busy group needs three messages for each op and backup. The heartbeats come every 5 ticks.
func TestAnnouncedCommitStandsForAHeartbeat(t *testing.T) {
	if heartbeats, acks := heartbeatsAndAcks(t, 40, 4); heartbeats != 10 || acks != 10 {
		t.Errorf("10 ops, 4 ticks apart: %d heartbeats and %d acknowledgements, want 10 of each", heartbeats, acks)
	}
	if heartbeats, acks := heartbeatsAndAcks(t, 40, 8); heartbeats != 10 || acks != 10 {
		t.Errorf("5 ops, 8 ticks apart: %d heartbeats and %d acknowledgements, want 10 of each", heartbeats, acks)
	}
}

// If the primary's own disk is slow, each heartbeat may announce an op that was acknowledged long ago.
func TestBackupRespondsToOneOfTwoHeartbeats(t *testing.T) {
	g := newGroup(3)
	for range 6 {
		propose(t, g.cores[0], "a")
	}
	g.perform(0, false, nil)
	g.perform(1, true, nil)
	g.perform(1, true, nil)
	for op, want := range []int{0, 1, 0, 1, 0, 1} {
		m := told(MessageCommit, 0, 0)
		m.Op, m.Identity, m.Commit, m.Beat = 6, g.cores[0].HeadIdentity(), Op(op+1), uint64(op+1)
		g.cores[1].Step(m)
		if sent, _ := g.perform(1, true, nil); len(sent) != want {
			t.Errorf("the commit of op %d gets %d responses, want %d", op+1, len(sent), want)
		}
	}
}
