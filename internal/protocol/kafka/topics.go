package kafka

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"galgo"
	"galgo/internal/broker"
)

// topic finds a topic by its id, or by its name if the id is zero. The user has some right on it; which one the request takes
// is still to be checked. The code is Kafka's.
func (r *request) topic(name string, id [16]byte) (broker.Entry, int16) {
	e, code := r.lookUp(name, id)
	if code == galgo.CodeTopicIDNotFound || code == galgo.CodeUnauthorized { // another node may have just changed that
		if !r.refresh() {
			return broker.Entry{}, r.code(galgo.CodeTransientNotAccepted)
		}
		e, code = r.lookUp(name, id)
	}
	told := r.code(code)
	switch {
	case code == galgo.CodeTopicIDNotFound && id != [16]byte{}:
		told = kerr.UnknownTopicID.Code
	case code == galgo.CodeTopicIDNotFound && !isLegal(name):
		told = kerr.InvalidTopicException.Code
	}
	return e, told
}

func (r *request) lookUp(name string, id [16]byte) (broker.Entry, galgo.Code) {
	if id != [16]byte{} {
		return r.lookUpID(id)
	}
	if p, ok := pathOf(name); ok {
		e, code := r.conn.Reach(r.session, galgo.NamedID(p.Stream), galgo.NamedID(p.Topic))
		if code == galgo.CodeTopicIDNotFound && !r.conn.WouldReach(r.session, p) {
			code = galgo.CodeUnauthorized // as in Kafka, a user without rights does not learn which topics exist
		}
		return e, code
	}
	if id, ok := idIn(name); ok {
		if e, code := r.lookUpID(id); code != galgo.CodeOK || topicName(e) == name {
			return e, code
		}
	}
	return broker.Entry{}, galgo.CodeTopicIDNotFound
}

func (r *request) lookUpID(id [16]byte) (broker.Entry, galgo.Code) {
	stream, topic := numbersOf(id)
	e, code := r.conn.Reach(r.session, galgo.NumericID(stream), galgo.NumericID(topic))
	if code == galgo.CodeOK && topicID(e.Topic) != id {
		return broker.Entry{}, galgo.CodeTopicIDNotFound
	}
	return e, code
}

// identifiers name a topic to the broker. They are names: the numbers of a topic that is deleted go to the next one.
func identifiers(e broker.Entry) (stream, topic galgo.Identifier) {
	return galgo.NamedID(e.Stream.Name), galgo.NamedID(e.Topic.Name)
}
