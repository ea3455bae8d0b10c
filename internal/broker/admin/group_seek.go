package admin

import (
	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/broker"
	"galgo/internal/metadata"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
)

// checkSeek refuses a missing group too, so that it tells nobody which groups exist.
func (c Caller) checkSeek(r adminapi.GroupInTopic) (none adminapi.None, _ error) {
	e, exists := broker.FindGroup(c.View(), schema.GroupRequest{Stream: r.Stream, Topic: r.Topic, Group: r.Group})
	if !exists || !c.AuthorizeSeek(e) {
		return none, galgo.Errorf(galgo.CodeUnauthorized, "%s", metadata.WhyNotOnGroup(policy.ACLRead, r.Group.String()))
	}
	return none, nil
}
