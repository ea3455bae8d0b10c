package broker

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"galgo"
	"galgo/internal/api/permission"
	"galgo/internal/api/topicname"
	"galgo/internal/metadata"
)

// ACLRow is a binding in words. All of galgo's own protocols carry it as JSON.
type ACLRow struct {
	Principal string `json:"principal"`
	Operation string `json:"operation"`
	Resource  string `json:"resource"`
	Name      string `json:"name"`
	Prefixed  bool   `json:"prefixed,omitempty"`
	Deny      bool   `json:"deny,omitempty"`
	Host      string `json:"host,omitempty"`
	Warning   string `json:"warning,omitempty"` // why it may have no effect; ignored in a request
}

// aclRowSize estimates how many bytes of a response an ACLRow becomes.
const aclRowSize = 1000

func aclRowOf(view *metadata.View, b metadata.Binding) ACLRow {
	row := ACLRow{b.Principal, b.Operation.String(), strings.ReplaceAll(b.Resource.String(), " ", "_"), b.Name, b.Prefixed, b.Deny, b.Host, b.Warning()}
	name := strings.TrimPrefix(b.Principal, metadata.UserPrefix)
	switch u, exists := view.User(galgo.NamedID(name)); {
	case row.Warning != "":
	case strings.Contains(b.Name, metadata.Wildcard) && (b.Prefixed || b.Name != metadata.Wildcard):
		row.Warning = "* is a wildcard only as the whole name; use a prefix without it"
	case checkTopicPrefix(b.ACL) != nil:
		row.Warning = checkTopicPrefix(b.ACL).Error()
	case !exists && name != metadata.Wildcard:
		row.Warning = "no user has this name yet"
	case exists && u.ID == metadata.RootUser:
		row.Warning = "the root user may do everything"
	}
	return row
}

// checkTopicPrefix refuses a prefix that no full name begins with. One with a wildcard has its own warning.
func checkTopicPrefix(a metadata.ACL) error {
	if a.Resource != metadata.ACLOnTopic || !a.Prefixed || !strings.ContainsFunc(a.Name, func(c rune) bool { return c != '*' && !topicname.IsLegalRune(c) }) {
		return nil
	}
	stream, topic, _ := topicname.Split(a.Name + "x")
	return fmt.Errorf("the prefix %.255q matches no topic, because ACLs apply to Kafka's names, in which such characters are escaped; use the prefix %.255q",
		a.Name, strings.TrimSuffix(topicname.Join(stream, topic), "x"))
}

// warnOfEscapedTopics marks the prefixes of streams, such as "shop.", that miss a topic of the stream.
func warnOfEscapedTopics(view *metadata.View, rows []ACLRow) {
	escaped := map[string]bool{}
	for i, row := range rows {
		stream, whole := strings.CutSuffix(row.Name, ".")
		if !whole || !row.Prefixed || row.Deny || row.Resource != metadata.ACLOnTopic.String() || row.Warning != "" {
			continue
		}
		if _, known := escaped[stream]; !known {
			escaped[stream] = metadata.HasEscapedTopics(view, stream)
		}
		if escaped[stream] {
			rows[i].Warning = fmt.Sprintf("it misses the stream's topics with escaped names; they need the prefix %q", topicname.EscapedPrefix(stream))
		}
	}
}

func (row ACLRow) binding(view *metadata.View) (metadata.Binding, error) {
	x, err := parseAction(row.Operation, row.Resource, row.Name)
	b := metadata.Binding{Principal: row.Principal, ACL: x.ACL()}
	if b.Prefixed, b.Deny = row.Prefixed, row.Deny; row.Host != metadata.Wildcard {
		b.Host = row.Host
	}
	isTopic := b.Resource == metadata.ACLOnTopic && !b.Prefixed && !strings.Contains(b.Name, metadata.Wildcard)
	if stream, topic, ok := topicname.Split(b.Name); ok && isTopic && !b.IsStored(view) {
		b.Name = topicname.Join(stream, topic) // People type names without escapes.
	}
	return b, err
}

func parseAction(operation, resource, name string) (metadata.Action, error) {
	op, opErr := metadata.ParseACLOperation(operation)
	kind, err := metadata.ParseACLResource(resource)
	if kind == metadata.ACLOnCluster {
		name = cmp.Or(name, metadata.ACLCluster)
	}
	return op.On(kind, name), cmp.Or(opErr, err)
}

// ACLsRequest asks for a page of the ACLs.
type ACLsRequest struct {
	PageRequest
	Principal string `json:"principal"` // only its ACLs and those of all users, unless it is empty
}

// ACLPage is the response to an ACLsRequest.
type ACLPage struct {
	ACLs     []ACLRow `json:"acls"`
	Enforced bool     `json:"enforced"`
	Next     Cursor   `json:"cursor,omitempty"`
}

// Page lists the stored ACLs by principal.
func (a ACLs) Page(r ACLsRequest) (ACLPage, galgo.Code) {
	if !a.q.allows(metadata.RuleReadUsers, 0, 0) {
		return ACLPage{}, galgo.CodeUnauthorized
	}
	type keyed struct {
		key Cursor
		metadata.Binding
	}
	var found []keyed
	matches := r.matcher()
	for p := range a.q.view.Principals() {
		principal, prefix := metadata.PrincipalOf(p.Name), Cursor(p.Name+"\x00")
		if prefix+"\xff" < r.After || r.Principal != "" && r.Principal != principal && p.Name != metadata.Wildcard {
			continue
		}
		for _, acl := range p.ListedACLs() {
			if text := acl.String(); prefix+Cursor(text) > r.After && matches(principal, text, acl.Name) {
				found = append(found, keyed{prefix + Cursor(text), metadata.Binding{Principal: principal, ACL: acl}})
			}
		}
		if len(found) > r.limit() {
			break
		}
	}
	page := ACLPage{ACLs: []ACLRow{}, Enforced: a.Enforced()}
	if found, page.Next = pageOf(found, func(k keyed) Cursor { return k.key }, r.PageRequest); !a.q.reserve(len(found) * aclRowSize) {
		return ACLPage{}, galgo.CodeTransientNotAccepted
	}
	for _, k := range found {
		page.ACLs = append(page.ACLs, aclRowOf(a.q.view, k.Binding))
	}
	return page, galgo.CodeOK
}

// AccessCheck asks whether a user may do something.
type AccessCheck struct {
	User      string `json:"user"`
	Operation string `json:"operation"` // of an ACL, or a permission
	Resource  string `json:"resource"`  // of an ACL, or "stream" for a permission
	Name      string `json:"name"`
	Host      string `json:"host"`
}

// AccessDecision is the response to an AccessCheck: a metadata.Explanation.
type AccessDecision struct {
	Allowed   bool     `json:"allowed"`
	Tolerated bool     `json:"tolerated"`
	Reason    string   `json:"reason"`
	ACLs      []ACLRow `json:"acls"`
}

// Decide says whether a user may do something, and why. Users may ask about themselves.
func (a ACLs) Decide(c AccessCheck) (none AccessDecision, _ error) {
	u, exists := a.q.view.User(galgo.NamedID(c.User))
	switch {
	case !a.q.allows(metadata.RuleReadUsers, 0, 0) && (!exists || u.Actor() != a.q.by.Actor):
		return none, errorOf(galgo.CodeUnauthorized)
	case !exists:
		return none, galgo.Errorf(galgo.CodeResourceNotFound, "there is no user %.255q", c.User)
	}
	e, err := a.explainCheck(u, c)
	if _, coded := galgo.CodeOf(err); err != nil && !coded {
		err = galgo.Errorf(galgo.CodeInvalidFormat, "%v", err)
	}
	if err != nil || !a.q.reserve(len(e.Bindings)*aclRowSize) {
		return none, cmp.Or(err, errorOf(galgo.CodeTransientNotAccepted))
	}
	d := AccessDecision{e.Allowed, e.Tolerated, e.Reason, []ACLRow{}}
	for _, b := range e.Bindings {
		d.ACLs = append(d.ACLs, aclRowOf(a.q.view, b))
	}
	return d, nil
}

func (a ACLs) explainCheck(u *metadata.User, c AccessCheck) (none metadata.Explanation, _ error) {
	host, err := netip.ParseAddr(c.Host)
	if err != nil && c.Host != "" {
		return none, fmt.Errorf("the host is %.100q, want an IP address", c.Host)
	}
	host = host.Unmap().WithZone("")
	x, err := parseAction(c.Operation, c.Resource, c.Name)
	if !slices.ContainsFunc(permission.All, func(p permission.Permission) bool { return c.Operation == string(p.Name) || c.Operation == p.Short }) {
		if err != nil {
			return none, fmt.Errorf("%w; or ask for a permission, such as poll_messages", err)
		}
		return a.explainAction(u, host, x)
	}
	var path []string
	switch stream, topic, ok := topicname.Split(c.Name); {
	case x.Resource == metadata.ACLOnTopic && ok:
		path = []string{stream, topic}
	case c.Resource == "stream" && c.Name != "":
		path = []string{c.Name}
	case x.Resource != metadata.ACLOnCluster || x.Name != metadata.ACLCluster:
		return none, errors.New("a permission applies to the cluster, or to a stream or topic with a name; for other resources, ask for an operation such as Read")
	}
	return metadata.ExplainPermission(a.q.view, u, host, c.Operation, path)
}

// ACLReport says who would be refused if ACLs were enforced.
type ACLReport struct {
	Enforced bool            `json:"enforced"`
	Missing  []MissingACL    `json:"missing"`
	Nodes    []ReportingNode `json:"nodes"`
}

// MissingACL is an ACL that a request would have needed.
type MissingACL struct {
	ACL      ACLRow     `json:"acl"`
	LastHost netip.Addr `json:"last_host"`
	LastTime Time       `json:"last_time"`
}

// Report is Tolerated in words.
func (a ACLs) Report() (ACLReport, error) {
	all, nodes, err := a.Tolerated()
	r := ACLReport{a.Enforced(), []MissingACL{}, nodes}
	for _, t := range all {
		b := metadata.Binding{Principal: metadata.PrincipalOf(t.User), ACL: t.Action.ACL()}
		r.Missing = append(r.Missing, MissingACL{aclRowOf(a.q.view, b), t.Host, Time{t.Time}})
	}
	return r, err
}
