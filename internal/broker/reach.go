package broker

import (
	"context"
	"slices"

	"galgo"
	"galgo/internal/metadata"
)

// Some clients have to be told of a topic, and of who leads its partitions, before they can send or poll.

// reaches reports whether a session has any right on a topic. Each right to see or to manage it includes one of these.
func reaches(view *metadata.View, s *Session, t *metadata.Topic) bool {
	return view.Allows(s.Actor, metadata.RulePoll, t.Stream, t.ID) || view.Allows(s.Actor, metadata.RuleSend, t.Stream, t.ID)
}

// Reach finds a topic on which the session has any right. CodeTopicIDNotFound is the code for a missing stream too.
func (c *Conn) Reach(s *Session, stream, topic galgo.Identifier) (Entry, galgo.Code) {
	view := c.broker.backend.View()
	t, err := view.Topic(stream, topic)
	switch {
	case err != nil:
		return Entry{}, galgo.CodeTopicIDNotFound
	case !reaches(view, s, t):
		return Entry{}, galgo.CodeUnauthorized
	}
	owner, _ := view.Stream(stream)
	return Entry{Stream: owner, Topic: t}, galgo.CodeOK
}

// Reachable lists the topics that Reach finds, by path.
func (c *Conn) Reachable(s *Session) (topics []Entry) {
	view, all := c.broker.backend.View(), Listing{Of: LevelTopic}
	all.walk(view, func(e Entry) bool {
		if reaches(view, s, e.Topic) {
			topics = append(topics, e)
		}
		return true
	})
	return topics
}

// Leaders tells which replica leads each partition of each topic; -1 where this node knows of none.
func (c *Conn) Leaders(ctx context.Context, topics []Entry) (leaders [][]int32) {
	if len(topics) == 0 {
		return nil
	}
	of := make(map[[2]uint32][]int32, len(topics))
	for i, e := range topics {
		leaders = append(leaders, slices.Repeat([]int32{-1}, int(e.Topic.Partitions)))
		of[[2]uint32{e.Stream.ID, e.Topic.ID}] = leaders[i]
	}
	groups, _ := Ask(ctx, c, func(done func([]GroupStatus)) {
		c.broker.backend.Groups(func(_ uint8, groups []GroupStatus) { done(groups) })
	}, nil)
	for _, g := range groups {
		if l := of[[2]uint32{g.Stream, g.Topic}]; g.Group != 0 && g.Led && int(g.Partition) < len(l) {
			l[g.Partition] = int32(g.Leader)
		}
	}
	return leaders
}

// CanCreate tells how the creation of a topic would end, with that of its stream if there is none. It spares the log the
// refusals of clients that ask again and again.
func (c *Conn) CanCreate(s *Session, p Path) (hasStream bool, _ galgo.Code) {
	view := c.broker.backend.View()
	e, _ := lookUp(view, p)
	hasStream = e.Stream != nil
	switch {
	case !hasStream && !view.Allows(s.Actor, metadata.RuleCreateStream, 0, 0),
		hasStream && !view.Allows(s.Actor, metadata.RuleCreateTopic, e.Stream.ID, 0):
		return hasStream, galgo.CodeUnauthorized
	case e.Topic != nil:
		return true, galgo.CodeTopicNameAlreadyExists
	}
	return hasStream, galgo.CodeOK
}
