package broker_test

import (
	"testing"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/broker"
	"galgo/internal/broker/admin"
)

// A row only names its permission, so a handler that forgets the check would be open to every user.
func TestEveryAdminCallChecksItsPermission(t *testing.T) {
	r := newRig(t)
	app, conn := r.withReader(), r.broker.NewRequestConn(broker.TransportHTTP, "")
	for _, call := range adminapi.All() {
		h := admin.HandlerOf(call)
		if call.Needs == "" {
			continue
		}
		request := h.NewRequest()
		if e, ok := request.(*adminapi.Enforcement); ok {
			e.Enforced = new(true)
		}
		_, err := h.Serve(admin.Caller{Query: conn.QueryNode(t.Context(), conn.Sessionless(&app, "")), Who: &app}, request)
		if code, _ := galgo.CodeOf(err); code != galgo.CodeUnauthorized {
			t.Errorf("%s without %s: got %v, want %v", call.Name, call.Needs, err, galgo.CodeUnauthorized)
		}
	}
}
