package restore

import (
	"strings"
	"testing"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/topology"
)

func TestLongUserNamesAreRestoredOnlyAtLevel5(t *testing.T) {
	source, target, long := newCatalog(t, "root"), newCatalog(t, "root"), strings.Repeat("x", galgo.NameMax)
	raise := metadata.Input{Operation: schema.OperationRaiseLevel, Body: metadata.RaiseLevel{Level: schema.Level5, ID: metadata.ClusterID{1}, Founders: []topology.NodeInfo{{Name: "a", Disk: topology.DiskID{1}}}}.Encode()}
	source.succeed(raise)
	source.logged(schema.OperationCreateUser, metadata.NewUser{Username: long, PasswordHash: "x"})
	source.logged(schema.OperationCreateUserToken, metadata.NewUserToken{User: galgo.NamedID(long), Token: metadata.NewToken{Name: "job"}})
	line := timeline{from: source.backup()}
	if _, err := newPlan(line, new(metadata.RestoreSource), target.m.View()); err == nil || !strings.Contains(err.Error(), "level 5") {
		t.Errorf("at level 3: %v", err)
	}
	target.succeed(raise)
	p, err := newPlan(line, new(metadata.RestoreSource), target.m.View())
	if err != nil {
		t.Fatal(err)
	}
	target.restore(metadata.RestoreSource{}, p, false)
	if u, ok := target.m.View().User(galgo.NamedID(long)); !ok || u.Tokens != 1 {
		t.Errorf("restored %+v", u)
	}
}
