package kafka

import (
	"cmp"
	"errors"
	"log/slog"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo/internal/api/permission"
	"galgo/internal/metadata"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
)

// aclFiltersMax limits the filters of a request, each of which may be compared with every binding.
const aclFiltersMax = 1000

func hostOf(b *policy.Binding) string { return cmp.Or(b.Host, policy.Wildcard) }

func permissionOf(b *policy.Binding) kmsg.ACLPermissionType {
	if b.Deny {
		return kmsg.ACLPermissionTypeDeny
	}
	return kmsg.ACLPermissionTypeAllow
}

func patternOf(b *policy.Binding) kmsg.ACLResourcePatternType {
	if b.Prefixed {
		return kmsg.ACLResourcePatternTypePrefixed
	}
	return kmsg.ACLResourcePatternTypeLiteral
}

// aclFilter selects bindings. Version 0 has no pattern type, and kmsg then gives it the literal one.
type aclFilter kmsg.DeleteACLsRequestFilter

func (f *aclFilter) selects(b *policy.Binding) bool {
	byName := f.ResourceName == nil || *f.ResourceName == b.Name
	switch f.ResourcePatternType {
	case kmsg.ACLResourcePatternTypeAny:
	case kmsg.ACLResourcePatternTypeMatch:
		byName = f.ResourceName == nil || b.Matches(*f.ResourceName)
	default:
		byName = byName && f.ResourcePatternType == patternOf(b)
	}
	return byName &&
		(f.ResourceType == kmsg.ACLResourceTypeAny || f.ResourceType == kmsg.ACLResourceType(b.Resource)) &&
		(f.Operation == kmsg.ACLOperationAny || f.Operation == kmsg.ACLOperation(b.Operation)) &&
		(f.PermissionType == kmsg.ACLPermissionTypeAny || f.PermissionType == permissionOf(b)) &&
		(f.Host == nil || *f.Host == hostOf(b)) && (f.Principal == nil || *f.Principal == b.Principal)
}

// bindings returns what the filter selects: first the stored ACLs, then the permissions. It fails if they are too many for a response.
func (f *aclFilter) bindings(view *metadata.View, most int, withSubjects bool) (found []policy.Binding, _ apiError) {
	for b := range view.Bindings(textOf(f.Principal)) {
		if !f.selects(&b) || b.Resource == policy.ACLOnSubject && !withSubjects {
			continue
		}
		if found = append(found, b); len(found) > most {
			return nil, newAPIError(kerr.PolicyViolation, "the request matches more than %d ACLs: name a principal or a resource", entriesMax)
		}
	}
	return found, apiError{}
}

func describeACLs(r *request, q *kmsg.DescribeACLsRequest) kmsg.Response {
	filter := aclFilter{
		ResourceType: q.ResourceType, ResourceName: q.ResourceName, ResourcePatternType: q.ResourcePatternType,
		Principal: q.Principal, Host: q.Host, Operation: q.Operation, PermissionType: q.PermissionType,
	}
	var found []policy.Binding
	view, d := usersAdmin{r}.view(metadata.RuleReadUsers, permission.ReadUsers)
	if !d.failed() {
		found, d = filter.bindings(view, entriesMax, isFromMirror(&q.UnknownTags))
	}
	response := &kmsg.DescribeACLsResponse{ErrorCode: d.code, ErrorMessage: d.text}
	if !d.failed() {
		identifyUsers(view, &q.UnknownTags, &response.UnknownTags, found)
	}
	slices.SortStableFunc(found, func(a, b policy.Binding) int {
		return cmp.Or(policy.CompareACLs(a.ACL, b.ACL), strings.Compare(a.Principal, b.Principal))
	})
	var pattern policy.ACL
	for _, b := range slices.CompactFunc(found, func(a, b policy.Binding) bool { return a.ACL == b.ACL && a.Principal == b.Principal }) {
		if next := (policy.ACL{Resource: b.Resource, Prefixed: b.Prefixed, Name: b.Name}); next != pattern {
			pattern = next
			response.Resources = append(response.Resources, kmsg.DescribeACLsResponseResource{
				ResourceType: kmsg.ACLResourceType(b.Resource), ResourceName: b.Name, ResourcePatternType: patternOf(&b),
			})
		}
		last := &response.Resources[len(response.Resources)-1]
		last.ACLs = append(last.ACLs, kmsg.DescribeACLsResponseResourceACL{
			Principal: b.Principal, Host: hostOf(&b), Operation: kmsg.ACLOperation(b.Operation), PermissionType: permissionOf(&b),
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
	var changes aclChanges
	for i := range q.Creations {
		b, d := bindingOf(&q.Creations[i])
		if outcomes[i] = cmp.Or(refusal, d); outcomes[i].failed() {
			changes.narrowingFailed = changes.narrowingFailed || b.Deny
			continue
		}
		if changes.add(b, &outcomes[i]); b.Warning() != "" {
			r.conn.Warn("a new ACL has no effect", slog.String("acl", b.String()), slog.String("reason", b.Warning()))
		} else if strings.HasPrefix(b.Principal, policy.UserPrefix+"CN=") && r.server.cfg.Kafka.TLS.Clients.Username != "subject" {
			r.conn.Warn("a new ACL applies to no client certificate; set kafka.tls.client_username=subject, or name the user", slog.String("acl", b.String()))
		}
	}
	changes.commit(admin, false)
	return &kmsg.CreateACLsResponse{Results: mapped(outcomes, func(d apiError) kmsg.CreateACLsResponseResult {
		return kmsg.CreateACLsResponseResult{ErrorCode: d.code, ErrorMessage: d.text}
	})}
}

func bindingOf(c *kmsg.CreateACLsRequestCreation) (policy.Binding, apiError) {
	b := policy.Binding{Principal: c.Principal, ACL: policy.ACL{
		Resource: policy.ACLResource(c.ResourceType), Prefixed: c.ResourcePatternType == kmsg.ACLResourcePatternTypePrefixed,
		Name: c.ResourceName, Operation: policy.ACLOperation(c.Operation), Deny: c.PermissionType == kmsg.ACLPermissionTypeDeny,
	}}
	if c.Host != policy.Wildcard {
		b.Host = c.Host
	}
	err := b.Check()
	switch {
	case c.PermissionType != permissionOf(&b) || c.ResourcePatternType != patternOf(&b):
		err = errors.New("want an allow or a deny binding with a literal or a prefixed pattern")
	case b.Resource == policy.ACLOnSubject:
		err = errors.New("the resource type is unknown; galgo acl makes ACLs on subjects")
	case c.Host == "":
		err = errors.New("the host is empty; want *, an IP address or a network")
	}
	if err != nil {
		return b, newAPIError(kerr.InvalidRequest, "%s", detailOf(err))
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
	found, outcomes := make([][]policy.Binding, len(q.Filters)), make([][]apiError, len(q.Filters))
	for i := range q.Filters {
		d := refusal
		if !d.failed() {
			found[i], d = (*aclFilter)(&q.Filters[i]).bindings(view, room, false)
		}
		response.Results[i].ErrorCode, response.Results[i].ErrorMessage = d.code, d.text
		room, outcomes[i] = room-len(found[i]), make([]apiError, len(found[i]))
		for j, b := range found[i] {
			if b.IsPermission {
				outcomes[i][j] = permissionStays
			} else {
				changes.add(b, &outcomes[i][j])
			}
		}
	}
	changes.commit(admin, true)
	for i := range found {
		for j, b := range found[i] {
			response.Results[i].MatchingACLs = append(response.Results[i].MatchingACLs, kmsg.DeleteACLsResponseResultMatchingACL{
				ErrorCode: outcomes[i][j].code, ErrorMessage: outcomes[i][j].text, ResourceType: kmsg.ACLResourceType(b.Resource), ResourceName: b.Name, ResourcePatternType: patternOf(&b),
				Principal: b.Principal, Host: hostOf(&b), Operation: kmsg.ACLOperation(b.Operation), PermissionType: permissionOf(&b),
			})
		}
	}
	return response
}

var permissionStays = newAPIError(kerr.PolicyViolation, "this binding shows a permission of the user, which stays: see galgo user revoke")

// aclChanges collects the bindings that a request creates or deletes.
type aclChanges struct {
	bindings []policy.Binding
	outcomes []*apiError
	// narrowingFailed means that a part of the request which takes rights away has failed. The rest would grant what that forbids.
	narrowingFailed bool
}

var unlimitedGrant = newAPIError(kerr.InvalidRequest, "this binding is left as it is, because another one of the request, which takes rights away, has failed")

func (all *aclChanges) add(b policy.Binding, outcome *apiError) {
	all.bindings, all.outcomes = append(all.bindings, b), append(all.outcomes, outcome)
}

func (all *aclChanges) commit(admin usersAdmin, remove bool) {
	for _, c := range policy.ChangesOfBindings(all.bindings, remove) {
		d := unlimitedGrant
		if c.Narrows || !all.narrowingFailed {
			d = admin.retry(func() apiError { return admin.change(schema.OperationAlterPrincipal, c.PrincipalChange) })
		}
		all.narrowingFailed = all.narrowingFailed || c.Narrows && d.failed()
		for _, i := range c.Indexes {
			*all.outcomes[i] = d
		}
	}
}
