package kafka

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/permission"
)

const (
	principalPrefix = "User:"
	anyHost         = "*"
	// aclFiltersMax limits the filters of a request, each of which may be compared with every binding.
	aclFiltersMax = 1000
)

// binding is an ACL of a user. It is stored, or stands for a permission.
type binding struct {
	metadata.ACL
	user         string
	isPermission bool
}

func (b *binding) pattern() kmsg.ACLResourcePatternType {
	if b.Prefixed {
		return kmsg.ACLResourcePatternTypePrefixed
	}
	return kmsg.ACLResourcePatternTypeLiteral
}

// aclFilter selects bindings. Version 0 has no pattern type, and kmsg then gives it the literal one.
type aclFilter kmsg.DeleteACLsRequestFilter

func (f *aclFilter) selects(b *binding) bool {
	byName := f.ResourceName == nil || *f.ResourceName == b.Name
	switch f.ResourcePatternType {
	case kmsg.ACLResourcePatternTypeAny:
	case kmsg.ACLResourcePatternTypeMatch:
		byName = f.ResourceName == nil || b.Matches(*f.ResourceName)
	default:
		byName = byName && f.ResourcePatternType == b.pattern()
	}
	return byName &&
		(f.ResourceType == kmsg.ACLResourceTypeAny || f.ResourceType == kmsg.ACLResourceType(b.Resource)) &&
		(f.Operation == kmsg.ACLOperationAny || f.Operation == kmsg.ACLOperation(b.Operation)) &&
		(f.PermissionType == kmsg.ACLPermissionTypeAny || f.PermissionType == kmsg.ACLPermissionTypeAllow) &&
		(f.Host == nil || *f.Host == anyHost)
}

// bindings returns what the filter selects: first the stored ACLs, then the permissions. It fails if they are too many for a response.
func (f *aclFilter) bindings(view *metadata.View, most int) (found []binding, _ apiError) {
	principals, users := view.Principals(), view.Users()
	if f.Principal != nil {
		name, isUser := strings.CutPrefix(*f.Principal, principalPrefix)
		if !isUser {
			return nil, apiError{}
		}
		principals = slices.Values([]*metadata.Principal{view.Principal(name)})
		users = func(yield func(*metadata.User) bool) {
			if u, known := view.User(galgo.NamedID(name)); known {
				yield(u)
			}
		}
	}
	add := func(user string, acls []metadata.ACL, isPermission bool) {
		for _, a := range acls {
			if b := (binding{a, user, isPermission}); len(found) <= most && f.selects(&b) {
				found = append(found, b)
			}
		}
	}
	for p := range principals {
		add(p.Name, p.ACLs, false)
	}
	for u := range users {
		if u.ID != metadata.RootUser && len(found) <= most { // Like one of Kafka's super users, root needs no ACL.
			add(u.Name, view.PermissionsAsACLs(u), true)
		}
	}
	if len(found) > most {
		return nil, newAPIError(kerr.PolicyViolation, "the request matches more than %d ACLs: name a principal or a resource", entriesMax)
	}
	return found, apiError{}
}

func describeACLs(r *request, q *kmsg.DescribeACLsRequest) kmsg.Response {
	filter := aclFilter{
		ResourceType: q.ResourceType, ResourceName: q.ResourceName, ResourcePatternType: q.ResourcePatternType,
		Principal: q.Principal, Host: q.Host, Operation: q.Operation, PermissionType: q.PermissionType,
	}
	var found []binding
	view, d := usersAdmin{r}.view(metadata.RuleReadUsers, permission.ReadUsers)
	if !d.failed() {
		found, d = filter.bindings(view, entriesMax)
	}
	response := &kmsg.DescribeACLsResponse{ErrorCode: d.code, ErrorMessage: d.text}
	slices.SortStableFunc(found, func(a, b binding) int {
		return cmp.Or(metadata.CompareACLs(a.ACL, b.ACL), strings.Compare(a.user, b.user))
	})
	var pattern metadata.ACL
	for _, b := range slices.CompactFunc(found, func(a, b binding) bool { return a.ACL == b.ACL && a.user == b.user }) {
		if next := (metadata.ACL{Resource: b.Resource, Prefixed: b.Prefixed, Name: b.Name}); next != pattern {
			pattern = next
			response.Resources = append(response.Resources, kmsg.DescribeACLsResponseResource{
				ResourceType: kmsg.ACLResourceType(b.Resource), ResourceName: b.Name, ResourcePatternType: b.pattern(),
			})
		}
		last := &response.Resources[len(response.Resources)-1]
		last.ACLs = append(last.ACLs, kmsg.DescribeACLsResponseResourceACL{
			Principal: principalPrefix + b.user, Host: anyHost, Operation: kmsg.ACLOperation(b.Operation), PermissionType: kmsg.ACLPermissionTypeAllow,
		})
	}
	return response
}

func createACLs(r *request, q *kmsg.CreateACLsRequest) kmsg.Response {
	admin, outcomes := usersAdmin{r}, make([]apiError, len(q.Creations))
	refusal := r.retry(func() apiError {
		_, d := admin.viewToChange(metadata.RuleManageUsers)
		return d
	})
	// A deny binding is an exception to the allow bindings beside it. Storing only those would grant what it forbids.
	if !refusal.failed() && slices.ContainsFunc(q.Creations, func(c kmsg.CreateACLsRequestCreation) bool { return c.PermissionType == kmsg.ACLPermissionTypeDeny }) {
		refusal = newAPIError(kerr.InvalidRequest, "the request has a deny binding, which is not supported, so none of its bindings is stored")
	}
	var changes aclChanges
	for i := range q.Creations {
		b, d := bindingOf(&q.Creations[i])
		if outcomes[i] = cmp.Or(refusal, d); !outcomes[i].failed() {
			changes.add(b, &outcomes[i])
		}
	}
	changes.commit(admin, func(user string, acls []metadata.ACL) metadata.PrincipalChange {
		return metadata.PrincipalChange{Name: user, Add: acls}
	})
	return &kmsg.CreateACLsResponse{Results: mapped(outcomes, func(d apiError) kmsg.CreateACLsResponseResult {
		return kmsg.CreateACLsResponseResult{ErrorCode: d.code, ErrorMessage: d.text}
	})}
}

func bindingOf(c *kmsg.CreateACLsRequestCreation) (b binding, _ apiError) {
	b.ACL = metadata.ACL{
		Resource: metadata.ACLResource(c.ResourceType), Prefixed: c.ResourcePatternType == kmsg.ACLResourcePatternTypePrefixed,
		Name: c.ResourceName, Operation: metadata.ACLOperation(c.Operation),
	}
	var isUser bool
	b.user, isUser = strings.CutPrefix(c.Principal, principalPrefix)
	err := b.Check()
	switch {
	case c.PermissionType != kmsg.ACLPermissionTypeAllow || c.ResourcePatternType != b.pattern():
		err = errors.New("want an allow binding with a literal or a prefixed pattern")
	case c.Host != anyHost:
		err = errors.New("bindings for a host are not supported; want the host *")
	case strings.HasPrefix(b.user, "CN="):
		err = fmt.Errorf("the principal is %.100q, but a certificate signs in as its common name alone; want User: and that name", c.Principal)
	case !isUser || b.user != metadata.Wildcard && schema.ValidateUsername(b.user) != nil:
		err = fmt.Errorf("the principal is %.100q; want User:* or User: and a name of %d to %d bytes", c.Principal, galgo.UsernameMin, galgo.UsernameMax)
	}
	if err != nil {
		return b, newAPIError(kerr.InvalidRequest, "%v", err)
	}
	return b, apiError{}
}

func deleteACLs(r *request, q *kmsg.DeleteACLsRequest) kmsg.Response {
	admin := usersAdmin{r}
	var view *metadata.View
	refusal := r.retry(func() (d apiError) {
		view, d = admin.viewToChange(metadata.RuleManageUsers)
		return d
	})
	if len(q.Filters) > aclFiltersMax {
		refusal = newAPIError(kerr.InvalidRequest, "the request has %d filters, want at most %d", len(q.Filters), aclFiltersMax)
	}
	var changes aclChanges
	response, room := &kmsg.DeleteACLsResponse{Results: make([]kmsg.DeleteACLsResponseResult, len(q.Filters))}, entriesMax
	found, outcomes := make([][]binding, len(q.Filters)), make([][]apiError, len(q.Filters))
	for i := range q.Filters {
		d := refusal
		if !d.failed() {
			found[i], d = (*aclFilter)(&q.Filters[i]).bindings(view, room)
		}
		response.Results[i].ErrorCode, response.Results[i].ErrorMessage = d.code, d.text
		room, outcomes[i] = room-len(found[i]), make([]apiError, len(found[i]))
		for j, b := range found[i] {
			if b.isPermission {
				outcomes[i][j] = permissionStays
			} else {
				changes.add(b, &outcomes[i][j])
			}
		}
	}
	changes.commit(admin, func(user string, acls []metadata.ACL) metadata.PrincipalChange {
		return metadata.PrincipalChange{Name: user, Remove: acls}
	})
	for i := range found {
		for j, b := range found[i] {
			response.Results[i].MatchingACLs = append(response.Results[i].MatchingACLs, kmsg.DeleteACLsResponseResultMatchingACL{
				ErrorCode: outcomes[i][j].code, ErrorMessage: outcomes[i][j].text, ResourceType: kmsg.ACLResourceType(b.Resource), ResourceName: b.Name, ResourcePatternType: b.pattern(),
				Principal: principalPrefix + b.user, Host: anyHost, Operation: kmsg.ACLOperation(b.Operation), PermissionType: kmsg.ACLPermissionTypeAllow,
			})
		}
	}
	return response
}

var permissionStays = newAPIError(kerr.PolicyViolation, "this binding shows a permission of the user, which stays: see galgo user revoke")

// aclChanges collects the bindings that a request creates or deletes, by user.
type aclChanges map[string][]aclChange

type aclChange struct {
	acl     metadata.ACL
	outcome *apiError
}

func (all *aclChanges) add(b binding, outcome *apiError) {
	if *all == nil {
		*all = aclChanges{}
	}
	(*all)[b.user] = append((*all)[b.user], aclChange{b.ACL, outcome})
}

func (all aclChanges) commit(admin usersAdmin, changeOf func(user string, acls []metadata.ACL) metadata.PrincipalChange) {
	for _, user := range slices.Sorted(maps.Keys(all)) {
		for part := range slices.Chunk(all[user], metadata.ACLsPerChangeMax) {
			change := changeOf(user, mapped(part, func(c aclChange) metadata.ACL { return c.acl }))
			d := admin.retry(func() apiError { return admin.change(schema.OperationAlterPrincipal, change) })
			for _, c := range part {
				*c.outcome = d
			}
		}
	}
}
