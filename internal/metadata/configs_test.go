package metadata

import (
	"bytes"
	"strconv"
	"testing"

	"galgo"
	"galgo/internal/metadata/schema"
)

const goldenConfigSet = "\x02\x01g\x04\x00\x00\x00a=1\n"

var sampleConfigChange = ConfigChange{ConfigSet: ConfigSet{Scope: ConfigsOfGroup, Name: "g", Values: "a=1\n"}}

func FuzzConfigChange(f *testing.F) {
	b := sampleConfigChange.Append(nil)
	if string(b) != "\x01"+goldenConfigSet+"\x00\x00\x00\x00" {
		f.Fatalf("the format has changed: %q", b)
	}
	f.Add(b)
	f.Fuzz(func(t *testing.T, body []byte) { encodesBack(t, body, decodeConfigChange) })
}

func FuzzRequestedNodes(f *testing.F) {
	a := TopicAlteration{Added: 1, From: schema.DefaultTopicOptions(), To: schema.DefaultTopicOptions()}
	without := a.Append(nil)
	a.Nodes = RequestedNodes{{2, 0}}
	if b := a.Append(nil); string(b) != string(without)+"\x01\x00\x00\x00\x02\x02\x00" {
		f.Fatalf("the format has changed: %q", b)
	}
	f.Add(a.Append(nil))
	f.Fuzz(func(t *testing.T, body []byte) { encodesBack(t, body, DecodeTopicAlteration) })
}

func TestConfigsNeedLevel5AndSurviveASnapshot(t *testing.T) {
	r, body := clusterRig(t), sampleConfigChange.Append(nil)
	r.wantCode(galgo.CodeFeatureUnavailable, schema.OperationAlterConfigs, body)
	r.raiseToLevel5()
	size, sections := r.m.s.size(), len(r.m.s.encodeSections())
	r.must(schema.OperationAlterConfigs, body)
	r.wantCode(galgo.CodeTransientNotAccepted, schema.OperationAlterConfigs, body)
	if b := r.m.s.encodeSections(); !bytes.HasSuffix(b, []byte("\x10\x01\x00\x00\x00"+goldenConfigSet+"\x01\x00\x00\x00\x00\x00\x00\x00")) || r.m.s.size()-size != len(b)-sections {
		t.Errorf("the state has grown by %d bytes, and has the sections %q", r.m.s.size()-size, b)
	}
	if got := restored(t, r.m).View().Configs().Of(ConfigsOfGroup, "g"); got != sampleConfigChange.Values {
		t.Errorf("the group has the configs %q", got)
	}
}

func TestOneUserCannotTakeAllConfigSets(t *testing.T) {
	r := newRig(t)
	r.raiseToLevel5()
	r.login(clientID(77), r.createUser("ann", &galgo.Permissions{Global: galgo.GlobalPermissions{ManageServers: true}}).ID)
	change := func(group int, from, to schema.TopicConfigs) []byte {
		return ConfigChange{ConfigSet{Scope: ConfigsOfGroup, Name: strconv.Itoa(group), Values: to}, from}.Append(nil)
	}
	asAnn := func(body []byte) {
		t.Helper()
		if _, _, err := r.as(clientID(77), schema.OperationAlterConfigs, body); err != nil {
			t.Fatal(err)
		}
	}
	for i := range ConfigSetsMax/2 - 1 {
		r.m.s.configs.put(ConfigSet{ConfigsOfGroup, strconv.Itoa(i), "a=1\n", r.user("iggy").Born})
	}
	r.must(schema.OperationAlterConfigs, change(-1, "", "a=1\n"))
	r.m = restored(t, r.m)
	asAnn(change(0, "a=1\n", "a=2\n"))
	r.wantCode(galgo.CodeInvalidOptionValue, schema.OperationAlterConfigs, change(-2, "", "a=1\n"))
	r.must(schema.OperationAlterConfigs, change(0, "a=2\n", ""))
	r.must(schema.OperationAlterConfigs, change(-2, "", "a=1\n"))
	asAnn(change(-3, "", "a=1\n"))
}
