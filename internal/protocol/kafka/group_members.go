package kafka

import (
	"fmt"
	"log/slog"
	"regexp"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/kafka/coordinator"
)

// regexMax bounds the expression of a subscription, in bytes: each heartbeat applies it.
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

func findCoordinator(r *request, q *kmsg.FindCoordinatorRequest) kmsg.Response {
	n, err, why := r.coordinator(q.CoordinatorType)
	a := &kmsg.FindCoordinatorResponse{NodeID: n.id, Host: n.host, Port: n.port}
	if err != nil {
		a = &kmsg.FindCoordinatorResponse{ErrorCode: err.Code, ErrorMessage: &why, NodeID: -1, Port: -1}
	}
	for _, key := range q.CoordinatorKeys {
		a.Coordinators = append(a.Coordinators, kmsg.FindCoordinatorResponseCoordinator{
			Key: key, NodeID: a.NodeID, Host: a.Host, Port: a.Port, ErrorCode: a.ErrorCode, ErrorMessage: a.ErrorMessage,
		})
	}
	return a
}

func (r *request) coordinator(kind int8) (_ node, _ *kerr.Error, why string) {
	const ofGroup, ofTransaction = 0, 1
	c := r.cluster()
	n, serves := c.node(c.primary)
	switch why = olderNodes(r.conn); {
	case kind == ofTransaction: // the only code that all clients show at once
		return n, kerr.TransactionalIDAuthorizationFailed, "galgo has no transactions: remove transactional.id; idempotent producers work"
	case kind != ofGroup:
		return n, kerr.InvalidRequest, "galgo has no share groups: use a consumer group"
	case c.primary < 0:
		return n, kerr.CoordinatorNotAvailable, "no node leads the metadata at the moment: try again"
	case why == "" && serves:
		return n, nil, ""
	case why == "":
		why = fmt.Sprintf("replica %d leads the metadata and coordinates groups, but has no ports.kafka in cluster.nodes: give every node one", c.primary)
	}
	r.conn.Fault("no coordinator for Kafka clients", slog.String("reason", why))
	return n, kerr.CoordinatorNotAvailable, why
}

// olderNodes says why groups cannot be stored yet; "" if they can.
func olderNodes(c *broker.Conn) string {
	if names := c.Cluster().Lacking(schema.Level2); len(names) > 0 {
		return "groups of Kafka clients need this release on every node: upgrade " + strings.Join(names, ", ")
	}
	return ""
}

func joinGroup(r *request, q *kmsg.JoinGroupRequest) kmsg.Response {
	var topics []string
	if q.ProtocolType == coordinator.ConsumerType && len(q.Protocols) > 0 {
		topics = coordinator.TopicsIn(q.Protocols[0].Metadata)
	}
	a, err := askGroup(r, q.Group, func(h *groupHost, answer func(*kmsg.JoinGroupResponse)) {
		if err, _ := r.checkTopics(h, topics); err != nil {
			answer(coordinator.RefusedJoin(q.MemberID, err.Code))
			return
		}
		if err := r.enter(h); err != nil {
			answer(coordinator.RefusedJoin(q.MemberID, err.Code))
			return
		}
		h.group.Join(r.groupClient(), q, answer)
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

// enter checks a join again where the members are of another user, since they may have come after the first check.
// If the group belongs to the user who joins, they are ended.
func (r *request) enter(h *groupHost) *kerr.Error {
	who := r.session.Actor
	if !r.joins() || len(h.group.Members) == 0 || h.group.Members[0].Actor() == who {
		return nil
	}
	h.flush()
	h.view, _ = h.conn.Coordinating()
	switch {
	case broker.MayUseKafkaGroup(h.view, who, h.name):
	case h.view.MayReclaimGroup(who, h.name):
		r.conn.Fault("the user who made a Kafka group has ended the members of another user: give those another group.id", slog.String("group", h.name))
		h.group.RemoveAll()
	default:
		return kerr.GroupAuthorizationFailed
	}
	return nil
}

// checkTopics says, also in the log, why a member cannot read these topics in the group.
func (r *request) checkTopics(h *groupHost, topics []string) (err *kerr.Error, why string) {
	for _, name := range topics {
		switch t := r.polled(h.view, name, [16]byte{}); {
		case t != nil && r.isBarred(h, t):
			err, why = kerr.GroupAuthorizationFailed, "was made by another user or through another protocol: give the user read_topic"
		case t != nil && isOccupied(h.view, t, h.name):
			err, why = kerr.InconsistentGroupProtocol, "has members that are no Kafka clients: stop them first"
		default:
			continue
		}
		why = fmt.Sprintf("group %q of topic %s %s, or choose another group.id", h.name, name, why)
		r.conn.Fault("Kafka client refused as a member", slog.String("reason", why))
		return err, why
	}
	return nil, ""
}

func syncGroup(r *request, q *kmsg.SyncGroupRequest) kmsg.Response {
	a, err := askGroup(r, q.Group, func(h *groupHost, answer func(*kmsg.SyncGroupResponse)) { h.group.Sync(q, answer) })
	if err != nil {
		return &kmsg.SyncGroupResponse{ErrorCode: err.Code}
	}
	return a
}

func heartbeat(r *request, q *kmsg.HeartbeatRequest) kmsg.Response {
	err := r.tellGroup(q.Group, func(h *groupHost) *kerr.Error { return h.group.Heartbeat(q) })
	return &kmsg.HeartbeatResponse{ErrorCode: coordinator.Code(err)}
}

func leaveGroup(r *request, q *kmsg.LeaveGroupRequest) kmsg.Response {
	a := new(kmsg.LeaveGroupResponse)
	err := r.tellGroup(q.Group, func(h *groupHost) *kerr.Error {
		if q.Version < 3 {
			return h.group.Leave(q.MemberID, nil)
		}
		for _, m := range q.Members {
			code := coordinator.Code(h.group.Leave(m.MemberID, m.InstanceID))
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
	a, err := askGroup(r, q.Group, func(h *groupHost, answer func(*kmsg.ConsumerGroupHeartbeatResponse)) {
		if err, why := r.checkSubscription(h, q); err != nil && q.MemberEpoch >= 0 {
			answer(coordinator.RefusedBeat(err, why))
			return
		}
		if err := r.enter(h); err != nil {
			answer(coordinator.RefusedBeat(err, refusalTexts[err]))
			return
		}
		answer(h.group.Beat(r.groupClient(), q))
	})
	if err != nil {
		return coordinator.RefusedBeat(err, refusalTexts[err])
	}
	return a
}

// refusalTexts explains the errors of a host, for the one response about groups that has a text.
var refusalTexts = map[*kerr.Error]string{
	kerr.PolicyViolation:          kafkaGroupsFull,
	kerr.GroupAuthorizationFailed: groupOfAnotherUser,
}

func (r *request) checkSubscription(h *groupHost, q *kmsg.ConsumerGroupHeartbeatRequest) (_ *kerr.Error, why string) {
	if expression := q.SubscribedTopicRegex; expression != nil {
		if len(*expression) > regexMax {
			return kerr.InvalidRegularExpression, fmt.Sprintf("the expression has %d bytes, at most %d", len(*expression), regexMax)
		}
		if _, err := regexp.Compile(*expression); err != nil {
			return kerr.InvalidRegularExpression, err.Error()
		}
	}
	for _, name := range q.SubscribedTopicNames {
		if e, code := r.lookUp(name, [16]byte{}); code == galgo.CodeUnauthorized || code == galgo.CodeOK && !r.mayPoll(h.view, e.Topic) {
			return kerr.TopicAuthorizationFailed, "the user may not poll topic " + name
		}
	}
	return r.checkTopics(h, q.SubscribedTopicNames)
}
