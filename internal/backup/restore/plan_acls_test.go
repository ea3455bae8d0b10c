package restore

import (
	"slices"
	"testing"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
)

func TestARestoreDropsNoDenial(t *testing.T) {
	source, target := newCatalog(t, "root"), newCatalog(t, "root")
	deny := func(topic string) []policy.ACL {
		return []policy.ACL{{Resource: policy.ACLOnTopic, Name: topic, Operation: policy.ACLRead, Deny: true}}
	}
	source.logged(schema.OperationAlterPrincipal, policy.PrincipalChange{Name: "ann", Add: deny("then")})
	source.logged(schema.OperationCreateUser, metadata.NewUser{Username: "ann", PasswordHash: "$argon2id$x", Active: true})
	line := timeline{earlier: source.backup()}
	source.logged(schema.OperationAlterPrincipal, policy.PrincipalChange{Name: "ann", Remove: deny("then"), Add: deny("now")})
	source.request(schema.OperationUpdateUser, schema.UpdateUserRequest{User: galgo.NamedID("ann"), Username: new("anna")})
	line.from = source.backup()
	p, err := newPlan(line, new(metadata.RestoreSource), target.m.View())
	if err != nil {
		t.Fatal(err)
	}
	target.restore(metadata.RestoreSource{}, p, false)
	if got := target.m.View().Principal("anna").ACLs; len(got) != 2 {
		t.Errorf("restored %v", got)
	}
}

func TestACopyUnderAnotherNameGetsTheDenialsOfThenAndOfNow(t *testing.T) {
	c := newCatalog(t, "root")
	c.create("orders", 1)
	deny := func(user, name string, prefixed bool) policy.PrincipalChange {
		return policy.PrincipalChange{Name: user, Add: []policy.ACL{{Resource: policy.ACLOnTopic, Name: name, Prefixed: prefixed, Operation: policy.ACLRead, Deny: true}}}
	}
	c.logged(schema.OperationAlterPrincipal, deny("then", "shop.orders", false))
	c.logged(schema.OperationAlterPrincipal, deny("other", "shop.other", false))
	ofSchema := policy.ACL{Resource: policy.ACLOnSubject, Name: "shop.orders-value", Operation: policy.ACLRead, Deny: true}
	c.logged(schema.OperationAlterPrincipal, policy.PrincipalChange{Name: "other", Add: []policy.ACL{ofSchema}})
	line := timeline{from: c.backup()}
	c.logged(schema.OperationAlterPrincipal, policy.PrincipalChange{Name: "then", Remove: deny("then", "shop.orders", false).Add})
	c.logged(schema.OperationAlterPrincipal, deny("now", "shop.o", true))
	source := metadata.RestoreSource{Stream: "shop", Topic: "orders", AsStream: "shop", AsTopic: "copy"}
	p, err := newPlan(line, &source, c.m.View())
	if err != nil {
		t.Fatal(err)
	}
	c.restore(source, p, true)
	ofSchema.Name = "shop.copy-value"
	if !slices.Contains(c.m.View().Principal("other").ACLs, ofSchema) {
		t.Error("the subject of the copy lacks its denial")
	}
	for user, want := range map[string]bool{"then": true, "now": true, "other": false} {
		if got := slices.Contains(c.m.View().Principal(user).ACLs, deny(user, "shop.copy", false).Add[0]); got != want {
			t.Errorf("%s is denied the copy: %t", user, got)
		}
	}
}
