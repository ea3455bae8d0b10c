package metadata

import (
	"strings"

	"galgo"
	"galgo/internal/api/topicname"
	"galgo/internal/metadata/cow"
)

// HasEscapedTopics reports whether a stream has a topic whose full name is escaped, and so lacks the stream's plain prefix.
func HasEscapedTopics(v *View, stream string) bool {
	if s, ok := v.Stream(galgo.NamedID(stream)); ok {
		for t := range v.Topics(s) {
			if strings.HasPrefix(topicname.Join(stream, t.Name), topicname.EscapedMark) {
				return true
			}
		}
	}
	return false
}

// eachApplying visits the ACLs that apply to a resource. The denial of a prefix also applies to a topic whose full name only
// lacks it because it is escaped, or whoever denies "fin." would leave "fin.löhne" open. ACLs that allow keep their meaning.
func (l aclList) eachApplying(s *state, resource ACLResource, name string, visit func(ACL)) {
	l.each(resource, name, visit)
	if resource != ACLOnTopic || s.principals.index.denials == 0 || len(l) == 0 || !strings.HasPrefix(name, topicname.EscapedMark) {
		return
	}
	stream, topic, ok := splitFullName(s, name)
	if !ok {
		return
	}
	for _, other := range [...]string{topicname.Unescaped(stream, topic), topicname.Join(stream, topic)} {
		l.each(resource, other, func(acl ACL) {
			if acl.Deny && acl.Prefixed && !acl.Matches(name) {
				visit(acl)
			}
		})
	}
}

// splitFullName is topicname.Split, also for a name that is made of an id.
func splitFullName(s *state, name string) (stream, topic string, ok bool) {
	id, isID := topicname.IDIn(name)
	if !isID {
		return topicname.Split(name)
	}
	t, ok := cow.Get(s.catalog.topics, keyOfTopic(topicname.Numbers(id)))
	if !ok {
		return "", "", false
	}
	owner, _ := cow.Get(s.catalog.streams, t.Stream)
	return owner.Name, t.Name, true
}

// deniesUnescaped is the rule of eachApplying for one ACL.
func (a ACL) deniesUnescaped(stream, topic string) bool {
	return a.Deny && a.Prefixed && a.Matches(topicname.Unescaped(stream, topic))
}
