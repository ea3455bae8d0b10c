package classic

import (
	"slices"

	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/iggy/wire"
)

// Reply elements whose encoding is the same as in protocol 0.11.
type (
	CacheMetric     = wire.CacheMetric
	ClientInfo      = wire.ClientInfo
	ClusterNode     = wire.ClusterNode
	GroupInfo       = schema.GroupInfo
	GroupMember     = schema.GroupMember
	GroupMembership = wire.GroupMembership
	PartitionInfo   = schema.PartitionInfo
	TokenInfo       = wire.TokenInfo
)

// LoggedIn is the response to both logins: [u32 user].
type LoggedIn struct{ UserID uint32 }

func (r LoggedIn) Append(b []byte, g Generation) []byte { return le.AppendUint32(b, g.idOut(r.UserID)) }

// Stats is the response to the stats command.
type Stats wire.Stats

func (s Stats) Append(b []byte, g Generation) []byte {
	s.CacheMetrics = slices.Clone(s.CacheMetrics)
	for i := range s.CacheMetrics {
		m := &s.CacheMetrics[i]
		m.StreamID, m.TopicID, m.PartitionID = g.idOut(m.StreamID), g.idOut(m.TopicID), g.idOut(m.PartitionID)
	}
	return wire.Stats(s).Append(b)
}

// Archive is the response to the snapshot command: a ZIP file.
type Archive []byte

func (a Archive) Append(b []byte, _ Generation) []byte { return append(b, a...) }

// ClusterMetadata lists the nodes. If it lists several, clients reconnect to the leader; if it
// lists one, they stay.
type ClusterMetadata wire.ClusterMetadata

func (m ClusterMetadata) Append(b []byte, _ Generation) []byte {
	return wire.ClusterMetadata(m).Append(b)
}

// ClientDetails is the response to me and client.get: the client and its memberships.
type ClientDetails wire.ClientDetails

// Append appends the body of the reply; GroupsCount is the length of Groups.
func (d ClientDetails) Append(b []byte, g Generation) []byte {
	d.UserID = g.idOut(d.UserID)
	d.Groups = slices.Clone(d.Groups)
	for i := range d.Groups {
		m := &d.Groups[i]
		m.StreamID, m.TopicID, m.GroupID = g.idOut(m.StreamID), g.idOut(m.TopicID), g.idOut(m.GroupID)
	}
	return wire.ClientDetails(d).Append(b)
}

// Clients is the response to client.list, without memberships.
type Clients []ClientInfo

func (c Clients) Append(b []byte, g Generation) []byte {
	c = slices.Clone(c)
	for i := range c {
		c[i].UserID = g.idOut(c[i].UserID)
	}
	return wire.AppendClients(b, c)
}
