package metadata

import (
	"strings"

	"galgo"
	"galgo/internal/api/topicname"
	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/policy"
)

// HasEscapedTopics reports whether a stream has a topic whose full name is escaped, and so lacks the stream's plain prefix.
func (v *View) HasEscapedTopics(stream string) bool {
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
func (s *state) eachApplying(l policy.ACLList, resource policy.ACLResource, name string, visit func(policy.ACL)) {
	l.Each(resource, name, visit)
	if resource != policy.ACLOnTopic || !s.principals.HasDenials() || len(l) == 0 || !strings.HasPrefix(name, topicname.EscapedMark) {
		return
	}
	stream, topic, ok := s.splitFullName(name)
	if !ok {
		return
	}
	for _, other := range [...]string{topicname.Unescaped(stream, topic), topicname.Join(stream, topic)} {
		l.Each(resource, other, func(acl policy.ACL) {
			if acl.Deny && acl.Prefixed && !acl.Matches(name) {
				visit(acl)
			}
		})
	}
}

// splitFullName is topicname.Split, also for a name that is made of an id.
func (s *state) splitFullName(name string) (stream, topic string, ok bool) {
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
