package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"galgo/internal/api/adminapi"
	"galgo/internal/cluster/peer"
	"galgo/internal/cluster/resize"
	"galgo/internal/config"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/topology"
	"galgo/internal/storage/disk/memdisk"
)

func (p *running) level() schema.Level { return p.node.engine.View().Level() }

// stopped ends the node in order, and returns its disk.
func (p *running) stopped(t *testing.T) *memdisk.Disk {
	t.Helper()
	p.stop()
	d, err := p.ends(t)
	if err != nil {
		t.Fatal(err)
	}
	return d
}

func TestLevelMaxMinIsTheLevelThatIsServed(t *testing.T) {
	if config.LevelMaxMin != schema.LevelServed {
		t.Errorf("cluster.level_max may be %d, and a node serves level %d", config.LevelMaxMin, schema.LevelServed)
	}
}

func TestOldSingleNodeRaisesItself(t *testing.T) {
	free, held := runConfig(), runConfig()
	held.Cluster.LevelMax = int(schema.LevelServed)
	for _, level := range []schema.Level{schema.Level2, schema.Level3, schema.Level5} {
		old := oldDisks(t, []config.Config{free}, level)[0]
		p := begin(t, held, old.Clone())
		p.serves(t)
		if p.level() != schema.LevelServed {
			t.Errorf("from level %d, a node with cluster.level_max serves level %d", level, p.level())
		}
		p = begin(t, free, p.stopped(t))
		p.serves(t)
		if p.level() != schema.LevelServed {
			t.Errorf("a start has ended the way back to the previous release, with level %d", p.level())
		}
		p = begin(t, free, old)
		p.serves(t)
		if p.level() != schema.LevelKnown {
			t.Errorf("from level %d, a node serves level %d", level, p.level())
		}
		_, err := begin(t, held, p.stopped(t)).ends(t)
		if !errors.Is(err, ErrLevelAboveMax) {
			t.Errorf("cluster.level_max below the level: %v", err)
		}
	}
}

func TestStartThatFailsDoesNotRaiseTheLevel(t *testing.T) {
	held, broken := runConfig(), runConfig()
	held.Cluster.LevelMax = int(schema.LevelServed)
	broken.TCP.TLS.Enabled, broken.TCP.TLS.SelfSigned, broken.TCP.TLS.CertFile, broken.TCP.TLS.KeyFile = true, false, "missing", "missing"
	disk, err := begin(t, broken, oldDisks(t, []config.Config{held}, schema.Level3)[0]).ends(t)
	if err == nil {
		t.Fatal("the node has started without its certificate")
	}
	begin(t, held, disk).serves(t) // The raise would have gone above the setting.
}

// withOldDisks returns the disks of an old cluster that has the configuration of w.
func (w *watched) withOldDisks(level schema.Level) []*memdisk.Disk {
	w.options.Config.Cluster.Auth = config.ClusterAuth{Enabled: true, SharedSecret: strings.Repeat("s", 32)}
	return oldDisks(w.T, slices.Repeat([]config.Config{w.options.Config}, len(w.options.Config.Cluster.Nodes)), level)
}

// awaitGate waits until the health of a node names the nodes that it waits for, and checks that it takes no clients.
func (w *watched) awaitGate(node int, missing string) {
	w.Helper()
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		return w.network.Host("client").Dial(ctx, network, address)
	}
	health := http.Client{Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}}
	w.until(func() error {
		response, err := health.Get("http://" + hostOf(node) + ":9600/readyz")
		if err != nil {
			return err
		}
		defer response.Body.Close()
		text, _ := io.ReadAll(response.Body)
		if response.StatusCode != http.StatusServiceUnavailable || !strings.Contains(string(text), "on an earlier release: "+missing+`"`) {
			return fmt.Errorf("%s: %s", response.Status, text)
		}
		return nil
	})
	time.Sleep(time.Minute) // of virtual time
	if conn, err := dial(w.Context(), "tcp", hostOf(node)+":8090"); err == nil {
		conn.Close()
		w.Fatalf("n%d takes clients while it waits for %s", node, missing)
	}
}

func TestOldClusterServesOnlyAfterTheRaise(t *testing.T) {
	for level := schema.Level2; level < schema.LevelServed; level++ {
		watch(t, 3, func(w *watched) {
			disks := w.withOldDisks(level)
			nodes := []*running{w.start(0, disks[0])}
			w.awaitGate(0, "n1, n2")
			nodes = append(nodes, w.start(1, disks[1]))
			if level < schema.Level4 {
				w.awaitGate(0, "n2")
				w.awaitGate(1, "n2")
			} else {
				nodes[0].serves(w.T)
				nodes[1].serves(w.T)
			}
			nodes = append(nodes, w.start(2, disks[2]))
			w.awaitReady(nodes...)
			for _, p := range nodes {
				if v := p.node.engine.View(); v.Level() != schema.LevelServed || v.CountNodes() != 3 {
					w.Errorf("from level %d, a node serves level %d with %d nodes", level, v.Level(), v.CountNodes())
				}
			}
		})
	}
}

func TestOldClusterIsRaisedWithALostDisk(t *testing.T) {
	for level := schema.Level2; level < schema.LevelServed; level++ {
		for size := 2; size <= 3; size++ {
			watch(t, size, func(w *watched) {
				var nodes []*running
				for i, d := range w.withOldDisks(level)[:size-1] {
					nodes = append(nodes, w.start(i, d))
				}
				w.options.Config.Replace = true
				w.awaitReady(append(nodes, w.start(size-1, empty()))...)
			})
		}
	}
}

func TestWhichReleasesANodeLinksTo(t *testing.T) {
	for _, c := range []struct {
		level        schema.Level
		knowsLevel   bool
		withPrevious bool
	}{
		{schema.Level5, true, false}, {schema.Level5, false, true}, {schema.LevelServed, true, true}, {schema.LevelKnown, true, false},
	} {
		var node cluster
		node.knowsLevel.Store(c.knowsLevel)
		if got := node.linkVersionMin(c.level); (got == peer.VersionMin) != c.withPrevious {
			t.Errorf("%+v: links from version %d on", c, got)
		}
	}
}

func TestNewClusterServesAtTheHighestLevel(t *testing.T) {
	for _, size := range []int{2, 3} {
		for limit, want := range map[int]schema.Level{0: schema.LevelKnown, 6: schema.Level6} {
			watch(t, size, func(w *watched) {
				var nodes []*running
				for i := range size {
					nodes = append(nodes, w.start(i, empty()))
					w.options.Config.Cluster.LevelMax = limit
				}
				for _, p := range nodes {
					if p.serves(w.T); p.level() != want {
						w.Errorf("%d nodes with cluster.level_max %d are at level %d", size, limit, p.level())
					}
				}
			})
		}
	}
}

func TestClusterWithoutASecretAdmitsNoNewNode(t *testing.T) {
	watch(t, 3, func(w *watched) {
		nodes := w.startAsConfigured()
		for _, replace := range []bool{false, true} {
			_, err := nodes[0].node.cluster.admit(w.Context(), resize.JoinRequest(topology.NodeInfo{Name: "new", Disk: topology.DiskID{1}}, replace))
			wantRefusal(w.T, err, "set cluster.auth.enabled")
		}
	})
}

// The warning is for an operator who can act on it, and has not said that the level is meant.
func TestLowLevelIsAProblemUnlessItIsHeld(t *testing.T) {
	watch(t, 3, func(w *watched) {
		w.options.Config.Cluster.LevelMax = 6
		nodes := w.startAll()
		c := w.openShop()
		restart := func(i, limit int) {
			w.options.Config.Cluster.LevelMax = limit
			nodes[i] = w.start(i, w.halt(nodes[i]))
			w.awaitReady(nodes...)
		}
		want := func(level, warnings int) {
			w.Helper()
			w.until(func() error {
				l, _ := c.Level(w.Context())
				all, err := c.Admin().Problems(w.Context())
				if err != nil || l.Level != level || l.Known != int(schema.LevelKnown) || len(all) != warnings ||
					warnings > 0 && (all[0].Code != "level_outdated" || all[0].Unhealthy || !strings.Contains(all[0].Next, "galgo cluster upgrade")) {
					return fmt.Errorf("%+v has the problems %+v, %v; want level %d and %d warnings", l, all, err, level, warnings)
				}
				return nil
			})
		}
		upgrade := func() error { return c.Admin().UpgradeClusterTo(w.Context(), adminapi.HighestLevel) }
		restart(0, 0)
		restart(1, 0)
		want(6, 0)
		wantRefusal(w.T, upgrade(), "n2 runs an earlier release, or has a lower cluster.level_max")
		disk := w.halt(nodes[2])
		w.until(func() error { // It may return with the previous release.
			if err := upgrade(); !strings.Contains(fmt.Sprint(err), "n2 does not respond") {
				return fmt.Errorf("the upgrade without a node: %v", err)
			}
			return nil
		})
		w.options.Config.Cluster.LevelMax = 0
		nodes[2] = w.start(2, disk)
		w.awaitReady(nodes...)
		want(6, 1)
		w.until(upgrade)
		want(int(schema.LevelKnown), 0)
	})
}
