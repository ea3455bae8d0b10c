package adminapi

import "galgo"

// The calls about consumer groups across their topics.
var (
	ListWholeGroups = define[GroupsRequest, GroupPage](Call{
		Command: 9047, Name: "consumer_group.list_whole", Bare: true,
		Routes: []string{"GET /v1/consumer-groups"},
	})
	// GetWholeGroup has a counterpart in /v1 that explains a missing group.
	GetWholeGroup = define[string, WholeGroup](Call{Command: 9048, Name: "consumer_group.get_whole", Bare: true})
	// CheckSeek refuses a caller who may not move a group. In Iggy's protocol a seek is made of a member's commits, which
	// are open to all who share the group, so a tool asks before it joins.
	CheckSeek = define[GroupInTopic, None](Call{Command: 9160, Name: "consumer_group.check_seek"})
	// DeleteGroupIn deletes a group in several topics at once. It tries all, and returns the first refusal.
	DeleteGroupIn = define[GroupInTopics, None](Call{Command: 9163, Name: "consumer_group.delete_in_topics", NoRetry: true, Body: BodyConfigs})
)

// GroupTopicsMax limits the topics of a GroupInTopics.
const GroupTopicsMax = 64

// GroupInTopics names a consumer group in several topics.
type GroupInTopics struct {
	Group  string          `json:"group"`
	Topics []TopicOfStream `json:"topics"`
}

// GroupInTopic names a consumer group in one topic.
type GroupInTopic struct {
	Stream galgo.Identifier `json:"stream"`
	Topic  galgo.Identifier `json:"topic"`
	Group  galgo.Identifier `json:"group"`
}

// GroupsRequest selects whole groups.
type GroupsRequest struct {
	PageRequest
	ByLag bool `json:"by_lag,omitempty"` // the highest first; otherwise by name
	// Partitions adds those of each topic. A page then ends early if they are many, or slow to read.
	Partitions bool `json:"partitions,omitempty"`
	// These leave out the groups in other streams, in topics with other names within their streams, and with other names.
	Stream string `json:"stream,omitempty"`
	Topic  string `json:"topic,omitempty"`
	Name   string `json:"name,omitempty"`
}

// GroupPage is a part of the list of whole groups.
type GroupPage struct {
	Groups []WholeGroup `json:"groups"`
	Next   Cursor       `json:"cursor,omitempty"`
}

// WholeGroup is the consumer groups with one name, in all topics in which the caller may use them.
//
//client:copy
type WholeGroup struct {
	Name        string `json:"name"`
	Protocol    string `json:"protocol"` // iggy, kafka or mixed
	State       string `json:"state"`    // empty, stable or rebalancing
	MemberCount int    `json:"member_count"`
	Backlog
	NoCommit  int                `json:"partitions_without_commit,omitempty" client:"-"`
	Abandoned bool               `json:"abandoned,omitempty" client:"-"`
	Topics    []WholeGroupTopic  `json:"topics"`
	Members   []WholeGroupMember `json:"members,omitzero"` // only from [Admin.Group]
}

// Backlog is what a group has not read.
//
//client:copy
type Backlog struct {
	Lag *uint64 `json:"lag,omitempty"` // messages; nil if that is unknown
	// AtMost says that Lag is an upper bound: counting costs too much, or a member has no commit yet.
	AtMost bool `json:"lag_at_most,omitempty"`
	// Partial says that Lag leaves out partitions in which the group has neither a commit nor a member.
	Partial      bool   `json:"lag_partial,omitempty"`
	Seconds      *int64 `json:"lag_seconds,omitempty" client:"-"`
	OldestUnread Time   `json:"oldest_unread,omitzero" after:"Lag"`
}

// WholeGroupTopic is a group in one topic.
//
//client:copy
type WholeGroupTopic struct {
	Name     string `json:"name"` // the full name
	Stream   string `json:"stream"`
	StreamID uint32 `json:"stream_id" client:"-"`
	Topic    string `json:"topic"`
	TopicID  uint32 `json:"topic_id" client:"-"`
	GroupID  uint32 `json:"id" client:"-"`
	Backlog
	// A topic does not count towards the group's Backlog while it is being restored. If it was restored under another
	// name, it counts only once the group has joined or committed there.
	Restoring  bool                  `json:"restoring,omitempty"`
	UnusedCopy bool                  `json:"unused_copy,omitempty"`
	Partitions []WholeGroupPartition `json:"partitions,omitzero"` // not from [Admin.Groups]
}

// WholeGroupPartition is a group in one partition.
//
//client:copy
type WholeGroupPartition struct {
	Partition uint32  `json:"partition"`
	Stored    *uint64 `json:"stored_offset,omitempty" client:"-"`
	Next      *uint64 `json:"next_offset,omitempty"` // nil if that is unknown
	End       *uint64 `json:"end_offset,omitempty"`
	Backlog
	NoCommit bool   `json:"no_commit,omitempty"`    // Kafka's clients choose where they start
	First    uint64 `json:"first_offset,omitempty"` // only with NoCommit
}

// WholeGroupMember is a member of a group. Address and Node need the permission read_servers.
//
//client:copy
type WholeGroupMember struct {
	Protocol    string            `json:"protocol"`
	ClientID    string            `json:"client_id,omitempty"` // as [Connection.Name]
	Address     string            `json:"address,omitempty"`
	Node        string            `json:"node,omitempty"`
	Assignments []TopicAssignment `json:"assignments"`
}

// TopicAssignment is the partitions of a member in one topic.
//
//client:copy
type TopicAssignment struct {
	Topic      string   `json:"topic"`
	Partitions []uint32 `json:"partitions"`
}
