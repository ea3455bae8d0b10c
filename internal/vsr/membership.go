package vsr

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
)

// OperationReconfigure is the operation of the op that ends an epoch. No state machine uses this number.
const OperationReconfigure = 250

// Epoch numbers the memberships of a group, from 0.
type Epoch uint32

// Member identifies a replica. One that is created again on the same node has another ID.
type Member struct {
	Node uint8
	ID   uint64
}

// NodesMax limits the node ids.
const NodesMax = 128

// MemberSize is that of an encoded member: its node, and its id in little-endian order.
const MemberSize = 1 + 8

// Append encodes a member.
func (m Member) Append(b []byte) []byte {
	return binary.LittleEndian.AppendUint64(append(b, m.Node), m.ID)
}

// DecodeMember decodes MemberSize bytes.
func DecodeMember(b []byte) Member { return Member{b[0], binary.LittleEndian.Uint64(b[1:])} }

// Membership describes an epoch. It is never changed.
type Membership struct {
	Epoch   Epoch
	Op      Op       // the reconfiguration that began it; 0 in epoch 0
	View    View     // the first one
	Members []Member // by replica index; a learner need not know those of epoch 0
}

// FirstMembership returns epoch 0 of a group whose members are the given nodes, with the member id 0.
func FirstMembership(nodes ...uint8) *Membership {
	m := &Membership{}
	for _, node := range nodes {
		m.Members = append(m.Members, Member{Node: node})
	}
	return m
}

// IsOnly reports whether a replica is the only member.
func (m *Membership) IsOnly(self Member) bool { return len(m.Members) == 1 && m.Members[0] == self }

// Or returns the membership with the later epoch. The argument may be nil.
func (m *Membership) Or(other *Membership) *Membership {
	if other != nil && other.Epoch > m.Epoch {
		return other
	}
	return m
}

// CommittedAtLeast returns the op up to which the recovered log of a replica is known to be committed. The host replays
// the log up to there before it starts the core. m is the later of the memberships in the state record and the checkpoint.
//
// The only member of an epoch is its own quorum, and has appended no op of the next epoch (G3), so its whole log is
// committed. Otherwise only the ops up to a prepare's commit field, a checkpoint or the start of the epoch are known to be.
// A view change may still discard the rest.
func (m *Membership) CommittedAtLeast(self Member, head, commitSeen, checkpoint Op) Op {
	if m.IsOnly(self) {
		commitSeen = head
	}
	return max(min(max(commitSeen, m.Op), head), checkpoint)
}

// ErrMembership means that a list of members, or the body of a reconfiguration, is invalid.
var ErrMembership = errors.New("vsr: invalid membership")

// The body of a reconfiguration, in little-endian order:
//
//	off  size  field
//	  0     4  epoch
//	  4     4  first view
//	  8   9 n  members: node, member id
const reconfigurationSize = 8

func (m *Membership) appendReconfiguration(b []byte) []byte {
	le := binary.LittleEndian
	b = le.AppendUint32(le.AppendUint32(b, uint32(m.Epoch)), uint32(m.View))
	for _, member := range m.Members {
		b = member.Append(b)
	}
	return b
}

// DecodeReconfiguration returns the membership that an op of OperationReconfigure begins.
func DecodeReconfiguration(p *Prepare) (*Membership, error) {
	m, err := decodeReconfiguration(p.Op, p.Body)
	if err == nil && m.View <= p.View {
		return nil, fmt.Errorf("%w: an op of view %d begins an epoch in view %d", ErrMembership, p.View, m.View)
	}
	return m, err
}

func decodeReconfiguration(op Op, b []byte) (*Membership, error) {
	le := binary.LittleEndian
	if len(b) < reconfigurationSize || (len(b)-reconfigurationSize)%MemberSize != 0 {
		return nil, fmt.Errorf("%w: the reconfiguration has %d bytes", ErrMembership, len(b))
	}
	m := &Membership{Epoch: Epoch(le.Uint32(b)), Op: op, View: View(le.Uint32(b[4:]))}
	if m.Epoch == 0 || m.Op == 0 || m.View > viewMax {
		return nil, fmt.Errorf("%w: op %d begins epoch %d in view %d", ErrMembership, op, m.Epoch, m.View)
	}
	for member := range slices.Chunk(b[reconfigurationSize:], MemberSize) {
		m.Members = append(m.Members, DecodeMember(member))
	}
	if err := CheckMembers(m.Members); err != nil {
		return nil, err
	}
	return m, nil
}

// Append encodes a membership for a state record or a checkpoint. That of epoch 0, or nil, takes no bytes.
//
//	off  size  field
//	  0     8  op               of the reconfiguration
//	  8     n  reconfiguration  its body
func (m *Membership) Append(b []byte) []byte {
	if m == nil || m.Epoch == 0 {
		return b
	}
	return m.appendReconfiguration(binary.LittleEndian.AppendUint64(b, uint64(m.Op)))
}

// DecodeMembership decodes all of b. It returns nil for epoch 0.
func DecodeMembership(b []byte) (*Membership, error) {
	switch {
	case len(b) == 0:
		return nil, nil
	case len(b) < 8:
		return nil, fmt.Errorf("%w: it has %d bytes", ErrMembership, len(b))
	}
	return decodeReconfiguration(Op(binary.LittleEndian.Uint64(b)), b[8:])
}

// CheckMembers returns an error unless a list can be that of an epoch.
func CheckMembers(members []Member) error {
	if n := len(members); n < 1 || n > ReplicasMax {
		return fmt.Errorf("%w: %d members, want 1 to %d", ErrMembership, n, ReplicasMax)
	}
	for i, m := range members {
		if m.Node >= NodesMax {
			return fmt.Errorf("%w: node %d, want at most %d", ErrMembership, m.Node, NodesMax-1)
		}
		if indexOfNode(members, m.Node) != i {
			return fmt.Errorf("%w: node %d has two members", ErrMembership, m.Node)
		}
	}
	return nil
}

// indexOfNode returns the replica index of the member on a node, or -1.
func indexOfNode(members []Member, node uint8) int {
	return slices.IndexFunc(members, func(m Member) bool { return m.Node == node })
}
