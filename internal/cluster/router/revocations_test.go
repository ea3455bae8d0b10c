package router

import (
	"testing"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

func TestOnlyUpdatesOfUsersRevoke(t *testing.T) {
	id := galgo.NumericID(1)
	for scope, want := range map[galgo.OptionScope]bool{galgo.ScopeUser: true, galgo.ScopeStream: false, galgo.ScopeTopic: false} {
		body := schema.UpdateResourceRequest{Scope: scope, Stream: id, Topic: id, User: id}.Append(nil)
		if got := mustReachAllNodes(&metadata.Request{Operation: schema.OperationUpdateResource, Body: body}); got != want {
			t.Errorf("an update of scope %d must reach all nodes: %v", scope, got)
		}
	}
}
