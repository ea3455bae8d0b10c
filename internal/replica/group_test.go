package replica

import (
	"testing"

	"galgo/internal/vsr"
)

// Only the prepare that the core names is applied: a commit of another identity panics.
func TestCommitThatNamesAnotherPrepare(t *testing.T) {
	g := &Group[int]{machine: unapplied{t: t}}
	defer func() {
		if recover() == nil {
			t.Error("a commit of another prepare was let pass")
		}
	}()
	p := chain(1, 1)[0]
	other := p.Identity
	other[0] ^= 1
	g.commit(&vsr.Committed{Op: 1, Identity: other, Prepare: p})
}

// unapplied fails the test if an op is applied.
type unapplied struct {
	StateMachine[int]
	t *testing.T
}

func (u unapplied) Apply(*vsr.Prepare) int {
	u.t.Error("applied")
	return 0
}
