package vsr

import "testing"

// The primary of view 1 has taken a checkpoint of view 3, and tells its commit point. View 2 has another op there,
// which was never committed.
func TestCommitPointEndsWithItsView(t *testing.T) {
	committed, dropped := logOf("x@3")[0], &Prepare{Header: logOf("y@2")[0]}
	c := New(Config{Membership: allNodes(5), Pipeline: 8, Boot: 1}, Recovered{})
	for _, m := range []Message{
		{Kind: MessageStartView, From: 1, View: 1, Commit: 1, Op: 1, Identity: committed.Identity, Rest: &Rest{CommitIdentity: committed.Identity}},
		{Kind: MessageStartView, From: 2, View: 2},
		{Kind: MessagePrepare, From: 2, View: 2, Op: 1, Identity: dropped.Identity, Prepare: dropped},
	} {
		m.Boot, m.LogView = 1, m.View
		c.Step(m)
		if r := c.Ready(); r.Persist != nil {
			c.StateDurable(*r.Persist)
		}
	}
	c.AppendDone(1, dropped.Identity)
	if r := c.Ready(); c.Head() != 1 || len(r.Commit) > 0 {
		t.Errorf("head %d, applied %v; want the op of view 2 in the log, and not applied", c.Head(), r.Commit)
	}
}
