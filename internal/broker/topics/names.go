package topics

import (
	"galgo"
	"galgo/internal/api/topicname"
	"galgo/internal/broker"
	"galgo/internal/metadata"
	"galgo/internal/metadata/policy"
)

// PathOf accepts only the one spelling of a full name that Kafka's clients are told.
func PathOf(name string) (p broker.Path, ok bool) {
	p.Stream, p.Topic, ok = topicname.Split(name)
	return p, ok && topicname.IsLegal(name)
}

// ID returns the id that Kafka's clients know.
func ID(t *metadata.Topic) topicname.ID { return topicname.NewID(t.CreatedAt, t.Stream, t.ID) }

// IsOffsetsTopic reports whether a name means the topic that is not stored. A stored topic with that name takes
// precedence; only an earlier release can have created it.
func IsOffsetsTopic(view *metadata.View, name string) bool {
	if name != metadata.OffsetsTopic {
		return false
	}
	_, err := view.Topic(galgo.NamedID(topicname.DefaultStream), galgo.NamedID(name))
	return err != nil
}

// Finder finds the topics on which a session has some permission. The caller checks the one that it needs.
type Finder struct {
	View *metadata.View
	As   *broker.Session
	// Needs is the operation of the request, or 0. A user to whom the ACLs forbid it does not learn which topics exist.
	Needs policy.ACLOperation
	// SeesAll says that nothing is hidden from the session.
	SeesAll bool
}

// ByName takes a full name.
func (f Finder) ByName(name string) (broker.Entry, galgo.Code) {
	if p, ok := PathOf(name); ok {
		e, code := f.find(galgo.NamedID(p.Stream), galgo.NamedID(p.Topic))
		if code == galgo.CodeTopicIDNotFound && !f.SeesAll && f.hides(p, name) {
			code = galgo.CodeUnauthorized
		}
		return e, code
	}
	if id, ok := topicname.IDIn(name); ok {
		if e, code := f.ByID(id); code != galgo.CodeOK || e.FullName() == name {
			return e, code
		}
	}
	return broker.Entry{}, galgo.CodeTopicIDNotFound
}

func (f Finder) hides(p broker.Path, name string) bool {
	return !broker.WouldAccess(f.View, f.As, p) || f.Needs != 0 && f.View.Forbids(f.As.Actor, f.Needs.On(policy.ACLOnTopic, name))
}

// ByID takes the result of ID.
func (f Finder) ByID(id topicname.ID) (broker.Entry, galgo.Code) {
	stream, topic := topicname.Numbers(id)
	t, err := f.View.Topic(galgo.NumericID(stream), galgo.NumericID(topic))
	if err != nil || ID(t) != id {
		return broker.Entry{}, galgo.CodeTopicIDNotFound
	}
	return f.find(galgo.NumericID(stream), galgo.NumericID(topic))
}

func (f Finder) find(stream, topic galgo.Identifier) (broker.Entry, galgo.Code) {
	e, code := broker.FindTopic(f.View, f.As, stream, topic)
	if code == galgo.CodeOK && f.Needs == policy.ACLDescribe && !f.View.MayDescribeTopic(f.As.Actor, e.Topic) {
		return broker.Entry{}, galgo.CodeUnauthorized
	}
	return e, code
}
