//go:build linux

package test

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
)

// TestRecordTheEarlierRelease writes those files of the goldens that do not exist yet, with the binary of a release:
//
//	TEST_RECORD=1 TEST_EARLIER_RELEASE=$PWD/bin/earlier/e92ea618/galgo go test ./test -run RecordTheEarlierRelease
func TestRecordTheEarlierRelease(t *testing.T) {
	if os.Getenv("TEST_RECORD") == "" || earlierRelease == "" {
		t.Skip("needs TEST_RECORD and TEST_EARLIER_RELEASE")
	}
	for _, g := range goldens {
		t.Run(g.path, func(t *testing.T) {
			t.Parallel()
			record := func(suffix string, write func(*testing.T)) {
				_, err := os.Stat(g.file(suffix))
				if errors.Is(err, fs.ErrNotExist) && !t.Run(suffix, write) {
					t.FailNow()
				}
			}
			record(archiveFile, g.writeArchive)
			record(shownFile, g.writeShown)
			if g.level >= 3 {
				record(restoredFile, g.writeRestored)
			}
		})
	}
}

// writeArchive leaves out the store's record of where the directories were. With that, unpacked nodes would take themselves
// for a copy, and begin another series.
func (g golden) writeArchive(t *testing.T) {
	r := g.serversIn(t, t.TempDir())
	if r.source != nil {
		r.source.use(earlierRelease)
		r.source.start()
	}
	r.use(earlierRelease)
	for _, stream := range []string{"saved", "logged"} {
		level := g.levelOf(stream)
		for _, s := range r.fleet {
			if s.cmd != nil {
				s.stop()
			}
			s.env = append(slices.Clip(s.env), fmt.Sprint("GALGO_CLUSTER_LEVEL_MAX=", level))
		}
		r.start()
		if level != g.levelOf("saved") {
			r.eventually(0, fmt.Sprint("cluster upgrade --level ", level), "")
		}
		until(t, fmt.Sprint("the cluster is at level ", level), func() bool { l, _ := r.dial(0).Level(t.Context()); return l.Level == level })
		r.fillLevel(level, stream)
		r.fillLimits(stream)
		r.fillHabits(level, stream)
		if level >= 3 {
			r.backUp()
		}
	}
	if g.level >= 3 {
		r.check(os.WriteFile(filepath.Join(r.root, layoutFile), []byte(r.layout(g.level)), 0o644))
	}
	acknowledged, err := json.Marshal(r.killUnderLoad())
	r.check(err)
	if r.source != nil {
		r.source.fleet[0].stop()
	}

	r.check(os.MkdirAll(filepath.Dir(g.file(archiveFile)), 0o755))
	r.check(os.WriteFile(g.file(ledgerFile), append(acknowledged, '\n'), 0o644))
	pack := exec.Command("tar", "-I", "gzip -9", "-cf", g.file(archiveFile), "--owner=0", "--group=0",
		"--exclude=runtime", "--exclude=reserve", "--exclude=places", "-C", r.root, ".")
	if out, err := pack.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
}

// fillHabits stores what has an effect that depends on the level at which a cluster or a topic began.
func (r *release) fillHabits(level int, name string) {
	ctx := r.t.Context()
	if level >= 5 { // Only topics from level 5 on follow such a default.
		altered, err := kadm.NewClient(r.kafkaAs("iggy", "iggy")).AlterBrokerConfigs(ctx, []kadm.AlterConfig{{Name: "message.max.bytes", Value: new("5000000")}})
		r.check(err)
		r.check(altered[0].Err)
	} else if level >= 3 { // This user has no ACL on the group, so it depends on ACLs not being enforced.
		r.check(r.commitAsAuditor(name))
	}
}

func (r *release) commitAsAuditor(name string) error {
	auditor := r.kafkaAs(name+"-auditor", "secret")
	defer auditor.Close()
	return kadm.NewClient(auditor).CommitAllOffsets(r.t.Context(), name+"-audit", offsetIn(name+".ledger", 1))
}

func (g golden) writeShown(t *testing.T) {
	r := g.serversIn(t, unpack(t, g.file(archiveFile)))
	if r.source != nil {
		r.source.use(earlierRelease)
		r.source.start()
	}
	r.use(earlierRelease)
	r.start()
	c := r.dial(0)
	until(t, "the cluster is at level 3", func() bool { l, _ := c.Level(t.Context()); return l.Level >= 3 })
	if g.loaded() {
		r.wantLedger(c, g.file(ledgerFile))
	}
	r.writeDescription(g.file(shownFile))
}

func (g golden) writeRestored(t *testing.T) {
	restoreWith(t, earlierRelease, unpack(t, g.file(archiveFile))).writeDescription(g.file(restoredFile))
}

func (r *release) writeDescription(path string) {
	c := r.dial(0)
	describeRetention := r.probeRetention(c)
	r.awaitRetention(c)
	d := r.describe(c)
	describeRetention(d)
	r.check(os.WriteFile(path, []byte(d.String()), 0o644))
}
