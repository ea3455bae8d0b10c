package node

import (
	"encoding/binary"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"galgo/internal/api/adminapi"
	"galgo/internal/cluster/resize"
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

func TestSingleNodeRaisesItsLevelUnlessHeld(t *testing.T) {
	free, held := runConfig(), runConfig()
	held.Cluster.LevelMax = 2
	p := begin(t, held, empty())
	p.serves(t)
	if p.level() != schema.Level2 {
		t.Fatalf("level %d with cluster.level_max 2", p.level())
	}
	p = begin(t, free, p.stopped(t))
	p.serves(t)
	other := begin(t, free, empty())
	other.serves(t)
	if id := p.node.engine.View().ClusterID(); p.level() != schema.LevelAutomatic || id == other.node.engine.View().ClusterID() {
		t.Fatalf("level %d; the id %s must differ from that of another node", p.level(), id)
	}
	if _, err := begin(t, held, p.stopped(t)).ends(t); !errors.Is(err, ErrLevelAboveMax) {
		t.Errorf("cluster.level_max below the level: %v", err)
	}
}

func TestNewClusterServesAtTheHighestLevel(t *testing.T) {
	for _, size := range []int{2, 3} {
		for limit, want := range map[int]schema.Level{0: schema.LevelKnown, 3: schema.Level3, 4: schema.Level4} {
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
		w.options.Config.Cluster.LevelMax = 3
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
		want(3, 0)
		wantRefusal(w.T, upgrade(), "n2: its cluster.level_max is 3")
		restart(2, 4)
		want(3, 1)
		w.until(upgrade)
		want(4, 0)
		restart(2, 0)
		want(4, 1)
		w.until(upgrade)
		want(int(schema.LevelKnown), 0)
	})
}

func TestOneNodeHoldsTheLevelAlsoWhileItIsDown(t *testing.T) {
	t.Parallel()
	c := members(t, 3)
	held := c[2]
	held.Cluster.LevelMax = 2
	all := []*running{begin(t, c[0], empty()), begin(t, c[1], empty()), begin(t, held, empty())}
	attempt := func(when string, nodes []*running) {
		for tried := false; !tried; time.Sleep(10 * time.Millisecond) {
			for _, p := range nodes {
				tried = tried || p.node.leads()
				p.node.raiseLevel(t.Context())
				if p.level() != schema.Level2 {
					t.Fatalf("level %d while the node that holds it is %s", p.level(), when)
				}
			}
		}
	}
	for _, p := range all {
		p.serves(t)
	}
	attempt("up", all)
	disk := all[2].stopped(t)
	attempt("down", all[:2])
	all[2] = begin(t, c[2], disk)
	for _, p := range all {
		p.serves(t)
		for p.level() != schema.LevelAutomatic {
			time.Sleep(10 * time.Millisecond)
		}
		if id := p.node.engine.View().ClusterID(); id != all[0].node.engine.View().ClusterID() {
			t.Errorf("id %s differs from that of the first node", id)
		}
	}
}

func TestSurveyOfTheReleaseBeforeLevels(t *testing.T) {
	watching(t, 24*time.Hour, func(clock *settable) {
		c := clusterOfThree(t, &Node{clock: clock.clockWatch})
		clockOnly := oddPeer(func(done func([]byte, error)) { done(binary.LittleEndian.AppendUint64(nil, fromNow(0)), nil) })
		if level := c.survey(clock.t.Context(), clockOnly.Call); level != schema.Level2 {
			clock.t.Errorf("level %d", level)
		}
	})
}

func TestLevelOfLinks(t *testing.T) {
	for version, want := range []schema.Level{0, schema.Level1, schema.Level1, schema.Level2} {
		if got := levelOfLinks(uint16(version)); got != want {
			t.Errorf("version %d of the links proves level %d, want %d", version, got, want)
		}
	}
}

func TestStartThatFailsDoesNotRaiseTheLevel(t *testing.T) {
	held, broken := runConfig(), runConfig()
	held.Cluster.LevelMax = 2
	broken.TCP.TLS.Enabled, broken.TCP.TLS.SelfSigned, broken.TCP.TLS.CertFile, broken.TCP.TLS.KeyFile = true, false, "missing", "missing"
	p := begin(t, held, empty())
	p.serves(t)
	disk, err := begin(t, broken, p.stopped(t)).ends(t)
	if err == nil {
		t.Fatal("the node has started without its certificate")
	}
	begin(t, held, disk).serves(t)
}
