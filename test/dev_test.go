//go:build linux

package test

import (
	"context"
	"encoding/json"
	"errors"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"galgo/internal/testutil/testenv"
)

// devProcess returns galgo dev on free ports, among the settings of a real server. The test fails if it leaves a temporary file.
func devProcess(t *testing.T, args ...string) *exec.Cmd {
	tmp, cmd := t.TempDir(), exec.CommandContext(t.Context(), binary, append([]string{"dev", "--free-ports"}, args...)...)
	cmd.Dir = t.TempDir()
	cmd.Env = []string{"TMPDIR=" + tmp, "PATH=" + filepath.Dir(binary) + ":" + os.Getenv("PATH"), "GALGO_TOKEN=foreign", "GALGO_KAFKA_ENABLED=false"}
	if err := os.WriteFile(filepath.Join(cmd.Dir, "galgo.toml"), []byte("tcp.enabled = false"), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if left, _ := os.ReadDir(tmp); len(left) > 0 {
			t.Errorf("galgo dev %v leaves %v", args, left)
		}
	})
	return cmd
}

func TestDevRunsACommand(t *testing.T) {
	t.Parallel()
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	data := "--data=" + t.TempDir()
	for _, c := range []struct {
		args   []string
		status int
		says   string
	}{
		{[]string{data, "--topic", "a, shop.orders:3", "--", "sh", "-c", "galgo produce shop.orders kept && exit 42"}, 42, "exit status 42"},
		{[]string{data, "--", "galgo", "consume", "shop.orders", "--from", "start", "--to", "end"}, 0, "kept"},
		{[]string{data, "--topic", "shop.orders:2", "--", "true"}, 0, "keeps its 3 partitions"},
		{[]string{data, "--nodes", "3", "--", "true"}, 1, "leave out --nodes"},
		{[]string{"--", "sh", "-c", "kill -9 $$"}, 137, "killed"},
		{[]string{"--", "no-such-program"}, 127, "not found"},
		{[]string{data, "--", "galgo", "user", "password", "iggy", "iggy", "other"}, 0, "changed"},
		{[]string{data, "--", "true"}, 1, "open it with galgo server"},
		{[]string{"--", "sh", "-c", "kill $PPID; exec sleep 600"}, 143, "terminated"},
		{[]string{"--", "sh", "-c", "while kill -INT $PPID; do sleep 0.2; done"}, 137, "Ctrl-C kills it"},
		{[]string{"--topic", "a", "3"}, 2, "put -- before"},
		{[]string{"--topic", "a=3"}, 2, "NAME:PARTITIONS"},
		{[]string{"--host", "localhost:9092"}, 2, "without a port"},
		{[]string{"--host", "127.0.0.9", "--", "sh", "-c", "galgo me && echo $KAFKA_BOOTSTRAP_SERVERS"}, 0, "127.0.0.9:"},
		{[]string{"--host", "127.0.0.9", "--", "sh", "-c", "echo $SCHEMA_REGISTRY_URL"}, 0, "http://127.0.0.9:"},
		{[]string{"--set", "schemas.address=" + taken.Addr().String(), "--", "true"}, 75, "another schema registry"},
		{[]string{"--set", "kafka.address=0.0.0.0:0", "--", "true"}, 1, "give --host too"},
		{[]string{"--data="}, 2, "want a directory"},
		{[]string{"--topic", "a:many", "--", "true"}, 2, "NAME:PARTITIONS"},
		{[]string{"--set", "kafka.partition=2", "--", "true"}, 2, "kafka.partitions"},
		{[]string{"--set", "kafka.address=" + taken.Addr().String(), "--", "true"}, 75, "--free-ports"},
	} {
		cmd := devProcess(t, c.args...)
		if out, _ := cmd.CombinedOutput(); cmd.ProcessState.ExitCode() != c.status || !strings.Contains(string(out), c.says) {
			t.Errorf("%q: status %d, want %d and %q in\n%s", c.args, cmd.ProcessState.ExitCode(), c.status, c.says, out)
		}
	}
}

func TestThreeDevNodesWarnButNotOfEachOther(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	out, err := devProcess(t, "--nodes=3", "--host=0.0.0.0", "--", "true").CombinedOutput()
	for text, want := range map[string]bool{"need no password": true, "give --host": true, "connection": false} {
		if err != nil || strings.Contains(string(out), text) != want {
			t.Errorf("%v; want %q to be %v of\n%s", err, text, want, out)
		}
	}
}

func TestDevServesKafkaWithoutALogin(t *testing.T) {
	t.Parallel()
	for brokers, nodes := range map[int]string{1: "--nodes=1", 3: "--nodes=3"} {
		t.Run(nodes, func(t *testing.T) {
			if brokers > 1 {
				testenv.Long(t)
			}
			must := func(err error) {
				t.Helper()
				if err != nil {
					t.Fatal(err)
				}
			}
			cmd := devProcess(t, nodes, "-o", "json")
			cmd.Stderr = t.Output()
			stdout, _ := cmd.StdoutPipe()
			must(cmd.Start())
			var at struct {
				Kafka    string
				Registry string `json:"schema_registry"`
			}
			must(json.NewDecoder(stdout).Decode(&at))
			seeds := strings.Split(at.Kafka, ",")
			k, err := kgo.NewClient(kgo.SeedBrokers(seeds...), kgo.AllowAutoTopicCreation(), kgo.UnknownTopicRetries(-1), kgo.ConsumeTopics("new"), kgo.ConsumerGroup("g"))
			must(err)
			must(k.ProduceSync(t.Context(), &kgo.Record{Topic: "new", Value: []byte("hello")}).FirstErr())
			if got := k.PollFetches(t.Context()).Records(); len(got) != 1 || string(got[0].Value) != "hello" || len(seeds) != brokers {
				t.Errorf("%v return %v", seeds, got)
			}
			created, err := kadm.NewClient(k).CreateTopic(t.Context(), 1, 3, nil, "declared")
			if must(err); created.ReplicationFactor != 3 {
				t.Errorf("a factor of 3 reads back as %d", created.ReplicationFactor)
			}
			k.Close()
			registry, err := sr.NewClient(sr.URLs(at.Registry))
			must(err)
			_, err = registry.CreateSchema(t.Context(), "new-value", sr.Schema{Schema: `"string"`})
			must(err)
			must(cmd.Process.Signal(syscall.SIGTERM))
			must(cmd.Wait())
		})
	}
}

// The ports are mapped after the start, and the clients can dial nothing else.
func TestDevBehindMappedPorts(t *testing.T) {
	t.Parallel()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	cmd := devProcess(t, "--host", "127.0.0.11", "--topic", "orders", "-o", "json")
	cmd.Env, cmd.Stderr = append(cmd.Env, "GALGO_DEV_CONTAINER=true"), t.Output()
	stdout, _ := cmd.StdoutPipe()
	must(cmd.Start())
	var inside struct{ Kafka, Iggy string }
	must(json.NewDecoder(stdout).Decode(&inside))
	kafka, iggy := freeAddress(t), freeAddress(t)
	forwardPort(t, kafka, inside.Kafka)
	forwardPort(t, iggy, inside.Iggy)
	for _, c := range []struct {
		host, path, header, value string
		want                      int
	}{
		{kafka, "/ready", "Accept-Language", "*", 200}, // as Node's fetch
		{"rebound.example:9092", "/ready", "Accept-Language", "en", 403},
		{"localhost:1", "/ready", "Sec-Fetch-Site", "cross-site", 403},
		{"localhost", "/ready", "Accept", "*/*", 400},
		{"localhost:1", "/", "Accept", "*/*", 404},
	} {
		request, _ := http.NewRequest("GET", "http://"+kafka+c.path, nil)
		request.Host, request.Header[c.header] = c.host, []string{c.value}
		response, err := http.DefaultClient.Do(request)
		must(err)
		if response.Body.Close(); response.StatusCode != c.want {
			t.Errorf("%+v: status %d", c, response.StatusCode)
		}
	}
	ctx, fail := context.WithCancelCause(t.Context())
	defer fail(nil)
	k, err := kgo.NewClient(kgo.SeedBrokers(kafka), kgo.ConsumeTopics("orders"), kgo.ConsumerGroup("g"), kgo.Dialer(func(_ context.Context, _, address string) (net.Conn, error) {
		if address != kafka {
			fail(errors.New("the client is sent to " + address))
		}
		return net.Dial("tcp", kafka)
	}))
	must(err)
	must(errors.Join(k.ProduceSync(ctx, &kgo.Record{Topic: "orders", Value: []byte("hello")}).FirstErr(), k.PollFetches(ctx).Err(), context.Cause(ctx)))
	k.Close()
	if out, _ := run(t, []string{"GALGO_HOME=" + t.TempDir()}, "-a", iggy, "consume", "orders", "--to", "end"); !strings.Contains(out, "hello") {
		t.Errorf("consume prints %s", out)
	}
	must(cmd.Process.Signal(syscall.SIGTERM))
	must(cmd.Wait())
}
