package engine

import (
	"testing"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

func TestAGrantBehindARevocationKeepsItBelowLevel5(t *testing.T) {
	w, _ := withTopic(t, healthy())
	first, _ := w.login(galgo.ClientID{101})
	second, _ := w.login(galgo.ClientID{102})
	app := galgo.NamedID("app")
	polls, sends := &galgo.Permissions{Global: galgo.GlobalPermissions{PollMessages: true}}, &galgo.Permissions{Global: galgo.GlobalPermissions{SendMessages: true}}
	w.call(first, schema.OperationCreateUser, metadata.NewUser{Username: "app", PasswordHash: "x", Permissions: polls}.Append(nil))
	w.submit(first, schema.OperationUpdatePermissions, metadata.NewPermissions{User: app, Revoked: polls}.Append(nil))
	w.call(second, schema.OperationUpdatePermissions, metadata.NewPermissions{User: app, Permissions: sends, Revoked: new(galgo.Permissions)}.Append(nil))
	view := w.engine.View()
	if u, _ := view.User(app); u.Permissions.Global != sends.Global || view.Level() >= schema.Level5 {
		t.Errorf("at level %d the user has %+v, want only the grant", view.Level(), u.Permissions.Global)
	}
}
