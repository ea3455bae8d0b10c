package broker

import (
	"testing"
	"time"

	"galgo/internal/api/adminapi"
	"galgo/internal/metadata/policy"
)

func TestAuditFilter(t *testing.T) {
	type details = map[string]string
	at, orders := time.Unix(100, 0), adminapi.AuditRequest{Stream: "shop", Topic: "orders"}
	for _, c := range []struct {
		filter  adminapi.AuditRequest
		action  string
		details details
		want    bool
	}{
		{orders, "delete topic", details{"stream": "shop", "topic": "orders"}, true},
		{orders, "delete topic", details{"stream": "other", "topic": "orders"}, false},
		{orders, "update topic", details{"stream": "shop", "topic": "old", "new_name": "orders"}, true},
		{orders, "alter", details{"acls_added": `Read on group "g" Deny Read on topic "shop.orders"`}, true},
		{orders, "alter", details{"acls_removed": `Read on group "shop.orders"`}, false},
		{orders, "update permissions", details{"revoked": "read_users shop/orders:send_messages"}, true},
		{orders, "update permissions", details{"granted": "shop/orders2:send_messages"}, false},
		{orders, "update permissions", details{"granted": `"my shop"/orders:send_messages "a shop:b":read_stream`}, false},
		{adminapi.AuditRequest{Stream: "my shop"}, "update permissions", details{"granted": `read_users "my shop"/orders:send_messages`}, true},
		{orders, "alter", details{"acls_added": policy.ACL{Resource: policy.ACLOnTopic, Prefixed: true, Name: "shop.", Host: "::1"}.String()}, true},
		{adminapi.AuditRequest{Group: `a on group "b"`}, "alter", details{"acls_added": policy.ACLRead.On(policy.ACLOnGroup, `a on group "b"`).ACL().String()}, true},
		{orders, "delete stream", details{"stream": "shop"}, true},
		{orders, "create stream", details{"stream": "shop"}, false},
		{orders, "DeleteRecords", details{"topic": "shop.orders"}, true},
		{orders, "OffsetCommit", details{"offsets": "a/0=1 shop.orders/0=1"}, true},
		{orders, "OffsetCommit", details{"offsets": "shop.orders2/0=1"}, false},
		{adminapi.AuditRequest{Stream: "shop"}, "update user", details{"target_user": "bob", "new_name": "shop"}, false},
		{adminapi.AuditRequest{TargetUser: "ann"}, "create token", details{"token_name": "ci"}, true},
		{adminapi.AuditRequest{TargetUser: "ann"}, "create token", details{"target_user": "bob", "token_name": "ci"}, false},
		{adminapi.AuditRequest{Group: "g"}, "seek", details{"group": "h"}, false},
		{adminapi.AuditRequest{User: "an"}, "seek", nil, false},
		{adminapi.AuditRequest{User: "ann", Since: at}, "seek", nil, true},
		{adminapi.AuditRequest{Since: at.Add(1)}, "seek", nil, false},
		{adminapi.AuditRequest{Until: at}, "seek", nil, false},
	} {
		record := reportedRecord{AuditRecord: adminapi.AuditRecord{Time: adminapi.Time{Time: at}, User: "ann", Action: c.action, Details: c.details}}
		if got := record.passes(&c.filter); got != c.want {
			t.Errorf("%+v selects %s %v: %t, want %t", c.filter, c.action, c.details, got, c.want)
		}
	}
}
