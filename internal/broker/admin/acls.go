package admin

import (
	"cmp"
	"fmt"
	"strings"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/api/topicname"
	"galgo/internal/metadata"
	"galgo/internal/metadata/policy"
)

// aclRowSize estimates how many bytes of a response an ACL becomes.
const aclRowSize = 1000

func aclRowOf(view *metadata.View, b policy.Binding) adminapi.ACL {
	row := adminapi.ACL{Principal: b.Principal, Operation: b.Operation.String(), Resource: strings.ReplaceAll(b.Resource.String(), " ", "_"), Name: b.Name, Prefixed: b.Prefixed, Deny: b.Deny, Host: b.Host, Warning: whyIneffective(view, b)}
	name := strings.TrimPrefix(b.Principal, policy.UserPrefix)
	_, exists := view.User(galgo.NamedID(name))
	if row.Warning == "" && !exists && name != policy.Wildcard {
		row.Warning = "no user has this name yet"
	}
	return row
}

// whyIneffective says why an ACL can never decide a request, or is empty. Only Kafka's protocol stores such a one, as Kafka does.
func whyIneffective(view *metadata.View, b policy.Binding) string {
	u, exists := view.User(galgo.NamedID(strings.TrimPrefix(b.Principal, policy.UserPrefix)))
	switch {
	case b.Warning() != "":
		return b.Warning()
	case strings.Contains(b.Name, policy.Wildcard) && (b.Prefixed || b.Name != policy.Wildcard):
		return "* is a wildcard only as the whole name; use a prefix without it"
	case checkTopicPrefix(b.ACL) != nil:
		return checkTopicPrefix(b.ACL).Error()
	case exists && u.ID == metadata.RootUser:
		return "the root user may do everything"
	}
	return ""
}

// checkEffect refuses an ACL that is not valid, or would have no effect. A denial of that kind would only seem to protect.
func checkEffect(view *metadata.View, b policy.Binding) error {
	err := b.Check()
	why := whyIneffective(view, b)
	if err == nil && why != "" {
		return fmt.Errorf("the ACL %v would have no effect: %s", b, why)
	}
	return err
}

// checkTopicPrefix refuses a prefix that no full name begins with. One with a wildcard has its own warning.
func checkTopicPrefix(a policy.ACL) error {
	if a.Resource != policy.ACLOnTopic || !a.Prefixed || !strings.ContainsFunc(a.Name, func(c rune) bool { return c != '*' && !topicname.IsLegalRune(c) }) {
		return nil
	}
	stream, topic, _ := topicname.Split(a.Name + "x")
	return fmt.Errorf("the prefix %.255q matches no topic, because ACLs apply to Kafka's names, in which such characters are escaped; use the prefix %.255q",
		a.Name, strings.TrimSuffix(topicname.Join(stream, topic), "x"))
}

// warnOfEscapedTopics marks the prefixes of streams, such as "shop.", that miss a topic of the stream.
func warnOfEscapedTopics(view *metadata.View, rows []adminapi.ACL) {
	escaped := map[string]bool{}
	for i, row := range rows {
		stream, whole := strings.CutSuffix(row.Name, ".")
		if !whole || !row.Prefixed || row.Deny || row.Resource != policy.ACLOnTopic.String() || row.Warning != "" {
			continue
		}
		if _, known := escaped[stream]; !known {
			escaped[stream] = view.HasEscapedTopics(stream)
		}
		if escaped[stream] {
			rows[i].Warning = fmt.Sprintf("it misses the stream's topics with escaped names; they need the prefix %q", topicname.EscapedPrefix(stream))
		}
	}
}

func bindingOf(view *metadata.View, row adminapi.ACL) (policy.Binding, error) {
	x, err := parseAction(row.Operation, row.Resource, row.Name)
	b := policy.Binding{Principal: row.Principal, ACL: x.ACL()}
	if b.Prefixed, b.Deny = row.Prefixed, row.Deny; row.Host != policy.Wildcard {
		b.Host = row.Host
	}
	isTopic := b.Resource == policy.ACLOnTopic && !b.Prefixed && !strings.Contains(b.Name, policy.Wildcard)
	if stream, topic, ok := topicname.Split(b.Name); ok && isTopic && !view.HasBinding(b) {
		b.Name = topicname.Join(stream, topic) // People type names without escapes.
	}
	return b, err
}

func parseAction(operation, resource, name string) (policy.Action, error) {
	op, opErr := policy.ParseACLOperation(operation)
	kind, err := policy.ParseACLResource(resource)
	if kind == policy.ACLOnCluster {
		name = cmp.Or(name, policy.ACLCluster)
	}
	return op.On(kind, name), cmp.Or(opErr, err)
}

// listACLs lists the stored ACLs by principal.
func (c Caller) listACLs(r adminapi.ACLsRequest) (adminapi.ACLPage, galgo.Code) {
	if !c.allows(metadata.RuleReadUsers) {
		return adminapi.ACLPage{}, galgo.CodeUnauthorized
	}
	type keyed struct {
		key adminapi.Cursor
		policy.Binding
	}
	var found []keyed
	matches := r.Matcher()
	for p := range c.View().Principals() {
		principal, prefix := policy.PrincipalOf(p.Name), adminapi.Cursor(p.Name+"\x00")
		if prefix+"\xff" < r.After || r.Principal != "" && r.Principal != principal && p.Name != policy.Wildcard {
			continue
		}
		for _, acl := range p.ListedACLs() {
			if text := acl.String(); prefix+adminapi.Cursor(text) > r.After && matches(principal, text, acl.Name) {
				found = append(found, keyed{prefix + adminapi.Cursor(text), policy.Binding{Principal: principal, ACL: acl}})
			}
		}
		if len(found) > r.Rows() {
			break
		}
	}
	page := adminapi.ACLPage{ACLs: []adminapi.ACL{}, Enforced: c.View().ACLsEnforced()}
	if found, page.Next = adminapi.PageOf(found, func(k keyed) adminapi.Cursor { return k.key }, r.PageRequest); !c.Reserve(len(found) * aclRowSize) {
		return adminapi.ACLPage{}, galgo.CodeTransientNotAccepted
	}
	for _, k := range found {
		page.ACLs = append(page.ACLs, aclRowOf(c.View(), k.Binding))
	}
	return page, galgo.CodeOK
}
