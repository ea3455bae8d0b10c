package topics

import (
	"maps"
	"slices"
	"testing"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/broker/brokertest"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

func rulesAt(n *brokertest.Node) (Rules, *metadata.Topic) {
	t, _ := n.View().Topic(galgo.NumericID(0), galgo.NumericID(0))
	return Rules{view: n.View(), node: &broker.TopicOptions{KeepUnread: true}, replicas: schema.ReplicaRules{Nodes: 1}}, t
}

// withOldTopic returns a node at the level of the previous release, with a topic that has the old rules.
func withOldTopic(t *testing.T) *brokertest.Node {
	n := brokertest.NewNodeAt(t, schema.Level4)
	n.AsRoot(t, schema.OperationCreateStream, schema.CreateStreamRequest{Name: "s"})
	n.AsRoot(t, schema.OperationCreateTopic, schema.CreateTopicRequest{Stream: galgo.NumericID(0), Name: "t", Partitions: 1})
	n.RaiseTo(schema.LevelServed)
	return n
}

func valuesAt(n *brokertest.Node) map[string]string {
	rules, topic := rulesAt(n)
	values := map[string]string{}
	for _, v := range rules.Resolve(topic).Values {
		values[v.Option+" "+v.Config] = v.AsConfig
	}
	return values
}

func TestTheRaiseShowsTheRulesOfAnOldTopic(t *testing.T) {
	n := withOldTopic(t)
	want := valuesAt(n)
	want[" "+schema.ConfigIdleGroupsHold], want[" "+schema.ConfigFollowDefaults] = "true", "false"
	want[" "+schema.ConfigKeepUnread] = "true" // An Iggy client has created it.
	n.RaiseTo(schema.LevelKnown)
	if got := valuesAt(n); !maps.Equal(got, want) {
		t.Errorf("the values are %v, want %v", got, want)
	}
	rules, topic := rulesAt(n)
	var kept []string
	for _, s := range rules.Resolve(topic).Describe().Settings {
		if Origin(s.Origin) == OriginKept && s.Changeable {
			kept = append(kept, s.Name+"="+s.Value)
		}
	}
	if want := []string{"keep.unread=true", "idle.groups.hold=true", "follow.defaults=false", "message.timestamp.after.max.ms=unlimited"}; !slices.Equal(kept, want) {
		t.Errorf("the topic shows %v, want %v", kept, want)
	}
}

func TestAnOldTopicChangesItsRulesOnlyOnRequest(t *testing.T) {
	n := withOldTopic(t)
	n.RaiseTo(schema.LevelKnown)
	_, topic := rulesAt(n)
	o, defaults := topic.Options, schema.Defaults{Cluster: "retention.ms=1000\n"}
	for _, step := range []struct {
		own           map[string]string // replaces all configs
		holds, follow bool
		expiry        uint64
	}{
		{map[string]string{}, true, false, galgo.Never},
		{map[string]string{schema.ConfigFollowDefaults: "true"}, true, true, 1e6},
		{map[string]string{schema.ConfigFollowDefaults: "false"}, true, false, 1e6},
		{map[string]string{schema.ConfigIdleGroupsHold: "false"}, false, false, 1e6},
	} {
		var err error
		o, err = withConfigs(o, defaults.WithOwn(configsOf(&o, 1), step.own), 1, 1)
		if err != nil || o.Configs.IdleGroupsHold() != step.holds || o.Configs.FollowsDefaults() != step.follow || o.Limits(1, true).Age != step.expiry {
			t.Fatalf("after %v the expiry is %d, and the configs are %q; %v", step.own, o.Limits(1, true).Age, o.Configs, err)
		}
	}
}

func TestTheRaiseEndsLargerSegmentsWithoutEffect(t *testing.T) {
	n := withOldTopic(t)
	n.RaiseTo(schema.LevelKnown)
	rules, topic := rulesAt(n)
	o := topic.Options
	o.SegmentSize = galgo.SegmentSizeMin
	err := rules.checkGuarantees(map[string]string{schema.ConfigSegmentBytes: "8000000"}, &o)
	if code, _ := galgo.CodeOf(err); code != galgo.CodeInvalidOptionValue {
		t.Errorf("got %v, want a refusal", err)
	}
}
