package config

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const keyA, keyB = "AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=", "HxECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8="

// iggyFile has every key that Apache Iggy 0.9 and 0.10 have moved or added.
const iggyFile = `path = "volume"
node.advertised_address = "broker.test"
runtime.path = "run"
[logging]
path = "log"
level = "none"
file_enabled = false
max_file_size = "1 MB"
max_total_size = "9 MB"
rotation_check_interval = "1 m"
retention = "1 day"
sysinfo_print_interval = "10 s"
[encryption]
enabled = true
key = "` + keyA + `"
previous_keys = ["` + keyB + `", "` + keyA + `"]
retired_kek_fingerprints = []
[external_auth]
enabled = false
url = ""
timeout = "5 s"
max_concurrent_callouts = 64
[memory_pool]
enabled = true
size = "4 GiB"
bucket_capacity = 8192
[sharding]
cpu_allocation = "numa:auto"
pin_cores = true
inbox_capacity = 65536
reply_inbox_capacity = 1024
shutdown_drain_timeout = "10 s"
shutdown_poll_interval = "50 ms"
shutdown_join_timeout = "30 s"
reconcile_periodic_interval = "1 s"
deferred_poll_max_wait = "30 s"
deferred_poll_max_pending = 1024
deferred_poll_max_pending_per_session = 64
deferred_poll_max_read_bytes = "16 MiB"
deferred_poll_max_inflight_bytes = "64 MiB"
poll_completion_capacity = 1024
partition_io_capacity = 16
partition_io_bytes_max = "1 GiB"
[metadata]
partitions_max = 0
change_log_resource_capacity = 65536
change_log_activity_capacity = 16384
[partition]
validate_checksum = true
wal_bytes_max = "256 MiB"
repair_memory_bytes_max = "1 GiB"
wal_group_commit_delay_micros = 0
dedup_clients_max = 4096
consumer_offsets_max = 4096
offset_reservation_lease = 65536
[message_bus]
connections_max = 77
client_queue_capacity = 256
client_request_queue_bytes_max = "256 MiB"
client_write_stall_timeout = "30 s"
replica_read_buffer_size = "32 KiB"
[consumer_group]
heartbeat_interval = "5 s"
session_timeout = "30 s"
[cluster]
default_replication_factor = 1
repair_gap_debounce_interval = "1 s"
coordinator.replica_connections_per_peer = 1
[[cluster.nodes]]
rack = "a"
[[http.jwt.trusted_issuers]]
issuer = "idp"
audience = "galgo"
jwks_url = "https://id.example/keys"
username = "ann"
`

func TestNamesOfIggysReleases(t *testing.T) {
	t.Chdir(t.TempDir())
	for where, in := range map[string]LoadInput{
		"file": {File: writeFile(t, iggyFile)},
		"variables": {Env: []string{"IGGY_PATH=volume", "IGGY_NODE_ADVERTISED_ADDRESS=broker.test", "IGGY_RUNTIME_PATH=run", "IGGY_LOGGING_LEVEL=none",
			"IGGY_ENCRYPTION_ENABLED=true", "IGGY_ENCRYPTION_KEY=" + keyA, `IGGY_ENCRYPTION_PREVIOUS_KEYS=["` + keyB + `", "` + keyA + `"]`,
			"IGGY_MESSAGE_BUS_CONNECTIONS_MAX=77", "IGGY_CLUSTER_NODES_0_RACK=a"}},
		"flags": {Set: []string{"path=volume", "node.advertised_address=broker.test", "runtime.path=run", "logging.level=off",
			"encryption.enabled=true", "encryption.key=" + keyA, "encryption.previous_keys=" + keyB + "," + keyA, "message_bus.connections_max=77"}},
	} {
		c, s := mustLoad(t, in)
		if c.System.Path != "volume" || c.TCP.AdvertisedAddress != "broker.test" || c.System.Runtime.Path != "run" || c.System.Logging.Level != "off" ||
			c.System.Encryption != (Encryption{Enabled: true, Key: keyA, OlderKeys: keyB + "," + keyA}) || c.Limits.Connections != 77 {
			t.Errorf("%s: got %+v, %+v, %+v", where, c.System, c.TCP, c.Limits)
		}
		if slices.ContainsFunc(s.Warnings, func(w string) bool { return !strings.Contains(w, "no effect") }) {
			t.Errorf("%s: warnings %q", where, s.Warnings)
		}
	}
}

func TestBothNamesOfAKey(t *testing.T) {
	t.Chdir(t.TempDir())
	mustLoad(t, LoadInput{Env: []string{"IGGY_PATH=a", "GALGO_SYSTEM_PATH=a", "IGGY_ENCRYPTION_ENABLED=FALSE", "IGGY_SYSTEM_ENCRYPTION_ENABLED=false"}})
	wantText(t, onlyProblem(t, LoadInput{Env: []string{"IGGY_PATH=a", "GALGO_SYSTEM_PATH=b"}}), "IGGY_PATH", "GALGO_SYSTEM_PATH")
	wantText(t, onlyProblem(t, LoadInput{File: writeFile(t, "logging.level = 'warn'\nsystem.logging.level = 'info'\n")}),
		".toml:1", ".toml:2", " logging.level", "system.logging.level")
	wantText(t, onlyProblem(t, LoadInput{File: writeFile(t, "system.path = 'a'\n"), Env: []string{"IGGY_PATH=b"}}), "IGGY_PATH", ".toml:1")
	p := onlyProblem(t, LoadInput{Env: []string{"IGGY_ENCRYPTION_KEY=" + keyA, "IGGY_SYSTEM_ENCRYPTION_KEY=" + keyB}})
	if strings.Contains(p.Error(), keyA) || strings.Contains(p.Error(), keyB) {
		t.Errorf("a key is shown: %v", p)
	}
	c, _ := mustLoad(t, LoadInput{File: writeFile(t, "path = 'local_data'\nlogging.level = 'warn'\n"), Set: []string{"system.path=b", "system.logging.level=debug"}})
	if c.System.Path != "b" || c.System.Logging.Level != "debug" {
		t.Errorf("flags over a copy of Iggy's file: got %+v", c.System)
	}
}

func TestCriticalVariables(t *testing.T) {
	for _, line := range []string{
		"IGGY_ENCRYPTON_ENABLED=true", "IGGY_ENCRYPTION_ENABLE=true", "IGGY_ENCRYPT=1", "IGGY_PAHT=/data", "IGGY_SYSTEM_PTH=/data", "IGGY_DATA_DIR=/data",
		"IGGY_TLS_ENABLED=true", "IGGY_TCP_TSL_ENABLED=true", "IGGY_TCP_SSL=true", "IGGY_CLUSTER_AUHT_ENABLED=true", "IGGY_ROOT_PASWORD=xyzzy",
		"IGGY_CONFIG_FILE=a.toml", "IGGY_EXTERNAL_AUTH_ENABLED=true", "iggy_path=/data", "IGY_ENCRYPTION_ENABLED=true", "GALOG_TCP_TLS_ENABLED=true",
	} {
		name, _, _ := strings.Cut(line, "=")
		for _, env := range []string{line, "GALGO_ENV_PATH=" + writeFile(t, line)} {
			_, _, err := Load(LoadInput{Env: []string{env}})
			if err == nil || !strings.Contains(err.Error(), name) || strings.Contains(err.Error(), "xyzzy") {
				t.Errorf("%s by %s: got %v, want an error that names the variable", line, env, err)
			}
		}
	}
	mustLoad(t, LoadInput{Env: []string{"IGGY_TLS_ENABLED=false", "IGGY_STREAM=a", "IGGY_TCP_IPV6=true", "IGGY_HTTP_ENABLE=true", "CARGO_PATH=a", "PATH=a", "TLS=a"}})
}

// makeData leaves what marks a data directory.
func makeData(t *testing.T, dir string) {
	t.Helper()
	if err := os.MkdirAll(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "FORMAT"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
}

// Earlier releases passed IGGY_PATH over, and kept the data in the default directory.
func TestDataOfAServerThatIgnoredThePath(t *testing.T) {
	t.Chdir(t.TempDir())
	makeData(t, "local_data")
	in := LoadInput{Env: []string{"IGGY_PATH=volume"}}
	wantText(t, onlyProblem(t, in), "IGGY_PATH", "local_data", "move")
	makeData(t, "volume")
	mustLoad(t, in)
}

func TestPathsAsPeopleTypeThem(t *testing.T) {
	t.Chdir(t.TempDir())
	env := []string{"HOME=/home/ann", "STATE=/var/state", "GALGO_SCHEMAS_REGISTRY_URL=https://registry.example.com"}
	for _, k := range activeKeys() {
		if k.name != "system.path" && !strings.HasSuffix(k.name, "_file") {
			continue
		}
		valid := env
		for _, beside := range []string{section(k.name) + ".cert_file", section(k.name) + ".key_file"} {
			if beside != k.name && byName[section(k.name)+".client_ca_file"] != nil {
				valid = append(slices.Clip(valid), "GALGO_"+envSuffix(beside)+"=f")
			}
		}
		for typed, want := range map[string]string{
			"~": "/home/ann", "~/q": "/home/ann/q", "$HOME/q": "/home/ann/q", "${STATE}/q": "/var/state/q", " /q \u00a0": "/q",
			"./~/q": "./~/q", "/a~b/c$": "/a~b/c$", "a b": "a b",
		} {
			c, _ := mustLoad(t, LoadInput{Env: valid, File: fileWith(t, k, typed)})
			if got := valueText(k.at(&c)); got != want {
				t.Errorf("%s = %q: got %q, want %q", k.name, typed, got, want)
			}
		}
		for typed, want := range map[string]string{
			"~nobody-has-this-name/q": "user", "$UNSET/q": "UNSET", "${HOME/q": "${", `"/q"`: "quote", "“/q”": "quote", "/q # data": "comment",
			"%USERPROFILE%/q": "$NAME", "file:///q": "URL", " ": "want a path",
		} {
			wantText(t, onlyProblem(t, LoadInput{Env: env, File: fileWith(t, k, typed)}), k.name, want)
		}
	}
	wantText(t, onlyProblem(t, LoadInput{Env: env, Set: []string{"system.logging.path=~/logs"}}), "inside system.path")
	c, _ := mustLoad(t, LoadInput{Set: []string{"system.path=~root/q"}})
	if !filepath.IsAbs(c.System.Path) {
		t.Errorf("~root/q: got %q", c.System.Path)
	}
	file := writeFile(t, "system.shards = 3\n")
	variables := writeFile(t, "GALGO_CONFIG_PATH=~/galgo.toml\n")
	c, _ = mustLoad(t, LoadInput{Env: []string{"HOME=" + filepath.Dir(file), "V=" + variables, "GALGO_ENV_PATH=$V"}})
	if c.System.Shards != 3 {
		t.Errorf("got %d shards, want the 3 of the file", c.System.Shards)
	}
}

func TestDataInADirectoryNamedTilde(t *testing.T) {
	t.Chdir(t.TempDir())
	home := t.TempDir()
	makeData(t, "~/queue")
	in := LoadInput{Env: []string{"HOME=" + home}, Set: []string{"system.path=~/queue"}}
	c, s := mustLoad(t, in)
	if c.System.Path != "./~/queue" || !hasWarning(s, "system.path", home) {
		t.Errorf("got %q with warnings %q, want the directory that has the data, and a warning", c.System.Path, s.Warnings)
	}
	makeData(t, home+"/queue")
	wantText(t, onlyProblem(t, in), "./~/queue", home+"/queue")
}

// A command line that emptied a directory named ~ must not empty the home directory now.
func TestFreshSparesTheHomeDirectory(t *testing.T) {
	t.Chdir(t.TempDir())
	home := t.TempDir()
	makeData(t, home+"/work/queue")
	fresh := func(path string) LoadInput {
		return LoadInput{Env: []string{"HOME=" + home}, Set: []string{"system.path=" + path}, Flags: map[string]string{"fresh": "true"}}
	}
	wantText(t, onlyProblem(t, fresh("~/work")), "--fresh")
	makeData(t, home)
	wantText(t, onlyProblem(t, fresh("~/")), "--fresh")
	mustLoad(t, fresh("~/work/queue"))
	mustLoad(t, fresh("~/new"))
}

func TestNoBreakSpaceBeforeAUnit(t *testing.T) {
	c, _ := mustLoad(t, LoadInput{Set: []string{"shutdown_timeout=3\u00a0s", "wal.limit=1\u202fGiB"}})
	if c.ShutdownTimeout.Seconds() != 3 || c.WAL.Limit != GiB {
		t.Errorf("got %v and %v", c.ShutdownTimeout, c.WAL.Limit)
	}
}
