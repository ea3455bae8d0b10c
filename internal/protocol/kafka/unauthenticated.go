package kafka

import (
	"errors"
	"log/slog"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
)

const signInAdvice = "sign in with SASL or a certificate that names a user in the field kafka.tls.client_username, or set kafka.anonymous_user of the server to the user that clients without SASL act as"

// refuseUnauthenticated responds to a client that has not authenticated. Kafka closes the
// connection, which clients treat as a network error and retry forever. Here the requests that
// clients start with get errors that they display. No response depends on stored data.
func refuseUnauthenticated(r *request) kmsg.Response {
	response := unauthenticatedResponse(r)
	if response == nil {
		return closing(errors.New("not signed in: " + signInAdvice))(r)
	}
	r.outcome = galgo.CodeUnauthenticated
	r.conn.Warn("Kafka client refused: "+signInAdvice, slog.String("request", kmsg.NameForKey(r.api.key)))
	return response
}

func unauthenticatedResponse(r *request) kmsg.Response {
	advice, failed := new(signInAdvice), kerr.ClusterAuthorizationFailed.Code
	switch q := r.body.(type) {
	case *kmsg.MetadataRequest:
		return unauthenticatedMetadata(r, q)
	case *kmsg.InitProducerIDRequest:
		return &kmsg.InitProducerIDResponse{ErrorCode: failed, ProducerID: -1, ProducerEpoch: -1}
	case *kmsg.DescribeClusterRequest:
		return &kmsg.DescribeClusterResponse{ErrorCode: failed, ErrorMessage: advice, EndpointType: q.EndpointType, ControllerID: -1}
	case *kmsg.ListGroupsRequest:
		return &kmsg.ListGroupsResponse{ErrorCode: failed}
	case *kmsg.FindCoordinatorRequest:
		a := &kmsg.FindCoordinatorResponse{ErrorCode: kerr.GroupAuthorizationFailed.Code, ErrorMessage: advice, NodeID: -1}
		for _, key := range q.CoordinatorKeys {
			a.Coordinators = append(a.Coordinators, kmsg.FindCoordinatorResponseCoordinator{Key: key, NodeID: -1, ErrorCode: a.ErrorCode, ErrorMessage: advice})
			advice = nil // only once, or a short request would get a long response
		}
		return a
	case *kmsg.CreateTopicsRequest:
		a := kmsg.NewPtrCreateTopicsResponse()
		for _, t := range q.Topics {
			a.Topics = append(a.Topics, kmsg.CreateTopicsResponseTopic{Topic: t.Topic, ErrorCode: failed, ErrorMessage: advice})
		}
		return a
	}
	return nil
}

// unauthenticatedMetadata lists only this node.
func unauthenticatedMetadata(r *request, q *kmsg.MetadataRequest) kmsg.Response {
	if wantsAllTopics(q) {
		return nil // the client would believe an empty list
	}
	self := r.cluster().self
	a := kmsg.NewPtrMetadataResponse()
	a.ControllerID, a.Brokers = self.id, []kmsg.MetadataResponseBroker{{NodeID: self.id, Host: self.host, Port: self.port}}
	for _, t := range q.Topics {
		a.Topics = append(a.Topics, refusedTopic(t, kerr.TopicAuthorizationFailed.Code))
	}
	return a
}
