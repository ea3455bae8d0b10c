package metadata

import (
	"encoding/binary"
	"math"

	"galgo"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/stored"
	"galgo/internal/vsr/membership"
)

// Home identifies the process that holds a session's connection, by node id and boot number,
// which grows with each start of the node. It is zero on a standalone node, which has no boot
// numbers.
type Home struct {
	Replica membership.NodeID
	Boot    uint64
}

func (h Home) append(b []byte) []byte { return le.AppendUint64(append(b, byte(h.Replica)), h.Boot) }

func readHome(r *stored.Reader) Home {
	return Home{Replica: membership.NodeID(r.Uint8()), Boot: r.Uint64()}
}

// key orders homes by node, then boot number.
func (h Home) key() string {
	return string(binary.BigEndian.AppendUint64([]byte{byte(h.Replica)}, h.Boot))
}

// attachedKey orders sessions by home, then slot.
func (c *Client) attachedKey() string {
	return string(binary.BigEndian.AppendUint32([]byte(c.Home.key()), c.Slot))
}

// Departure is the body of schema.OperationDepart. It detaches the sessions that were connected to
// a node that has restarted or failed, up to a boot number. Seen is the last op that the proposer
// had applied; sessions opened after it are not affected. One Departure detaches about
// SessionsPerDeparture sessions, and the next one continues.
//
//	off  size  field
//	  0     1  version  1
//	  1     1  replica
//	  2     8  boot     the latest boot number whose process has ended
//	 10     8  seen     op up to which sessions were opened
type Departure struct {
	Home
	Seen uint64
}

func (d Departure) Encode() []byte {
	return le.AppendUint64(d.append([]byte{stored.BodyVersion}), d.Seen)
}

// DecodeDeparture reads the body of schema.OperationDepart.
func DecodeDeparture(body []byte) (Departure, error) {
	r := stored.NewReader("departure body", body)
	r.Version(stored.BodyVersion)
	d := Departure{Home: readHome(r), Seen: r.Uint64()}
	return d, r.End()
}

// onDepart detaches the sessions that lost their connections when their node restarted or failed.
func (m *Machine) onDepart(in *Input) Output {
	var gone []galgo.ClientID
	for _, c := range m.s.departing(decoded(in, DecodeDeparture)) {
		m.s.clients.detach(c, in.Op)
		if !c.IsShared() {
			gone = append(gone, c.ID)
		}
	}
	m.s.leaveAll(gone...)
	return Output{Body: schema.AppendResultOK(nil)}
}

// departing returns the sessions that a departure detaches, by boot number and slot.
func (s *state) departing(d Departure) (list []*Client) {
	memberships := 0
	s.clients.attachedAt(d.Replica, d.Boot, func(c *Client) bool {
		if c.Epoch > d.Seen {
			return true
		}
		list = append(list, c)
		memberships += s.groups.membershipCount(c.ID)
		return len(list) < SessionsPerDeparture && memberships < SessionsPerDeparture
	})
	return list
}

// DepartureOf returns the Departure to propose when a node's processes up to and including the
// given boot number have ended. It returns false if no session is connected to those processes.
func (v *View) DepartureOf(node membership.NodeID, boot uint64) (d Departure, any bool) {
	v.s.clients.attachedAt(node, boot, func(*Client) bool { any = true; return false })
	return Departure{Home{node, boot}, v.s.applied}, any
}

// MembersAt returns up to limit sessions that are connected to a node and belong to a consumer group.
func (v *View) MembersAt(node membership.NodeID, limit int) (list []*Client) {
	v.s.clients.attachedAt(node, math.MaxUint64, func(c *Client) bool {
		if v.s.groups.membershipCount(c.ID) > 0 {
			list = append(list, c)
		}
		return len(list) < limit
	})
	return list
}
