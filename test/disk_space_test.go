//go:build linux

package test

import (
	"bytes"
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"galgo"
	"galgo/client"
	"galgo/internal/testutil/testenv"
)

// smallCluster has each node on a filesystem of its own, with the default settings of the logs.
type smallCluster struct {
	*release
	disks []*filesystem
	c     *client.Client
}

var quickRemedies = []string{"GALGO_DATA_MAINTENANCE_MESSAGES_INTERVAL=1s", "GALGO_CLUSTER_REPAIR_RETRY_INTERVAL=200ms"}

func newSmallCluster(t *testing.T, kind string, nodes int, size int64, env ...string) *smallCluster {
	r := &smallCluster{release: newRelease(t, nodes)}
	for _, s := range r.fleet {
		f := newFilesystem(t, kind, size)
		r.disks, s.dir = append(r.disks, f), filepath.Join(f.dir, "data")
		s.unset = "GALGO_WAL_"
		s.env = append(append(s.env, "GALGO_SYSTEM_SHARDS=0"), env...)
	}
	r.start()
	r.c = r.dial(0)
	createTopic(t, r.c, 1)
	return r
}

func (r *smallCluster) fullNodes() int {
	out, status := r.status()
	if status == 0 {
		return 0
	}
	return strings.Count(out, " is full: ")
}

// sendUntilFull alternates between direct writes and those through the log.
func (r *smallCluster) sendUntilFull() {
	send := func(size int) bool {
		ctx, cancel := context.WithTimeout(r.t.Context(), time.Second)
		defer cancel()
		_, err := r.c.SendMessages(ctx, loadStream, loadTopic, galgo.ToPartition(0), []galgo.Message{{Payload: testenv.Noise(size)}})
		return err == nil
	}
	until(r.t, "the status names the full disks", func() bool {
		for send(100_000) && send(500_000) {
		}
		return 2*r.fullNodes() > len(r.fleet)
	})
}

func (r *smallCluster) awaitSends() {
	r.eventually(0, "produce s.t resumed", "")
	r.eventually(0, "cluster status", "")
}

// Messages fill all disks, another program takes the rest, and all nodes crash. Each way to delete gets the cluster out.
func TestFullClusterFreesItself(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		kind    string
		nodes   int
		command string
	}{
		{"ext4", 1, "topic update s.t --retention 1s"}, {"ext4", 3, "topic purge s.t --yes"}, {"tmpfs", 3, "topic delete s.t --yes"},
	} {
		t.Run(fmt.Sprint(c.kind, c.nodes), func(t *testing.T) {
			if c.nodes > 1 {
				testenv.Long(t)
			}
			t.Parallel()
			r := newSmallCluster(t, c.kind, c.nodes, 96<<20, quickRemedies...)
			r.sendUntilFull()
			for i, s := range r.fleet {
				s.kill()
				r.disks[i].fill()
			}
			r.start()
			who := galgo.Consumer{Kind: galgo.ConsumerSingle, ID: galgo.NumericID(7)}
			check(t, r.dial(0).StoreOffset(t.Context(), who, loadStream, loadTopic, 0, 1))
			check(t, r.c.DeleteOffset(t.Context(), who, loadStream, loadTopic, 0))
			r.wantKafkaRefused()
			r.eventually(0, c.command, "")
			if strings.Contains(c.command, "delete") {
				r.eventually(0, "topic create s.t", "")
			}
			r.awaitSends()
		})
	}
}

func (r *smallCluster) wantKafkaRefused() {
	kafka := r.kafkaAs("iggy", "iggy", kgo.RecordRetries(0), kgo.DisableIdempotentWrite())
	until(r.t, "Kafka's clients get a storage error", func() bool {
		err := kafka.ProduceSync(r.t.Context(), &kgo.Record{Topic: "s.t"}).FirstErr()
		if err == nil {
			r.t.Fatal("a record is stored on a full disk")
		}
		return strings.Contains(err.Error(), kerr.KafkaStorageError.Message)
	})
}

// The others go on without a full node. It does not spend its reserve on their messages, and a purge frees it too.
func TestOneFullNode(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	r := newSmallCluster(t, "ext4", 3, 128<<20, quickRemedies...)
	const bulk = 100
	stored := sendBulk(t.Context(), r.c, bulk)
	until(t, "the status names the full disk", func() bool { r.disks[1].fill(); return r.fullNodes() == 1 })
	if stored += sendBulk(t.Context(), r.c, bulk); stored != 2*bulk {
		t.Fatalf("%d of %d messages were acknowledged", stored, 2*bulk)
	}
	r.fleet[1].kill()
	r.fleet[1].start()
	r.eventually(1, "topic create s.other", "")
	r.eventually(0, "topic purge s.t --yes", "")
	r.awaitSends()
}

func TestDeletedValuesLeaveAllFiles(t *testing.T) {
	t.Parallel()
	r := newRelease(t, 1)
	s := r.fleet[0]
	s.env = append(s.env, "GALGO_DATA_MAINTENANCE_MESSAGES_INTERVAL=100ms")
	r.start()
	for _, commands := range [][]string{
		{"topic create s.deleted", "produce s.deleted private", "topic delete s.deleted --yes"},
		{"topic create s.expired", "produce s.expired private", "topic update s.expired --retention 1s"},
		{"topic create s.compacted --set compaction=true --set compaction_max_lag=1s", "produce s.compacted private --key ada", "produce s.compacted public --key ada"},
	} {
		r.eventually(0, commands[0], "")
		r.eventually(0, commands[1], "")
		until(t, "a file has the value", func() bool { return anyFileHas(s.dir, "private") })
		r.eventually(0, commands[2], "")
		until(t, "no file has the value after "+commands[2], func() bool { return !anyFileHas(s.dir, "private") })
	}
}

// anyFileHas takes a file that vanishes for one that has the text, because it may have been renamed.
func anyFileHas(dir, text string) (found bool) {
	time.Sleep(100 * time.Millisecond) // Each call reads megabytes.
	for _, part := range []string{"shards", "groups"} {
		filepath.WalkDir(filepath.Join(dir, part), func(name string, e fs.DirEntry, err error) error {
			if err == nil && !e.IsDir() {
				b, err := os.ReadFile(name)
				found = found || err != nil || bytes.Contains(b, []byte(text))
			}
			return nil
		})
	}
	return found
}
