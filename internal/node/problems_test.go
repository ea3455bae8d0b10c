package node

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"galgo"
	"galgo/client"
	"galgo/internal/backend"
	"galgo/internal/broker/limits"
	"galgo/internal/config"
	"galgo/internal/observe/problem"
	"galgo/internal/replica"
	"galgo/internal/replica/corruption"
	"galgo/internal/shard"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/storage/space"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// until waits in virtual time.
func (w *watched) until(try func() error) {
	w.Helper()
	for end := time.Now().Add(time.Minute); ; time.Sleep(500 * time.Millisecond) {
		if err := try(); err == nil {
			return
		} else if time.Now().After(end) {
			w.Fatal(err)
		}
	}
}

// awaitProblems waits for exactly these problems, each as code@node, and returns all their text.
func (w *watched) awaitProblems(c *client.Client, want string) (text string) {
	w.Helper()
	w.until(func() error {
		all, err := c.Admin().Problems(w.Context())
		var got []string
		for _, p := range all {
			if p.Code != problem.MemoryLow.Code { // That depends on the machine.
				got = append(got, strings.TrimSuffix(p.Code+"@"+p.Node, "@"))
			}
		}
		if text = fmt.Sprint(all); err != nil || strings.Join(got, " ") != want {
			return fmt.Errorf("got %v, %v; want %s\n%s", got, err, want, text)
		}
		return nil
	})
	return text
}

func (w *watched) wantText(text string, parts ...string) {
	w.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			w.Errorf("%q is not in %s", part, text)
		}
	}
}

func (w *watched) startAll() []*running {
	w.options.Config.Cluster.Auth = config.ClusterAuth{Enabled: true, SharedSecret: strings.Repeat("s", 32)}
	return w.startAsConfigured()
}

func (w *watched) startAsConfigured() (nodes []*running) {
	for i := range w.options.Config.Cluster.Nodes {
		nodes = append(nodes, w.start(i, empty()))
	}
	for _, p := range nodes {
		p.serves(w.T)
	}
	return nodes
}

// addWatcher returns the client of a new user who sees no topic.
func (w *watched) addWatcher(c *client.Client) *client.Client {
	w.must(c.CreateUser(w.Context(), client.UserSpec{Name: "watcher", Password: rootPassword, Permissions: &galgo.Permissions{Global: galgo.GlobalPermissions{ReadServers: true}}}))
	watcher, err := w.dial("watcher", rootPassword)
	w.must(watcher, err)
	return watcher
}

func (w *watched) halt(p *running) *memdisk.Disk {
	p.stop()
	d, err := p.ends(w.T)
	w.must(d, err)
	return d
}

func (w *watched) awaitReady(nodes ...*running) {
	w.Helper()
	for _, p := range nodes {
		p.serves(w.T)
		w.until(func() error {
			if s := p.node.Ready(w.Context()); !s.OK {
				return fmt.Errorf("not ready: %+v", s)
			}
			return nil
		})
	}
}

func TestTwoOfFiveNodesAreDown(t *testing.T) {
	watch(t, 5, func(w *watched) {
		nodes := w.startAll()
		c, err := w.dial("root", rootPassword)
		w.must(c, err)
		w.until(func() error { return c.Admin().UpgradeCluster(w.Context()) })
		w.must(c.CreateStream(w.Context(), "shop"))
		three := []galgo.Header{client.TopicOption(galgo.OptionReplicas, galgo.StringValue("3"))} // Five founders have five by default.
		w.must(c.CreateTopic(w.Context(), shop, client.TopicSpec{Name: "orders", Partitions: 20, Options: three}))
		w.awaitProblems(c, "")
		w.awaitReady(nodes...)
		w.scrape(1).is(1, `scrape_source_up{source="moves"`)

		w.halt(nodes[4])
		w.awaitProblems(c, "node_unreachable@n4 partitions_under_replicated")
		w.halt(nodes[3])
		const outage = "partitions_unavailable partitions_leaderless@n0 node_unreachable@n3 node_unreachable@n4 partitions_under_replicated"
		w.wantText(w.awaitProblems(c, outage), `of "shop.orders"`, "these nodes are down: n3, n4")
		w.scrape(0).is(1, `problems{code="partitions_unavailable"`).is(2, `problems{code="node_unreachable"`)
		watcher := w.addWatcher(c)
		w.awaitReady(nodes[:3]...)
		probe := w.get("n0:9600/readyz", "", http.StatusOK)
		w.wantText(probe, "there is no leader", " of topic ")
		if text := probe + w.awaitProblems(watcher, outage); strings.Contains(text, "orders") {
			w.Errorf("the name of the topic has leaked: %s", text)
		}

		// A rolling restart does not get past its first node.
		nodes[0] = w.start(0, w.halt(nodes[0]))
		nodes[0].serves(w.T)
		time.Sleep(15 * time.Second)
		w.wantText(w.get("n0:9600/readyz", "", http.StatusServiceUnavailable), "of its partitions")

		// If all have restarted, clients must still find a node.
		for i := 1; i < 3; i++ {
			nodes[i] = w.start(i, w.halt(nodes[i]))
		}
		w.awaitReady(nodes[1:3]...)
	})
}

func TestProblemsOfAnotherNode(t *testing.T) {
	dir := t.TempDir()
	own, authority := filepath.Join(dir, "own.pem"), filepath.Join(dir, "ca.pem")
	watch(t, 3, func(w *watched) {
		trust := func() {
			text, err := os.ReadFile(own)
			w.must(text, err)
			w.must(nil, os.WriteFile(authority+".new", text, 0o600))
			w.must(nil, os.Rename(authority+".new", authority))
		}
		issue(w.T, own, 90*24*time.Hour, "n0", "n1", "n2")
		trust()
		cluster := &w.options.Config.Cluster
		cluster.TLS = config.ClusterTLS{Enabled: true, CertFile: own, KeyFile: own, CAFile: authority}
		nodes := w.startAll()
		c := w.openShop()
		canStop := func(want bool) {
			w.Helper()
			if check, err := c.Admin().CheckStop(w.Context(), "n2"); err != nil || check.CanStop != want {
				w.Errorf("got %+v, %v; want %v", check, err, want)
			}
		}
		w.awaitProblems(c, "")
		canStop(true)

		before := nodes[2].node.cluster.tls.Certificate()
		issue(w.T, own, 90*24*time.Hour, "n0", "n1", "n2")
		w.wantText(w.awaitProblems(c, "certificate_rejected@n0 certificate_rejected@n1 certificate_rejected@n2"), "unknown authority")
		canStop(false)
		if nodes[2].node.cluster.tls.Certificate() != before {
			w.Error("the node presents a certificate that its peers refuse")
		}
		trust()
		w.awaitProblems(c, "")
		issue(w.T, authority, time.Hour)
		w.awaitProblems(c, "peer_certificate_invalid@n0 peer_certificate_invalid@n1 peer_certificate_invalid@n2 certificate_expires@n0 certificate_expires@n1 certificate_expires@n2")
		canStop(false)
		trust()

		resume := make(chan struct{})
		defer close(resume)
		nodes[2].node.loops[1].Post(func() { <-resume })
		w.awaitProblems(c, "state_unknown@n2 partitions_under_replicated")
	})
}

func TestSecondNodeAddsNoRedundancy(t *testing.T) {
	watch(t, 2, func(w *watched) {
		cluster := &w.options.Config.Cluster
		both := slices.Clone(cluster.Nodes)
		cluster.Nodes = both[:1]
		w.startAll()
		c := w.openShop()
		w.until(func() error { return c.Admin().UpgradeCluster(w.Context()) })
		w.must(c.ClusterMetadata(w.Context()))
		w.awaitProblems(c, "")

		o := w.options
		both[1].ReplicaID = 0
		o.Config.Cluster.Nodes, o.Config.Cluster.Join, o.Network = both[1:], []string{"n0:9090"}, w.network.Host("n1")
		second := beginWith(w.T, o, empty())
		second.serves(w.T)
		w.wantText(fmt.Sprint(second.node.warnings.Warnings()), "nothing is redundant")
		w.awaitProblems(c, "no_redundancy node_waiting@n1 clients_without_failover@n0")
		check, err := c.Admin().CheckStop(w.Context(), "n0")
		w.wantText(fmt.Sprint(check, err), "and of no other: 1")
		w.must(c.ClusterMetadata(w.Context()))
		w.awaitProblems(c, "no_redundancy node_waiting@n1")
	})
}

func TestProblemsOfOwnState(t *testing.T) {
	watch(t, 1, func(w *watched) {
		p := w.start(0, empty())
		p.serves(w.T)
		roomy := backend.Stats{FreeDiskSpace: 9e9, TotalDiskSpace: 1e10} // as under a quota
		for _, c := range []struct {
			want  problem.Kind
			level space.Level
			host  backend.Stats
			shard shard.Stats
		}{
			{want: problem.DiskFull, level: space.Critical, host: roomy},
			{want: problem.DiskFull, shard: shard.Stats{Groups: []replica.Status{{Led: true, Readable: true, DiskFull: true}}}},
			{want: problem.DiskLow, level: space.Low},
			{want: problem.MemoryLow, host: backend.Stats{AvailableMemory: 4, TotalMemory: 100}},
			{want: problem.Corruption, shard: shard.Stats{Findings: corruption.Findings{Unrepaired: []corruption.Finding{{}}}}},
			{want: problem.CheckpointFailed, shard: shard.Stats{CheckpointFailures: 1}},
			{want: problem.Leaderless, shard: shard.Stats{Groups: make([]replica.Status, 10_000)}},
			{want: problem.Behind, shard: shard.Stats{Groups: []replica.Status{{Led: true}}}},
			{want: problem.Behind, shard: shard.Stats{Groups: []replica.Status{{Transferring: true}}}},
			{want: problem.SlowReplica, shard: shard.Stats{Groups: []replica.Status{{Led: true, Readable: true, Slow: membership.SetOf(0)}}}},
			{want: problem.NoRoomToCatchUp, shard: shard.Stats{Groups: []replica.Status{{Moving: true, NoSpace: true}}}},
		} {
			x := examination{view: p.node.engine.View(), host: c.host, shards: []shard.Stats{{}, c.shard}}
			x.checkReplicas(false, unreachableIn(p.node.membership(anyClient)))
			x.checkFollowers(p.node.membership(anyClient))
			x.checkSpace(c.level)
			x.checkStorage()
			if len(x.List) != 1 || !x.Has(c.want) {
				w.Errorf("got %v, want %v", x.List, c.want.Class)
			}
		}

		for _, throttled := range []bool{false, true} {
			x := examination{view: p.node.engine.View(), shards: []shard.Stats{{}, {Groups: []replica.Status{{Slow: membership.SetOf(0), Throttled: throttled}}}}}
			if x.checkFollowers(p.node.membership(anyClient)); strings.Contains(x.List[0].Reason+x.List[0].Next, "are slowed") != throttled {
				w.Errorf("the producers are slowed: %t; got %v", throttled, x.List)
			}
		}

		p.node.broker.Limits().Watch(func() []limits.Limit {
			return []limits.Limit{{Name: "roomy", Used: 79, Max: 100}, {Name: "tight", Used: 80, Max: 100}, {Name: "unwatched", Refusals: 1}}
		})
		w.wantText(w.awaitProblems(w.openShop(), "limit_nearly_reached@"+p.node.membership(anyClient).Nodes[0].Name), "the limit tight is at 80 of 100")

		for shop := range p.node.engine.View().AllPartitions() {
			args := []any{"group", vsr.GroupID(shop.Group)}
			p.node.note("slow", args...)
			logged, shown := fmt.Sprint(withTopic(p.node.engine.View(), args)), fmt.Sprint(p.node.warnings.Warnings())
			if !strings.Contains(logged, "topic shop.") || !strings.Contains(shown, "partition=") || strings.Contains(shown, "shop.") {
				w.Errorf("only the log may name the topic; it has %s, and the overview %s", logged, shown)
			}
		}
	})
}

type fixedProblems problem.List

func (f fixedProblems) All(context.Context) problem.List     { return problem.List(f) }
func (f fixedProblems) OfNodes(context.Context) problem.List { return nil }

func TestPrivateProblemsNeedTheRightToTheTopic(t *testing.T) {
	watch(t, 1, func(w *watched) {
		p := w.start(0, empty())
		p.serves(w.T)
		root := w.openShop()
		for first := range p.node.engine.View().AllPartitions() {
			p.node.broker.SetProblemFinder(fixedProblems{{Class: problem.RetentionHeld.Class, Examples: []uint64{first.Group}, Private: true}})
		}
		w.awaitProblems(root, "retention_held")
		w.awaitProblems(w.addWatcher(root), "")
	})
}
