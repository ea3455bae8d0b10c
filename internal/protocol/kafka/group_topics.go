package kafka

import (
	"regexp"
	"slices"
	"strings"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/broker/groups"
	"galgo/internal/metadata"
	"galgo/internal/protocol/kafka/coordinator"
)

// A member reads only those of its subscribed topics that its own user may poll.

// as returns a request that looks up topics with the permissions of a member.
func (g *hostedGroup) as(m *coordinator.Member) *request {
	conn := g.conn
	if conn.View().DependsOnOrigin() {
		conn = g.server.broker.NewRequestConn(0, m.Address)
	}
	return &request{server: g.server, conn: conn, session: &broker.Session{Actor: m.Actor()}}
}

func (r *request) mayPoll(view *metadata.View, t *metadata.Topic) bool {
	return view.Allows(r.session.Actor, metadata.RulePoll, t.Stream, t.ID)
}

// polled is lookUp for a topic that the user may poll. It returns nil if there is no such topic.
func (r *request) polled(view *metadata.View, name string, id [16]byte) *metadata.Topic {
	if e, code := r.lookUp(name, id); code == galgo.CodeOK && r.mayPoll(view, e.Topic) {
		return e.Topic
	}
	return nil
}

// topicsOf is coordinator.Env.Topics.
func (g *hostedGroup) topicsOf(m *coordinator.Member) map[coordinator.TopicID]int32 {
	r, topics := g.as(m), map[coordinator.TopicID]int32{}
	for _, name := range slices.Concat(m.Topics, r.matching(m.Regex)) {
		if t := r.polled(g.host.ViewFrom(m.Address), name, [16]byte{}); t != nil && !groups.HasNativeMembers(g.host.View(), t, g.host.Name()) && !groups.IsForbidden(g.host.ViewFrom(m.Address), m.Actor(), t, g.host.Name()) {
			if !g.host.View().Queues().Has(t.Stream, t.ID, g.host.Name()) { // The member could not commit there.
				topics[topicID(t)] = int32(t.Partitions)
			}
		}
	}
	return topics
}

// topicID is coordinator.Env.TopicID.
func (g *hostedGroup) topicID(m *coordinator.Member, name string) (id coordinator.TopicID, ok bool) {
	if t := g.as(m).polled(g.host.ViewFrom(m.Address), name, [16]byte{}); t != nil {
		return topicID(t), true
	}
	return id, false
}

// topicName is coordinator.Env.TopicName.
func (g *hostedGroup) topicName(m *coordinator.Member, id coordinator.TopicID) (string, bool) {
	if e, code := g.as(m).lookUpID(id); code == galgo.CodeOK {
		return e.FullName(), true
	}
	return "", false
}

// matching lists the names of topics that an expression matches as a whole.
func (r *request) matching(expression string) (names []string) {
	re, err := regexp.Compile(expression)
	if expression == "" || err != nil {
		return nil
	}
	re.Longest()
	for _, e := range broker.AccessibleTopics(r.conn.View(), r.session) {
		if name := e.FullName(); re.FindString(name) == name {
			names = append(names, name)
		}
	}
	return names
}

// eachRead calls do with each topic that a member subscribes to, and the member's partitions of it.
func (g *hostedGroup) eachRead(m *coordinator.Member, do func(*metadata.Topic, []int32)) {
	r := g.as(m)
	if g.Assigns {
		for _, id := range coordinator.SortedIDs(m.Reads) {
			if t := r.polled(g.host.ViewFrom(m.Address), "", id); t != nil {
				do(t, slices.Concat(m.Assigned[id], m.Revoked[id]))
			}
		}
		return
	}
	assigned := coordinator.PartitionsIn(m.Assignment)
	for _, name := range g.Subscribed(m) {
		if t := r.polled(g.host.ViewFrom(m.Address), name, [16]byte{}); t != nil && !groups.IsForbidden(g.host.ViewFrom(m.Address), m.Actor(), t, g.host.Name()) {
			do(t, assigned[name])
		}
	}
}

// Subscribers implements groups.Membership.
func (g *hostedGroup) Subscribers() (list []metadata.TopicSubscribers) {
	index := map[uint64]int{}
	for _, m := range g.Members {
		g.eachRead(m, func(t *metadata.Topic, partitions []int32) {
			first, ok := partitionIn(g.host.View(), t, 0)
			if !ok {
				return
			}
			if _, listed := index[first.Group]; !listed {
				index[first.Group], list = len(list), append(list, metadata.TopicSubscribers{Topic: first.Group})
			}
			readers := &list[index[first.Group]]
			readers.Members = append(readers.Members, shownMember(m, t, partitions))
		})
	}
	return list
}

func shownMember(m *coordinator.Member, t *metadata.Topic, partitions []int32) metadata.Subscriber {
	shown := metadata.Subscriber{Client: m.Name, Address: m.Address}
	for _, p := range slices.Compact(slices.Sorted(slices.Values(partitions))) {
		if uint32(p) < t.Partitions {
			shown.Partitions = append(shown.Partitions, uint32(p))
		}
	}
	return shown
}

// partitionIn finds a partition of a topic that may come from another view. It returns false if the
// topic's ids now belong to another topic.
func partitionIn(view *metadata.View, t *metadata.Topic, id int32) (*metadata.Partition, bool) {
	p, ok := view.Partition(t, uint32(id))
	if !ok {
		return nil, false
	}
	own, _ := view.TopicOf(p)
	return p, topicID(own) == topicID(t)
}

// groupClient returns the sender of the request, with strings that the metadata can store.
func (r *request) groupClient() coordinator.Client {
	fit := func(s string) string { return strings.ToValidUTF8(s[:min(len(s), metadata.NameMax)], "") }
	return coordinator.Client{Name: fit(r.clientID), Address: fit(r.conn.Address), User: r.session.Actor.User, Born: r.session.Actor.Born}
}
