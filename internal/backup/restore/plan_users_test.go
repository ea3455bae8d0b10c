package restore

import (
	"fmt"
	"testing"

	"galgo"
	"galgo/internal/api/permission"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

var aliceID = galgo.NamedID("alice")

func (c *catalog) grantToAlice(p galgo.Permissions) {
	c.t.Helper()
	c.logged(schema.OperationUpdatePermissions, metadata.NewPermissions{User: aliceID, Permissions: &p})
}

func (c *catalog) createAlice() {
	c.t.Helper()
	c.logged(schema.OperationCreateUser, metadata.NewUser{Username: "alice", PasswordHash: "z", Active: true})
}

func describeUsers(p *plan) (text string) {
	for i, u := range p.users {
		text += fmt.Sprintf("%s %s %t %d", u.Name, u.PasswordHash, u.Active, len(p.tokens[i]))
		for _, g := range permission.Grants(u.Permissions) {
			if len(g.Names) > 0 {
				text += fmt.Sprint(" ", g.Target, g.Names)
			}
		}
	}
	return text
}

func TestAPointInTimeHasOnlyTheRightsOfBothBackups(t *testing.T) {
	const on0, on1, on9 = " [0 0] [poll_messages]", " [0 1] [poll_messages]", " [0 9] [poll_messages]"
	onTopic1 := func(p galgo.TopicPermissions) []galgo.StreamPermissions {
		p.TopicID = 1
		return []galgo.StreamPermissions{{Topics: []galgo.TopicPermissions{p}}}
	}
	remove := func(c *catalog) { c.request(schema.OperationDeleteUser, schema.UserRequest{User: aliceID}) }
	for name, c := range map[string]struct {
		change func(*catalog)
		want   string
	}{
		"unchanged":     {func(*catalog) {}, "alice y true 2" + on0 + on1 + on9},
		"deleted":       {remove, ""},
		"created again": {func(c *catalog) { remove(c); c.createAlice() }, ""},
		"disabled": {func(c *catalog) {
			c.request(schema.OperationUpdateUser, schema.UpdateUserRequest{User: aliceID, Status: new(galgo.UserInactive)})
		}, "alice y false 2" + on0 + on1 + on9},
		"new password": {func(c *catalog) {
			alice, _ := c.m.View().User(aliceID)
			c.logged(schema.OperationChangePassword, metadata.NewPassword{User: aliceID, Verified: alice.PasswordOp, PasswordHash: "z"})
		}, "alice z true 2" + on0 + on1 + on9},
		"token revoked": {func(c *catalog) {
			c.request(schema.OperationDeleteUserToken, schema.DeleteUserTokenRequest{User: aliceID, Name: "one"})
		}, "alice y true 1" + on0 + on1 + on9},
		"all revoked": {func(c *catalog) { c.grantToAlice(galgo.Permissions{}) }, "alice y true 2"},
		"some revoked, others granted": {func(c *catalog) {
			c.grantToAlice(galgo.Permissions{Global: galgo.GlobalPermissions{ManageUsers: true}, Streams: onTopic1(galgo.TopicPermissions{PollMessages: true, SendMessages: true})})
		}, "alice y true 2" + on1},
		"granted on a later topic with the id of a restored one": {func(c *catalog) {
			c.on(schema.OperationDeleteTopic, "b")
			c.create("later", 1)
			c.grantToAlice(galgo.Permissions{Streams: onTopic1(galgo.TopicPermissions{PollMessages: true})})
		}, "alice y true 2"},
	} {
		source := seeded(t, 1)
		line := timeline{earlier: source.backup(), until: source.op}
		c.change(source)
		line.from = source.backup()
		p := mustPlan(t, line, metadata.RestoreSource{})
		if got := describeUsers(p); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
		newCatalog(t, "admin").restore(metadata.RestoreSource{}, p, true)
	}
}

func TestAGroupDoesNotPassToAnotherUserOfTheSameName(t *testing.T) {
	same, other := seeded(t, 1), newCatalog(t, "root")
	other.createAlice()
	line, source := timeline{from: same.backup()}, metadata.RestoreSource{Stream: "shop", AsStream: "copy"}
	for target, want := range map[*catalog]string{same: "alice", other: ""} {
		p, err := newPlan(line, &source, target.m.View())
		if err != nil {
			t.Fatal(err)
		}
		if g := p.groups[0]; g.Owner != want || g.Creator != want || g.Payer != want {
			t.Errorf("got %+v, want the user %q", g, want)
		}
	}
}
