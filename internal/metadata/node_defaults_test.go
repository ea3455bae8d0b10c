package metadata

import (
	"bytes"
	"testing"

	"galgo"
	"galgo/internal/metadata/schema"
)

var defaultsOfOldCluster = NodeDefaults{NoRegistry: true, NoSCRAM: true, AnyNamespace: true}

// beganAt returns a cluster whose root user was created at a level.
func beganAt(t *testing.T, level schema.Level) *rig {
	r := &rig{t: t, m: New(), sessions: map[galgo.ClientID]*testSession{}}
	if level > schema.Level2 {
		r.raiseTo(level)
	}
	r.bootstrap(ClientsDefault)
	r.login(clientID(1), RootUser)
	return r
}

func (r *rig) setConfigsOfNodes(to schema.TopicConfigs) {
	r.t.Helper()
	r.must(schema.OperationAlterConfigs, ConfigChange{ConfigSet{Scope: ConfigsOfNode, Values: to}, r.m.View().Configs().Of(ConfigsOfNode, "")}.Append(nil))
}

func TestOnlyTheLevelAtTheBootstrapCountsAsTheFirst(t *testing.T) {
	for _, first := range []schema.Level{schema.Level5, schema.Level6} {
		r := beganAt(t, first).raiseTo(schema.Level6)
		r.bootstrap(ClientsDefault) // that of another node, which is refused
		if got := r.m.View().NodeDefaults(); got != (NodeDefaults{}) != (first == schema.Level5) || got.IggyNames != got.NoSCRAM {
			t.Errorf("a cluster that began at level %d has the defaults %+v", first, got)
		}
		if stored := r.m.s.encodeSections(); bytes.HasSuffix(stored, []byte{20, 6}) != (first == schema.Level6) {
			t.Errorf("a cluster that began at level %d has the sections %x", first, stored)
		}
	}
}

func TestTheRaiseStoresTheDefaultsOfAnOldCluster(t *testing.T) {
	for first := schema.Level2; first <= schema.Level7; first++ {
		r, want := beganAt(t, first).raiseTo(schema.Level7), NodeDefaults{}
		if first < schema.Level6 {
			want = defaultsOfOldCluster
		}
		v := r.m.View()
		if v.NodeDefaults() != want || v.Configs().TopicDefaults() != "" || v.s.firstLevel != 0 {
			t.Errorf("a cluster that began at level %d has the defaults %+v, and %q for topics", first, v.NodeDefaults(), v.Configs().TopicDefaults())
		}
		r.setConfigsOfNodes("")
		if got := r.m.View().NodeDefaults(); got != (NodeDefaults{}) {
			t.Errorf("without configs, a cluster that began at level %d has the defaults %+v", first, got)
		}
	}
}

func TestTheRaiseAddsToFullConfigsOfTheNodes(t *testing.T) {
	r, full := beganAt(t, schema.Level5), filled("retention.ms=5\n")
	r.setConfigsOfNodes(full)
	if v := r.raiseTo(schema.Level7).m.View(); v.NodeDefaults() != defaultsOfOldCluster || v.Configs().TopicDefaults() != full {
		t.Errorf("the defaults are %+v, and %.100q for topics", v.NodeDefaults(), v.Configs().TopicDefaults())
	}
}

func TestARestoreLeavesTheDefaultsOfTheNodes(t *testing.T) {
	for first, want := range map[schema.Level]NodeDefaults{schema.Level5: defaultsOfOldCluster, schema.Level7: {}} {
		r := beganAt(t, first).raiseTo(schema.Level7)
		values := joinConfigs("retention.ms=5\n", map[schema.Level]schema.TopicConfigs{schema.Level7: keptDefaults}[first])
		r.restore(wholeRestore(t, 1)[0], RestoreOp{Step: RestoreAdd, Number: 1, Batch: RestoreBatch{Configs: []ConfigSet{{Scope: ConfigsOfNode, Values: values}}}})
		if v := r.m.View(); v.NodeDefaults() != want || v.Configs().TopicDefaults() != "retention.ms=5\n" {
			t.Errorf("a cluster that began at level %d has the defaults %+v, and %q for topics", first, v.NodeDefaults(), v.Configs().TopicDefaults())
		}
	}
}
