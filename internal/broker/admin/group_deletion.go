package admin

import (
	"cmp"
	"sync"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/broker"
	"galgo/internal/broker/topics"
	"galgo/internal/metadata/schema"
)

// deleteGroupIn gives each topic a session of its own. One session has a single change in flight, and no bundle may delete groups.
func (c Caller) deleteGroupIn(r adminapi.GroupInTopics) error {
	who := c.identity()
	switch {
	case who == nil:
		return broker.ErrorOf(galgo.CodeUnauthenticated)
	case len(r.Topics) > adminapi.GroupTopicsMax:
		return galgo.Errorf(galgo.CodeInvalidCommand, "the request has %d topics, want at most %d", len(r.Topics), adminapi.GroupTopicsMax)
	}
	group := galgo.NamedID(r.Group)
	for _, t := range r.Topics {
		err := cmp.Or(group.Validate(), t.Stream.Validate(), t.Topic.Validate())
		if err != nil {
			return err
		}
	}
	codes := make([]galgo.Code, len(r.Topics))
	var deleting sync.WaitGroup
	for i, t := range r.Topics {
		e := topics.Editor{Context: c.Context(), Conn: c.Conn().Fork(c.Conn().Protocol), Who: who}
		deleting.Go(func() {
			codes[i] = e.Change(schema.OperationDeleteConsumerGroup, schema.GroupRequest{Stream: t.Stream, Topic: t.Topic, Group: group})
		})
	}
	deleting.Wait()
	return broker.ErrorOf(cmp.Or(codes...))
}
