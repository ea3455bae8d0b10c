package kafka

import (
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo/internal/api/permission"
	"galgo/internal/metadata"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
)

// The types of the parts of an entity. Addresses have no quotas.
const (
	userEntity    = "user"
	clientEntity  = "client-id"
	addressEntity = "ip"
)

// entityPart has no name if it is the default of its type.
type entityPart = kmsg.DescribeClientQuotasResponseEntryEntity

func describeClientQuotas(r *request, q *kmsg.DescribeClientQuotasRequest) kmsg.Response {
	response := &kmsg.DescribeClientQuotasResponse{Entries: []kmsg.DescribeClientQuotasResponseEntry{}}
	view, d := usersAdmin{r}.view(metadata.RuleReadQuotas, permission.ReadUsers)
	if !d.failed() {
		d = checkQuotaFilter(q.Components)
	}
	if d.failed() {
		response.ErrorCode, response.ErrorMessage = d.code, d.text
		return response
	}
	count := 0
	for range selectQuotas(view, q) {
		count++
	}
	if !r.reserve(count) {
		return nil
	}
	response.Entries = slices.AppendSeq(response.Entries, selectQuotas(view, q))
	return response
}

func checkQuotaFilter(components []kmsg.DescribeClientQuotasRequestComponent) apiError {
	seen := map[string]bool{}
	for _, c := range components {
		switch {
		case c.EntityType == "" || seen[c.EntityType]:
			return newAPIError(kerr.InvalidRequest, "the filter has an empty entity type, or one twice")
		case c.EntityType != userEntity && c.EntityType != clientEntity && c.EntityType != addressEntity:
			return newAPIError(kerr.UnsupportedVersion, "the entity type %.100q is unknown; want %s or %s", c.EntityType, userEntity, clientEntity)
		case c.MatchType < kmsg.QuotasMatchTypeExact || c.MatchType > kmsg.QuotasMatchTypeAny || (c.MatchType == kmsg.QuotasMatchTypeExact) != (c.Match != nil):
			return newAPIError(kerr.InvalidRequest, "the filter of %s has match type %d; want 0 with a name, or 1 or 2 without one", c.EntityType, c.MatchType)
		}
		seen[c.EntityType] = true
	}
	if seen[addressEntity] && len(seen) > 1 {
		return newAPIError(kerr.InvalidRequest, "a filter of %s can have no other component", addressEntity)
	}
	return apiError{}
}

// selectQuotas yields the entities that pass a filter, with their quotas.
func selectQuotas(view *metadata.View, filter *kmsg.DescribeClientQuotasRequest) iter.Seq[kmsg.DescribeClientQuotasResponseEntry] {
	return func(yield func(kmsg.DescribeClientQuotasResponseEntry) bool) {
		for p := range view.Principals() {
			for rest := p.AllQuotas(); len(rest) > 0; {
				first := rest[0]
				entry := kmsg.DescribeClientQuotasResponseEntry{Entity: entityOf(p.Name, first)}
				for ; len(rest) > 0 && rest[0].Scope == first.Scope && rest[0].ClientID == first.ClientID; rest = rest[1:] {
					entry.Values = append(entry.Values, kmsg.DescribeClientQuotasResponseEntryValue{Key: rest[0].Kind.String(), Value: rest[0].Value})
				}
				if selectsEntity(filter, entry.Entity) && !yield(entry) {
					return
				}
			}
		}
	}
}

func entityOf(principal string, q policy.Quota) (parts []entityPart) {
	if principal == policy.Wildcard {
		parts = append(parts, entityPart{Type: userEntity})
	} else if principal != policy.AnyUser {
		parts = append(parts, entityPart{Type: userEntity, Name: new(principal)})
	}
	switch q.Scope {
	case policy.EachClientID:
		parts = append(parts, entityPart{Type: clientEntity})
	case policy.OneClientID:
		parts = append(parts, entityPart{Type: clientEntity, Name: new(q.ClientID)})
	}
	return parts
}

func selectsEntity(filter *kmsg.DescribeClientQuotasRequest, parts []entityPart) bool {
	for _, c := range filter.Components {
		if !slices.ContainsFunc(parts, func(p entityPart) bool {
			return p.Type == c.EntityType && (c.MatchType == kmsg.QuotasMatchTypeAny || (p.Name == nil) == (c.Match == nil) && textOf(p.Name) == textOf(c.Match))
		}) {
			return false
		}
	}
	return !filter.Strict || len(parts) == len(filter.Components)
}

func alterClientQuotas(r *request, q *kmsg.AlterClientQuotasRequest) kmsg.Response {
	response, admin := new(kmsg.AlterClientQuotasResponse), usersAdmin{r}
	for _, e := range q.Entries {
		d := r.retry(func() apiError {
			_, d := admin.viewToChange(metadata.RuleManageQuotas)
			if d.failed() {
				return d
			}
			change, err := quotaChangeOf(&e)
			switch {
			case err != nil:
				return newAPIError(kerr.InvalidRequest, "%s; nothing of this entry was stored", detailOf(err))
			case q.ValidateOnly:
				return apiError{}
			}
			if d = admin.change(schema.OperationAlterPrincipal, change); r.outcome == policy.CodeTooManyQuotas {
				return newAPIError(kerr.PolicyViolation, "the change would exceed the limit %s, which is %d; nothing of this entry was stored", metadata.LimitQuotasPerUser, policy.QuotasMax)
			}
			return d
		})
		entity := mapped(e.Entity, func(part kmsg.AlterClientQuotasRequestEntryEntity) kmsg.AlterClientQuotasResponseEntryEntity {
			return kmsg.AlterClientQuotasResponseEntryEntity{Type: part.Type, Name: part.Name}
		})
		response.Entries = append(response.Entries, kmsg.AlterClientQuotasResponseEntry{Entity: entity, ErrorCode: d.code, ErrorMessage: d.text})
	}
	return response
}

func quotaChangeOf(e *kmsg.AlterClientQuotasRequestEntry) (policy.PrincipalChange, error) {
	name, q, err := parseEntity(e.Entity)
	c := policy.PrincipalChange{Name: name}
	if err != nil {
		return c, err
	}
	var seen [len(policy.QuotaNames)]bool
	for _, op := range e.Ops {
		kind := slices.Index(policy.QuotaNames[:], op.Key)
		q.Kind, q.Value = policy.QuotaKind(kind), op.Value
		switch {
		case op.Remove && kind < 0: // It is not set, and tools remove all keys that they know.
			continue
		case kind < 0:
			return c, fmt.Errorf("the quota %.100q is not supported; want one of %s", op.Key, strings.Join(policy.QuotaNames[:], ", "))
		case seen[kind]:
			return c, fmt.Errorf("the request changes %s twice", op.Key)
		case op.Remove:
			q.Value = 0
		case op.Value == 0:
			return c, fmt.Errorf("%s is 0, want a number above 0, or remove the quota", op.Key)
		}
		if err := q.Check(); err != nil {
			return c, err
		}
		seen[kind] = true
		c.SetQuota(q)
	}
	return c, nil
}

// parseEntity is the inverse of entityOf.
func parseEntity(parts []kmsg.AlterClientQuotasRequestEntryEntity) (principal string, q policy.Quota, err error) {
	if len(parts) == 0 || len(parts) > 2 || len(parts) == 2 && parts[0].Type == parts[1].Type {
		return "", q, errors.New("want an entity of one user, one client id, or one of each")
	}
	principal = policy.AnyUser
	for _, p := range parts {
		switch {
		case p.Type == userEntity && p.Name == nil:
			principal = policy.Wildcard
		case p.Type == userEntity:
			principal, err = *p.Name, schema.ValidateUsername(*p.Name)
		case p.Type == clientEntity && p.Name == nil:
			q.Scope = policy.EachClientID
		case p.Type == clientEntity:
			q.Scope, q.ClientID = policy.OneClientID, *p.Name
		default:
			return "", q, fmt.Errorf("quotas of the entity type %.100q are not supported; want %s or %s", p.Type, userEntity, clientEntity)
		}
	}
	return principal, q, err
}
