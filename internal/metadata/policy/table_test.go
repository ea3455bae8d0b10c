package policy

import (
	"fmt"
	"strconv"
	"testing"

	"galgo"
	"galgo/internal/metadata/schema"
)

func TestACLsOfAUserAreLimited(t *testing.T) {
	pt, all := New(), PrincipalChange{Name: "ann"}
	for i := range ACLsMax {
		all.Add = append(all.Add, ACL{ACLOnTopic, false, strconv.Itoa(i), ACLRead, false, ""})
	}
	more := PrincipalChange{Name: "ann", Add: []ACL{{ACLOnTopic, false, "more", ACLRead, false, ""}}}
	if pt.Apply(&all) != galgo.CodeOK || pt.Apply(&more) == galgo.CodeOK || pt.MostACLs() != ACLsMax {
		t.Errorf("the user has %d ACLs", pt.MostACLs())
	}
}

func TestOnlyByteRatesOfUsersExistBelowLevel5(t *testing.T) {
	c := PrincipalChange{Name: "ann"}
	if c.SetQuota(Quota{Kind: Consume, Value: 1}); c.Level() != schema.Level3 {
		t.Error("a byte rate needs more than level 3")
	}
	c.SetQuota(Quota{Kind: RequestTime, Value: 55})
	if c.Level() != schema.Level5 {
		t.Errorf("a quota of time needs level %d", c.Level())
	}
}

func TestQuotasFollowARenameUpToTheirLimit(t *testing.T) {
	pt, c := New(), PrincipalChange{Name: "ann"}
	for i := range QuotasMax {
		c.SetQuota(Quota{OneClientID, fmt.Sprint(i), Produce, 1})
	}
	pt.Apply(&c)
	pt.Rename("ann", "anna")
	if code := pt.Apply(&PrincipalChange{Name: "anna", Quotas: []Quota{{Kind: Mutations, Value: 1}}}); code != CodeTooManyQuotas || pt.MostQuotas() != QuotasMax {
		t.Errorf("got %v and %d quotas", code, pt.MostQuotas())
	}
}
