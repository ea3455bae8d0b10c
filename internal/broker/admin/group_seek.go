package admin

import (
	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/broker"
	"galgo/internal/metadata"
	"galgo/internal/metadata/policy"
)

// checkSeek refuses a missing group too, so that it tells nobody which groups exist.
func (c Caller) checkSeek(r adminapi.GroupInTopic) (none adminapi.None, _ error) {
	e, exists := findGroup(c.View(), r)
	if !exists || !c.AuthorizeSeek(e) {
		return none, galgo.Errorf(galgo.CodeUnauthorized, "%s", metadata.WhyNotOnGroup(policy.ACLRead, r.Group.String()))
	}
	return none, nil
}

func findGroup(view *metadata.View, r adminapi.GroupInTopic) (e broker.Entry, exists bool) {
	t, err := view.Topic(r.Stream, r.Topic)
	if err != nil {
		return e, false
	}
	e.Stream, _ = view.Stream(r.Stream)
	e.Topic = t
	e.Group, exists = view.ConsumerGroup(t, r.Group)
	return e, exists
}
