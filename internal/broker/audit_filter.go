package broker

import (
	"slices"
	"strings"

	"galgo/internal/api/adminapi"
	"galgo/internal/api/topicname"
	"galgo/internal/broker/audit"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
)

// passes ignores the PageRequest.
func (r *reportedRecord) passes(f *adminapi.AuditRequest) bool {
	return (f.User == "" || f.User == r.User) &&
		!r.Time.Before(f.Since) && (f.Until.IsZero() || r.Time.Before(f.Until)) &&
		(f.Group == "" || f.Group == r.Details["group"] || r.hasACLOn(policy.ACLOnGroup, func(a policy.ACL) bool { return a.Matches(f.Group) })) &&
		(f.TargetUser == "" || r.concernsUser(f.TargetUser)) &&
		(f.Stream == "" && f.Topic == "" || r.concernsTopic(f.Stream, f.Topic))
}

func (r *reportedRecord) concernsUser(name string) bool {
	if target, ok := r.Details["target_user"]; ok {
		return name == target || name == r.Details["new_name"]
	}
	return r.Details["token_name"] != "" && name == r.User
}

// concernsTopic takes an empty name for any.
func (r *reportedRecord) concernsTopic(stream, topic string) bool {
	is := func(s, t string) bool { return (stream == "" || stream == s) && (topic == "" || topic == t) }
	isFull := func(name string) bool {
		s, t, ok := topicname.Split(name)
		return ok && is(s, t)
	}
	d := r.Details
	switch s, t := d["stream"], d["topic"]; {
	case is(s, t), is(d["as_stream"], t), is(s, d["as_topic"]), is(d["as_stream"], d["as_topic"]):
		return true
	case s != "" && t != "":
		return is(s, d["new_name"])
	case r.Action == schema.OperationDeleteStream.String(), r.Action == schema.OperationPurgeStream.String():
		return s == stream // Its topics have no records of their own.
	case s != "":
		return is(d["new_name"], "")
	case t != "": // Kafka's requests have full names.
		return isFull(t)
	}
	byACL := func(a policy.ACL) bool {
		return !a.Prefixed && isFull(a.Name) || a.Matches(topicname.Join(stream, topic))
	}
	byPermission := func(on audit.Target) bool { return is(on.Stream, on.Topic) || on == audit.Target{Stream: stream} }
	if r.hasACLOn(policy.ACLOnTopic, byACL) || slices.ContainsFunc(audit.PermissionTargets(d), byPermission) {
		return true
	}
	return slices.ContainsFunc(strings.Fields(d["offsets"]+" "+d["moves"]+" "+d["elections"]), func(partition string) bool {
		name, _, _ := strings.Cut(partition, "/")
		return isFull(name)
	})
}

// hasACLOn reports whether the record adds or removes a wanted ACL.
func (r *reportedRecord) hasACLOn(resource policy.ACLResource, wanted func(policy.ACL) bool) bool {
	return slices.ContainsFunc(audit.ACLPatterns(r.Details), func(a policy.ACL) bool { return a.Resource == resource && wanted(a) })
}
