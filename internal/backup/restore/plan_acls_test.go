package restore

import (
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
