//go:build linux

package test

import (
	"context"
	"fmt"
	"io"
	"maps"
	"net"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"go.yaml.in/yaml/v3"
)

const composeSecret = "a secret of the tests, which is long enough"

// The Compose files of the manual run as processes. Each service has a loopback address of its own, each port becomes a free
// one, and a published port is forwarded from 127.0.0.1.
func TestComposeFilesServeKafkaClientsOfTwoNetworks(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../docs/start/compose.md")
	files := regexp.MustCompile("(?s)```yaml\n(.*?)```").FindAllStringSubmatch(string(page), -1)
	if len(files) != 2 {
		t.Fatalf("%d files: %v", len(files), err)
	}
	for _, file := range files {
		inside, outside := composeUp(t, file[1])
		topic := fmt.Sprint("nodes-", len(inside))
		var sent []*kgo.Record
		for partition := range int32(6) {
			sent = append(sent, &kgo.Record{Topic: topic, Partition: partition})
		}
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
		defer cancel()
		admin := kadm.NewClient(clientOfNetwork(t, outside))
		if _, err := admin.CreateTopic(ctx, int32(len(sent)), -1, nil, topic); err != nil {
			t.Fatal(err)
		}
		if err := clientOfNetwork(t, inside).ProduceSync(ctx, sent...).FirstErr(); err != nil {
			t.Fatal(err)
		}
		for i, network := range [][]string{inside, outside} {
			c := clientOfNetwork(t, network, kgo.ConsumeTopics(topic), kgo.ConsumerGroup(fmt.Sprint("network-", i)))
			for read := 0; read < len(sent); {
				fetches := c.PollFetches(ctx)
				if err := fetches.Err(); err != nil {
					t.Fatal(err)
				}
				read += fetches.NumRecords()
			}
			until(t, fmt.Sprint("the client is told ", network), func() bool {
				m, _ := kadm.NewClient(c).BrokerMetadata(ctx)
				return slices.EqualFunc(m.Brokers, network, func(b kadm.BrokerDetail, want string) bool { return fmt.Sprint(b.Host, ":", b.Port) == want })
			})
		}
	}
}

// clientOfNetwork returns a client that can reach only these addresses, and is given the last of them.
func clientOfNetwork(t *testing.T, network []string, options ...kgo.Opt) *kgo.Client {
	dial := func(ctx context.Context, _, address string) (net.Conn, error) {
		if !slices.Contains(network, address) {
			t.Errorf("a client of %v is sent to %s", network, address)
			return nil, os.ErrPermission
		}
		return new(net.Dialer).DialContext(ctx, "tcp4", address)
	}
	c, err := kgo.NewClient(append(options, kgo.SeedBrokers(network[len(network)-1]), kgo.Dialer(dial), kgo.MetadataMinAge(50*time.Millisecond),
		kgo.SASL(plain.Auth{User: "admin", Pass: composeSecret}.AsMechanism()), kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

// composeUp starts the services of a file, and returns their Kafka addresses for other services and for the host.
func composeUp(t *testing.T, text string) (inside, outside []string) {
	replacements, free := []string{"galgo-", "127.0.0.1"}, map[string]string{} // galgo-0 is 127.0.0.10
	for _, port := range []string{"19092", "19093", "19094", "9092", "9090", "8090", "3000", "8081"} {
		_, free[port], _ = strings.Cut(freeAddress(t), ":")
		replacements = append(replacements, port, free[port])
	}
	text = regexp.MustCompile(`\$\{\w+:\?}`).ReplaceAllString(strings.NewReplacer(replacements...).Replace(text), composeSecret)
	var file struct {
		Services map[string]struct {
			Environment map[string]string
			Ports       []string
		}
	}
	if err := yaml.Unmarshal([]byte(text), &file); err != nil {
		t.Fatal(err)
	}
	var all fleet
	var probes []string
	for _, host := range slices.Sorted(maps.Keys(file.Services)) {
		probes = append(probes, freeAddress(t))
		s := newServer(t, "GALGO_CONFIG_PATH=../dist/image/galgo.toml", "GALGO_ADMIN_ADDRESS="+probes[len(all)], "GALGO_HTTP_ADDRESS="+host+":0")
		s.address = host + ":" + free["8090"]
		for name, value := range file.Services[host].Environment {
			s.env = append(s.env, name+"="+strings.ReplaceAll(value, "0.0.0.0", host))
		}
		published := strings.Split(file.Services[host].Ports[0], ":")
		forwardPort(t, published[0]+":"+published[1], host+":"+published[2])
		inside, outside = append(inside, host+":"+free["9092"]), append(outside, "localhost:"+published[1])
		s.launch()
		all = append(all, s)
	}
	for i, s := range all {
		s.await()
		until(t, "the service is healthy", func() bool { code, _ := healthOf(probes[i], "/readyz"); return code == 200 })
	}
	if code, _ := healthOf("127.0.0.10:"+free["8081"], "/subjects"); code != 401 {
		t.Errorf("the schema registry responds with %d to a request without a login", code)
	}
	return inside, outside
}

// forwardPort passes the connections to one address on to another until the test ends.
func forwardPort(t *testing.T, from, to string) {
	l, err := net.Listen("tcp", from)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	pass := func(dst, src net.Conn) {
		io.Copy(dst, src)
		dst.Close()
	}
	go func() {
		for in, err := l.Accept(); err == nil; in, err = l.Accept() {
			out, err := net.Dial("tcp", to)
			if err != nil {
				in.Close()
				continue
			}
			go pass(in, out)
			go pass(out, in)
		}
	}()
}
