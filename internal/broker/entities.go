package broker

import (
	"iter"
	"slices"

	"galgo"
	"galgo/internal/broker/fetch"
	"galgo/internal/message/codec"
	"galgo/internal/metadata"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
)

// Estimated sizes of entities in a response, in bytes, with names of the maximum length. They are
// reserved in the memory budget before the response is built.
const (
	userSize       = 320
	tokenSize      = 264
	streamSize     = 300
	topicSize      = 1024
	partitionSize  = 80
	groupSize      = 270
	memberSize     = 8
	assignmentSize = 12
	clientSize     = 64
)

// User describes a user. Every user may describe themselves. Only a user who may read all users learns that a user does
// not exist.
func (q *Query) User(id galgo.Identifier) (schema.UserDetails, galgo.Code) {
	u, ok := q.view.User(id)
	switch {
	case (!ok || u.Actor() != q.by.Actor) && !q.allows(metadata.RuleReadUsers, 0, 0):
		return schema.UserDetails{}, galgo.CodeUnauthorized
	case !ok:
		return schema.UserDetails{}, galgo.CodeResourceNotFound
	case !q.Reserve(userSize + u.PermissionsSize()):
		return schema.UserDetails{}, galgo.CodeTransientNotAccepted
	}
	return q.view.UserDetails(u), galgo.CodeOK
}

// Users lists the users by id.
func (q *Query) Users() (iter.Seq[schema.UserInfo], galgo.Code) {
	if !q.allows(metadata.RuleReadUsers, 0, 0) {
		return nil, galgo.CodeUnauthorized
	}
	if !q.Reserve(int(q.view.Counts().Users) * userSize) {
		return nil, galgo.CodeTransientNotAccepted
	}
	return each(q.view.Users(), q.view.UserInfo), galgo.CodeOK
}

// Token is an access token as its owner may see it.
type Token struct {
	Name      string
	ExpiresAt uint64 // µs since the epoch, 0 is never
}

// Tokens lists the caller's access tokens.
func (q *Query) Tokens() (iter.Seq[Token], galgo.Code) {
	return q.TokensOf(galgo.NumericID(q.by.Actor.User))
}

// TokensOf lists the access tokens of the caller, or of a user whom it manages.
func (q *Query) TokensOf(user galgo.Identifier) (iter.Seq[Token], galgo.Code) {
	u, code := q.view.TokenHolder(q.by.Actor, user)
	switch {
	case code != galgo.CodeOK:
		return nil, code
	case !q.Reserve(int(u.Tokens) * tokenSize):
		return nil, galgo.CodeTransientNotAccepted
	}
	return each(q.view.Tokens(u), func(t *metadata.Token) Token { return Token{t.Name, t.ExpiresAt} }), galgo.CodeOK
}

// Stream describes a stream and its topics.
func (q *Query) Stream(id galgo.Identifier) (schema.StreamDetails, galgo.Code) {
	s, ok := q.view.Stream(id)
	switch {
	case !ok:
		return schema.StreamDetails{}, galgo.CodeStreamIDNotFound
	case !q.view.MayDescribeStream(q.by.Actor, s):
		return schema.StreamDetails{}, galgo.CodeUnauthorized
	case q.strict && q.incompleteStream(s), !q.Reserve(int(s.Topics)*topicSize + streamSize):
		return schema.StreamDetails{}, galgo.CodeTransientNotAccepted
	}
	details := schema.StreamDetails{StreamInfo: metadata.StreamInfo(s)}
	topics := q.describedTopics(s)
	details.TopicsCount = uint32(len(topics))
	for _, t := range topics {
		info := q.topicInfo(t)
		details.Size += info.Size
		details.MessagesCount += info.MessagesCount
		details.Topics = append(details.Topics, info)
	}
	return details, galgo.CodeOK
}

// StreamOptions returns the options that this node fills in for every stream.
func (b *Broker) StreamOptions() codec.Options { return schema.StreamOptions(b.options.Encrypted) }

// Streams lists the streams by id. It is refused while this node catches up, so that the client asks another. No node could
// do better for a partition whose members do not respond, so its stream is only marked.
func (q *Query) Streams() (iter.Seq[schema.StreamInfo], galgo.Code) {
	if !q.view.MayListStreams(q.by.Actor) {
		return nil, galgo.CodeUnauthorized
	}
	if q.strict && q.incomplete(q.view.AllPartitions()) || !q.strict && q.catchesUp() || !q.Reserve(int(q.view.Counts().Streams)*streamSize) {
		return nil, galgo.CodeTransientNotAccepted
	}
	seen := slices.DeleteFunc(slices.Collect(q.view.Streams()), func(s *metadata.Stream) bool { return !q.view.MayDescribeStream(q.by.Actor, s) })
	return each(slices.Values(seen), q.streamInfo), galgo.CodeOK
}

func (q *Query) streamInfo(s *metadata.Stream) schema.StreamInfo {
	info := metadata.StreamInfo(s)
	info.TopicsCount = q.TopicCount(s)
	var catchingUp bool
	if info.Size, info.MessagesCount, catchingUp = q.Size(Entry{Stream: s}); catchingUp {
		info.AddMark(schema.MarkCatchingUp)
	}
	return info
}

func (q *Query) sumOfTopic(t *metadata.Topic) (size, messages uint64, catchingUp bool) {
	sum := TotalsOf(q, t)
	return sum.Bytes, sum.Messages, sum.CatchingUp
}

// Topic describes a topic and its partitions.
func (q *Query) Topic(stream, topic galgo.Identifier) (schema.TopicDetails, galgo.Code) {
	t, code := fetch.FindTopic(q.view, stream, topic)
	switch {
	case code != galgo.CodeOK:
		return schema.TopicDetails{}, code
	case !q.seesTopic(t):
		return schema.TopicDetails{}, galgo.CodeUnauthorized
	case q.strict && q.incomplete(q.view.Partitions(t)), !q.Reserve(int(t.Partitions)*partitionSize + topicSize):
		return schema.TopicDetails{}, galgo.CodeTransientNotAccepted
	}
	details := schema.TopicDetails{TopicInfo: q.topicInfo(t), Partitions: make([]schema.PartitionInfo, 0, t.Partitions)}
	for p := range q.view.Partitions(t) {
		f := q.StatsOf(p)
		details.Partitions = append(details.Partitions, schema.PartitionInfo{
			ID: p.ID, CreatedAt: p.CreatedAt, SegmentsCount: uint32(f.Segments),
			CurrentOffset: f.CurrentOffset, Size: f.SizeBytes, MessagesCount: f.Messages, Incarnation: p.Incarnation(),
		})
	}
	return details, galgo.CodeOK
}

// AddIncarnations completes the response to the creation of a topic in a stream, which the client table keeps without
// incarnations. It leaves 0 for a partition that has been deleted or purged since.
func (b *Broker) AddIncarnations(stream galgo.Identifier, created *schema.TopicDetails) {
	view := b.backend.View()
	t, err := view.Topic(stream, galgo.NumericID(created.ID))
	if err != nil {
		return
	}
	for p := range view.Partitions(t) {
		if int(p.ID) < len(created.Partitions) && p.CreatedAt == created.CreatedAt && p.PurgeGeneration == 0 {
			created.Partitions[p.ID].Incarnation = p.Incarnation()
		}
	}
}

// Topics lists the topics of a stream by id.
func (q *Query) Topics(stream galgo.Identifier) (count int, _ iter.Seq[schema.TopicInfo], _ galgo.Code) {
	s, ok := q.view.Stream(stream)
	switch {
	case !ok:
		return 0, nil, galgo.CodeStreamIDNotFound
	case !q.allows(metadata.RuleGetTopics, s.ID, 0) && !q.view.MayDescribeStream(q.by.Actor, s):
		return 0, nil, galgo.CodeUnauthorized
	case q.strict && q.incompleteStream(s), !q.Reserve(int(s.Topics) * topicSize):
		return 0, nil, galgo.CodeTransientNotAccepted
	}
	topics := q.describedTopics(s)
	return len(topics), each(slices.Values(topics), q.topicInfo), galgo.CodeOK
}

// describedTopics returns the topics of a stream that the session may see, without those that an ACL denies it.
func (q *Query) describedTopics(s *metadata.Stream) []*metadata.Topic {
	return slices.DeleteFunc(slices.Collect(q.view.Topics(s)), func(t *metadata.Topic) bool { return !q.seesTopic(t) })
}

func (q *Query) topicInfo(t *metadata.Topic) schema.TopicInfo {
	info := metadata.TopicInfo(t)
	info.AddDurabilityOptions()
	sum := TotalsOf(q, t)
	info.Size, info.MessagesCount = sum.Bytes, sum.Messages
	if sum.CatchingUp {
		info.AddMark(schema.MarkCatchingUp)
	}
	if sum.MayHide {
		info.AddMark(schema.MarkMayHide)
	}
	if q.view.IsRestoring(t) {
		info.AddMark(schema.MarkRestoring)
	}
	limits := t.Options.Limits(t.Partitions, q.Options().Topics.KeepUnread)
	if limits.Any() && !limits.KeepUnread {
		info.AddMark(schema.MarkDeletesUnread)
	}
	if limits.PartitionBytes != galgo.Never {
		info.SetMark(schema.MarkPartitionBytes, galgo.Uint64Value(limits.PartitionBytes))
	}
	if name := q.MirrorOf(t); name != "" {
		info.SetMark(schema.MarkMirror, galgo.StringValue(name))
	}
	return info
}

// Group describes a consumer group and its members.
func (q *Query) Group(stream, topic, group galgo.Identifier) (schema.ConsumerGroupDetails, galgo.Code) {
	t, code := fetch.FindTopic(q.view, stream, topic)
	if code != galgo.CodeOK {
		return schema.ConsumerGroupDetails{}, code
	}
	g, ok := q.view.ConsumerGroup(t, group)
	switch {
	case ok && !q.view.MayDescribeGroup(q.by.Actor, g), !ok && !q.view.AllowsGroup(q.by.Actor, policy.ACLDescribe, t, group.Name):
		return schema.ConsumerGroupDetails{}, galgo.CodeUnauthorized
	case !ok:
		return schema.ConsumerGroupDetails{}, galgo.CodeConsumerGroupIDNotFound
	case !q.Reserve(groupSize + g.MemberCount()*memberSize + int(t.Partitions)*4):
		return schema.ConsumerGroupDetails{}, galgo.CodeTransientNotAccepted
	}
	return q.view.GroupDetails(t, g), galgo.CodeOK
}

// Groups lists the consumer groups of a topic by id.
func (q *Query) Groups(stream, topic galgo.Identifier) (iter.Seq[schema.GroupInfo], galgo.Code) {
	t, code := q.visibleTopic(stream, topic)
	if code != galgo.CodeOK {
		return nil, code
	}
	if !q.Reserve(int(min(t.NextConsumerGroup, 1<<20)) * groupSize) {
		return nil, galgo.CodeTransientNotAccepted
	}
	seen := slices.DeleteFunc(slices.Collect(q.view.ConsumerGroups(t)), func(g *metadata.ConsumerGroup) bool { return !q.view.MayDescribeGroup(q.by.Actor, g) })
	return each(slices.Values(seen), func(g *metadata.ConsumerGroup) schema.GroupInfo { return metadata.GroupInfo(t, g) }), galgo.CodeOK
}

// visibleTopic finds a topic that the session may describe.
func (q *Query) visibleTopic(stream, topic galgo.Identifier) (*metadata.Topic, galgo.Code) {
	t, code := fetch.FindTopic(q.view, stream, topic)
	if code != galgo.CodeOK {
		return nil, code
	}
	if !q.view.MayInspectTopic(q.by.Actor, t) {
		return nil, galgo.CodeUnauthorized
	}
	return t, galgo.CodeOK
}

// Assignment returns the partitions of a member. If the topic, the group or the member does not
// exist, the code is CodeConsumerGroupMemberNotFound.
func (q *Query) Assignment(member galgo.ClientID, stream, topic, group galgo.Identifier) (schema.GroupAssignment, galgo.Code) {
	const none = galgo.CodeConsumerGroupMemberNotFound
	t, err := q.view.Topic(stream, topic)
	if err != nil {
		return schema.GroupAssignment{}, none
	}
	g, ok := q.view.ConsumerGroup(t, group)
	if !ok {
		return schema.GroupAssignment{}, none
	}
	m, ok := g.Member(member)
	if !ok {
		return schema.GroupAssignment{}, none
	}
	// No test covers this reservation, because it does not show in any response.
	if !q.Reserve(assignmentSize + len(m.Partitions)*4) {
		return schema.GroupAssignment{}, galgo.CodeTransientNotAccepted
	}
	if q.by.isShared() && member == q.by.Client && len(m.Revoked) > 0 {
		q.by.releaseRevoked(g, m)
	}
	return g.Assignment(m), galgo.CodeOK
}

// each maps a sequence lazily.
func each[T, U any](all iter.Seq[T], convert func(T) U) iter.Seq[U] {
	return func(yield func(U) bool) {
		for v := range all {
			if !yield(convert(v)) {
				return
			}
		}
	}
}
