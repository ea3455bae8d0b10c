package queues

import (
	"galgo"
	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/schema"
)

// The most queues of a topic and of the cluster. Of each, a user can create half of what the others have left.
const (
	PerTopicMax   = 512
	PerClusterMax = 20_000
)

// The names of the limits in metrics and messages.
const (
	LimitPerTopic = "queues_per_topic"
	LimitPerUser  = "queues_per_user"
)

// Usage is how many queues a user has created under a limit, and how many it may have.
type Usage struct{ Used, Max int }

func shareOf(most, all, own int) Usage { return Usage{own, max(most-(all-own)+1, 0) / 2} }

func (u Usage) orFuller(other Usage) Usage {
	if other.Used*u.Max > u.Used*other.Max {
		return other
	}
	return u
}

// countInTopic counts the queues of a topic, in all and by Creator.Born.
func (v *View) countInTopic(stream, topic uint32) (all int, byCreator map[uint64]int) {
	byCreator = map[uint64]int{}
	for q := range v.OfTopic(stream, topic) {
		all++
		byCreator[q.Creator.Born]++
	}
	return all, byCreator
}

// CheckRoom returns the name of the limit that keeps a user from creating a queue in a topic, and the refusal.
func (v *View) CheckRoom(stream, topic uint32, who schema.Actor) (limit string, _ error) {
	const text = "the user has reached the limit %s: %d queues, half of what other users have left of the %d of a %s; delete unused queues"
	all, byCreator := v.countInTopic(stream, topic)
	if u := shareOf(PerTopicMax, all, byCreator[who.Born]); u.Used >= u.Max {
		return LimitPerTopic, galgo.Errorf(galgo.CodeTooManyConsumerGroups, text, LimitPerTopic, u.Max, PerTopicMax, "topic")
	}
	own, _ := cow.Get(v.created, who.Born)
	if u := shareOf(PerClusterMax, v.Len(), own); u.Used >= u.Max {
		return LimitPerUser, galgo.Errorf(galgo.CodeTooManyConsumerGroups, text, LimitPerUser, u.Max, PerClusterMax, "cluster")
	}
	return "", nil
}

// Fullest returns the highest usage of each limit. It takes time in proportion to the number of queues.
func (v *View) Fullest() (perTopic, perUser Usage) {
	perTopic, perUser = shareOf(PerTopicMax, 0, 0), shareOf(PerClusterMax, 0, 0)
	for i := 0; i < v.Len(); {
		_, first, _ := cow.At(v.byTopic, i)
		all, byCreator := v.countInTopic(first.Stream, first.Topic)
		for q := range v.OfTopic(first.Stream, first.Topic) {
			perTopic = perTopic.orFuller(shareOf(PerTopicMax, all, byCreator[q.Creator.Born]))
		}
		i += all
	}
	for own := range cow.From(v.created, 0) {
		perUser = perUser.orFuller(shareOf(PerClusterMax, v.Len(), own))
	}
	return perTopic, perUser
}
