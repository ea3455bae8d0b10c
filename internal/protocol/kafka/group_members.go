package kafka

import (
	"fmt"
	"log/slog"
	"regexp"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/internal/api/permission"
	"galgo/internal/broker"
	"galgo/internal/broker/groups"
	"galgo/internal/metadata/policy"
	"galgo/internal/protocol/kafka/coordinator"
)

// regexMax bounds the regular expression of a subscription, in bytes, because every heartbeat
// evaluates it.
const regexMax = 8 << 10

func groupAPIs() []api {
	return []api{
		handle(0, 6, broker.KindRead, findCoordinator),
		handle(0, 9, broker.KindChange, joinGroup),
		handle(0, 5, broker.KindChange, syncGroup),
		handle(0, 4, broker.KindRead, heartbeat),
		handle(0, 5, broker.KindChange, leaveGroup),
		handle(0, 1, broker.KindRead, consumerGroupHeartbeat),
		handle(0, 10, broker.KindOffset, offsetCommit),
		handle(0, 10, broker.KindOffset, offsetFetch),
		handle(0, 0, broker.KindOffset, offsetDelete),
		handle(0, 5, broker.KindRead, listGroups),
		handle(0, 6, broker.KindRead, describeGroups),
		handle(0, 1, broker.KindRead, consumerGroupDescribe),
		handle(0, 2, broker.KindChange, deleteGroups),
	}
}

// The kinds of coordinators.
const ofGroup, ofTransaction = 0, 1

func findCoordinator(r *request, q *kmsg.FindCoordinatorRequest) kmsg.Response {
	n, err, why := r.coordinator(q.CoordinatorType)
	if err == nil {
		n, err, why = r.correctFormerAddress(q, n, time.Now())
	}
	resource, refusal := policy.ACLOnGroup, kerr.GroupAuthorizationFailed
	if q.CoordinatorType == ofTransaction {
		resource, refusal = policy.ACLOnTransactionalID, kerr.TransactionalIDAuthorizationFailed
	}
	find := func(key string) kmsg.FindCoordinatorResponseCoordinator {
		switch {
		case err != nil:
			return kmsg.FindCoordinatorResponseCoordinator{Key: key, ErrorCode: err.Code, ErrorMessage: &why, NodeID: -1, Port: -1}
		case refuses(r, policy.ACLDescribe.On(resource, key)):
			if resource == policy.ACLOnGroup { // The client never gets to send the change that it has in mind.
				r.auditGroup(key, refusal.Code)
			}
			return kmsg.FindCoordinatorResponseCoordinator{Key: key, ErrorCode: refusal.Code, NodeID: -1, Port: -1}
		}
		return kmsg.FindCoordinatorResponseCoordinator{Key: key, NodeID: n.id, Host: n.host, Port: n.port}
	}
	if q.Version >= 4 {
		return &kmsg.FindCoordinatorResponse{Coordinators: mapped(q.CoordinatorKeys, find)}
	}
	a := find(q.CoordinatorKey)
	return &kmsg.FindCoordinatorResponse{NodeID: a.NodeID, Host: a.Host, Port: a.Port, ErrorCode: a.ErrorCode, ErrorMessage: a.ErrorMessage}
}

func (r *request) coordinator(kind int8) (_ node, _ *kerr.Error, why string) {
	c := r.cluster()
	n, serves := c.node(c.primary)
	switch {
	case kind == ofTransaction && c.primary >= 0 && !serves: // Any node serves transactions; the primary only saves a step.
		return c.self, nil, ""
	case kind == ofTransaction && c.primary >= 0:
		return n, nil, ""
	case kind != ofGroup && kind != ofTransaction:
		return n, kerr.InvalidRequest, "only groups and transactions have coordinators; the state of a share group is in its partitions"
	case c.primary < 0 && kind == ofGroup && r.link.franz:
		// If a lookup fails after one at a stopped node, a classic member of franz-go gives up its partitions. Kafka names
		// the former coordinator until it has a new one. This node makes the client ask again too, with NOT_COORDINATOR.
		return c.self, nil, ""
	case c.primary < 0:
		return n, kerr.CoordinatorNotAvailable, "no node leads the metadata at the moment: try again"
	case serves:
		return n, nil, ""
	}
	why = fmt.Sprintf("replica %d leads the metadata and coordinates groups, but has no ports.kafka in cluster.nodes: give every node one", c.primary)
	r.conn.Warn("no coordinator for Kafka clients, so they cannot join groups or commit offsets", slog.String("reason", why))
	return n, kerr.CoordinatorNotAvailable, why
}

func joinGroup(r *request, q *kmsg.JoinGroupRequest) kmsg.Response {
	var topics []string
	if q.ProtocolType == coordinator.ConsumerType && len(q.Protocols) > 0 {
		topics = coordinator.TopicsIn(q.Protocols[0].Metadata)
	}
	a, err := callGroup(r, q.Group, func(h *groupHost, respond func(*kmsg.JoinGroupResponse)) {
		if err, _ := r.checkTopics(h, topics); err != nil {
			respond(coordinator.RefusedJoin(q.MemberID, err.Code))
			return
		}
		if err := r.admit(h); err != nil {
			respond(coordinator.RefusedJoin(q.MemberID, err.Code))
			return
		}
		h.Group().Join(r.groupClient(), q, respond)
	})
	if err != nil {
		return coordinator.RefusedJoin(q.MemberID, err.Code)
	}
	return a
}

// joins reports whether the request can add a member.
func (r *request) joins() bool {
	switch q := r.body.(type) {
	case *kmsg.JoinGroupRequest:
		return true
	case *kmsg.ConsumerGroupHeartbeatRequest:
		return q.MemberEpoch == 0
	}
	return false
}

// admit is groups.Host.Admit for a request that may add a member.
func (r *request) admit(h *groupHost) *kerr.Error {
	if !r.joins() {
		return nil
	}
	ok, evicted := h.Admit(r.session.Actor, r.conn.Address)
	if evicted {
		r.conn.Warn("the owner of a Kafka consumer group has evicted another user's members: give the evicted consumers another group.id", slog.String("group", h.Name()))
	}
	if !ok {
		return kerr.GroupAuthorizationFailed
	}
	return nil
}

// checkTopics returns, and logs, why a member cannot read these topics in the group.
func (r *request) checkTopics(h *groupHost, topics []string) (err *kerr.Error, why string) {
	for _, name := range topics {
		switch t := r.polled(h.ViewFrom(r.conn.Address), name, [16]byte{}); {
		case t != nil && groups.IsForbidden(h.ViewFrom(r.conn.Address), r.session.Actor, t, h.Name()):
			err, why = kerr.GroupAuthorizationFailed, "was created by another user or through another protocol: grant the user the role consumer with this group"
		case t != nil && groups.HasNativeMembers(h.View(), t, h.Name()):
			err, why = kerr.InconsistentGroupProtocol, "has members that are not Kafka clients: stop them first"
		case t != nil && h.View().Queues().Has(t.Stream, t.ID, h.Name()):
			err, why = kerr.InconsistentGroupProtocol, "is a share group or a queue: use a share consumer"
		default:
			continue
		}
		why = fmt.Sprintf("group %q of topic %s %s, or choose another group.id", h.Name(), name, why)
		r.conn.Warn("a Kafka client cannot join its consumer group", slog.String("reason", why))
		return err, why
	}
	return nil, ""
}

func syncGroup(r *request, q *kmsg.SyncGroupRequest) kmsg.Response {
	a, err := callGroup(r, q.Group, func(h *groupHost, respond func(*kmsg.SyncGroupResponse)) { h.Group().Sync(q, respond) })
	if err != nil {
		return &kmsg.SyncGroupResponse{ErrorCode: err.Code}
	}
	return a
}

func heartbeat(r *request, q *kmsg.HeartbeatRequest) kmsg.Response {
	err := r.runOnGroup(q.Group, func(h *groupHost) *kerr.Error { return h.Group().Heartbeat(q) })
	return &kmsg.HeartbeatResponse{ErrorCode: coordinator.Code(err)}
}

func leaveGroup(r *request, q *kmsg.LeaveGroupRequest) kmsg.Response {
	a := new(kmsg.LeaveGroupResponse)
	err := r.runOnGroup(q.Group, func(h *groupHost) *kerr.Error {
		if q.Version < 3 {
			return h.Group().Leave(q.MemberID, nil)
		}
		for _, m := range q.Members {
			code := coordinator.Code(h.Group().Leave(m.MemberID, m.InstanceID))
			a.Members = append(a.Members, kmsg.LeaveGroupResponseMember{MemberID: m.MemberID, InstanceID: m.InstanceID, ErrorCode: code})
		}
		return nil
	})
	if err != nil {
		return &kmsg.LeaveGroupResponse{ErrorCode: err.Code}
	}
	return a
}

func consumerGroupHeartbeat(r *request, q *kmsg.ConsumerGroupHeartbeatRequest) kmsg.Response {
	if q.Group == "" {
		return coordinator.RefusedHeartbeat(kerr.InvalidRequest, "set group.id")
	}
	a, err := callGroup(r, q.Group, func(h *groupHost, respond func(*kmsg.ConsumerGroupHeartbeatResponse)) {
		if err, why := r.checkSubscription(h, q); err != nil && q.MemberEpoch >= 0 {
			respond(coordinator.RefusedHeartbeat(err, why))
			return
		}
		if err := r.admit(h); err != nil {
			respond(coordinator.RefusedHeartbeat(err, refusalTexts[err]))
			return
		}
		respond(h.Group().ConsumerHeartbeat(r.groupClient(), q))
	})
	if err == kerr.GroupAuthorizationFailed {
		return coordinator.RefusedHeartbeat(err, whyRefused(r, policy.ACLRead.On(policy.ACLOnGroup, q.Group), groupOfAnotherUser))
	}
	if err != nil {
		return coordinator.RefusedHeartbeat(err, refusalTexts[err])
	}
	return a
}

// refusalTexts explains errors in ConsumerGroupHeartbeat, the only response about groups that
// carries a text.
var refusalTexts = map[*kerr.Error]string{
	kerr.PolicyViolation:          groups.QuotaAdvice,
	kerr.GroupAuthorizationFailed: groupOfAnotherUser,
}

func (r *request) checkSubscription(h *groupHost, q *kmsg.ConsumerGroupHeartbeatRequest) (_ *kerr.Error, why string) {
	if expression := q.SubscribedTopicRegex; expression != nil {
		if len(*expression) > regexMax {
			return kerr.InvalidRegularExpression, fmt.Sprintf("the expression has %d bytes, want at most %d", len(*expression), regexMax)
		}
		if _, err := regexp.Compile(*expression); err != nil {
			return kerr.InvalidRegularExpression, err.Error()
		}
	}
	for _, name := range q.SubscribedTopicNames {
		if e, code := r.lookUp(name, [16]byte{}); code == galgo.CodeUnauthorized || code == galgo.CodeOK && !seesOffsets(h.ViewFrom(r.conn.Address), r.session.Actor, e.Topic) {
			return kerr.TopicAuthorizationFailed, "topic " + name + ": " + permission.Lacking(permission.PollMessages)
		}
	}
	return r.checkTopics(h, q.SubscribedTopicNames)
}
