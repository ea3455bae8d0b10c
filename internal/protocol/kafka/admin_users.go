package kafka

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/internal/api/permission"
	"galgo/internal/metadata"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
)

// usersAdmin is a request about the credentials, ACLs or quotas of users.
type usersAdmin struct{ *request }

var noQuorum = topicError(kerr.NotLeaderForPartition.Code, "")

// view returns the current metadata if the user passes the rule. needed is the permission that a refusal names.
func (a usersAdmin) view(rule metadata.Rule, needed permission.Name) (*metadata.View, apiError) {
	if !a.refresh() {
		a.outcome = galgo.CodeTransientNotAccepted
		return nil, noQuorum
	}
	view := a.conn.View()
	if !view.Allows(a.session.Actor, rule, 0, 0) {
		a.outcome = galgo.CodeUnauthorized
		return nil, newAPIError(kerr.ClusterAuthorizationFailed, "%s; see galgo user grant", permission.Lacking(needed))
	}
	return view, apiError{}
}

// viewToChange is view for a change.
func (a usersAdmin) viewToChange(rule metadata.Rule) (*metadata.View, apiError) {
	view, d := a.view(rule, permission.ManageUsers)
	if d.code == kerr.ClusterAuthorizationFailed.Code {
		return nil, a.deny(*d.text)
	}
	return view, d
}

// deny refuses a change, and records that in the audit log.
func (a usersAdmin) deny(why string) apiError {
	a.outcome = galgo.CodeUnauthorized
	a.conn.Audit(a.who.Actor, kmsg.NameForKey(a.api.key), galgo.CodeUnauthorized)
	return newAPIError(kerr.ClusterAuthorizationFailed, "%s", why)
}

// change runs a change of the metadata, within request.retry.
func (a usersAdmin) change(op schema.Operation, fields schema.Body) apiError {
	switch a.outcome = a.editor().Change(op, fields); a.outcome {
	case galgo.CodeOK:
		return apiError{}
	case galgo.CodeTransientNotAccepted, galgo.CodeUserAlreadyExists, galgo.CodeResourceNotFound: // The next try sees the concurrent change.
		return noQuorum
	case galgo.CodeTransientNotCommitted:
		return newAPIError(kerr.RequestTimedOut, "the change has an unknown outcome, and may be repeated")
	case galgo.CodeInvalidOptionValue:
		return newAPIError(kerr.PolicyViolation, "the change would exceed the limit %s, which is %d, or %s; use prefixed patterns", metadata.LimitACLsPerUser, policy.ACLsMax, metadata.LimitStateBytes)
	case galgo.CodeUnauthorized:
		return newAPIError(kerr.ClusterAuthorizationFailed, "%s; see galgo user grant", permission.Lacking(permission.ManageUsers))
	}
	return newAPIError(kerr.PolicyViolation, "%v: %v", op, a.outcome)
}
