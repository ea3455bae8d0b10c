// Package permission has the names of the permissions, for everything that reads or shows them. Package metadata decides
// what each one allows.
package permission

import "galgo"

// Name is the name of a permission.
type Name string

// The names. A plural covers everything below its target.
const (
	ManageServers Name = "manage_servers"
	ReadServers   Name = "read_servers"
	ManageUsers   Name = "manage_users"
	ReadUsers     Name = "read_users"
	ManageStreams Name = "manage_streams"
	ReadStreams   Name = "read_streams"
	ManageStream  Name = "manage_stream"
	ReadStream    Name = "read_stream"
	ManageTopics  Name = "manage_topics"
	ReadTopics    Name = "read_topics"
	ManageTopic   Name = "manage_topic"
	ReadTopic     Name = "read_topic"
	PollMessages  Name = "poll_messages"
	SendMessages  Name = "send_messages"
)

// Scope is the kind of thing that a permission is granted on.
type Scope uint8

// The scopes, from the widest. A permission on the server applies to all its streams and topics.
const (
	OnServer Scope = iota
	OnStream
	OnTopic
)

func (s Scope) String() string { return [...]string{"server", "stream", "topic"}[s] }

// Permission describes a permission.
type Permission struct {
	Name        Name
	Short       string // the abbreviation on the command line; unique within a scope
	Description string
}

// All lists the permissions in the order in which they are shown.
var All = []Permission{
	{ManageServers, "m_srv", "step down, limit transfers, make backups and read the audit records, and all of read_servers"},
	{ReadServers, "r_srv", "see statistics, settings, the cluster, its clients and its backups"},
	{ManageUsers, "m_usr", "create and change users, their permissions, passwords and tokens; as powerful as root"},
	{ReadUsers, "r_usr", "see all users and their permissions"},
	{ManageStreams, "m_str", "create streams, and do everything in all of them"},
	{ReadStreams, "r_str", "see all streams and their topics, read their messages, and take them from any of their groups and queues"},
	{ManageStream, "m_str", "rename, purge and delete the stream, and do everything in it"},
	{ReadStream, "r_str", "see the stream and its topics, read their messages, and take them from any of their groups and queues"},
	{ManageTopics, "m_top", "create topics, and do everything in all of them"},
	{ReadTopics, "r_top", "see all topics, read their messages, and take them from any of their groups and queues"},
	{ManageTopic, "m_top", "change, purge and delete the topic, and do everything in it"},
	{ReadTopic, "r_top", "see the topic, read its messages, and take them from any of its groups and queues"},
	{PollMessages, "p_msg", "read messages and store offsets"},
	{SendMessages, "s_msg", "send messages"},
}

// flags gives access by name to the permissions on one target.
type flags map[Name]*bool

func serverFlags(p *galgo.GlobalPermissions) flags {
	return flags{
		ManageServers: &p.ManageServers, ReadServers: &p.ReadServers, ManageUsers: &p.ManageUsers, ReadUsers: &p.ReadUsers,
		ManageStreams: &p.ManageStreams, ReadStreams: &p.ReadStreams, ManageTopics: &p.ManageTopics, ReadTopics: &p.ReadTopics,
		PollMessages: &p.PollMessages, SendMessages: &p.SendMessages,
	}
}

func streamFlags(p *galgo.StreamPermissions) flags {
	return flags{
		ManageStream: &p.ManageStream, ReadStream: &p.ReadStream, ManageTopics: &p.ManageTopics, ReadTopics: &p.ReadTopics,
		PollMessages: &p.PollMessages, SendMessages: &p.SendMessages,
	}
}

func topicFlags(p *galgo.TopicPermissions) flags {
	return flags{ManageTopic: &p.ManageTopic, ReadTopic: &p.ReadTopic, PollMessages: &p.PollMessages, SendMessages: &p.SendMessages}
}

// held returns the names of the flags that are set. It never returns nil, so that JSON shows an empty list.
func (f flags) held() []string {
	names := []string{}
	for _, p := range All {
		if flag := f[p.Name]; flag != nil && *flag {
			names = append(names, string(p.Name))
		}
	}
	return names
}

// Scopes returns the scopes on which the permission can be granted, from the widest.
func (n Name) Scopes() (scopes []Scope) {
	for s, f := range []flags{serverFlags(new(galgo.GlobalPermissions)), streamFlags(new(galgo.StreamPermissions)), topicFlags(new(galgo.TopicPermissions))} {
		if f[n] != nil {
			scopes = append(scopes, Scope(s))
		}
	}
	return scopes
}
