package groups

import (
	"testing"

	"galgo/internal/metadata/schema"
)

// expectant is a group that has handed out a member id, and has no members.
type expectant struct {
	Membership
	forgotten bool
}

func (e *expectant) Size() (int, schema.Actor) { return 0, schema.Actor{} }
func (e *expectant) Idle() bool                { return e.forgotten }
func (e *expectant) ForgetNewIDs()             { e.forgotten = true }

// A client that asks for member ids in ever new groups, and never joins, does not make the node keep them all.
func TestHostsThatOnlyExpectAMemberAreBounded(t *testing.T) {
	c := new(Coordinator[*expectant])
	hosts := make([]*Host[*expectant], 3*expectingMax)
	for i := range hosts {
		hosts[i] = &Host[*expectant]{coordinator: c, group: new(expectant)}
		hosts[i].countExpecting()
	}
	left := 0
	for _, h := range hosts {
		h.shedLoad()
		h.countExpecting()
		if !h.group.Idle() {
			left++
		}
	}
	if counted := c.expecting.Load(); left != expectingMax || counted != expectingMax {
		t.Errorf("%d hosts are left, and %d are counted", left, counted)
	}
}
