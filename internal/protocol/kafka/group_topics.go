package kafka

import (
	"regexp"
	"slices"
	"strings"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/metadata"
	"galgo/internal/protocol/kafka/coordinator"
)

// Which topics the members of a group read. Only those count that a member's own user may poll.

// as looks topics up for a member.
func (h *groupHost) as(m *coordinator.Member) *request {
	return &request{server: h.server, conn: h.conn, session: &broker.Session{Actor: m.Actor()}}
}

func (r *request) mayPoll(view *metadata.View, t *metadata.Topic) bool {
	return view.Allows(r.session.Actor, metadata.RulePoll, t.Stream, t.ID)
}

// polled finds a topic as lookUp does; nil if there is none that the user may poll.
func (r *request) polled(view *metadata.View, name string, id [16]byte) *metadata.Topic {
	if e, code := r.lookUp(name, id); code == galgo.CodeOK && r.mayPoll(view, e.Topic) {
		return e.Topic
	}
	return nil
}

// isOccupied reports whether clients of another protocol read a topic under the name of a group.
func isOccupied(view *metadata.View, t *metadata.Topic, group string) bool {
	g, ok := view.ConsumerGroup(t, galgo.NamedID(group))
	return ok && len(g.Members) > 0
}

// isBarred reports whether a topic has a consumer group of the name that the user may not use.
func (r *request) isBarred(h *groupHost, t *metadata.Topic) bool {
	g, ok := h.view.ConsumerGroup(t, galgo.NamedID(h.name))
	return ok && !h.view.MayUseCoordinatedGroup(r.session.Actor, g)
}

// topicsOf is coordinator.Env.Topics.
func (h *groupHost) topicsOf(m *coordinator.Member) map[coordinator.TopicID]int32 {
	r, topics := h.as(m), map[coordinator.TopicID]int32{}
	for _, name := range slices.Concat(m.Topics, r.matching(m.Regex)) {
		if t := r.polled(h.view, name, [16]byte{}); t != nil && !isOccupied(h.view, t, h.name) && !r.isBarred(h, t) {
			topics[topicID(t)] = int32(t.Partitions)
		}
	}
	return topics
}

// matching lists the names of topics that an expression matches as a whole.
func (r *request) matching(expression string) (names []string) {
	re, err := regexp.Compile(expression)
	if expression == "" || err != nil {
		return nil
	}
	re.Longest()
	for _, e := range r.conn.Reachable(r.session) {
		if name := topicName(e); re.FindString(name) == name {
			names = append(names, name)
		}
	}
	return names
}

// eachRead calls do with each topic that a member has subscribed to, and the partitions that it has of it.
func (h *groupHost) eachRead(m *coordinator.Member, do func(*metadata.Topic, []int32)) {
	r, assigned := h.as(m), coordinator.PartitionsIn(m.Assignment)
	for _, name := range h.group.Subscribed(m) {
		if t := r.polled(h.view, name, [16]byte{}); t != nil && !r.isBarred(h, t) {
			do(t, assigned[name])
		}
	}
	for _, id := range coordinator.SortedIDs(m.Reads) {
		if t := r.polled(h.view, "", id); t != nil {
			do(t, slices.Concat(m.Assigned[id], m.Revoked[id]))
		}
	}
}

// readers are the members as galgo's own tools show them.
func (h *groupHost) readers() (list []metadata.TopicSubscribers) {
	index := map[uint64]int{}
	for _, m := range h.group.Members {
		h.eachRead(m, func(t *metadata.Topic, partitions []int32) {
			first, ok := partitionIn(h.view, t, 0)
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

// partitionIn finds a partition of a topic that may be of another view, in which its numbers may be those of another topic.
func partitionIn(view *metadata.View, t *metadata.Topic, id int32) (*metadata.Partition, bool) {
	p, ok := view.Partition(t, uint32(id))
	if !ok {
		return nil, false
	}
	own, _ := view.TopicOf(p)
	return p, topicID(own) == topicID(t)
}

// groupClient is the sender of the request, in texts that the log can hold.
func (r *request) groupClient() coordinator.Client {
	fit := func(s string) string { return strings.ToValidUTF8(s[:min(len(s), metadata.NameMax)], "") }
	return coordinator.Client{Name: fit(r.clientID), Address: fit(r.conn.Address), User: r.session.Actor.User, Born: r.session.Actor.Born}
}
