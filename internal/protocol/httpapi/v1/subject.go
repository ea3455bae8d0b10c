package v1

import (
	"fmt"
	"slices"
	"strings"

	"galgo/internal/broker"
)

// subjectTopicsMax bounds the topics that a problem names.
const subjectTopicsMax = 5

// subject names what a problem or a log entry is about, so that a page can link to it.
type subject struct {
	Node      string     `json:"node,omitempty"`
	Topics    []topicRef `json:"topics,omitempty"`
	Partition *uint32    `json:"partition,omitempty"`
	Group     string     `json:"group,omitempty"`
}

type topicRef struct {
	Stream   string `json:"stream"`
	Name     string `json:"name"`
	FullName string `json:"full_name"`
}

func aboutTopic(e broker.Entry) subject {
	return subject{Topics: []topicRef{{e.Stream.Name, e.Topic.Name, e.FullName()}}}
}

// aboutConsensusGroup names the partition of a consensus group, if the caller may see its topic.
func aboutConsensusGroup(q *broker.Query, group uint64) subject {
	e, id, ok := q.FindPartition(group)
	if !ok {
		return subject{}
	}
	s := aboutTopic(e)
	s.Partition = &id
	return s
}

// addTopicOf adds the topic of a consensus group.
func (s *subject) addTopicOf(q *broker.Query, group uint64) {
	if len(s.Topics) == subjectTopicsMax {
		return
	}
	if found := aboutConsensusGroup(q, group).Topics; found != nil && !slices.Contains(s.Topics, found[0]) {
		s.Topics = append(s.Topics, found[0])
	}
}

// inTopics returns the end of a sentence that names the topics.
func (s *subject) inTopics() string {
	var names []string
	for _, t := range s.Topics {
		names = append(names, fmt.Sprintf("%q", t.FullName))
	}
	switch len(names) {
	case 0:
		return ""
	case subjectTopicsMax:
		return ", in topics such as " + strings.Join(names, ", ")
	}
	return ", in " + strings.Join(names, ", ")
}
