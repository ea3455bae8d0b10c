package config

import (
	"errors"
	"os"
	"strings"
	"testing"
)

// Kubernetes sets these variables in every pod.
func TestVariablesOfServices(t *testing.T) {
	var env []string
	for _, name := range []string{"GALGO", "GALGO_TCP", "GALGO_CLUSTER_NODES_0", "IGGY"} {
		env = append(env, name+"_SERVICE_HOST=10.96.0.7", name+"_SERVICE_PORT=8090", name+"_SERVICE_PORT_TCP_CLIENTS=8090",
			name+"_PORT=tcp://10.96.0.7:8090", name+"_PORT_8090_TCP=tcp://10.96.0.7:8090", name+"_PORT_8090_TCP_PROTO=tcp",
			name+"_PORT_8090_TCP_PORT=8090", name+"_PORT_8090_TCP_ADDR=10.96.0.7", name+"_PORT_8080_UDP=udp://[fd00::7]:8080")
	}
	if _, s := mustLoad(t, LoadInput{Env: env}); len(s.Warnings) > 0 {
		t.Errorf("got warnings %q, want none", s.Warnings)
	}
	for _, mistyped := range []string{"GALGO_PORT=8090", "GALGO_TCP_PORT=8090", "GALGO_TCP_ADRESS=tcp://10.96.0.7:8090", "GALGO_SERVICE_HOSTS=a"} {
		if p := onlyProblem(t, LoadInput{Env: append(env, mistyped)}); !errors.Is(p, ErrUnknown) {
			t.Errorf("%s: got %v, want ErrUnknown", mistyped, p)
		}
	}
	for i := range keys {
		if suffix := envSuffix(keys[i].name); isOfService(suffix, "x") {
			t.Errorf("%s would be taken for a variable of a Service", suffix)
		}
	}
}

func TestTextOfVariables(t *testing.T) {
	for given, want := range map[string]string{
		"secret\n": "secret", "secret\r\n": "secret", `"secret"`: "secret", "'secret'\r": "secret", `""secret""`: `"secret"`,
		`sec"ret`: `sec"ret`, " secret ": " secret ", `"secret`: `"secret`, "two\nlines": "two\nlines",
	} {
		c, _ := mustLoad(t, LoadInput{Env: []string{"GALGO_ROOT_USERNAME=admin", "GALGO_ROOT_PASSWORD=" + given}})
		if c.Root.Password != want {
			t.Errorf("password %q: got %q, want %q", given, c.Root.Password, want)
		}
	}
	c, _ := mustLoad(t, LoadInput{Env: []string{`GALGO_SYSTEM_PATH="/data"`, `GALGO_TCP_ADDRESS=""`}})
	if c.System.Path != "/data" || c.TCP.Address != Default().TCP.Address {
		t.Errorf("got path %s and address %s, want /data and the default", c.System.Path, c.TCP.Address)
	}
}

// TestQuotedPath: a path that begins with a quote would be a directory of that name below the working
// directory.
func TestQuotedPath(t *testing.T) {
	for _, in := range []LoadInput{
		{Env: []string{`GALGO_SYSTEM_PATH="/data`}}, {Env: []string{`GALGO_SYSTEM_PATH="`}},
		{Set: []string{`system.path='/data'`}}, {File: writeFile(t, "[system]\npath = '\"/data\"'\n")},
	} {
		wantText(t, onlyProblem(t, in), "system.path", "quote")
	}
}

func TestEnvFileOfWindows(t *testing.T) {
	path := writeFile(t, byteOrderMark+"GALGO_SYSTEM_SHARDS=4\r\nGALGO_SYSTEM_PATH=\"/data\"\r\n\r\nGALGO_PASSWORD=p\r\n")
	c, s := mustLoad(t, LoadInput{Env: []string{"GALGO_ENV_PATH=" + path}})
	if c.System.Shards != 4 || c.System.Path != "/data" || len(s.Warnings) > 0 {
		t.Errorf("got %d shards, path %q, warnings %q; want 4, /data and none", c.System.Shards, c.System.Path, s.Warnings)
	}
	c, _ = mustLoad(t, LoadInput{Env: []string{"GALGO_ENV_PATH=" + writeFile(t, "GALGO_SYSTEM_PATH=/data\rGALGO_SYSTEM_SHARDS=4\r")}})
	if c.System.Shards != 4 || c.System.Path != "/data" {
		t.Errorf("lines that end with CR: got %d shards and path %q", c.System.Shards, c.System.Path)
	}
	utf16 := writeFile(t, "\xff\xfeG\x00A\x00")
	wantText(t, onlyProblem(t, LoadInput{Env: []string{"GALGO_ENV_PATH=" + utf16}}), utf16, "UTF-8")
}

// An unknown variable in an environment file is reported with its line.
func TestEnvFileNamesLines(t *testing.T) {
	path := writeFile(t, "\nset GALGO_TCP_ADDRESS=a:1\nTZ=UTC\nIGGY_TCP_ADRESS=a:1\n")
	_, s := mustLoad(t, LoadInput{Env: []string{"GALGO_ENV_PATH=" + path}})
	for _, want := range [][]string{{path + ":2", "GALGO_TCP_ADDRESS?"}, {path + ":3", "TZ"}, {path + ":4", "IGGY_TCP_ADDRESS?"}} {
		if !hasWarning(s, want...) {
			t.Errorf("got warnings %s, want one with %q", strings.Join(s.Warnings, "\n"), want)
		}
	}
	if err := os.WriteFile(path, []byte("#\nGALGO_TCP_ADRESS=a:1\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	wantText(t, onlyProblem(t, LoadInput{Env: []string{"GALGO_ENV_PATH=" + path}}), path+":2", "GALGO_TCP_ADDRESS?")
}
