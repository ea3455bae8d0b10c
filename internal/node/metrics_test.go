package node

import (
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"galgo"
	"galgo/client"
	"galgo/internal/broker"
	"galgo/internal/config"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/testutil/testenv"
)

func TestMetricsOfClients(t *testing.T) {
	watch(t, 1, func(w *watched) {
		w.options.Config.Admin.ShowNames = true
		w.options.LogDropped = func() (uint64, uint64) { return 3, 4 }
		w.start(0, memdisk.New(memdisk.Options{Capacity: 1 << 30})).serves(w.T)
		c := w.openShop()
		messages := []string{"received_messages_total", "stored_messages", `topic_stored_messages{stream="shop",topic="orders"`,
			`consumer_group_lag_messages{consumer_group="workers",stream="shop",topic="orders"`, "consumer_group_max_lag_messages",
			`requests_total{kind="send"`, `request_duration_seconds_bucket{kind="send",le="33.554432"`}
		bytes := []string{"received_bytes_total", "delivered_bytes_total", "stored_bytes", "topic_stored_bytes", "topic_appended_bytes_total", "tail_used_bytes", `wal_live_bytes{shard="0"`}
		ages := []string{"consumer_group_lag_seconds", "consumer_group_max_lag_seconds"}
		w.scrape(0).is(0, messages...).is(0, bytes...).is(0, ages...).is(0, "logins_refused_total", "request_errors_total").
			is(1, "connections", "segments", `phase{phase="serving"`, "phase", `build_info{version="1.0.0"`).is(5, "objects").
			is(2, "replicas", "primary_replicas").is(0, "leaderless_replicas", "stale_replicas").
			is(4, `log_dropped_records_total{output="file"`).is(1<<30, "disk_size_bytes").
			exceeds(1, "disk_available_bytes", "wal_size_bytes", "tail_limit_bytes", "connections_limit")

		w.must(nil, w.send(c, orders, 5, 1000))
		w.must(c.Poll(w.Context(), client.PollRequest{Consumer: galgo.Consumer{Kind: galgo.ConsumerSingle, ID: shop}, Stream: shop, Topic: orders, Strategy: galgo.FromFirst(), Count: 4}))
		c.CreateStream(w.Context(), "shop")
		w.dial("root", "a guess")
		w.get("n0:3000/metrics", "guessed", http.StatusUnauthorized)
		time.Sleep(time.Minute)
		w.scrape(0).is(5, messages...).exceeds(4000, bytes...).exceeds(60, ages...).is(4, "delivered_messages_total").
			is(2, "logins_refused_total").is(1, `request_errors_total{code="StreamNameAlreadyExists",kind="change"`)

		workers := galgo.NamedID("workers")
		w.must(nil, c.JoinConsumerGroup(w.Context(), shop, orders, workers))
		w.must(nil, c.StoreOffset(w.Context(), galgo.Consumer{Kind: galgo.ConsumerGroup, ID: workers}, shop, orders, 0, 4))
		w.scrape(0).is(0, "consumer_group_lag_messages").is(0, ages...)
	})
}

func TestMetricsOfASpentBudget(t *testing.T) {
	watch(t, 1, func(w *watched) {
		p := w.start(0, empty())
		p.serves(w.T)
		c := w.openShop()
		w.must(nil, w.send(c, orders, 1, 10))
		token, holder := w.token(c), p.node.broker.NewRequestConn(broker.TransportTCP, "")
		all, _ := holder.Acquire(w.Context(), 1<<60)
		go w.send(c, orders, 1, 1<<20)
		time.Sleep(time.Second)
		page{w.T, w.get("n0:3000/metrics", token, http.StatusOK)}.
			is(float64(all), "memory_budget_used_bytes", "memory_budget_limit_bytes").is(1, "memory_budget_waits_total", "consumer_group_lag_messages")
		holder.Release(all)
		time.Sleep(time.Second)
		w.scrape(0).is(0, "memory_budget_used_bytes")
	})
}

func TestMetricsFollowRights(t *testing.T) {
	watch(t, 1, func(w *watched) {
		w.options.Config.HTTP.Metrics.Endpoint = "/for/prometheus"
		w.start(0, empty()).serves(w.T)
		root := w.openShop()
		as := func(name string, rights galgo.GlobalPermissions, status int) string {
			w.must(root.CreateUser(w.Context(), client.UserSpec{Name: name, Password: name, Permissions: &galgo.Permissions{Global: rights}}))
			c, err := w.dial(name, name)
			w.must(c, err)
			return w.get("n0:3000/for/prometheus", w.token(c), status)
		}
		w.get("n0:3000/for/prometheus", "", http.StatusUnauthorized)
		as("topics", galgo.GlobalPermissions{ReadTopics: true}, http.StatusForbidden)
		both := as("both", galgo.GlobalPermissions{ReadServers: true, ReadTopics: true}, http.StatusOK)
		servers, anybody := as("servers", galgo.GlobalPermissions{ReadServers: true}, http.StatusOK), w.scrape(0).text
		for _, name := range []string{"shop", "orders", "workers"} {
			if !strings.Contains(both, name) || strings.Contains(servers+anybody, name) {
				w.Errorf("%q is to be shown to the user who may read topics, and to nobody else", name)
			}
		}
	})
}

func TestMetricsOff(t *testing.T) {
	watch(t, 1, func(w *watched) {
		w.options.Config.HTTP.Metrics.Enabled = false
		w.start(0, empty()).serves(w.T)
		w.get("n0:3000/metrics", "", http.StatusNotFound)
		w.get("n0:9600/metrics", "", http.StatusNotFound)
	})
}

func TestMetricsAtThePathOfAnotherRoute(t *testing.T) {
	for _, path := range []string{"/ping", "/users/login", "/v1/streams/metrics"} {
		watch(t, 1, func(w *watched) {
			w.options.Config.HTTP.Metrics.Endpoint = path
			p := w.start(0, empty())
			time.AfterFunc(time.Second, p.stop)
			if _, err := p.ends(w.T); !errors.Is(err, config.ErrInvalid) || !strings.Contains(err.Error(), "http.metrics.endpoint") {
				w.Errorf("%s: the node ends with %v", path, err)
			}
		})
	}
}

func TestMetricsOfManyTopics(t *testing.T) {
	testenv.Long(t)
	watch(t, 1, func(w *watched) {
		w.options.Config.Admin.ShowNames = true
		w.start(0, empty()).serves(w.T)
		c := w.openShop()
		few := strings.Count(w.scrape(0).text, "\n")
		for i := range 998 {
			w.addTopic(c, fmt.Sprint("topic ", i))
		}
		const last = "ü\"} 1\n\\"
		w.addTopic(c, last)
		w.must(nil, w.send(c, galgo.NamedID(last), 3, 10))
		p := w.scrape(0).is(500, `omitted_objects{kind="topic"`, `omitted_objects{kind="consumer_group"`).
			is(3, `topic_stored_messages{stream="shop",topic="ü\"} 1\n\\"`, "consumer_group_lag_messages")
		if more := strings.Count(p.text, "\n") - few; more != 499*5 {
			w.Errorf("999 more topics and groups make %d more series, want 5 for each of 499", more)
		}
	})
}

func TestMetricsOfTheDisk(t *testing.T) {
	watch(t, 1, func(w *watched) {
		var slow atomic.Bool
		d := memdisk.New(memdisk.Options{OnCall: func(c memdisk.Call) {
			if c.Op == memdisk.OpSync && slow.Swap(false) {
				time.Sleep(20 * time.Second)
			}
		}})
		slow.Store(true)
		p := w.start(0, d)
		synctest.Wait()
		w.scrape(0).is(1, `phase{phase="starting"`, "disk_syncs_in_progress") // the recovery waits for the disk
		p.serves(w.T)
		c := w.openShop()
		time.Sleep(time.Second)
		slow.Store(true)
		w.must(nil, w.send(c, orders, 1, 10))
		checkpoint := func() {
			p.node.loops[1].Post(func() { p.node.engine.Drivers()[1].Checkpoint(func(error) {}) })
			time.Sleep(time.Second)
		}
		checkpoint()
		w.scrape(0).is(20, `disk_sync_duration_seconds_sum{file="wal"`, `request_duration_seconds_sum{kind="send"`).
			is(0, `request_duration_seconds_bucket{kind="send",le="16.777216"`).is(1, `request_duration_seconds_bucket{kind="send",le="33.554432"`).
			is(0, "disk_full", "disk_syncs_in_progress", "checkpoint_consecutive_failures", `wal_live_bytes{shard="0"`).
			exceeds(0, `disk_sync_duration_seconds_count{file="segment"`, `disk_sync_duration_seconds_count{file="directory"`, `disk_sync_duration_seconds_count{file="other"`)

		d.Inject(memdisk.Fault{Class: memdisk.NoSpace, Ops: memdisk.OpCreate, Times: memdisk.Forever})
		if w.send(c, orders, 100, 30_000) == nil {
			w.Fatal("the full disk takes everything")
		}
		checkpoint()
		w.scrape(0).is(1, `disk_full{shard="0"`, `problems{code="disk_low",level="error"`).exceeds(0, "checkpoint_consecutive_failures")
		d.ClearFaults()
		time.Sleep(time.Minute)
		checkpoint()
		w.scrape(0).is(0, "disk_full", "checkpoint_consecutive_failures")
	})
}

func TestMetricsWithAHangingLoop(t *testing.T) {
	watch(t, 1, func(w *watched) {
		p := w.start(0, empty())
		p.serves(w.T)
		w.must(nil, w.send(w.openShop(), orders, 1, 10))
		time.Sleep(time.Second)
		l := p.node.loops[1]
		l.Post(func() { time.Sleep(time.Minute) })
		for range 10 {
			w.scrape(0).is(0, `scrape_source_up{source="shard_0"`).is(1, `replicas{shard="metadata"`, "stored_messages", "consumer_groups_unmeasured")
		}
		waiting := l.inbox.take(nil)
		if len(waiting) != 5 {
			w.Errorf("ten scrapes left %d questions at the loop, want one for its figures, one for problems, one for lag, one of the cold tier and a step of the scrub", len(waiting))
		}
		for _, f := range waiting {
			l.Post(f)
		}
		time.Sleep(time.Minute)
		w.scrape(0).is(1, `scrape_source_up{source="shard_0"`, "consumer_group_max_lag_messages")
	})
}

func TestMetricsOfACluster(t *testing.T) {
	watch(t, 3, func(w *watched) {
		nodes := []*running{w.start(0, empty()), w.start(1, empty())}
		time.Sleep(5 * time.Second)
		w.scrape(0).is(1, `phase{phase="starting"`, `peer_up{peer="n1"`).is(0, `peer_up{peer="n2"`)
		nodes = append(nodes, w.start(2, empty()))
		nodes[0].serves(w.T)
		c := w.openShop()
		token := w.token(c)
		w.must(nil, w.send(c, orders, 1, 10))
		w.scrape(2).is(2, "peer_up").is(0, "view_changes_total", "elections_won_total", "primary_replicas", "leaderless_replicas").is(1, "highest_view")
		stop := func(i int) *memdisk.Disk {
			nodes[i].stop()
			d, err := nodes[i].ends(w.T)
			w.must(d, err)
			return d
		}
		restart := func(i int, d *memdisk.Disk) page {
			nodes[i] = w.start(i, d)
			time.Sleep(20 * time.Second)
			return w.scrape(i)
		}

		d := stop(1) // it leads the partition
		w.must(nil, w.send(c, orders, 5, 10))
		w.scrape(2).is(1, "peer_up", "view_changes_total", "elections_won_total", "primary_replicas").is(2, "highest_view")
		w.scrape(0).is(1, "view_changes_total").is(0, "elections_won_total")
		restart(1, d).exceeds(0, `repairs_total{shard="0"`).is(0, "checkpoint_transfers_total", "replication_lag_operations", "stale_replicas")

		d = stop(1)
		w.must(nil, w.send(c, orders, 20, 30_000))
		nodes[0].node.drain(w.Context())
		nodes[2].node.drain(w.Context())
		restart(1, d).exceeds(0, `checkpoint_transfers_total{shard="0"`).is(26, "stored_messages")

		stop(1)
		stop(2)
		time.Sleep(30 * time.Second)
		for _, p := range []page{w.scrape(0), {w.T, w.get("n0:3000/metrics", token, http.StatusOK)}} {
			p.is(0, "peer_up").is(2, "leaderless_replicas", "stale_replicas").is(26, "stored_messages")
		}
	})
}

func TestMetricsOfCertificates(t *testing.T) {
	watch(t, 3, func(w *watched) {
		file := filepath.Join(w.TempDir(), "all.pem")
		w.options.Config.Cluster.Auth = config.ClusterAuth{Enabled: true, SharedSecret: strings.Repeat("s", 32)}
		w.options.Config.Cluster.TLS = config.ClusterTLS{Enabled: true, CertFile: file, KeyFile: file, CAFile: file}
		issue(w.T, file, time.Hour)
		ends := float64(time.Now().Add(time.Hour).Unix())
		w.start(0, empty())
		synctest.Wait()
		w.scrape(0).is(ends, `certificate_expiry_timestamp_seconds{setting="cluster.tls"`, `certificate_expiry_timestamp_seconds{setting="cluster.tls.ca_file"`)
	})
	watch(t, 1, func(w *watched) {
		file := filepath.Join(w.TempDir(), "all.pem")
		w.options.Config.TCP.TLS = config.TLS{Enabled: true, Certificate: config.Certificate{CertFile: file, KeyFile: file}}
		issue(w.T, file, time.Hour)
		w.start(0, empty()).serves(w.T)
		issue(w.T, file, 9*time.Hour)
		ends := float64(time.Now().Add(9 * time.Hour).Unix())
		time.Sleep(2 * certificateInterval)
		w.scrape(0).is(ends, `certificate_expiry_timestamp_seconds{setting="tcp.tls"`)
	})
}
