package feed

import (
	"cmp"

	"galgo"
	"galgo/internal/message/codec"
	"galgo/internal/metadata"
)

// Record is one effect of an op.
type Record struct {
	Position
	Timestamp uint64 // µs, of the op
	// Actor is the user whose request the op was, unless it is the server's own.
	Actor    uint32
	HasActor bool
	Kind     Kind
	subject  subject
}

// Item is an object of the current state.
type Item struct {
	Group   Group
	subject subject
}

// subject holds the values of a record or item. Which of them are set depends on the kind. Users and consumer groups are
// copied in part, because the first have a password hash and the second may be large.
type subject struct {
	stream *metadata.Stream
	topic  *metadata.Topic

	group, member, partition uint32
	members                  uint32 // how many the consumer group has
	partitions               []uint32
	owned                    bool // the partition now belongs to member

	active        bool
	user          uint32
	userCreatedAt uint64
	permissions   *galgo.Permissions

	name    string // of a consumer group, user or token
	client  galgo.ClientID
	session uint64
	expiry  uint64
	reason  *reason
}

func topicSubject(v *metadata.View, t *metadata.Topic) subject {
	stream, _ := v.Stream(galgo.NumericID(t.Stream))
	return subject{stream: stream, topic: t}
}

func groupSubject(v *metadata.View, g *metadata.ConsumerGroup) subject {
	s := topicSubject(v, v.TopicOfGroup(g))
	s.group, s.name, s.members = g.ID, g.Name, uint32(len(g.Members))
	return s
}

func (s subject) withMember(m *metadata.Member) subject {
	s.member, s.client = m.ID, m.Client
	return s
}

func (s subject) because(r *reason) subject {
	s.reason = r
	return s
}

func userSubject(u *metadata.User) subject {
	return subject{user: u.ID, userCreatedAt: u.CreatedAt, name: u.Name, active: u.Active, permissions: u.Permissions}
}

func tokenSubject(u *metadata.User, t *metadata.Token) subject {
	return subject{user: u.ID, userCreatedAt: u.CreatedAt, name: t.Name, expiry: t.ExpiresAt}
}

func sessionSubject(u *metadata.User, c *metadata.Client) subject {
	return subject{user: u.ID, userCreatedAt: u.CreatedAt, client: c.ID, session: c.Epoch}
}

// These sizes, in bytes, are roughly what memory holds, and exceed what the binary protocol sends.
const (
	subjectSize         = 256
	streamSize          = 64
	topicSize           = 1024 // with its options
	permissionEntrySize = 40
)

// size estimates the bytes that the subject keeps in use, as if it shared nothing.
func (s *subject) size() int {
	n := subjectSize + len(s.name) + 4*len(s.partitions)
	if s.stream != nil {
		n += streamSize + len(s.stream.Name)
	}
	if s.topic != nil {
		n += topicSize + len(s.topic.Name)
	}
	if s.permissions != nil {
		for _, in := range s.permissions.Streams {
			n += permissionEntrySize * (1 + len(in.Topics))
		}
	}
	return n
}

// Encoder receives the fields of a record or item in the order of the binary protocol, with their names in JSON.
type Encoder interface {
	Uint32(field string, v uint32)
	Uint64(field string, v uint64)
	// Optional is a number that may be absent. The only ones that are ever present have 32 bits.
	Optional(field string, v uint32, present bool)
	// Expiry is a time in µs, or 0 for never.
	Expiry(field string, at uint64)
	Name(field, name string)
	Enum(field string, code uint8, name string)
	Client(field string, id galgo.ClientID)
	Numbers(field string, ascending []uint32)
	Permissions(field string, p *galgo.Permissions)
	// Options are those that clients have set, and those that the server has filled in.
	Options(field string, set, derived codec.Options)
}

// Defaults are what the options of streams and topics show beyond the metadata.
type Defaults struct {
	Replicas      int // see schema.ReplicaRules.Default
	StreamOptions codec.Options
}

func (d Defaults) encodeTopicOptions(e Encoder, t *metadata.Topic) {
	info := metadata.TopicInfo(t)
	info.AddDurabilityOptions()
	info.ResolveOptions(d.Replicas)
	e.Options("options", info.Options, info.DerivedOptions)
}

// Encode passes the body of the record to e.
func (r *Record) Encode(e Encoder, d Defaults) {
	s := &r.subject
	s.encodeKey(e, r.Kind.Group())
	switch r.Kind {
	case StreamCreated, StreamUpdated:
		s.encodeState(e, d, Streams)
	case StreamDeleted:
		encodeNaming(e, s.stream.CreatedAt, s.stream.Name)
		encodeNoRequest(e)
	case TopicCreated, TopicUpdated:
		encodeNaming(e, s.topic.CreatedAt, s.topic.Name)
		e.Uint32("partitions_count", s.topic.Partitions)
		d.encodeTopicOptions(e, s.topic)
	case TopicDeleted:
		encodeNaming(e, s.topic.CreatedAt, s.topic.Name)
		encodeNoRequest(e)
	case PartitionsChanged:
		s.encodeState(e, d, Partitions)
		e.Numbers("removed_partition_ids", s.partitions)
		encodeNoRequest(e)
	case ConsumerGroupCreated, ConsumerGroupDeleted:
		s.encodeState(e, d, ConsumerGroups)
		e.Uint32("consumer_groups_count", s.topic.ConsumerGroups)
		if r.Kind == ConsumerGroupDeleted {
			encodeNoRequest(e)
		}
	case MemberJoined, MemberLeft:
		s.encodeMember(e)
		e.Uint32("members_count", s.members)
		if r.Kind == MemberJoined {
			e.Numbers("partition_ids", nil) // Each of its partitions follows as a handover.
		}
	case PartitionHandedOver:
		e.Uint32("partition_id", s.partition)
		e.Optional("member_id", s.member, s.owned)
	case UserCreated, UserUpdated, TokenCreated, SessionRegistered, SessionClosed:
		s.encodeState(e, d, r.Kind.Group())
	case UserDeleted, PasswordChanged:
		e.Name("username", s.name)
	case PermissionsUpdated:
		e.Name("username", s.name)
		e.Permissions("permissions", s.permissions)
	case TokenDeleted:
		e.Name("name", s.name)
	}
	if s.reason != nil {
		e.Enum("reason", s.reason.code, s.reason.name)
	}
}

// Encode passes the body of the item to e.
func (it *Item) Encode(e Encoder, d Defaults) {
	it.subject.encodeKey(e, it.Group)
	it.subject.encodeState(e, d, it.Group)
}

// encodeKey encodes the ids with which all bodies of a group begin.
//
// Ids of streams and topics are reused, and the protocol tells their uses apart by the op that created them. The state
// lacks that op if it was below level 3. Its timestamp then stands in, which is also unique and equal on all nodes.
func (s *subject) encodeKey(e Encoder, g Group) {
	if g >= Users {
		e.Uint32("user_id", s.user)
		e.Uint64("user_created_at", s.userCreatedAt)
		return
	}
	e.Uint32("stream_id", s.stream.ID)
	e.Uint64("stream_created_op", cmp.Or(s.stream.CreatedOp, s.stream.CreatedAt))
	if g >= Topics {
		e.Uint32("topic_id", s.topic.ID)
		e.Uint64("topic_created_op", cmp.Or(s.topic.CreatedOp, s.topic.CreatedAt))
	}
	if g >= ConsumerGroups {
		e.Uint32("group_id", s.group)
	}
}

// encodeState encodes what follows the key in an item.
func (s *subject) encodeState(e Encoder, d Defaults, g Group) {
	switch g {
	case Streams:
		encodeNaming(e, s.stream.CreatedAt, s.stream.Name)
		e.Options("options", nil, d.StreamOptions)
	case Topics:
		encodeNaming(e, s.topic.CreatedAt, s.topic.Name)
		d.encodeTopicOptions(e, s.topic)
	case Partitions:
		e.Uint32("partitions_count", s.topic.Partitions)
	case ConsumerGroups:
		e.Name("name", s.name)
	case Members:
		s.encodeMember(e)
		e.Numbers("partition_ids", s.partitions)
	case Users:
		status := galgo.UserInactive
		if s.active {
			status = galgo.UserActive
		}
		e.Name("username", s.name)
		e.Enum("status", uint8(status), status.String())
		e.Permissions("permissions", s.permissions)
		e.Options("options", nil, nil)
	case Tokens:
		e.Name("name", s.name)
		e.Expiry("expiry", s.expiry)
	case Sessions:
		e.Client("client_id", s.client)
		e.Uint64("session", s.session)
	}
}

func (s *subject) encodeMember(e Encoder) {
	e.Uint32("member_id", s.member)
	e.Client("client_id", s.client)
}

func encodeNaming(e Encoder, createdAt uint64, name string) {
	e.Uint64("created_at", createdAt)
	e.Name("name", name)
}

// encodeNoRequest says that no earlier op requested a deletion: galgo deletes in one op.
func encodeNoRequest(e Encoder) { e.Optional("requested_op", 0, false) }
