package v1

import (
	"net/http"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/metadata"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/httpapi"
)

// deleteGroup refuses a group with members, which would create it again and read the topic from its start. The op allows that,
// because Iggy's protocol does. A member who joins after the check fares as if it had joined after the deletion.
func deleteGroup(r *request) error {
	err := r.CatchUp()
	if err != nil {
		return err
	}
	view := r.Conn.View()
	e, code := broker.LookUp(view, r.path)
	switch who := r.Who.Actor; {
	case code != galgo.CodeOK || !view.MayDescribeGroup(who, e.Group):
	case !view.AllowsGroup(who, policy.ACLDelete, e.Topic, e.Group.Name):
		r.Conn.Audit(who, schema.OperationDeleteConsumerGroup.String(), galgo.CodeUnauthorized, broker.AboutGroup(e)...)
		return refuseOnGroup(policy.ACLDelete, e)
	case e.Group.MemberCount() > 0:
		refusal := httpapi.Refuse(http.StatusConflict, "nothing is deleted: group %q of topic %q has members", r.path.Group, r.path.Topic)
		refusal.CodeName, refusal.Next = "group_has_members", "stop them and delete it again; GET of the group shows them"
		return refusal
	}
	return operate(schema.OperationDeleteConsumerGroup)(r)
}

func refuseOnGroup(op policy.ACLOperation, e broker.Entry) error {
	return httpapi.Coded(galgo.CodeUnauthorized, "%s", metadata.WhyNotOnGroup(op, e.Group.Name))
}
