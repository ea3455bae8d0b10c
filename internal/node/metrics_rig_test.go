package node

import (
	"context"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil/promlint"

	"galgo"
	"galgo/client"
	"galgo/internal/broker/auth"
	"galgo/internal/config"
	"galgo/internal/message/compression"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/testutil/memnet"
	"galgo/internal/testutil/testenv"
)

// watched runs the nodes n0, n1, ... in virtual time, and scrapes them.
type watched struct {
	*testing.T
	network *memnet.Network
	options Options
}

const rootPassword = "a password"

var shop, orders = galgo.NamedID("shop"), galgo.NamedID("orders")

func watch(t *testing.T, nodes int, test func(w *watched)) {
	c := runConfig()
	c.QUIC.Enabled, c.WebSocket.Enabled, c.System.Shards = false, false, 1
	c.TCP.Address, c.HTTP.Address, c.Admin.Address = "0.0.0.0:8090", "0.0.0.0:3000", "0.0.0.0:9600"
	c.Root.Username, c.Root.Password = "root", rootPassword
	c.Cluster.Enabled = nodes > 1
	for i := 0; c.Cluster.Enabled && i < nodes; i++ {
		c.Cluster.Nodes = append(c.Cluster.Nodes, config.Node{Name: hostOf(i), IP: hostOf(i), ReplicaID: i, Ports: config.Ports{TCP: 8090, HTTP: 3000, TCPReplica: 9090}})
	}
	compression.Zstd.Compress(nil, []byte{0}) // The encoder has a channel, which must not belong to the first bubble that compacts.
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(time.Minute) }) // for the timers of closed connections
		test(&watched{t, memnet.New(time.Millisecond), Options{Config: c, PasswordCost: auth.CheapParams(), Log: slog.New(slog.DiscardHandler)}})
	})
}

func hostOf(i int) string { return "n" + strconv.Itoa(i) }

func (w *watched) start(i int, d *memdisk.Disk) *running {
	o := w.options
	o.Config.Cluster.ReplicaID, o.Network = i, w.network.Host(hostOf(i))
	return beginWith(w.T, o, d)
}

func (w *watched) must(_ any, err error) {
	w.Helper()
	if err != nil {
		w.Fatal(err)
	}
}

func (w *watched) dial(name, password string) (*client.Client, error) {
	dial := func(ctx context.Context, address string) (net.Conn, error) {
		return w.network.Host("client").Dial(ctx, "tcp", address)
	}
	c, err := client.Dial(w.Context(), "n0:8090", client.WithDialer(dial), client.WithPassword(name, password))
	if err == nil {
		w.Cleanup(func() { c.Close() })
	}
	return c, err
}

// openShop makes the topic shop/orders, and returns root's client.
func (w *watched) openShop() *client.Client {
	w.Helper()
	c, err := w.dial("root", rootPassword)
	w.must(c, err)
	w.must(c.CreateStream(w.Context(), "shop"))
	w.addTopic(c, "orders")
	return c
}

// addTopic makes a topic with the consumer group "workers".
func (w *watched) addTopic(c *client.Client, name string) {
	w.Helper()
	w.must(c.CreateTopic(w.Context(), shop, client.TopicSpec{Name: name, Partitions: 1}))
	w.must(c.CreateConsumerGroup(w.Context(), shop, galgo.NamedID(name), "workers"))
}

func (w *watched) send(c *client.Client, topic galgo.Identifier, times, size int) (err error) {
	for i := 0; i < times && err == nil; i++ {
		_, err = c.SendMessages(w.Context(), shop, topic, galgo.ToPartition(0), []galgo.Message{{Payload: testenv.Noise(size)}})
	}
	return err
}

func (w *watched) token(c *client.Client) string {
	w.Helper()
	token, err := c.CreateToken(w.Context(), "prometheus", 0)
	w.must(token, err)
	return token
}

func (w *watched) get(url, token string, status int) string {
	w.Helper()
	ctx, cancel := context.WithTimeout(w.Context(), 10*time.Second) // as Prometheus
	defer cancel()
	request, _ := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+url, nil)
	request.Header.Set("Authorization", "Bearer "+token)
	answer, err := (&http.Transport{DialContext: w.network.Host("client").Dial, DisableKeepAlives: true}).RoundTrip(request)
	w.must(answer, err)
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	if err != nil || answer.StatusCode != status {
		w.Fatalf("%s: got %d, %v, want %d: %.300s", url, answer.StatusCode, err, status, text)
	}
	return string(text)
}

// page is the answer to a scrape.
type page struct {
	t    *testing.T
	text string
}

// scrape asks admin.address, and checks the conventions of Prometheus.
func (w *watched) scrape(i int) page {
	w.Helper()
	text := w.get(hostOf(i)+":9600/metrics", "", http.StatusOK)
	if problems, err := promlint.New(strings.NewReader(text)).Lint(); err != nil || len(problems) > 0 {
		w.Errorf("promlint: %v, %v", problems, err)
	}
	return page{w.T, text}
}

// sum adds up the series of a name without galgo_, which may go on with the first labels.
func (p page) sum(name string) (sum float64, series int) {
	for line := range strings.Lines(p.text) {
		if rest, ok := strings.CutPrefix(line, "galgo_"+name); ok && strings.Contains("{,} ", rest[:1]) {
			v, _ := strconv.ParseFloat(strings.TrimSpace(line[strings.LastIndex(line, " "):]), 64)
			sum, series = sum+v, series+1
		}
	}
	return sum, series
}

func (p page) is(want float64, names ...string) page {
	p.t.Helper()
	for _, name := range names {
		if got, series := p.sum(name); got != want || series == 0 {
			p.t.Errorf("%s is %v in %d series, want %v", name, got, series, want)
		}
	}
	return p
}

func (p page) exceeds(least float64, names ...string) page {
	p.t.Helper()
	for _, name := range names {
		if got, _ := p.sum(name); got <= least {
			p.t.Errorf("%s is %v, want above %v", name, got, least)
		}
	}
	return p
}
