package broker

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/backend"
	"galgo/internal/metadata"
	"galgo/internal/vsr/membership"
)

// Kafka's clients must look up a topic and the leaders of its partitions before they can produce or
// fetch.

// mayAccess reports whether a session has any permission on a topic.
func mayAccess(view *metadata.View, s *Session, t *metadata.Topic) bool {
	return view.MayAccessTopic(s.Actor, t)
}

// FindTopic finds a topic on which the session has any permission. It returns CodeTopicIDNotFound
// for a missing stream too.
func FindTopic(view *metadata.View, s *Session, stream, topic galgo.Identifier) (Entry, galgo.Code) {
	t, err := view.Topic(stream, topic)
	switch {
	case err != nil:
		return Entry{}, galgo.CodeTopicIDNotFound
	case !mayAccess(view, s, t):
		return Entry{}, galgo.CodeUnauthorized
	}
	owner, _ := view.Stream(stream)
	return Entry{Stream: owner, Topic: t}, galgo.CodeOK
}

// RestoringReason and RestoringAdvice explain the refusal of a topic that is being restored, where a protocol has a text.
const (
	RestoringReason = "the topic is being restored from a backup"
	RestoringAdvice = "try again when the restore has ended; galgo restore status shows its progress"
)

// ProtectedAdvice follows the text of galgo.CodeTopicProtected, where a protocol has one.
const ProtectedAdvice = "if its messages are meant to go, first run galgo topic update TOPIC --set protected=false"

// ProtectedAdviceFor is ProtectedAdvice for the topic with a full name.
func ProtectedAdviceFor(name string) string {
	return strings.Replace(ProtectedAdvice, "TOPIC", name, 1)
}

// MirrorRefusal explains galgo.CodeTopicMirrored for a topic, or for a whole stream if it has no such topic. It returns nil if
// the view has no mirror there.
func MirrorRefusal(view *metadata.View, s *Session, stream, topic galgo.Identifier) error {
	owner, ok := view.Stream(stream)
	if !ok {
		return nil
	}
	t, err := view.Topic(stream, topic)
	if e, mirrored := view.Mirrors().ReadOnlyIn(owner.ID); err != nil && mirrored {
		t, _ = view.TopicOfMirror(e)
	}
	if t == nil || !mayAccess(view, s, t) {
		return nil
	}
	return view.MirrorRefusal(t)
}

// MirrorOf returns the name of the mirror that copies a topic which the query has found, or "".
func (q *Query) MirrorOf(t *metadata.Topic) string {
	if m, ok := q.view.MirrorOf(t); ok {
		return m.Name
	}
	return ""
}

// TopicRef describes a topic on which the session has any permission.
func (q *Query) TopicRef(stream, topic galgo.Identifier) (adminapi.TopicRef, galgo.Code) {
	e, code := FindTopic(q.view, q.by, stream, topic)
	if code != galgo.CodeOK {
		return adminapi.TopicRef{}, code
	}
	return adminapi.TopicRef{
		Name: e.FullName(), Stream: e.Stream.Name, Topic: e.Topic.Name, StreamID: e.Stream.ID, TopicID: e.Topic.ID,
		Partitions: e.Topic.Partitions, KeyHash: q.KeyHash(e.Topic), StoresKeys: q.view.StoresKeys(e.Topic),
	}, galgo.CodeOK
}

// WouldAccess reports whether the session would have any permission on a topic that is created at a
// path.
func WouldAccess(view *metadata.View, s *Session, p Path) bool {
	return slices.ContainsFunc(metadata.AccessRules[:], func(rule metadata.Rule) bool { return view.WouldAllow(s.Actor, rule, p.Stream, p.Topic) })
}

// AccessibleTopics lists the topics that the session may describe, by path.
func AccessibleTopics(view *metadata.View, s *Session) (topics []Entry) {
	all := Listing{Of: LevelTopic}
	all.walk(view, func(e Entry) bool {
		if view.MayDescribeTopic(s.Actor, e.Topic) {
			topics = append(topics, e)
		}
		return true
	})
	return topics
}

// leaderLookupsMax is the number of partitions up to which Leaders asks the shards, which wakes a quiescent group. With more, it
// takes what the replicas of this node have published.
const leaderLookupsMax = 1000

// Leaders returns the primary of each partition of each topic, or -1 where this node knows no primary. It remembers those of
// the partitions on other nodes for some seconds, and asks for the rest all at once.
func (c *Conn) Leaders(ctx context.Context, topics []Entry) [][]int32 {
	view, leaders := c.View(), make([][]int32, len(topics))
	var lookups []backend.GroupStatus
	var results []*int32
	partitions := 0
	for i, e := range topics {
		leaders[i], partitions = slices.Repeat([]int32{-1}, int(e.Topic.Partitions)), partitions+int(e.Topic.Partitions)
	}
	for i, e := range topics {
		for p := range view.Partitions(e.Topic) {
			primary := c.broker.backend.Primary(p.Group)
			switch {
			case int(p.ID) >= len(leaders[i]): // It has been added since the topic was looked up.
			case partitions > leaderLookupsMax && primary.Known:
				leaders[i][p.ID] = int32(primary.Node)
			case partitions <= leaderLookupsMax || !view.Stores(c.broker.options.Home.Replica, p.Group):
				lookups, results = append(lookups, backend.GroupStatus{Group: p.Group}), append(results, &leaders[i][p.ID])
			}
		}
	}
	if len(lookups) == 0 {
		return leaders
	}
	found, _ := Await(ctx, c, func(done func([]backend.GroupStatus)) { c.lookUpLeaders(lookups, done) }, nil)
	for i, g := range found {
		if g.Led {
			*results[i] = int32(g.Leader)
		}
	}
	return leaders
}

// lookUpLeaders fills in the leaders of one or more groups, and passes them to done.
func (c *Conn) lookUpLeaders(groups []backend.GroupStatus, done func([]backend.GroupStatus)) {
	var completed atomic.Int64
	for i := range groups {
		c.broker.backend.Leader(groups[i].Group, func(replica membership.NodeID, known bool) {
			groups[i].Leader, groups[i].Led = replica, known
			if completed.Add(1) == int64(len(groups)) {
				done(groups)
			}
		})
	}
}

// CanCreate predicts the result of creating a topic, and its stream if the stream is missing. It keeps the refusals of
// clients that retry forever out of the metadata log.
func (c *Conn) CanCreate(s *Session, p Path) (hasStream bool, _ galgo.Code) {
	view := c.View()
	e, _ := LookUp(view, p)
	hasStream = e.Stream != nil
	switch {
	case !view.MayCreateTopic(s.Actor, p.Stream, p.Topic):
		return hasStream, galgo.CodeUnauthorized
	case e.Topic != nil:
		return true, galgo.CodeTopicNameAlreadyExists
	case hasStream && e.Stream.Topics >= view.TopicsMax():
		c.broker.limits.Refused(metadata.LimitTopicsPerStream, slog.String("stream", p.Stream), slog.String("topic", p.Topic), slog.String("address", c.Address))
		return true, galgo.CodeTooManyTopics
	}
	return hasStream, galgo.CodeOK
}
