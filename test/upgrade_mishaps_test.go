//go:build linux

package test

import (
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"galgo"
	"galgo/client"
	"galgo/internal/testutil/testenv"
)

// eachCluster runs a test for the archives of three initial members. make test runs it for the one that is named.
func eachCluster(t *testing.T, short string, test func(*testing.T, golden)) {
	t.Parallel()
	for _, g := range goldens {
		if g.nodes != 3 {
			continue
		}
		t.Run(g.path, func(t *testing.T) {
			if g.path != short {
				testenv.Long(t)
			}
			t.Parallel()
			test(t, g)
		})
	}
}

// withoutFirst returns the cluster as its clients see it while n0 is down. That node was the primary, so no log was longer.
func (r *release) withoutFirst() *release {
	rest := *r
	rest.fleet, rest.kafka = r.fleet[1:], r.kafka[1:]
	return &rest
}

func TestUpgradeWithALostDisk(t *testing.T) {
	eachCluster(t, "", func(t *testing.T, g golden) {
		r := g.open(t)
		lost := r.fleet[0]
		r.check(os.RemoveAll(lost.dir))
		lost.args, lost.env = []string{"--replace"}, append(lost.env, anyDisk)
		r.start()
		lost.args = nil
		g.wantWhole(r.withoutFirst(), previousLevel)
		r.eventually(0, "node can-stop n1", "can stop")

		// The new disk has everything, and counts for the quorums.
		r.fleet[1].kill()
		rest := *r
		rest.fleet, rest.kafka = fleet{r.fleet[0], r.fleet[2]}, []string{r.kafka[0], r.kafka[2]}
		g.wantWhole(&rest, previousLevel)
		r.killAndVerify(t)
	})
}

// From level 4 on, a majority raises the level. Below that the nodes wait for the third.
func TestUpgradeWithANodeDown(t *testing.T) {
	eachCluster(t, "data-1/cluster", func(t *testing.T, g golden) {
		r := g.open(t)
		rest := r.withoutFirst()
		if g.level >= 4 {
			rest.start()
			g.wantWhole(rest, previousLevel)
		} else {
			rest.launchAndWantWaiting("n0")
		}
		r.fleet[0].start()
		for _, s := range rest.fleet {
			s.await()
		}
		g.wantWhole(r, previousLevel)
		r.killAndVerify(t)
	})
}

// launchAndWantWaiting starts the nodes, and checks that they say which ones they wait for, and serve no client.
func (r *release) launchAndWantWaiting(missing string) {
	r.t.Helper()
	var probes, logs []string
	for _, s := range r.fleet {
		log, err := os.Create(filepath.Join(r.t.TempDir(), "log"))
		r.check(err)
		probe, env := freeAddress(r.t), s.env
		probes, logs = append(probes, probe), append(logs, log.Name())
		s.env, s.stderr = append(slices.Clip(env), "GALGO_ADMIN_ADDRESS="+probe), log
		s.launch()
		s.env, s.stderr = env, nil
		r.check(log.Close())
	}
	names := "down, or on an earlier release: " + missing
	for i, s := range r.fleet {
		until(r.t, "the health and the log of "+s.dir+" name "+missing, func() bool {
			code, body := healthOf(probes[i], "/readyz")
			logged, err := os.ReadFile(logs[i])
			r.check(err)
			if s.cmd.Ended() {
				r.t.Fatalf("the node has ended:\n%s", logged)
			}
			return code == http.StatusServiceUnavailable && strings.Contains(body, names) && strings.Contains(string(logged), names)
		})
		if code, body := healthOf(probes[i], "/livez"); code != http.StatusOK {
			r.t.Errorf("a node that waits would be restarted: /livez has the status %d: %s", code, body)
		}
		for _, address := range []string{s.address, r.kafka[i]} {
			conn, err := s.connect(r.t.Context(), address)
			if err == nil {
				conn.Close()
				r.t.Errorf("a node that waits accepts connections at %s", address)
			}
		}
	}
}

// No byte is free, and the directories have no reserve. Only a node that serves can delete a topic, so it must reach the raise.
func TestUpgradeOnAFullFilesystem(t *testing.T) {
	t.Parallel()
	for _, g := range goldens {
		t.Run(g.path, func(t *testing.T) {
			if g.path != "level-2/single" {
				testenv.Long(t)
			}
			t.Parallel()
			r := g.open(t)
			var disks []*filesystem
			for _, s := range r.fleet {
				disk := newFilesystem(t, "tmpfs", 256<<20)
				r.check(filesystemTool("cp", "-a", s.dir, filepath.Join(disk.dir, "data")))
				disk.fill()
				s.dir, s.env, disks = filepath.Join(disk.dir, "data"), append(s.env, quickRemedies...), append(disks, disk)
			}
			r.start()

			want := g.recorded(t, shownFile, g.levelAtStart())
			maps.DeleteFunc(want, func(subject, _ string) bool { return strings.HasPrefix(subject, "retention of ") })
			if differences := want.differences(r.describe(r.dial(0))); len(differences) > 0 {
				t.Errorf("the cluster differs from what 0.5.0 has shown:\n%s", strings.Join(differences, "\n"))
			}
			topics := slices.Sorted(maps.Keys(want))
			first := topics[slices.IndexFunc(topics, func(subject string) bool { return strings.HasPrefix(subject, "messages of ") })]
			r.eventually(0, "topic delete --yes "+strings.TrimPrefix(first, "messages of "), "")

			for _, disk := range disks {
				disk.freeSpace()
			}
			r.eventually(0, "topic create later.topic --if-not-exists", "")
			r.eventually(0, "produce later.topic message", "")
			if g.loaded() {
				r.wantLedger(r.dial(0), g.file(ledgerFile))
			}
			r.killAndVerify(t)
		})
	}
}

// clustersOf has the archives that each release can open below the level that this one serves.
var clustersOf = map[string][]string{
	"500fa63":  {"data-1/cluster"},
	"752f789":  {"level-2/cluster"},
	"6c9edd1":  {"level-3/cluster", "level-4/cluster"},
	"918296be": {"level-3/cluster", "level-5/cluster"},
	"e92ea618": {"0.5.0/level-3-cluster", "0.5.0/level-5-cluster"},
}

// A node that is upgraded before the others waits, and has stored nothing that its own release could not read. Below level 4
// that holds for two of three nodes too, although they elect a primary.
func TestNodeUpgradedTooEarly(t *testing.T) {
	if earlierRelease == "" {
		t.Skip("needs TEST_EARLIER_RELEASE")
	}
	t.Parallel()
	commit := filepath.Base(filepath.Dir(earlierRelease))
	if clustersOf[commit] == nil {
		t.Fatalf("%s is not in a directory with the commit of a release as its name", earlierRelease)
	}
	for _, g := range goldens {
		if slices.Contains(clustersOf[commit], g.path) {
			t.Run(g.path, g.upgradeTooEarly)
		}
	}
}

func (g golden) upgradeTooEarly(t *testing.T) {
	t.Parallel()
	r := g.open(t)
	var present [3][]string
	goBack := func(nodes ...int) {
		for _, i := range nodes {
			s := r.fleet[i]
			s.binary, s.env = earlierRelease, slices.DeleteFunc(slices.Clone(present[i]), func(setting string) bool {
				return g.level < 3 && strings.HasPrefix(setting, "GALGO_KAFKA_SCRAM") || g.level < 2 && strings.Contains(setting, "PORTS_KAFKA")
			})
			s.launch()
		}
		for _, i := range nodes {
			r.fleet[i].await()
		}
	}
	upgradeFrom := func(first int, missing string) {
		early := *r
		early.fleet, early.kafka = r.fleet[first:], r.kafka[first:]
		for i, s := range early.fleet {
			s.stop()
			s.binary, s.env = "", present[first+i]
		}
		early.launchAndWantWaiting(missing)
	}
	for i, s := range r.fleet {
		present[i] = s.env
	}
	goBack(0, 1, 2)

	ctx, stream, topic := t.Context(), galgo.NamedID(probeKey), galgo.NamedID("early")
	admin := r.dial(0)
	_, err := admin.CreateStream(ctx, probeKey)
	r.check(err)
	_, err = admin.CreateTopic(ctx, stream, client.TopicSpec{Name: "early", Partitions: 1})
	r.check(err)
	var sent []string
	send := func(at int) {
		sent = append(sent, fmt.Sprint("message ", len(sent)))
		_, err := r.dial(at).SendMessages(ctx, stream, topic, galgo.ToPartition(0), []galgo.Message{{Payload: []byte(sent[len(sent)-1])}})
		r.check(err)
	}
	send(0)

	upgradeFrom(2, "n0, n1")
	send(0) // The others go on.
	r.fleet[2].kill()
	goBack(2)
	if g.level < 4 {
		upgradeFrom(1, "n0")
		r.fleet[1].stop()
		r.fleet[2].kill()
		goBack(1, 2)
	}
	r.fleet[0].kill() // Every quorum needs n2 now.
	send(2)
	atEarly := r.fleet[2].dial()
	until(t, "the earlier release has all messages at n2", func() bool { return count(t, atEarly, stream, topic, 0) == len(sent) })

	for i, s := range r.fleet {
		if s.cmd != nil {
			s.stop()
		}
		s.binary, s.env = "", present[i]
	}
	r.start()
	g.wantWhole(r, previousLevel)
	r.wantValues(probeKey+".early", sent)
	r.killAndVerify(t)
}
