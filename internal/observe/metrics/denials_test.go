package metrics

import (
	"testing"

	"galgo"
	"galgo/internal/broker/brokertest"
	"galgo/internal/metadata"
	"galgo/internal/metadata/policy"
)

func TestADenialHidesTheSeriesOfAGroup(t *testing.T) {
	n := brokertest.NewNode(t)
	who := n.UserWith(t, "ann", galgo.GlobalPermissions{ReadTopics: true}, policy.ACL{Resource: policy.ACLOnGroup, Name: "g", Operation: policy.ACLDescribe, Deny: true})
	for group, shown := range map[string]bool{"g": false, "other": true, "": true} {
		if (sample{topic: new(metadata.Topic), group: group}).isShownTo(n.View(), who) != shown {
			t.Errorf("group %q: want %v", group, shown)
		}
	}
}
