package metrics

import (
	"testing"

	"galgo"
	"galgo/internal/broker/brokertest"
	"galgo/internal/metadata"
)

func TestADenialHidesTheSeriesOfAGroup(t *testing.T) {
	n := brokertest.NewNode(t)
	n.RaiseToLevel5()
	who := n.UserWith(t, "ann", galgo.GlobalPermissions{ReadTopics: true}, metadata.ACL{Resource: metadata.ACLOnGroup, Name: "g", Operation: metadata.ACLDescribe, Deny: true})
	for group, shown := range map[string]bool{"g": false, "other": true, "": true} {
		if (sample{topic: new(metadata.Topic), group: group}).isShownTo(n.View(), who) != shown {
			t.Errorf("group %q: want %v", group, shown)
		}
	}
}
