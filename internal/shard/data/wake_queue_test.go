package data

import (
	"testing"

	"galgo"
	"galgo/internal/vsr"
)

// The first groups cannot commit. They must not keep the others waiting for ever.
func TestSendsWakeGroupsInTurn(t *testing.T) {
	const led = 2*wakingMax + 10
	c := newIdleCluster(t, 3*led)
	c.lost = func(m *vsr.Message) bool { return m.Kind == vsr.MessagePrepare && m.Group < 3*led }
	var last *galgo.Code
	for i := range vsr.GroupID(led) {
		last = c.shards[0].store(3*(i+1), 10)
	}
	c.run(2)
	if c.awake(0) != wakingMax || !c.shards[0].groups.byID[3*led].sleeps {
		t.Errorf("%d groups are awake, want %d and no ticks for the others", c.awake(0), wakingMax)
	}
	if c.run(wakingTicks + 2); *last != galgo.CodeOK {
		t.Errorf("the last send has the response %v", *last)
	}
}
