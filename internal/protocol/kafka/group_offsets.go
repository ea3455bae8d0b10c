package kafka

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/metadata"
	"galgo/internal/protocol/kafka/coordinator"
)

type (
	requestedOffsets = kmsg.OffsetFetchRequestGroupTopic
	fetchedOffsets   = kmsg.OffsetFetchResponseGroupTopic
	fetchedOffset    = kmsg.OffsetFetchResponseGroupTopicPartition
)

func offsetFetch(r *request, q *kmsg.OffsetFetchRequest) kmsg.Response {
	if q.Version >= 8 && isFromMirror(&q.UnknownTags) {
		return offsetsAtOneOp(r, q)
	}
	if q.RequireStable && r.refresh() { // An offset from before a transaction would make the consumer process its input twice.
		r.fresh = broker.AwaitTransactions(r.ctx, r.conn)
	}
	s := r.readGroups()
	s.stable = q.RequireStable
	if q.Version < 8 {
		return s.offsetsOfOne(q)
	}
	a := new(kmsg.OffsetFetchResponse)
	for _, g := range q.Groups {
		topics, err := s.offsets(g)
		a.Groups = append(a.Groups, kmsg.OffsetFetchResponseGroup{Group: g.Group, Topics: topics, ErrorCode: coordinator.Code(err)})
	}
	return a
}

// offsetsOfOne serves the OffsetFetch versions that name a single group.
func (s *groupReader) offsetsOfOne(q *kmsg.OffsetFetchRequest) kmsg.Response {
	g := kmsg.OffsetFetchRequestGroup{Group: q.Group}
	if q.Topics != nil || q.Version < 2 {
		g.Topics = []requestedOffsets{}
	}
	for _, t := range q.Topics {
		g.Topics = append(g.Topics, requestedOffsets{Topic: t.Topic, Partitions: t.Partitions})
	}
	topics, err := s.offsets(g)
	if err != nil && q.Version < 2 { // These versions have error codes only on partitions.
		for _, t := range g.Topics {
			topics = append(topics, uncommitted(t, err.Code))
		}
	}
	a := &kmsg.OffsetFetchResponse{ErrorCode: coordinator.Code(err)}
	for _, t := range topics {
		result := kmsg.OffsetFetchResponseTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			result.Partitions = append(result.Partitions, kmsg.OffsetFetchResponseTopicPartition(p))
		}
		a.Topics = append(a.Topics, result)
	}
	return a
}

func (s *groupReader) offsets(q kmsg.OffsetFetchRequestGroup) (list []fetchedOffsets, err *kerr.Error) {
	if err = s.check(q.Group); err == nil && q.MemberID != nil && q.MemberEpoch >= 0 && s.summary(q.Group).Assigns {
		err = s.runOnGroup(q.Group, func(h *groupHost) *kerr.Error { return h.Group().HasEpoch(*q.MemberID, q.MemberEpoch) })
	}
	if err != nil {
		return nil, err
	}
	all := q.Topics == nil
	if all {
		q.Topics = s.allPartitions(q.Group)
	}
	for _, requested := range q.Topics {
		t, err := s.offsetsIn(q.Group, requested)
		if err != nil {
			return nil, err
		}
		t.Partitions = slices.DeleteFunc(t.Partitions, func(p fetchedOffset) bool {
			return all && p.Offset == -1 && p.ErrorCode != kerr.UnstableOffsetCommit.Code
		})
		if !all || len(t.Partitions) > 0 {
			list = append(list, t)
		}
	}
	return list, nil
}

func (s *groupReader) allPartitions(group string) (topics []requestedOffsets) {
	for _, g := range s.parts(group) {
		e := s.entryOf(g)
		if s.view.IsRestoring(e.Topic) { // A monitor would then ask for its end offsets, and fail for the whole group.
			continue
		}
		t := requestedOffsets{Topic: e.FullName(), TopicID: topicID(e.Topic)}
		for p := range int32(e.Topic.Partitions) {
			t.Partitions = append(t.Partitions, p)
		}
		topics = append(topics, t)
	}
	return topics
}

func (s *groupReader) offsetsIn(group string, requested requestedOffsets) (fetchedOffsets, *kerr.Error) {
	t, code := s.offsetTopic(s.view, requested.Topic, requested.TopicID)
	if code == kerr.UnknownTopicOrPartition.Code {
		return uncommitted(requested, 0), nil
	}
	result := uncommitted(requested, code)
	if code == 0 && awaitsOffsets(s.view, t, group) { // A consumer that is told of no offset resets its position.
		return result, kerr.CoordinatorLoadInProgress
	}
	for i := 0; i < len(result.Partitions) && code == 0; i++ {
		p, ok := partitionIn(s.view, t, requested.Partitions[i])
		if !ok {
			continue
		}
		if s.stable && s.view.HasPendingOffset(p.Group, group) {
			result.Partitions[i].ErrorCode = kerr.UnstableOffsetCommit.Code
			continue
		}
		switch o, found, code := s.committed(group, p); {
		case code != galgo.CodeOK:
			return result, kerr.CoordinatorLoadInProgress
		case !s.spend(groupEntrySize + len(o.Text)):
			return result, kerr.InvalidRequest
		case found:
			result.Partitions[i] = fetchedOffset{Partition: int32(p.ID), Offset: p.MonotonicOffset(o.Next), LeaderEpoch: o.Epoch, Metadata: &o.Text}
		}
	}
	return result, nil
}

func uncommitted(requested requestedOffsets, code int16) fetchedOffsets {
	t, none := fetchedOffsets{Topic: requested.Topic, TopicID: requested.TopicID}, ""
	for _, p := range requested.Partitions {
		t.Partitions = append(t.Partitions, fetchedOffset{Partition: p, Offset: -1, LeaderEpoch: metadata.NoEpoch, Metadata: &none, ErrorCode: code})
	}
	return t
}
