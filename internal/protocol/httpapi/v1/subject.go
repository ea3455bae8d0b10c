package v1

import (
	"galgo/internal/api/adminapi"
	"galgo/internal/broker"
	"galgo/internal/observe/problem"
)

type subject = problem.Subject

func aboutTopic(e broker.Entry) subject {
	return subject{Topics: []adminapi.ProblemTopic{e.TopicName()}}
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
