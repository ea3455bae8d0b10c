package restore

import (
	"strings"
	"testing"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

func TestLongUserNamesAreRestored(t *testing.T) {
	source, target, long := newCatalog(t, "root"), newCatalog(t, "root"), strings.Repeat("x", galgo.NameMax)
	source.logged(schema.OperationCreateUser, metadata.NewUser{Username: long, PasswordHash: "x"})
	source.logged(schema.OperationCreateUserToken, metadata.NewUserToken{User: galgo.NamedID(long), Token: metadata.NewToken{Name: "job"}})
	line := timeline{from: source.backup()}
	p, err := newPlan(line, new(metadata.RestoreSource), target.m.View())
	if err != nil {
		t.Fatal(err)
	}
	target.restore(metadata.RestoreSource{}, p, false)
	if u, ok := target.m.View().User(galgo.NamedID(long)); !ok || u.Tokens != 1 {
		t.Errorf("restored %+v", u)
	}
}
