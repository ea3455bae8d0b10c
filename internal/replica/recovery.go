package replica

import (
	"fmt"

	"galgo/internal/storage/wal"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// Copy describes a replica of a stopped node, for a recovery from a lost majority.
type Copy struct {
	Group    vsr.GroupID
	MemberID uint64
	Verdict  Verdict
	InDoubt  bool // It may have lost ops that it has acknowledged.

	Epoch   vsr.Epoch
	Members membership.List // empty if the replica does not know those of epoch 0
	// NextEpoch and NextMembers are those of a reconfiguration that ends the log, and is not known to be committed.
	NextEpoch   vsr.Epoch
	NextMembers membership.List

	// LogView is raised to the view of the last op, because the log of a learner belongs to no view.
	View, LogView vsr.View
	Timestamp     uint64 // of the last op
	Commit        vsr.Op // known to be committed
	End           vsr.Op // the last op before any hole
	// Identities are those of the ops from First to the head. First is at most Commit and End.
	First      vsr.Op
	Identities []vsr.Identity
}

// Head returns the last op of the log.
func (c *Copy) Head() vsr.Op { return c.First + vsr.Op(len(c.Identities)) - 1 }

// Identity returns that of an op from First to Head, and else zero.
func (c *Copy) Identity(op vsr.Op) vsr.Identity {
	if op < c.First || op > c.Head() {
		return vsr.Identity{}
	}
	return c.Identities[op-c.First]
}

// Survey describes a group that has been recovered and never driven, and applies its log up to Copy.End. applied is the
// header of the last op that the state contains. The group must not be driven afterwards.
func Survey[R any](g *Group[R], applied vsr.Header) (Copy, error) {
	core, head := g.Core(), applied
	state := core.View()
	c := Copy{
		Group: g.id, MemberID: g.self.ID, Verdict: g.Verdict(), InDoubt: state.Doubt != 0, Epoch: state.Epoch, Members: g.members.List,
		Commit: core.CommitMax(), End: applied.Op, First: applied.Op, Identities: []vsr.Identity{applied.Identity},
	}
	holes, firstHole := core.Holes()
	for _, p := range g.recovered {
		head, c.Identities = p.Header, append(c.Identities, p.Identity)
		if p.Operation == vsr.OperationReconfigure {
			// The epoch of an op that is a hole stays without members, which no quorum satisfies.
			c.NextEpoch, c.NextMembers = c.Epoch+1, membership.List{}
			if next, err := vsr.DecodeReconfiguration(p); err == nil {
				c.NextEpoch, c.NextMembers = next.Epoch, membership.ListOf(next.Members...)
			}
		}
		if holes > 0 && p.Op >= firstHole {
			continue
		}
		whole, err := g.unshed(p)
		if err != nil {
			return c, err
		}
		err = redo(whole, func(p *vsr.Prepare) { g.machine.Apply(p) })
		if err != nil {
			return c, fmt.Errorf("%w: group %d op %d, operation %d: %w", ErrOperationUnknown, g.id, p.Op, p.Operation, err)
		}
		c.End = p.Op
	}
	if g.IsLearner() && c.Members.Len() > 0 { // It has appended only committed ops.
		c.Commit = head.Op
	}
	c.View, c.LogView, c.Timestamp = max(state.View, head.View), max(state.LogView, head.View), head.Timestamp
	return c, nil
}

// ForcedEpochJump is how far a forced epoch is at least above the highest known one (F7).
const ForcedEpochJump = 1 << 16

// ForcedEpoch is a reconfiguration that no quorum has committed. See "Recovery from a lost majority" in docs/internals/recovery.md.
type ForcedEpoch struct {
	Group     vsr.GroupID
	Op        vsr.Op
	Parent    vsr.Identity
	Timestamp uint64
	Epoch     vsr.Epoch
	View      vsr.View // the first one, at least 1
	Members   membership.List
}

// Membership returns that of the epoch.
func (f *ForcedEpoch) Membership() *vsr.Membership {
	return &vsr.Membership{Epoch: f.Epoch, Op: f.Op, View: f.View, Members: f.Members.Slice()}
}

// State returns the view state with which a member begins the epoch.
func (f *ForcedEpoch) State() vsr.State {
	return vsr.State{Epoch: f.Epoch, View: f.View, LogView: f.View}
}

// Prepare returns the op. It is the same at every call.
func (f *ForcedEpoch) Prepare(cluster [16]byte, incarnation uint64) *vsr.Prepare {
	p := &vsr.Prepare{
		Header: vsr.Header{
			Parent: f.Parent, Cluster: cluster, Group: f.Group, Incarnation: incarnation, Op: f.Op, Commit: f.Op - 1,
			Timestamp: f.Timestamp, View: f.View - 1, Operation: vsr.OperationReconfigure,
		},
		Body: f.Membership().Append(nil)[8:], // An encoded membership is the op number and this body.
	}
	p.Finalize()
	return p
}

// Force returns the records that a group which has never been driven lacks for a forced epoch. After a crash the log may
// have any prefix of them.
func Force[R any](g *Group[R], f *ForcedEpoch) (records []wal.Record, err error) {
	p, end := f.Prepare(g.host.cfg.Cluster, g.incarnation), f.Op-1
	if id, _ := g.log.Identity(g.id, f.Op); id == p.Identity {
		return nil, nil
	}
	if id, _ := g.log.Identity(g.id, end); id != f.Parent || !f.Members.Has(g.self) {
		return nil, fmt.Errorf("%w: the plan continues op %d of group %d, %v, for the members %v, but member %d has %v there", ErrLogForks, end, g.id, f.Parent, f.Members, g.self.ID, id)
	}
	if last, _ := g.log.Last(g.id); last > end {
		records = append(records, wal.Record{Kind: wal.KindTruncate, Group: g.id, Op: end})
	}
	// The member id must precede the first op (G7).
	promise := Promise{State: f.State(), MemberID: g.self.ID, Membership: f.Membership()}
	return append(records, promise.Record(g.id), wal.Record{Kind: wal.KindPrepare, Group: g.id, Header: &p.Header, Body: p.Body}), nil
}
