package admin

import (
	"testing"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/broker/brokertest"
	"galgo/internal/metadata/policy"
)

func TestARestoreHeedsDenials(t *testing.T) {
	n := brokertest.NewNode(t)
	who := n.UserWith(t, "ann", galgo.GlobalPermissions{ManageStreams: true},
		policy.ACL{Resource: policy.ACLOnSubject, Name: "hr.pay-value", Operation: policy.ACLRead, Deny: true},
		policy.ACL{Resource: policy.ACLOnTopic, Name: "s.secret", Operation: policy.ACLRead, Deny: true},
		policy.ACL{Resource: policy.ACLOnTopic, Name: "pay.", Prefixed: true, Operation: policy.ACLWrite, Deny: true})
	for r, allowed := range map[adminapi.RestoreRequest]bool{
		{Stream: "s", Topic: "secret", AsTopic: "copy"}: false, {Stream: "s", AsStream: "copy"}: false, {Stream: "x", AsStream: "pay"}: false,
		{Stream: "hr", Topic: "pay", AsTopic: "copy"}: false, {Stream: "hr", AsStream: "copy"}: false, {Stream: "hr", Topic: "pa", AsTopic: "copy"}: true,
		{Stream: "s", Topic: "open", AsTopic: "copy"}: true, {Stream: "s"}: true,
	} {
		if err := checkDenials(n.View(), who, &r); (err == nil) != allowed {
			t.Errorf("%+v: %v", r, err)
		}
	}
}
