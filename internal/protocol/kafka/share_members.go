package kafka

import (
	"log/slog"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/internal/api/permission"
	"galgo/internal/broker/dispatch"
	"galgo/internal/metadata"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/queues"
	"galgo/internal/protocol/kafka/share"
)

const (
	limitShareMembers = "kafka_share_members"
	// leavingEpoch ends a membership or a session.
	leavingEpoch = -1
	// pendingHeartbeat is the interval of a member that lacks one of its topics.
	pendingHeartbeat = time.Second
)

// checkShareGroup checks what every request about a share group needs. The rights on each queue come on top.
func checkShareGroup(r *request, group string) apiError {
	view := r.conn.View()
	if !mayOnGroup(r, view, group) && r.refresh() {
		view = r.conn.View()
	}
	switch err := r.checkGroup(view, group); err {
	case nil:
		return apiError{}
	case kerr.InvalidGroupID:
		return newAPIError(err, "want the name of a share group; set group.id")
	default:
		return newAPIError(err, "%s", whyRefused(r, needsOf(r).group.On(policy.ACLOnGroup, group), groupOfAnotherUser))
	}
}

// checkShareCoordinator is checkShareGroup for a request that concerns the members.
func checkShareCoordinator(r *request, group string) apiError {
	if _, here := r.server.broker.Groups().Coordinating(); !here {
		return apiError{code: kerr.NotCoordinator.Code}
	}
	return checkShareGroup(r, group)
}

// queueError converts an error of the broker about a queue, which may be nil. It logs a refusal, because some clients drop its text.
func queueError(r *request, err error) apiError {
	if err == nil {
		return apiError{}
	}
	e := kerr.PolicyViolation
	switch r.outcome, _ = galgo.CodeOf(err); r.outcome {
	case galgo.CodeTransientNotAccepted, galgo.CodeTransientNotCommitted, galgo.CodeTopicIDNotFound, galgo.CodeConsumerGroupNameNotFound:
		return newAPIError(kerr.CoordinatorNotAvailable, "%s", detailOf(err))
	case galgo.CodeFeatureUnavailable:
		e = kerr.UnsupportedVersion
	case galgo.CodeUnauthorized:
		e = kerr.GroupAuthorizationFailed
	case metadata.CodeOtherKindOfGroup:
		if e = kerr.GroupIDNotFound; r.link.franz && r.api.key == kmsg.ShareGroupHeartbeat.Int16() {
			e = kerr.InconsistentGroupProtocol // After Kafka's code it joins again without a pause, and tells its program nothing.
		}
	}
	r.conn.Warn("a Kafka client cannot use its share group", slog.String("reason", detailOf(err)))
	return newAPIError(e, "%s", detailOf(err))
}

func shareGroupHeartbeat(r *request, q *kmsg.ShareGroupHeartbeatRequest) kmsg.Response {
	a := &kmsg.ShareGroupHeartbeatResponse{MemberID: &q.MemberID, MemberEpoch: q.MemberEpoch}
	key, tooLong := share.Key{ID: q.MemberID, User: r.session.Actor}, func(s string) bool { return len(s) > metadata.NameMax }
	d := checkShareCoordinator(r, q.GroupID)
	switch {
	case d.failed():
	case q.MemberID == "" || tooLong(q.MemberID) || tooLong(textOf(q.RackID)) || slices.ContainsFunc(q.SubscribedTopicNames, tooLong):
		d = newAPIError(kerr.InvalidRequest, "the id of a member, its rack and its topics must have 1 to %d bytes each", metadata.NameMax)
	case q.MemberEpoch < leavingEpoch || q.MemberEpoch == 0 && len(q.SubscribedTopicNames) == 0:
		d = newAPIError(kerr.InvalidRequest, "a member joins with the epoch 0 and at least one topic, and leaves with the epoch -1")
	case q.MemberEpoch != leavingEpoch:
		d = updateShareMember(r, key, q, a)
	}
	if q.MemberEpoch == leavingEpoch || d.failed() && !kerr.TypedErrorForCode(d.code).Retriable {
		r.server.data.shareGroups.Leave(q.GroupID, key)
	}
	a.ErrorCode, a.ErrorMessage = d.code, d.text
	return a
}

// updateShareMember serves the heartbeat of a member that joins or stays.
func updateShareMember(r *request, key share.Key, q *kmsg.ShareGroupHeartbeatRequest, a *kmsg.ShareGroupHeartbeatResponse) apiError {
	groups, client, timing := &r.server.data.shareGroups, r.groupClient(), shareTiming.in(configsOfGroup(r, q.GroupID))
	slices.Sort(q.SubscribedTopicNames)
	m, err := groups.Heartbeat(q.GroupID, share.Member{
		Key: key, Client: client.Name, Address: client.Address, Rack: q.RackID, Epoch: q.MemberEpoch,
		Topics: slices.Clone(slices.Compact(q.SubscribedTopicNames)), Expires: time.Now().Add(timing.Session),
	}, time.Now())
	if err == kerr.GroupMaxSizeReached {
		return refuseByShareLimit(r, err, limitShareMembers)
	} else if err != nil {
		return newAPIError(err, "the coordinator lacks the subscription of this member; send it again")
	}
	topics, d := startQueues(r, q.GroupID, &m)
	if d.failed() {
		return d
	}
	m, ok := groups.Assign(q.GroupID, key, topics)
	if !ok {
		return apiError{code: kerr.UnknownMemberID.Code}
	}
	if len(topics) < len(m.Topics) {
		timing.Heartbeat = pendingHeartbeat
	}
	a.MemberEpoch, a.HeartbeatIntervalMillis = m.Epoch, int32(timing.Heartbeat.Milliseconds())
	if m.Epoch != q.MemberEpoch || q.SubscribedTopicNames != nil {
		a.Assignment = new(kmsg.ShareGroupHeartbeatResponseAssignment)
		a.Assignment.TopicPartitions = mapped(m.Assigned, func(w share.Window) kmsg.ShareGroupHeartbeatResponseAssignmentTopicPartition {
			return kmsg.ShareGroupHeartbeatResponseAssignmentTopicPartition{TopicID: w.ID, Partitions: w.Indexes()}
		})
	}
	return apiError{}
}

func refuseByShareLimit(r *request, err *kerr.Error, limit string) apiError {
	r.server.broker.Limits().Refused(limit, slog.Uint64("user", uint64(r.session.Actor.User)))
	return newAPIError(err, "the user has reached the limit %s on this node; run fewer share consumers, or give each fewer topics", limit)
}

// startQueues returns the topics to assign to a member, and creates their queues. One that cannot be created or started now is
// left to a later heartbeat.
func startQueues(r *request, group string, m *share.Member) (topics []share.Topic, _ apiError) {
	var found []*metadata.Topic
	for _, name := range m.Topics {
		switch e, code := r.lookUp(name, [16]byte{}); {
		case code == galgo.CodeUnauthorized:
			r.outcome = galgo.CodeUnauthorized
			return nil, lacking(r, permission.PollMessages, name)
		case code == galgo.CodeOK && !r.conn.View().IsRestoring(e.Topic):
			found = append(found, e.Topic)
		}
	}
	var starts []dispatch.Change
	for _, t := range found {
		topic := share.Topic{ID: topicID(t), Partitions: int(t.Partitions)}
		view := r.conn.View()
		if m.Reads(topic.ID) && view.Queues().Has(t.Stream, t.ID, group) && view.AllowsQueue(r.session.Actor, policy.ACLRead, t, group) {
			topics = append(topics, topic) // It keeps the topic while a partition is unavailable.
			continue
		}
		if !r.mayPoll(view, t) && view.AllowsQueue(r.session.Actor, policy.ACLDescribe, t, group) {
			topics = append(topics, topic) // As in Kafka, the fetch is refused.
			continue
		}
		q, d := ensureQueue(r, group, t)
		if d.code == kerr.CoordinatorNotAvailable.Code {
			continue
		} else if d.failed() {
			return nil, d
		}
		if topics = append(topics, topic); !m.Reads(topic.ID) {
			starts = append(starts, startsOf(r, t, q)...)
		}
	}
	dispatchOf(r).Apply(starts) // A partition that is unavailable starts later. EnsureQueue has refused if that could skip messages.
	return topics, apiError{}
}

func ensureQueue(r *request, group string, t *metadata.Topic) (*queues.Queue, apiError) {
	start, _ := share.ParseStart(configsOfGroup(r, group).Get(shareOffsetReset), time.Now())
	q, err := r.conn.EnsureQueue(r.ctx, &r.who, t, queues.Definition{Name: group, Start: start, ShareGroup: true})
	return q, queueError(r, err)
}

// startsOf returns the changes that fix the start of a queue, by partition.
func startsOf(r *request, t *metadata.Topic, q *queues.Queue) []dispatch.Change {
	return mapped(dispatch.SourcesOf(r.conn.View(), t, q), func(s dispatch.Source) dispatch.Change { return dispatch.Change{Source: s} })
}

func dispatchOf(r *request) dispatch.Caller { return r.conn.Dispatch(r.ctx, r.session.Actor) }
