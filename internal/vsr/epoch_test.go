package vsr

import (
	"slices"
	"testing"
)

// enters makes a replica apply a reconfiguration, of which only the commit point has reached it.
func enters(t *testing.T, c *Core, next *Membership) {
	t.Helper()
	primary := fresh(0, 3)
	if _, _, err := primary.Propose(Request{Operation: OperationReconfigure, Timestamp: 1, Body: next.appendReconfiguration(nil)}); err != nil {
		t.Fatal(err)
	}
	p := primary.Ready().Append[0]
	c.Step(Message{Kind: MessageCommitted, Group: 7, Incarnation: 3, From: 0, Epoch: 1, Op: p.Op, Identity: p.Identity, Prepare: p})
	for range 4 {
		r := c.Ready()
		if r.Persist != nil {
			c.StateDurable(*r.Persist)
		}
		for _, p := range r.Append {
			c.AppendDone(p.Op, p.Identity)
		}
		for _, commit := range r.Commit {
			c.Reconfigured(next)
			c.Applied(commit.Op)
		}
	}
	if c.View().Epoch != next.Epoch {
		t.Fatalf("the replica is in %+v", c.View())
	}
}

func secondEpoch() *Membership {
	return &Membership{Epoch: 1, Op: 1, View: 3, Members: []Member{{0, 0}, {1, 0}, {3, 9}}}
}

// The old epoch may have had further views before its reconfiguration was committed. A log view from there would win
// the next view change against the members that have the ops of the new epoch (G2).
func TestEnteringLowersTheViews(t *testing.T) {
	c := New(config(1, 3), Recovered{State: State{View: 8, LogView: 8}})
	enters(t, c, secondEpoch())
	if got := c.View(); got.View != 3 || got.LogView != 3 {
		t.Errorf("the replica has entered with %+v", got)
	}
}

// The new epoch may be far ahead of a replica that enters it late (G10).
func TestEnteringServesNoRead(t *testing.T) {
	heartbeat := func(c *Core) {
		c.Step(Message{Kind: MessageCommit, Group: 7, Incarnation: 3, Boot: 1, Beat: 1, Epoch: 1, View: 3, LogView: 3, Op: c.Head(), Identity: c.HeadIdentity(), Commit: c.Head()})
	}
	for _, paused := range []bool{false, true} {
		c := fresh(1, 3)
		if paused {
			c.NotePauses(1)
		}
		if enters(t, c, secondEpoch()); c.Current() {
			t.Errorf("paused %t: it serves reads without contact in the new epoch", paused)
		}
		if heartbeat(c); c.Current() == paused {
			t.Errorf("paused %t: after a heartbeat that may be old, it serves reads: %t", paused, c.Current())
		}
	}
}

// A member that enters later than the primary has ignored its first messages.
func TestNewPrimaryRepeatsItsFirstHeartbeat(t *testing.T) {
	c, next := fresh(1, 3), secondEpoch()
	next.View = 4
	enters(t, c, next)
	rounds := 0
	for range c.timing.HeartbeatTicks {
		c.Tick()
		if slices.ContainsFunc(c.Ready().Send, func(m Message) bool { return m.Kind == MessageStartView }) {
			rounds++
		}
	}
	if rounds < 2 {
		t.Errorf("it has addressed the silent members %d times in a heartbeat interval", rounds)
	}
}

func TestMemberThatStaysLeadsTheNextEpoch(t *testing.T) {
	c := fresh(0, 3)
	c.Tick()
	for from := range uint8(2) {
		c.Step(Message{Kind: MessagePrepareOk, Group: 7, Incarnation: 3, Boot: 1, From: from + 1, Identity: c.HeadIdentity()})
	}
	c.Step(Message{Kind: MessageRequestCommitPoint, Group: 7, Incarnation: 3, Boot: 1, From: 3, Learner: true, Echo: 9, Beat: 1})
	members := []Member{{3, 9}, {1, 0}, {2, 0}}
	if _, _, err := c.Reconfigure(members, 1); err != nil {
		t.Fatal(err)
	}
	want := Membership{Epoch: 1, View: nextViewOf(1, 3, 0), Members: members}
	if got := c.Ready().Append[0].Body; !slices.Equal(got, want.appendReconfiguration(nil)) {
		t.Errorf("the reconfiguration is %x, want %+v", got, want)
	}
}

// Many learners can read a log only as fast as it grows, or more slowly.
func TestLearnerThatFallsBehindTakesACheckpoint(t *testing.T) {
	for name, tt := range map[string]struct {
		lacks      []Op // an election timeout apart
		checkpoint bool
	}{
		"falls behind": {[]Op{1000, 1100, 1200, 1300}, true},
		"keeps pace":   {[]Op{400, 410, 390, 400}, true},
		"catches up":   {[]Op{1000, 900, 800, 700}, false},
		"lacks little": {[]Op{10, 20, 200, 1000}, false},
	} {
		c := New(config(1, 1), Recovered{Head: 1, Commit: 1, HeadIdentity: Identity{1}})
		for _, lacks := range tt.lacks {
			c.now, c.commitMax = c.now+uint64(c.timing.ElectionTicks), c.Head() // Its log stands still, so only the difference counts.
			c.Step(Message{Kind: MessageCommitPoint, Group: 7, Incarnation: 3, Op: c.Head() + lacks, Identity: Identity{2}})
		}
		if got := slices.ContainsFunc(c.Ready().Send, func(m Message) bool { return m.Kind == MessageRequestOffer }); got != tt.checkpoint {
			t.Errorf("%s: it requests a checkpoint: %t", name, got)
		}
	}
}

// A source sends nothing while it enters an epoch. Writes would wait for the timeout of the learner's request.
func TestLearnerRepeatsWhatItsSourceHasDropped(t *testing.T) {
	c := New(config(1, 1), Recovered{Head: 1, Commit: 1, HeadIdentity: Identity{1}})
	for i, step := range []struct {
		epoch    Epoch
		requests bool
	}{{0, true}, {0, false}, {1, true}, {1, false}} {
		c.Step(Message{Kind: MessageCommitPoint, Group: 7, Incarnation: 3, Epoch: step.epoch, Op: 9, Identity: Identity{2}})
		if got := slices.ContainsFunc(c.Ready().Send, func(m Message) bool { return m.Kind == MessageRequestHeaders }); got != step.requests {
			t.Errorf("step %d: it requests headers: %t", i, got)
		}
	}
}

func TestLearnerKeepsOpsThatOvertakeOthers(t *testing.T) {
	primary := fresh(0, 1)
	for range 6 {
		propose(t, primary, "op")
	}
	ops, c := primary.Ready().Append, New(config(1, 1), Recovered{})
	for _, i := range []int{1, 4, 3, 2, 5} { // The first op is still being repaired.
		c.Step(Message{Kind: MessageCommitted, Group: 7, Incarnation: 3, Op: ops[i].Op, Identity: ops[i].Identity, Prepare: ops[i]})
	}
	if c.target.op != 6 || slices.ContainsFunc(c.target.items, func(it item) bool { return it.prepare == nil }) {
		t.Errorf("the repair has %+v", c.target)
	}
}
