package kafka

import (
	"galgo/internal/broker"
	"galgo/internal/metadata"
)

// checkedTopicsMax limits checkedTopics. A client with more topics has the others checked for each request.
const checkedTopicsMax = 16

// checkedTopics remembers the topics that have passed the checks of one API on a connection, for as long as that has one session,
// and the metadata one PermissionsOp. The zero value is empty.
type checkedTopics[T any] struct {
	session *broker.Session
	at      uint64
	all     []checkedTopic[T]
}

type checkedTopic[T any] struct {
	name  string
	id    [16]byte
	found T
}

func (c *checkedTopics[T]) get(session *broker.Session, view *metadata.View, name string, id [16]byte) (none T, ok bool) {
	if c.at != view.PermissionsOp() || c.session != session {
		clear(c.all)
		c.session, c.at, c.all = session, view.PermissionsOp(), c.all[:0]
	}
	for i := range c.all {
		t := &c.all[i]
		if t.id == id && t.name == name {
			return t.found, true
		}
	}
	return none, false
}

// add notes a topic that get has not found, and that has passed its checks since.
func (c *checkedTopics[T]) add(name string, id [16]byte, found T) {
	if len(c.all) < checkedTopicsMax {
		c.all = append(c.all, checkedTopic[T]{name, id, found})
	}
}
