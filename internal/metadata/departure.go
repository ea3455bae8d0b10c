package metadata

import (
	"encoding/binary"

	"galgo"
	"galgo/internal/metadata/schema"
)

// Home says where the connection of a session is: the node, and its life, which is a new one after
// each restart. A node without a cluster does not number its lives: its Home is zero.
type Home struct {
	Replica uint8
	Boot    uint64
}

func (h Home) append(b []byte) []byte { return le.AppendUint64(append(b, h.Replica), h.Boot) }

func (r *reader) home() Home { return Home{Replica: r.u8(), Boot: r.u64()} }

// key orders homes by replica, then life.
func (h Home) key() string {
	return string(binary.BigEndian.AppendUint64([]byte{h.Replica}, h.Boot))
}

// attachedKey orders sessions by home, then slot.
func (c *Client) attachedKey() string {
	return string(binary.BigEndian.AppendUint32([]byte(c.Home.key()), c.Slot))
}

// Departure is the body of schema.OperationDepart: the lives of a node up to one are over, and with them
// the connections of their sessions. Seen is the last op that the proposer had applied: a session
// opened later, there or elsewhere, is not affected. One Departure detaches about
// SessionsPerDeparture sessions; the next one continues.
//
//	off  size  field
//	  0     1  version  1
//	  1     1  replica
//	  2     8  life     the latest one that is over
//	 10     8  seen     op up to which sessions were opened
type Departure struct {
	Home
	Seen uint64
}

// Encode returns the body.
func (d Departure) Encode() []byte {
	return le.AppendUint64(d.append([]byte{internalVersion}), d.Seen)
}

// DecodeDeparture reads the body of schema.OperationDepart.
func DecodeDeparture(body []byte) (Departure, error) {
	r := reader{part: "departure body", b: body}
	r.version(internalVersion)
	d := Departure{Home: r.home(), Seen: r.u64()}
	return d, r.end()
}

// onDepart detaches sessions whose connections went with their node.
func (m *Machine) onDepart(in *Input) Output {
	var gone []galgo.ClientID
	for _, c := range m.s.departing(decoded(in, DecodeDeparture)) {
		m.s.clients.detach(c)
		gone = append(gone, c.ID)
	}
	m.s.leaveAll(gone...)
	return Output{Body: schema.AppendResultOK(nil)}
}

// departing returns the sessions that a departure detaches, by life and slot.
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

// DepartureOf returns what to propose when the lives of a replica up to the given one are over. It
// returns false if no session has its connection there.
func (v *View) DepartureOf(replica uint8, life uint64) (d Departure, any bool) {
	v.s.clients.attachedAt(replica, life, func(*Client) bool { any = true; return false })
	return Departure{Home{replica, life}, v.s.applied}, any
}
