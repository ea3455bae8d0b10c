package restore

import (
	"strings"
	"testing"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

func TestARestoreDropsNoDenial(t *testing.T) {
	source, target := newCatalog(t, "root"), newCatalog(t, "root")
	raise := metadata.Input{Operation: schema.OperationRaiseLevel, Body: metadata.RaiseLevel{Level: schema.Level5, ID: metadata.ClusterID{1}, Founders: []metadata.NodeInfo{{Name: "a", Disk: metadata.DiskID{1}}}}.Encode()}
	deny := func(topic string) []metadata.ACL {
		return []metadata.ACL{{Resource: metadata.ACLOnTopic, Name: topic, Operation: metadata.ACLRead, Deny: true}}
	}
	source.succeed(raise)
	source.logged(schema.OperationAlterPrincipal, metadata.PrincipalChange{Name: "ann", Add: deny("then")})
	source.logged(schema.OperationCreateUser, metadata.NewUser{Username: "ann", PasswordHash: "$argon2id$x", Active: true})
	line := timeline{earlier: source.backup()}
	source.logged(schema.OperationAlterPrincipal, metadata.PrincipalChange{Name: "ann", Remove: deny("then"), Add: deny("now")})
	source.request(schema.OperationUpdateUser, schema.UpdateUserRequest{User: galgo.NamedID("ann"), Username: new("anna")})
	line.from = source.backup()
	if _, err := newPlan(line, new(metadata.RestoreSource), target.m.View()); err == nil || !strings.Contains(err.Error(), "level 5") {
		t.Errorf("at level 3: %v", err)
	}
	target.succeed(raise)
	p, err := newPlan(line, new(metadata.RestoreSource), target.m.View())
	if err != nil {
		t.Fatal(err)
	}
	target.restore(metadata.RestoreSource{}, p, false)
	if got := target.m.View().Principal("anna").ACLs; len(got) != 2 {
		t.Errorf("restored %v", got)
	}
}
