package kafka

import (
	"fmt"
	"iter"
	"log/slog"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/internal/api/permission"
	"galgo/internal/api/topicname"
	"galgo/internal/backend"
	"galgo/internal/broker"
	"galgo/internal/metadata"
	"galgo/internal/metadata/mirrors"
	"galgo/internal/metadata/schema"
)

// apiError is the error code and message for one item of an admin request. The zero value means
// success.
type apiError struct {
	code int16
	text *string
}

func (d apiError) failed() bool { return d.code != 0 }

func newAPIError(e *kerr.Error, format string, args ...any) apiError {
	return apiError{e.Code, new(fmt.Sprintf(format, args...))}
}

const restoringText = broker.RestoringReason + ": " + broker.RestoringAdvice

var namedTwice = newAPIError(kerr.InvalidRequest, "the request names the topic more than once")

// topicError adds a message to a Kafka error code about a topic.
func topicError(code int16, name string) apiError {
	switch e := kerr.TypedErrorForCode(code); e {
	case nil:
		return apiError{}
	case kerr.NotLeaderForPartition:
		return newAPIError(kerr.NotController, "nothing was changed: this node is busy or has no quorum; try again")
	case kerr.RequestTimedOut:
		return newAPIError(e, "the change of topic %.249q has an unknown outcome: check the topic before you retry", name)
	case kerr.TopicAlreadyExists:
		return newAPIError(e, "Topic '%s' already exists.", name) // scripts match on Kafka's exact text
	case kerr.TopicAuthorizationFailed:
		return newAPIError(e, "the user lacks the permission for this operation on topic %.249q: see galgo user get", name)
	case kerr.InvalidTopicException:
		if name == metadata.OffsetsTopic {
			return newAPIError(e, "%s shows the consumer groups, and can only be fetched", name)
		}
		return newAPIError(e, "%.249q is not a valid topic name: want 1 to %d of a-z A-Z 0-9 . _ - that do not begin with %s", name, topicname.Max, topicname.EscapedMark)
	default:
		return newAPIError(e, "topic %.249q: %s", name, e.Description)
	}
}

// brokerError converts a code of the broker to an apiError.
func (r *request) brokerError(code galgo.Code, name string) apiError {
	errorCode := r.code(code)
	if code == galgo.CodeTooManyPartitions { // the per-request limit was checked earlier, so this is the cluster's limit
		return newAPIError(kerr.PolicyViolation, "topic %.249q: the cluster has reached the limit %s; delete topics, or see metadata.partitions_max", name, metadata.LimitPartitions)
	}
	if code == galgo.CodeTopicProtected {
		return protectedError(name)
	}
	if errorCode == kerr.UnknownServerError.Code {
		return newAPIError(kerr.PolicyViolation, "topic %.249q: %v", name, code)
	}
	return topicError(errorCode, name)
}

// change runs a change of the metadata for the client's user.
func (r *request) change(op schema.Operation, fields schema.Body) galgo.Code {
	response := r.conn.ChangeOnce(r.ctx, &r.who, "", [16]byte{}, func(s *broker.Session, once broker.RequestID) metadata.Response {
		return r.conn.Change(r.ctx, s, once, broker.ChangeOf(op, fields))
	})
	_, code := backend.Result(response, galgo.CodeTransientNotCommitted, galgo.CodeTransientNotCommitted)
	return code
}

// retry runs one item of a request, and retries it for a few seconds while it fails without effect.
// Each try refreshes the metadata.
func (r *request) retry(try func() apiError) (d apiError) {
	before := r.outcome
	r.conn.Retry(r.ctx, func() galgo.Code {
		r.refreshed, r.outcome = false, before
		d = topicError(kerr.NotLeaderForPartition.Code, "")
		if r.refresh() {
			d = try()
		}
		if d.code == kerr.NotController.Code {
			return galgo.CodeTransientNotAccepted
		}
		return galgo.CodeOK
	})
	if !d.failed() {
		r.conn.Begin() // each item of a long request gets its own timeout
	} else if r.outcome == galgo.CodeOK {
		r.outcome = galgo.CodeInvalidCommand
	}
	return d
}

// managed finds a topic that the user may change under the rule.
func (r *request) managed(name string, id [16]byte, rule metadata.Rule) (broker.Entry, apiError) {
	e, code := r.topic(name, id)
	if code == 0 && !r.conn.View().Allows(lookupSession(r).Actor, rule, e.Stream.ID, e.Topic.ID) {
		code = r.code(galgo.CodeUnauthorized)
	}
	if code == kerr.TopicAuthorizationFailed.Code {
		r.audit(galgo.CodeUnauthorized, name)
		return e, lacking(r, permission.ManageTopic, name)
	}
	return e, topicError(code, name)
}

// lacking is the refusal of a user who lacks a permission for a topic, or is denied it. name is as the client wrote it, or empty.
func lacking(r *request, right permission.Name, name string) apiError {
	stream, topic, _ := topicname.Split(name)
	if denial, ok := r.conn.View().DenialOf(r.session.Actor, right, []string{stream, topic}); ok {
		return newAPIError(kerr.TopicAuthorizationFailed, "topic %.249q: the ACL %v applies; see galgo acl list", name, denial)
	}
	return newAPIError(kerr.TopicAuthorizationFailed, "topic %.249q: %s; see galgo user grant", name, permission.Lacking(right))
}

// audit writes an audit record, named after the Kafka request, for a topic change that does not go
// through the broker's Change. It does not wait for the replication of the record.
func (r *request) audit(code galgo.Code, topic string, about ...slog.Attr) {
	about = append(about, slog.String("topic", fmt.Sprintf("%.249s", topic)))
	r.server.broker.AuditLog().Begin(r.conn.View(), r.who.Actor, r.conn.Address, kmsg.NameForKey(r.api.key), about...).Write(code)
}

// checkUpgraded rejects a change while the cluster has nodes of an earlier release, which would
// stop at the unknown operation.
func (r *request) checkUpgraded() apiError {
	if older := r.conn.Cluster().Lacking(schema.Coordination.Level); len(older) > 0 {
		return newAPIError(kerr.PolicyViolation, "upgrade %s first: the earlier release of galgo there does not support this change", strings.Join(older, ", "))
	}
	return apiError{}
}

// alter replaces the configs of a topic and adds partitions to it.
func (r *request) alter(e broker.Entry, configs map[string]string, partitions newPartitions, validateOnly bool) apiError {
	added := partitions.count
	if r.conn.View().IsRestoring(e.Topic) { // The error is final, as in the other protocols.
		return newAPIError(kerr.PolicyViolation, "topic %.249q: %s", e.FullName(), restoringText)
	}
	if added > 0 && e.Topic.Options.FixedPartitions {
		return newAPIError(kerr.PolicyViolation, "topic %.249q was created with %s=%s, so it cannot get more partitions", e.FullName(), galgo.OptionPartitionResizePolicy, galgo.ResizeFixed)
	}
	to, d := withConfigs(e.Topic.Options, configs, e.Topic.Partitions+added)
	if d.failed() || added == 0 && to == e.Topic.Options {
		return d
	}
	if d := mirrorError(r, e.Topic); d.failed() && (added > 0 || mirrors.Overwrites(&e.Topic.Options, &to)) {
		return d
	}
	if d := checkTier(r, e.Topic, &to, e.Topic.Partitions); d.failed() && added == 0 {
		return d
	}
	if d := r.checkUpgraded(); d.failed() || validateOnly {
		return d
	}
	return mutate(r, added, func() apiError {
		alteration := e.Topic.Altered(to, added)
		alteration.Nodes = partitions.nodes
		return r.brokerError(r.change(schema.OperationAlterTopic, alteration), e.FullName())
	})
}

// timesNamed counts how often each key is in a list.
func timesNamed[T any, K comparable](list []T, key func(T) K) map[K]int {
	times := make(map[K]int, len(list))
	for _, item := range list {
		times[key(item)]++
	}
	return times
}

// distinct yields the first item of each key, and whether others repeat that key.
func distinct[T any, K comparable](list []T, key func(T) K) iter.Seq2[T, bool] {
	return func(yield func(T, bool) bool) {
		times := timesNamed(list, key)
		for _, item := range list {
			n := times[key(item)]
			if delete(times, key(item)); n > 0 && !yield(item, n > 1) {
				return
			}
		}
	}
}
