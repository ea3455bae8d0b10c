package kafka

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/internal/api/topicname"
	"galgo/internal/broker"
	"galgo/internal/metadata/policy"
)

// topic finds a topic by id, or by name if the id is zero, and returns a Kafka error code. It checks that the user has
// some permission on the topic; the caller checks the specific permission.
func (r *request) topic(name string, id [16]byte) (broker.Entry, int16) {
	e, code := r.lookUp(name, id)
	if code == galgo.CodeTopicIDNotFound || code == galgo.CodeUnauthorized { // the topic or the permission may have just been created through another node
		if !r.refresh() {
			return broker.Entry{}, r.code(galgo.CodeTransientNotAccepted)
		}
		e, code = r.lookUp(name, id)
	}
	errorCode := r.code(code)
	switch {
	case code != galgo.CodeOK && isOffsetsTopic(r, name, id): // The requests that may read it do not come here.
		errorCode = kerr.InvalidTopicException.Code
	case code == galgo.CodeTopicIDNotFound && id != [16]byte{}:
		errorCode = kerr.UnknownTopicID.Code
	case code == galgo.CodeTopicIDNotFound && !topicname.IsLegal(name) && validatesNames(r):
		errorCode = kerr.InvalidTopicException.Code
	}
	return e, errorCode
}

// validatesNames reports whether the API tells an invalid name from that of a missing topic.
func validatesNames(r *request) bool {
	return r.api != nil && (kmsg.Key(r.api.key) == kmsg.Metadata || kmsg.Key(r.api.key) == kmsg.DescribeConfigs)
}

func (r *request) lookUp(name string, id [16]byte) (broker.Entry, galgo.Code) {
	if id != [16]byte{} {
		return r.lookUpID(id)
	}
	if p, ok := pathOf(name); ok {
		e, code := findTopic(r, galgo.NamedID(p.Stream), galgo.NamedID(p.Topic))
		if code == galgo.CodeTopicIDNotFound && lookupSession(r) != everyTopic && (!broker.WouldAccess(r.conn.View(), r.session, p) || hidesTopic(r, name)) {
			code = galgo.CodeUnauthorized // as in Kafka, a user without permission does not learn which topics exist
		}
		return e, code
	}
	if id, ok := topicname.IDIn(name); ok {
		if e, code := r.lookUpID(id); code != galgo.CodeOK || e.FullName() == name {
			return e, code
		}
	}
	return broker.Entry{}, galgo.CodeTopicIDNotFound
}

func (r *request) lookUpID(id [16]byte) (broker.Entry, galgo.Code) {
	stream, topic := topicname.Numbers(id)
	if t, err := r.conn.View().Topic(galgo.NumericID(stream), galgo.NumericID(topic)); err != nil || topicID(t) != id {
		return broker.Entry{}, galgo.CodeTopicIDNotFound
	}
	e, code := findTopic(r, galgo.NumericID(stream), galgo.NumericID(topic))
	if code == galgo.CodeOK && topicID(e.Topic) != id { // It has just been created again.
		return broker.Entry{}, galgo.CodeTopicIDNotFound
	}
	return e, code
}

// findTopic also checks Describe if the API needs that.
func findTopic(r *request, stream, topic galgo.Identifier) (broker.Entry, galgo.Code) {
	view, as := r.conn.View(), lookupSession(r)
	e, code := broker.FindTopic(view, as, stream, topic)
	if code == galgo.CodeOK && needsOf(r).topic == policy.ACLDescribe && !view.MayDescribeTopic(as.Actor, e.Topic) {
		return broker.Entry{}, galgo.CodeUnauthorized
	}
	return e, code
}

// identifiers returns the names of a topic and its stream. Numeric ids would be unsafe, because a
// new topic reuses the id of a deleted one.
func identifiers(e broker.Entry) (stream, topic galgo.Identifier) {
	return galgo.NamedID(e.Stream.Name), galgo.NamedID(e.Topic.Name)
}
