package config

import (
	"strings"
	"testing"
)

func TestACommentIsNoPartOfAValue(t *testing.T) {
	with := func(password string) LoadInput {
		file := writeFile(t, "GALGO_ROOT_USERNAME=admin\nGALGO_ROOT_PASSWORD="+password+"\nOTHER=1 # of another program\n")
		return LoadInput{Env: []string{"GALGO_ENV_PATH=" + file}}
	}
	for _, typed := range []string{"plum # change me", "   # plum", "plum\t#x", `"plum" # x`, `'plum'#x`, `"plum" # say "x"`, `"plum # x`} {
		_, _, err := Load(with(typed))
		wantText(t, err, ":2", "GALGO_ROOT_PASSWORD", "its own line")
		if err != nil && strings.Contains(err.Error(), "plum") {
			t.Errorf("the password is shown: %v", err)
		}
	}
	for typed, want := range map[string]string{"plum#tree": "plum#tree", "#plum": "#plum", `"plum # tree"`: "plum # tree", ` '"plum" # x'`: `"plum" # x`} {
		c, _ := mustLoad(t, with(typed))
		if c.Root.Password != want {
			t.Errorf("%s gives %q, want %q", typed, c.Root.Password, want)
		}
	}
}
