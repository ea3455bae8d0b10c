package node

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"galgo/internal/cluster/peer"
	"galgo/internal/cluster/resize"
	"galgo/internal/config"
	"galgo/internal/metadata/schema"
	"galgo/internal/shard/datadir"
	"galgo/internal/storage/superblock"
)

// loggingTo returns options whose log signals a message.
func loggingTo(c config.Config, message string, logged chan struct{}) Options {
	return Options{Config: c, Log: slog.New(onMessage{slog.DiscardHandler, func(msg string) {
		if msg == message {
			notify(logged)
		}
	}})}
}

func TestSingleNodeGrowsWithoutAnUpgrade(t *testing.T) {
	t.Parallel()
	c, plain := strangers(t, 2), runConfig()
	d := empty()
	for _, cfg := range []config.Config{plain, c[0], plain} {
		p := begin(t, cfg, d)
		p.serves(t)
		if v := p.node.engine.View(); v.Level() != schema.LevelKnown || v.ReplicaRules(1, 0).Placed != cfg.Cluster.Enabled {
			t.Fatalf("level %d with %+v", v.Level(), v.ReplicaRules(1, 0))
		}
		d = p.stopped(t)
	}
	warned := make(chan struct{}, 1)
	founder, joined := begin(t, c[0], d), beginWith(t, loggingTo(c[1], resize.TwoNodes, warned), empty())
	joined.serves(t)
	if _, named := joined.node.engine.View().NodeNamed("n0"); !named || len(warned) == 0 {
		t.Errorf("the founder has its name: %v; %d warnings of two nodes", named, len(warned))
	}
	for _, p := range []*running{joined, founder} {
		_, err := begin(t, plain, p.stopped(t)).ends(t)
		wantRefusal(t, err, datadir.ErrNeedsLinks.Error())
		wantRefusal(t, err, "cluster.peer_address")
	}
}

func TestSecondClusterYieldsToTheFirst(t *testing.T) {
	t.Parallel()
	c := strangers(t, 2)
	founder, joined := upgradedProcess(t, c[0]), begin(t, c[1], empty())
	joined.serves(t)
	away := joined.stopped(t)
	founder.stopped(t)

	untold := c[0]
	untold.Cluster.Host = "127.0.0.1"
	_, err := begin(t, untold, empty()).ends(t)
	wantRefusal(t, err, ErrNotToldToFound.Error())

	second := upgradedProcess(t, c[0])
	joined = begin(t, c[1], away)
	d, err := second.ends(t)
	wantRefusal(t, err, ErrClaimed.Error()+`: its node "n1"`)
	joined.stopped(t)
	d, err = begin(t, c[0], d).ends(t)
	wantRefusal(t, err, ErrClaimed.Error())
	d, err = begin(t, runConfig(), d).ends(t)
	wantRefusal(t, err, ErrClaimed.Error())
	if err := d.Remove(claimFileName); err != nil {
		t.Fatal(err)
	}
	begin(t, c[0], d).serves(t)
}

func TestClaimOnAGrownClusterIsAProblem(t *testing.T) {
	watch(t, 3, func(w *watched) {
		nodes := w.startAll()
		c := w.openShop()
		nodes[1].node.cluster.claimed(peer.Node{Name: "old", Address: "old:9090"})
		w.wantText(w.awaitProblems(c, "second_cluster@n1"), "old:9090")
		w.awaitProblems(c, "")
	})
}

func TestStartThatCannotBindStoresNoBootNumber(t *testing.T) {
	watch(t, 2, func(w *watched) {
		d := w.halt(w.startAll()[1])
		before := string(d.Bytes(superblock.BootName))
		occupant, err := w.network.Host("n1").Listen("tcp", "n1:9090")
		w.must(occupant, err)
		defer occupant.Close()
		d, err = w.start(1, d).ends(w.T)
		wantRefusal(w.T, err, "ports.tcp_replica")
		if string(d.Bytes(superblock.BootName)) != before {
			w.Error("the failed start has changed the boot number")
		}
	})
}

func TestSnapshotOfARunningNodeIsRefused(t *testing.T) {
	t.Parallel()
	d := newDisaster(t, members(t, 3))
	d.start(0, 1, 2)
	if level := d.nodes[2].level(); level != schema.LevelKnown {
		t.Errorf("a new cluster with a secret serves at level %d", level)
	}
	snapshot := d.disks[2].Clone()
	taken, _, err := superblock.ReadBoot(snapshot)
	d.must(nil, err)
	d.createTopic(d.dial(0), 1)
	eventuallyNil(t, func() error {
		if mark := d.nodes[0].node.cluster.links.Status(2).Mark; mark <= taken.Number {
			return fmt.Errorf("the peer knows the mark %d, and the snapshot has %d", mark, taken.Number)
		}
		return nil
	})
	crashed := d.disks[2].Kill()
	d.nodes[2].stop()
	d.nodes[2].ended <- <-d.nodes[2].ended
	if _, err := begin(t, d.cfg[2], snapshot).ends(t); !errors.Is(err, ErrOutdatedDisk) {
		t.Errorf("the snapshot ends with %v", err)
	}
	d.disks[2] = crashed
	d.start(2)
	d.send(d.dial(2), 0, "a")
}

func TestSecretFileIsReloaded(t *testing.T) {
	t.Parallel()
	c, file, reloaded := strangers(t, 2), filepath.Join(t.TempDir(), "secret"), make(chan struct{}, 1)
	write := func(secret string) {
		if err := os.WriteFile(file, []byte(secret+"\r\n"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	d := upgradedProcess(t, c[0]).stopped(t)
	c[0].Cluster.SecretFile = file
	write("short")
	d, err := begin(t, c[0], d).ends(t)
	wantRefusal(t, err, "at least 32 bytes")
	write(strings.Repeat("o", peer.SecretMin))
	beginWith(t, loggingTo(c[0], "reloaded the shared secret", reloaded), d).serves(t)
	write(c[1].Cluster.Auth.SharedSecret)
	<-reloaded
	begin(t, c[1], empty()).serves(t)
}
