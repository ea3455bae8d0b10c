package sim

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo/internal/protocol/kafka/coordinator"
)

// subscribe returns the names of all topics.
func (m *groupMember) subscribe() []string {
	m.topics = m.w.rebalances.topics
	names := []string{}
	for _, t := range m.topics {
		names = append(names, t.name)
	}
	return names
}

func (m *groupMember) sessionMillis() int32 {
	return int32(m.w.plan.work.rebalances.session / millisecond)
}

func (m *groupMember) joinGroup() {
	m.release()
	if m.protocol == protocolEager {
		m.claims = nil
	}
	s := kmsg.ConsumerMemberMetadata{Version: 1, Topics: m.subscribe()}
	for _, c := range m.claims {
		s.OwnedPartitions = append(s.OwnedPartitions, kmsg.ConsumerMemberMetadataOwnedPartition{Topic: c.topic, Partitions: []int32{c.index}})
	}
	ask(m, &kmsg.JoinGroupRequest{
		Version: 9, Group: m.group.name, MemberID: m.id, InstanceID: m.instance, SessionTimeoutMillis: m.sessionMillis(), RebalanceTimeoutMillis: m.sessionMillis(),
		ProtocolType: coordinator.ConsumerType, Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "cooperative-sticky", Metadata: s.AppendTo(nil)}},
	}, m.later, func(a *kmsg.JoinGroupResponse) {
		if a.ErrorCode == kerr.MemberIDRequired.Code {
			m.id = a.MemberID
		}
		if !m.accepted(a.ErrorCode) {
			m.later()
			return
		}
		m.id, m.epoch = a.MemberID, a.Generation
		m.w.after(between(m.rng, 1, turnMax), func() { m.syncGroup(a) })
	})
}

func (m *groupMember) syncGroup(joined *kmsg.JoinGroupResponse) {
	q := &kmsg.SyncGroupRequest{Version: 5, Group: m.group.name, MemberID: m.id, InstanceID: m.instance, Generation: m.epoch}
	if joined.LeaderID == m.id && !joined.SkipAssignment {
		q.GroupAssignment = m.assignAsLeader(joined.Members)
	}
	ask(m, q, m.later, func(a *kmsg.SyncGroupResponse) {
		defer m.later()
		if !m.accepted(a.ErrorCode) {
			return
		}
		var decoded kmsg.ConsumerMemberAssignment
		if err := decoded.ReadFrom(a.MemberAssignment); err != nil {
			m.w.fail("rebalances", "%v gets the assignment %x: %v", m, a.MemberAssignment, err)
		}
		var assignment []*claim
		for _, t := range decoded.Topics {
			for _, p := range t.Partitions {
				assignment = append(assignment, &claim{topicPartition: topicPartition{t.Topic, p}})
			}
		}
		m.assign(assignment)
		m.inStep = !joined.SkipAssignment // The leader that it replaces may have missed new partitions.
	})
}

// assignAsLeader deals out the partitions in turn. One that another member owns goes to nobody until that has joined without it.
func (m *groupMember) assignAsLeader(members []kmsg.JoinGroupResponseMember) (all []kmsg.SyncGroupRequestGroupAssignment) {
	slices.SortFunc(members, func(a, b kmsg.JoinGroupResponseMember) int { return cmp.Compare(a.MemberID, b.MemberID) })
	owners, readers := map[topicPartition]int{}, map[string][]int{}
	for i, member := range members {
		var s kmsg.ConsumerMemberMetadata
		if err := s.ReadFrom(member.ProtocolMetadata); err != nil {
			m.w.fail("rebalances", "%v gets the subscription %x: %v", m, member.ProtocolMetadata, err)
		}
		for _, name := range s.Topics {
			readers[name] = append(readers[name], i)
		}
		for _, owned := range s.OwnedPartitions {
			owners[topicPartition{owned.Topic, owned.Partitions[0]}] = i
		}
	}
	assignments := make([]kmsg.ConsumerMemberAssignment, len(members))
	for i, t := range m.topics {
		for p := range t.partitions {
			to := readers[t.name][(i+int(p))%len(readers[t.name])]
			if owner, owned := owners[topicPartition{t.name, p}]; !owned || owner == to {
				assignments[to].Topics = append(assignments[to].Topics, kmsg.ConsumerMemberAssignmentTopic{Topic: t.name, Partitions: []int32{p}})
			}
		}
	}
	for i, member := range members {
		all = append(all, kmsg.SyncGroupRequestGroupAssignment{MemberID: member.MemberID, MemberAssignment: assignments[i].AppendTo(nil)})
	}
	return all
}

func (m *groupMember) heartbeat() {
	q := &kmsg.HeartbeatRequest{Version: 4, Group: m.group.name, MemberID: m.id, InstanceID: m.instance, Generation: m.epoch}
	ask(m, q, m.later, func(a *kmsg.HeartbeatResponse) {
		m.accepted(a.ErrorCode)
		m.later()
	})
}

func (m *groupMember) emptyHeartbeat(epoch int32) *kmsg.ConsumerGroupHeartbeatRequest {
	return &kmsg.ConsumerGroupHeartbeatRequest{Version: 1, Group: m.group.name, MemberID: m.id, InstanceID: m.instance, MemberEpoch: epoch, RebalanceTimeoutMillis: -1}
}

func (m *groupMember) consumerHeartbeat() {
	if m.id == "" {
		m.id = fmt.Sprintf("%d-%x", m.index, m.rng.Uint64())
	}
	q := m.emptyHeartbeat(m.epoch)
	if !m.inStep {
		q.RebalanceTimeoutMillis, q.SubscribedTopicNames, q.Topics = m.sessionMillis(), m.subscribe(), []kmsg.ConsumerGroupHeartbeatRequestTopic{}
		q.ServerAssignor = new([]string{"range", "uniform"}[m.index%2])
		for _, c := range m.claims {
			q.Topics = append(q.Topics, kmsg.ConsumerGroupHeartbeatRequestTopic{TopicID: c.id, Partitions: []int32{c.index}})
		}
	}
	m.inStep = false
	ask(m, q, m.later, func(a *kmsg.ConsumerGroupHeartbeatResponse) {
		defer m.later()
		if !m.accepted(a.ErrorCode) {
			return
		}
		m.epoch, m.inStep = a.MemberEpoch, true
		if a.Assignment == nil {
			return
		}
		var assignment []*claim
		for _, t := range a.Assignment.Topics {
			for _, p := range t.Partitions {
				assignment = append(assignment, &claim{topicPartition: topicPartition{m.w.rebalances.names[t.TopicID], p}, id: t.TopicID})
			}
		}
		m.assign(assignment)
		m.inStep = fmt.Sprint(a.Assignment.Topics) == m.confirmed
		m.confirmed = fmt.Sprint(a.Assignment.Topics)
	})
}

func (m *groupMember) leaveRequest() kmsg.Request {
	const leaves, restarts = -1, -2
	switch {
	case m.protocol != protocolConsumer:
		return &kmsg.LeaveGroupRequest{Version: 5, Group: m.group.name, Members: []kmsg.LeaveGroupRequestMember{{MemberID: m.id, InstanceID: m.instance}}}
	case m.instance != nil:
		return m.emptyHeartbeat(restarts)
	}
	return m.emptyHeartbeat(leaves)
}
