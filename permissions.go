package galgo

import (
	"cmp"
	"slices"
)

// Permissions is what a user may do. Streams and topics are given by number, and need not
// exist.
type Permissions struct {
	Global  GlobalPermissions
	Streams []StreamPermissions // each id once
}

// GlobalPermissions apply to the server and to all streams and topics.
type GlobalPermissions struct {
	ManageServers bool
	ReadServers   bool
	ManageUsers   bool
	ReadUsers     bool
	ManageStreams bool
	ReadStreams   bool
	ManageTopics  bool
	ReadTopics    bool
	PollMessages  bool
	SendMessages  bool
}

// StreamPermissions apply to one stream and its topics.
type StreamPermissions struct {
	StreamID     uint32
	ManageStream bool
	ReadStream   bool
	ManageTopics bool
	ReadTopics   bool
	PollMessages bool
	SendMessages bool
	Topics       []TopicPermissions // each id once
}

// TopicPermissions apply to one topic.
type TopicPermissions struct {
	TopicID      uint32
	ManageTopic  bool
	ReadTopic    bool
	PollMessages bool
	SendMessages bool
}

// AllPermissions returns the permissions of the root user.
func AllPermissions() Permissions {
	return Permissions{Global: GlobalPermissions{
		ManageServers: true, ReadServers: true, ManageUsers: true, ReadUsers: true,
		ManageStreams: true, ReadStreams: true, ManageTopics: true, ReadTopics: true,
		PollMessages: true, SendMessages: true,
	}}
}

// Clone returns a copy that shares nothing with p.
func (p Permissions) Clone() Permissions {
	p.Streams = slices.Clone(p.Streams)
	for i := range p.Streams {
		p.Streams[i].Topics = slices.Clone(p.Streams[i].Topics)
	}
	return p
}

// Sort sorts streams and topics by id, so that equal permissions are encoded to equal bytes.
func (p Permissions) Sort() {
	slices.SortFunc(p.Streams, func(a, b StreamPermissions) int { return cmp.Compare(a.StreamID, b.StreamID) })
	for _, s := range p.Streams {
		slices.SortFunc(s.Topics, func(a, b TopicPermissions) int { return cmp.Compare(a.TopicID, b.TopicID) })
	}
}

// Stream returns the permissions for a stream. If the stream has no entry, all permissions in the
// result are false.
func (p Permissions) Stream(id uint32) StreamPermissions {
	for i := range p.Streams {
		if p.Streams[i].StreamID == id {
			return p.Streams[i]
		}
	}
	return StreamPermissions{StreamID: id}
}

// Topic returns the permissions for a topic. If the topic has no entry, all permissions in the
// result are false.
func (s StreamPermissions) Topic(id uint32) TopicPermissions {
	for _, t := range s.Topics {
		if t.TopicID == id {
			return t
		}
	}
	return TopicPermissions{TopicID: id}
}
