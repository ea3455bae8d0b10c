package metadata

import (
	"strings"

	"galgo"
	"galgo/internal/topicname"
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
