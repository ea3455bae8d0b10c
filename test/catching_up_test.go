//go:build linux

package test

import (
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/internal/testutil/testenv"
)

// While a node catches up, the others say so, and it gives no wrong statistics: it reads what it lacks from the others.
func TestNodeThatIsCatchingUpIsShown(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	c := newCuttableOn(t, nil, 3, append(smallLogs, anyDisk, "GALGO_CLUSTER_TRANSFER_RATE=1 kB", "GALGO_KAFKA_ANONYMOUS_USER=iggy")...)
	c.start()
	b := &busyCluster{fleet: c.fleet, t: t, partitions: 1, admin: c.dial(0)}
	createTopic(t, b.admin, 1)
	b.fleet[2].kill()
	b.fill(8_000_000)
	for _, s := range b.fleet[:2] { // A stop releases the logs, so the node cannot repair from them.
		s.stop()
		s.start()
	}
	b.fleet[2].start()

	shows := func(address, path, text string) func() bool {
		return func() bool {
			_, body := healthOf("iggy:iggy@"+address, path)
			return strings.Contains(body, text)
		}
	}
	until(t, "another node reports the problem", shows(c.http[0], "/v1/overview", `"node_catching_up"`))
	until(t, "its metrics show it", shows(c.admin[0], "/metrics", `galgo_peer_catching_up{peer="n2"} 1`))
	iggyStream := c.http[2] + "/streams/" + loadStream.String()
	for _, url := range []string{c.http[2] + "/streams", iggyStream, iggyStream + "/topics", iggyStream + "/topics/" + loadTopic.String()} {
		until(t, url+" is served", func() bool { // It asks for a retry until it has the metadata, and the statistics of another node.
			status := c.httpStatus(url)
			if status != http.StatusOK && status != http.StatusServiceUnavailable {
				t.Fatalf("%s: status %d", url, status)
			}
			return status == http.StatusOK
		})
	}
	kafka, err := kgo.NewClient(kgo.SeedBrokers(c.kafka[0]))
	if err != nil {
		t.Fatal(err)
	}
	defer kafka.Close()
	until(t, "the node is not in sync for Kafka", func() bool {
		m, err := kmsg.NewPtrMetadataRequest().RequestWith(t.Context(), kafka.SeedBrokers()[0])
		return err == nil && len(m.Brokers) == 3 && len(m.Topics[0].Partitions[0].ISR) == 2
	})

	cli := func(addresses string, args ...string) (string, int) {
		return run(t, nil, append(args, "--tcp-server-address", addresses, "-u", "iggy", "-p", "iggy")...)
	}
	behind, stream, topic := b.fleet[2].address, loadStream.String(), loadTopic.String()
	var reads sync.WaitGroup
	for _, args := range [][]string{{"topic", "get", stream, topic}, {"topic", "list", stream}, {"stream", "list"}, {"message", "poll", stream, topic, "0", "--last"}} {
		reads.Go(func() {
			if out, status := cli(behind, args...); status != 0 || args[0] != "message" && !strings.Contains(out, " 8000") {
				t.Errorf("%v: status %d\n%s", args, status, out)
			}
		})
	}
	reads.Wait()
	if _, err := b.fleet[2].dial().SendMessages(t.Context(), loadStream, loadTopic, galgo.Balanced(), []galgo.Message{{Payload: []byte("x")}}); err != nil {
		t.Errorf("a balanced send: %v", err)
	}

	if out, status := cli(behind, "cluster", "transfer-rate", "none"); status != 0 {
		t.Fatal(out)
	}
	until(t, "the node has caught up", shows(c.admin[0], "/metrics", `galgo_peer_catching_up{peer="n2"} 0`))
	until(t, "the node has the last message", func() bool { // It may learn of the last commit after its peer.
		out, status := cli(behind, "topic", "get", stream, topic)
		if status != 0 || !strings.Contains(out, " 8000") && !strings.Contains(out, " 8001") {
			t.Fatalf("status %d\n%s", status, out)
		}
		return strings.Contains(out, " 8001")
	})
	b.killAndVerify(t)
}
