package broker

import (
	"slices"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/metadata"
)

// memberIdentity recognises a member in several topics. The id of a native client is never shown, because requests are
// attributed to a member by it.
type memberIdentity struct {
	native          galgo.ClientID
	client, address string // of a coordinated member
}

// MemberCount counts the members of the parts of a whole group. A client that reads several topics counts once.
func MemberCount(parts []Entry) int {
	members, _ := membersOf(parts)
	return len(members)
}

func membersOf(parts []Entry) (members []adminapi.WholeGroupMember, identities []memberIdentity) {
	members, index := []adminapi.WholeGroupMember{}, map[memberIdentity]int{}
	add := func(m adminapi.WholeGroupMember, id memberIdentity, topic string, partitions []uint32) {
		at, known := index[id]
		if !known {
			at, members, identities = len(members), append(members, m), append(identities, id)
			index[id] = at
		}
		sorted := append([]uint32{}, partitions...)
		slices.Sort(sorted)
		members[at].Assignments = append(members[at].Assignments, adminapi.TopicAssignment{Topic: topic, Partitions: sorted})
	}
	for _, e := range parts {
		topic := e.FullName()
		for _, m := range e.Group.Members {
			add(adminapi.WholeGroupMember{Protocol: protocolNative}, memberIdentity{native: m.Client}, topic, m.Partitions)
		}
		for _, m := range e.Group.Subscribers() {
			add(adminapi.WholeGroupMember{Protocol: protocolCoordinated, ClientID: m.Client}, memberIdentity{client: m.Client, address: m.Address}, topic, m.Partitions)
		}
	}
	return members, identities
}

// locateMembers adds what the connections of the members tell, if the session may see clients.
func (q *Query) locateMembers(group string, members []adminapi.WholeGroupMember, identities []memberIdentity) {
	if len(members) == 0 || !q.allows(metadata.RuleServerInfo, 0, 0) {
		return
	}
	all, _, _ := q.gather(reportRequest{Connections: &adminapi.ConnectionsRequest{Group: group}}, true) // The group is worth showing without them.
	bySession, byAddress := map[uint64]adminapi.Connection{}, map[string]adminapi.Connection{}
	for _, c := range all.Connections {
		bySession[c.Session], byAddress[c.Address] = c.Connection, c.Connection
	}
	for i, id := range identities {
		m := &members[i]
		if id.native.IsZero() {
			m.Address, m.Node = id.address, byAddress[id.address].Node
		} else if client, ok := q.view.Client(id.native); ok {
			c := bySession[client.Epoch]
			m.ClientID, m.Address, m.Node = c.Name, c.Address, c.Node
		}
	}
}
