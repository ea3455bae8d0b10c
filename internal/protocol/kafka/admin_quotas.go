package kafka

import (
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/permission"
)

// userEntity is the only kind of entity that has quotas. A client chooses its client id, so a quota on that would not bind it.
const userEntity = "user"

var directions = []metadata.Direction{metadata.Produce, metadata.Consume}

func describeClientQuotas(r *request, q *kmsg.DescribeClientQuotasRequest) kmsg.Response {
	response := &kmsg.DescribeClientQuotasResponse{Entries: []kmsg.DescribeClientQuotasResponseEntry{}}
	view, d := usersAdmin{r}.view(metadata.RuleReadQuotas, permission.ReadUsers)
	if d.failed() {
		response.ErrorCode, response.ErrorMessage = d.code, d.text
		return response
	}
	if len(q.Components) > 1 || len(q.Components) == 0 && q.Strict { // Each entity here has one component.
		return response
	}
	for p := range view.Principals() {
		if p.Rates == (metadata.Rates{}) || len(q.Components) == 1 && !selectsUser(q.Components[0], p.Name) {
			continue
		}
		entry := kmsg.DescribeClientQuotasResponseEntry{Entity: []kmsg.DescribeClientQuotasResponseEntryEntity{{Type: userEntity}}}
		if p.Name != metadata.Wildcard {
			entry.Entity[0].Name = &p.Name
		}
		for _, d := range directions {
			if p.Rates[d] > 0 {
				entry.Values = append(entry.Values, kmsg.DescribeClientQuotasResponseEntryValue{Key: d.String(), Value: float64(p.Rates[d])})
			}
		}
		response.Entries = append(response.Entries, entry)
	}
	return response
}

func selectsUser(c kmsg.DescribeClientQuotasRequestComponent, name string) bool {
	switch {
	case c.EntityType != userEntity:
		return false
	case c.MatchType == kmsg.QuotasMatchTypeExact:
		return textOf(c.Match) == name && name != metadata.Wildcard
	case c.MatchType == kmsg.QuotasMatchTypeDefault:
		return name == metadata.Wildcard
	}
	return true
}

func alterClientQuotas(r *request, q *kmsg.AlterClientQuotasRequest) kmsg.Response {
	response, admin := new(kmsg.AlterClientQuotasResponse), usersAdmin{r}
	for _, e := range q.Entries {
		d := r.retry(func() apiError {
			if _, d := admin.viewToChange(metadata.RuleManageQuotas); d.failed() {
				return d
			}
			change, d := quotaChangeOf(&e)
			if d.failed() || q.ValidateOnly {
				return d
			}
			return admin.change(schema.OperationAlterPrincipal, change)
		})
		entity := mapped(e.Entity, func(part kmsg.AlterClientQuotasRequestEntryEntity) kmsg.AlterClientQuotasResponseEntryEntity {
			return kmsg.AlterClientQuotasResponseEntryEntity{Type: part.Type, Name: part.Name}
		})
		response.Entries = append(response.Entries, kmsg.AlterClientQuotasResponseEntry{Entity: entity, ErrorCode: d.code, ErrorMessage: d.text})
	}
	return response
}

func quotaChangeOf(e *kmsg.AlterClientQuotasRequestEntry) (c metadata.PrincipalChange, _ apiError) {
	if len(e.Entity) != 1 || e.Entity[0].Type != userEntity {
		return c, newAPIError(kerr.InvalidRequest, "only users have quotas, not client ids or addresses")
	}
	c.Name = metadata.Wildcard
	if name := e.Entity[0].Name; name != nil {
		if err := schema.ValidateUsername(*name); err != nil {
			return c, newAPIError(kerr.InvalidRequest, "%s", detailOf(err))
		}
		c.Name = *name
	}
	for _, op := range e.Ops {
		d := slices.IndexFunc(directions, func(d metadata.Direction) bool { return d.String() == op.Key })
		switch {
		case d < 0 && op.Remove: // It is not set, and tools remove all keys that they know.
		case d < 0:
			return c, newAPIError(kerr.InvalidRequest, "the quota %.100q is not supported; want %v or %v", op.Key, metadata.Produce, metadata.Consume)
		case c.SetRate[d]:
			return c, newAPIError(kerr.InvalidRequest, "the request changes %s twice", op.Key)
		case op.Remove:
			c.SetRate[d] = true
		case op.Value < 1 || op.Value > math.MaxInt64 || op.Value != math.Trunc(op.Value):
			return c, newAPIError(kerr.InvalidRequest, "%s is %v, want a whole number of bytes a second, from 1", op.Key, op.Value)
		default:
			c.SetRate[d], c.Rates[d] = true, uint64(op.Value)
		}
	}
	return c, apiError{}
}
