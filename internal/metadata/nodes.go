package metadata

import (
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/topology"
)

// CheckNodeOp returns the *galgo.Error with which an op would be refused if it were applied next. Apply reports only its
// code, because a text could never change. An op that fails with CodeInvalidCommand cannot be encoded.
func (v *View) CheckNodeOp(o topology.NodeOp) error { return v.s.topology.CheckNodeOp(&o) }

func (m *Machine) onNode(in *Input) Output {
	o := decoded(in, topology.DecodeNodeOp)
	if err := m.s.topology.CheckNodeOp(&o); err != nil {
		return Output{Body: schema.AppendResultError(nil, codeOf(err))}
	}
	out := Output{Body: schema.AppendResultOK(nil)}
	if cancelled, changed := m.s.topology.ApplyNodeOp(&o, in.Op); changed {
		out.Changes = []Change{{Kind: NodesChanged}}
		for _, group := range cancelled {
			out.Changes = append(out.Changes, m.s.assignmentChange(group))
		}
	}
	return out
}

// NeedsLinks reports whether the state belongs to a cluster, so that its node must not run as a single one.
func (v *View) NeedsLinks() bool {
	s := &v.s
	return s.level.Has(schema.Membership) && (!s.level.Has(schema.SingleNode) || v.CountNodes()+v.CountRemovedDisks() > 1)
}
