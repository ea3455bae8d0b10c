package replica

import (
	"fmt"
	"galgo/internal/vsr/membership"

	"galgo/internal/storage/wal"
	"galgo/internal/vsr"
)

// Audit gives offline tools access to the log and the state of one group of a stopped node.
type Audit struct {
	Group       vsr.GroupID
	Incarnation uint64
	State       vsr.State  // the durable view state
	Base        vsr.Header // last op that the checkpoint covers; op 0 if there is no checkpoint
	Applied     vsr.Header // last op that the state contains
	Self        vsr.Member
	Members     membership.List // of the epoch in State; a learner may not know those of epoch 0

	log    *wal.Log
	rest   []*vsr.Prepare // the ops after Applied, in order
	unshed func(*vsr.Prepare) (*vsr.Prepare, error)
	redo   func(*vsr.Prepare)
	encode func() []byte
}

// Audit opens the group for offline inspection. base is the header of the op that its checkpoint covers, and encode
// serializes its state. The group must not be driven afterwards.
func (g *Group[R]) Audit(base vsr.Header, encode func() []byte) *Audit {
	a := &Audit{
		Group: g.id, Incarnation: g.incarnation, State: g.Core().View(), Base: base, Self: g.self, Members: g.members.List,
		log: g.log, rest: g.recovered, unshed: g.unshed, redo: func(p *vsr.Prepare) { g.machine.Apply(p) }, encode: encode,
	}
	a.Applied = a.headOf(g.Core().CommitMin())
	return a
}

// headOf returns the header of an op at or after the checkpoint. If the header cannot be read, only
// its op is reliable.
func (a *Audit) headOf(op vsr.Op) vsr.Header {
	if op == a.Base.Op {
		return a.Base
	}
	h, err := a.log.Header(a.Group, op)
	if err != nil {
		h.Op = op
	}
	return h
}

// First returns the lowest op whose identity is known.
func (a *Audit) First() vsr.Op {
	first := a.log.First(a.Group)
	if a.Base.Op > 0 {
		first = min(first, a.Base.Op)
	}
	return first
}

// Head returns the last op of the log, committed or not.
func (a *Audit) Head() vsr.Op {
	last, _ := a.log.Last(a.Group)
	return max(last, a.Base.Op)
}

// Identity returns the identity of an op between First and Head.
func (a *Audit) Identity(op vsr.Op) (vsr.Identity, bool) {
	if op == a.Base.Op && op > 0 {
		return a.Base.Identity, true
	}
	return a.log.Identity(a.Group, op)
}

// Advance applies the next op of the log. The caller must know, for example from another replica,
// that the op is committed with this identity. Advance returns false if the log does not hold that
// op.
func (a *Audit) Advance(op vsr.Op, identity vsr.Identity) (bool, error) {
	if len(a.rest) == 0 || a.rest[0].Op != op || a.rest[0].Identity != identity {
		return false, nil
	}
	p, err := a.unshed(a.rest[0])
	if err != nil {
		return false, err
	}
	a.rest = a.rest[1:]
	if err := redo(p, a.redo); err != nil {
		return false, fmt.Errorf("%w: group %d op %d, operation %d: %w", ErrOperationUnknown, a.Group, op, p.Operation, err)
	}
	a.Applied = p.Header
	return true, nil
}

// Encode serializes the state. Replicas that have applied the same ops return the same bytes.
func (a *Audit) Encode() []byte { return a.encode() }
