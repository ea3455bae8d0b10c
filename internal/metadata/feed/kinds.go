package feed

import (
	"iter"
	"slices"
)

// Group is a family of records and items, by which a query filters.
type Group uint8

// The groups, in the order of a scan.
const (
	Streams Group = 1 + iota
	Topics
	Partitions
	ConsumerGroups
	Members
	Users
	Tokens
	Sessions
)

var groupNames = [...]string{
	Streams: "streams", Topics: "topics", Partitions: "partitions", ConsumerGroups: "consumer_groups",
	Members: "consumer_group_members", Users: "users", Tokens: "personal_access_tokens", Sessions: "sessions",
}

// parents has for each group those whose deletions remove its items without a record.
var parents = [...]Groups{
	Topics: setOf(Streams), Partitions: setOf(Streams, Topics), ConsumerGroups: setOf(Streams, Topics),
	Members: setOf(Streams, Topics, Partitions, ConsumerGroups), Tokens: setOf(Users), Sessions: setOf(Users),
}

// GroupNamed finds a group by its name.
func GroupNamed(name string) (Group, bool) {
	g := Group(max(slices.Index(groupNames[:], name), 0))
	return g, g.Known()
}

// Known reports whether there is such a group.
func (g Group) Known() bool { return g >= Streams && g <= Sessions }

// String returns the name of a known group.
func (g Group) String() string { return groupNames[g] }

// Groups is a set of groups.
type Groups uint8

// AllGroups selects everything.
const AllGroups Groups = 0xff

func setOf(groups ...Group) (set Groups) {
	for _, g := range groups {
		set = set.With(g)
	}
	return set
}

// With returns the set with one more group, which must be known.
func (s Groups) With(g Group) Groups { return s | 1<<(g-1) }

func (s Groups) has(g Group) bool { return s.With(g) == s }

func (s Groups) all() iter.Seq[Group] {
	return func(yield func(Group) bool) {
		for g := Streams; g <= Sessions; g++ {
			if s.has(g) && !yield(g) {
				return
			}
		}
	}
}

// Kind says what has happened to the subject of a record.
type Kind uint8

// The kinds of records.
const (
	StreamCreated        Kind = 1
	StreamUpdated        Kind = 2
	StreamDeleted        Kind = 3
	TopicCreated         Kind = 10
	TopicUpdated         Kind = 11
	TopicDeleted         Kind = 12
	PartitionsChanged    Kind = 20
	ConsumerGroupCreated Kind = 30
	ConsumerGroupDeleted Kind = 31
	MemberJoined         Kind = 40
	MemberLeft           Kind = 41
	PartitionHandedOver  Kind = 42
	UserCreated          Kind = 50
	UserUpdated          Kind = 51
	UserDeleted          Kind = 52
	PasswordChanged      Kind = 53
	PermissionsUpdated   Kind = 54
	TokenCreated         Kind = 60
	TokenDeleted         Kind = 61
	SessionRegistered    Kind = 70
	SessionClosed        Kind = 71
)

var kindNames = map[Kind]string{
	StreamCreated: "stream_created", StreamUpdated: "stream_updated", StreamDeleted: "stream_deleted",
	TopicCreated: "topic_created", TopicUpdated: "topic_updated", TopicDeleted: "topic_deleted",
	PartitionsChanged:    "partitions_changed",
	ConsumerGroupCreated: "consumer_group_created", ConsumerGroupDeleted: "consumer_group_deleted",
	MemberJoined: "consumer_group_member_joined", MemberLeft: "consumer_group_member_left",
	PartitionHandedOver: "consumer_group_partition_handed_over",
	UserCreated:         "user_created", UserUpdated: "user_updated", UserDeleted: "user_deleted",
	PasswordChanged: "user_password_changed", PermissionsUpdated: "user_permissions_updated",
	TokenCreated: "personal_access_token_created", TokenDeleted: "personal_access_token_deleted",
	SessionRegistered: "session_registered", SessionClosed: "session_closed",
}

func (k Kind) String() string { return kindNames[k] }

// Group returns the group of the kind. Each group has ten numbers.
func (k Kind) Group() Group { return Streams + Group(k/10) }

// reason says why a record came about. Its codes start again for each kind.
type reason struct {
	code uint8
	name string
}

var (
	memberLeft         = &reason{0, "left"}
	memberSessionEnded = &reason{1, "session_ended"}
	permissionsSet     = &reason{0, "updated"}
	permissionsPruned  = &reason{1, "resource_deleted"}
	tokenDeleted       = &reason{0, "deleted"}
	tokenExpired       = &reason{1, "expired"}
	sessionLogout      = &reason{0, "logout"}
	sessionExpired     = &reason{1, "expired"}
	sessionRevoked     = &reason{2, "revoked"}
)
