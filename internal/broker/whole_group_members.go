package broker

import (
	"slices"

	"galgo"
	"galgo/internal/metadata"
)

// GroupMember is a member of a whole group. Node and Address need the permission to see clients, and so does the ClientID
// of a native member, which is the name of its connection.
type GroupMember struct {
	Protocol    string            `json:"protocol"`
	ClientID    string            `json:"client_id,omitempty"`
	Address     string            `json:"address,omitempty"`
	Node        string            `json:"node,omitempty"`
	Assignments []GroupAssignment `json:"assignments"`

	identity memberIdentity
}

// GroupAssignment is the partitions of a member in one topic.
type GroupAssignment struct {
	Topic      string   `json:"topic"`
	Partitions []uint32 `json:"partitions"`
}

// memberIdentity recognises a member in several topics. The id of a native client is never shown, because requests are
// attributed to a member by it.
type memberIdentity struct {
	native          galgo.ClientID
	client, address string // of a coordinated member
}

// MemberCount counts the members of the parts of a whole group. A client that reads several topics counts once.
func MemberCount(parts []Entry) int { return len(membersOf(parts)) }

func membersOf(parts []Entry) []GroupMember {
	members, index := []GroupMember{}, map[memberIdentity]int{}
	add := func(m GroupMember, topic string, partitions []uint32) {
		at, known := index[m.identity]
		if !known {
			at, members = len(members), append(members, m)
			index[m.identity] = at
		}
		sorted := append([]uint32{}, partitions...)
		slices.Sort(sorted)
		members[at].Assignments = append(members[at].Assignments, GroupAssignment{topic, sorted})
	}
	for _, e := range parts {
		topic := e.FullName()
		for _, m := range e.Group.Members {
			add(GroupMember{Protocol: protocolNative, identity: memberIdentity{native: m.Client}}, topic, m.Partitions)
		}
		for _, m := range e.Group.Subscribers() {
			add(GroupMember{Protocol: protocolCoordinated, ClientID: m.Client, identity: memberIdentity{client: m.Client, address: m.Address}}, topic, m.Partitions)
		}
	}
	return members
}

// locateMembers adds what the connections of the members tell, if the session may see clients.
func (q groupDescriber) locateMembers(group string, members []GroupMember) {
	if len(members) == 0 || !q.allows(metadata.RuleServerInfo, 0, 0) {
		return
	}
	all, _, _ := q.gather(reportRequest{Connections: &ConnectionsRequest{Group: group}}, true) // The group is worth showing without them.
	bySession, byAddress := map[uint64]Connection{}, map[string]Connection{}
	for _, c := range all.Connections {
		bySession[c.Session], byAddress[c.Address] = c.Connection, c.Connection
	}
	for i := range members {
		m := &members[i]
		if m.identity.native.IsZero() {
			m.Address, m.Node = m.identity.address, byAddress[m.identity.address].Node
		} else if client, ok := q.view.Client(m.identity.native); ok {
			c := bySession[client.Epoch]
			m.ClientID, m.Address, m.Node = c.Name, c.Address, c.Node
		}
	}
}
