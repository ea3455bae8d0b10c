package broker

import (
	"context"

	"galgo"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
)

// admitGroupDeletion keeps a reader from deleting another user's group while the log has the rules of an earlier level, which
// would let it. All other errors are left to the metadata.
func (c *Conn) admitGroupDeletion(ctx context.Context, who schema.Actor, body []byte) galgo.Code {
	r, err := schema.DecodeGroupRequest(body)
	if err != nil {
		return galgo.CodeOK
	}
	if !c.Refresh(ctx) {
		return galgo.CodeTransientNotAccepted
	}
	view := c.View()
	e, exists := FindGroup(view, r)
	if !exists || view.AllowsGroup(who, policy.ACLDelete, e.Topic, e.Group.Name) {
		return galgo.CodeOK
	}
	c.Audit(who, schema.OperationDeleteConsumerGroup.String(), galgo.CodeUnauthorized, AboutGroup(e)...)
	return galgo.CodeUnauthorized
}
