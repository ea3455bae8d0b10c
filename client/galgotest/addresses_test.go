package galgotest_test

import (
	"errors"
	"net"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"galgo/client/galgotest"
	"galgo/embedded"
)

func TestNodeServesKafkaAndHTTPWithSettings(t *testing.T) {
	t.Parallel()
	node := galgotest.StartWith(t, "kafka.partitions=6")
	k, err := kgo.NewClient(kgo.SeedBrokers(node.KafkaAddr()), kgo.AllowAutoTopicCreation())
	if err != nil {
		t.Fatal(err)
	}
	defer k.Close()
	if err := k.ProduceSync(t.Context(), &kgo.Record{Topic: "new"}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	if topic, err := node.Client().FindTopic(t.Context(), "new"); topic.Partitions != 6 {
		t.Errorf("%+v, %v", topic, err)
	}
	response, err := http.Get(node.HTTPURL())
	if err != nil || response.StatusCode != http.StatusOK {
		t.Fatal(response, err)
	}
	response.Body.Close()
	for setting, says := range map[string]string{"kafka.partition=1": "kafka.partitions", "system.path=" + t.TempDir(): "system.path"} {
		if _, _, err := galgotest.OpenWith(setting); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%s: %v", setting, err)
		}
	}
}

func TestNodeCompilesWithoutS3MCPAndTracing(t *testing.T) {
	t.Parallel()
	out, err := exec.Command("go", "list", "-deps").Output()
	if err != nil {
		t.Fatal(err)
	}
	for _, module := range []string{"minio", "modelcontextprotocol", "opentelemetry"} {
		if strings.Contains(string(out), module) {
			t.Errorf("galgotest imports %s", module)
		}
	}
}

// The test of package embedded is here, because a binary of its own would link the server once more.
func TestEmbeddedNodeKeepsItsData(t *testing.T) {
	t.Parallel()
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	dir := filepath.Join(t.TempDir(), "$data")
	createStream := func(password string, settings ...string) error {
		node, err := embedded.Start(t.Context(), embedded.Options{Dir: dir, Password: password, Log: t.Output(), Settings: append(settings, "wal.file_size=1MiB")})
		if err != nil {
			return err
		}
		c, err := node.Client(t.Context())
		if err == nil {
			_, err = c.CreateStream(t.Context(), "shop")
			c.Close()
		}
		err = errors.Join(err, node.Close())
		<-node.Done()
		return err
	}
	if err := createStream(`"secret"`); err != nil {
		t.Fatal(err)
	}
	if err := createStream(`"secret"`, "http.address="+taken.Addr().String()); !errors.Is(err, syscall.EADDRINUSE) {
		t.Errorf("at a port that is taken: %v", err)
	}
	for _, c := range [][2]string{{"", "required"}, {"secret", "another name or password"}, {`"secret"`, "already taken"}} {
		if err := createStream(c[0]); err == nil || !strings.Contains(err.Error(), c[1]) {
			t.Errorf("with the password %q: %v, want %q", c[0], err, c[1])
		}
	}
}
