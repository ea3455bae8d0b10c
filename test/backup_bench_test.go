//go:build linux

package test

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"galgo"
	"galgo/client"
	"galgo/internal/storage/objstore/storetest"
)

// These benchmarks have no limits to pass. TEST_BACKUP_MB is the size of the messages, 10000 by default, and
// TEST_BACKUP_NODES the size of the cluster, 1 by default. The disk needs room for four times that size with one node.
// Run: go test ./test -run '^$' -bench Backup -benchtime 1x -timeout 1h

// BenchmarkBackupBesideACopy compares a backup and a restore with plain copies of the segment files to the same store and
// back. Each starts with empty caches, and ends when its bytes are on the disk.
func BenchmarkBackupBesideACopy(b *testing.B) {
	b.Run("directory", func(b *testing.B) {
		measureBackup(b, directoryStore(b), filepath.Join(b.TempDir(), "copy"), func(from, to string) *exec.Cmd { return exec.Command("cp", "-r", "--reflink=never", from, to) })
	})
	b.Run("SeaweedFS", func(b *testing.B) {
		server := storetest.SeaweedFS(b)
		measureBackup(b, s3Store(server.Endpoint), ":s3:"+storetest.Bucket+"/copy", func(from, to string) *exec.Cmd {
			return exec.Command("rclone", "copy", from, to, "--config=", "--s3-provider=SeaweedFS", "--s3-no-check-bucket", "--s3-endpoint="+server.Endpoint,
				"--s3-access-key-id="+storetest.AccessKeyID, "--s3-secret-access-key="+storetest.SecretAccessKey)
		})
	})
}

func sizeFromEnv(name string, fallback int) int {
	n, _ := strconv.Atoi(os.Getenv(name))
	return cmp.Or(n, fallback)
}

func measureBackup(b *testing.B, store testStore, copyAt string, plainCopy func(from, to string) *exec.Cmd) {
	megabytes, nodes := sizeFromEnv("TEST_BACKUP_MB", 10_000), sizeFromEnv("TEST_BACKUP_NODES", 1)
	timed := func(name string, do func()) {
		emptySystemCaches(b)
		start := time.Now()
		do()
		syscall.Sync()
		b.ReportMetric(time.Since(start).Seconds(), "s-"+name)
	}
	copyFiles := func(from, to string) {
		if out, err := plainCopy(from, to).CombinedOutput(); err != nil {
			b.Fatalf("%v\n%s", err, out)
		}
	}
	f := newFleet(b, nodes, store.onRequest(defaultLog...)...)
	f.start()
	c := f.dial(0)
	createTopic(b, c, 16)
	_, err := c.CreateTopic(b.Context(), galgo.NamedID("s"), client.TopicSpec{Name: "probe", Partitions: 1})
	check(b, err)
	fillRandomly(b, c, megabytes)

	probe := f.dial(0)
	whileProducing(b, probe, "before", func() { time.Sleep(5 * time.Second) })
	timed("copy", func() {
		whileProducing(b, probe, "copy", func() { copyFiles(filepath.Join(f[0].dir, "groups"), copyAt) })
	})
	var first, second client.Backup
	timed("backup", func() {
		whileProducing(b, probe, "backup", func() { first = awaitBackup(b, c, requestBackup(b, c), false) })
	})
	fillRandomly(b, c, megabytes/100)
	timed("second", func() { second = awaitBackup(b, c, requestBackup(b, c), false) })
	b.ReportMetric(float64(first.Uploaded)/1e6, "MB-backup")
	b.ReportMetric(float64(second.Uploaded)/1e6, "MB-second")
	b.ReportMetric(float64(peakMemory(f[max(leader(b, c), 0)].cmd.Process.Pid)>>20), "MiB-peak")
	for _, s := range f {
		s.kill()
		check(b, os.RemoveAll(s.dir))
	}

	back := filepath.Join(b.TempDir(), "back")
	timed("copy-back", func() { copyFiles(copyAt, back) })
	b.ReportMetric(float64(sizeOfFiles(b, back))/1e6, "MB-copy")
	check(b, os.RemoveAll(back))
	f = newFleet(b, nodes, store.onRequest(defaultLog...)...)
	f.start()
	c = f.dial(0)
	timed("restore", func() {
		_, err := c.Admin().StartRestore(b.Context(), client.RestoreRequest{})
		check(b, err)
		awaitRestore(b, c)
	})
	topic, err := c.Topic(b.Context(), galgo.NamedID("s"), galgo.NamedID("t"))
	if want := uint64(megabytes+megabytes/100) * 1000; err != nil || topic.MessagesCount != want {
		b.Fatalf("%d messages are restored, want %d: %v", topic.MessagesCount, want, err)
	}
	b.ReportMetric(0, "ns/op")
}

// fillRandomly sends messages of 1000 bytes that do not compress.
func fillRandomly(b *testing.B, c *client.Client, megabytes int) {
	w, random := client.NewWriter(c, client.WriterConfig{Topic: "s.t"}), make([]byte, 16_000_000)
	rand.Read(random)
	for i := range megabytes * 1000 {
		at := i * 1000 % len(random)
		check(b, w.Send(b.Context(), galgo.Record{Value: random[at : at+1000]}, nil))
	}
	check(b, w.Close(b.Context()))
}

// whileProducing reports the latency of a producer that sends one message every 5 ms while do runs.
func whileProducing(b *testing.B, c *client.Client, name string, do func()) {
	var done atomic.Bool
	var producer sync.WaitGroup
	var took []time.Duration
	producer.Go(func() {
		w := client.NewWriter(c, client.WriterConfig{Topic: "s.probe"})
		defer w.Close(b.Context())
		for ; len(took) == 0 || !done.Load(); time.Sleep(5 * time.Millisecond) {
			start := time.Now()
			if err := w.Write(b.Context(), galgo.Record{Value: make([]byte, 100)}); err != nil {
				b.Error(err)
			}
			took = append(took, time.Since(start))
		}
	})
	func() {
		defer producer.Wait()
		defer done.Store(true)
		do()
	}()
	slices.Sort(took)
	b.ReportMetric(took[len(took)*99/100].Seconds()*1e3, "ms-p99-"+name)
	b.ReportMetric(took[len(took)-1].Seconds()*1e3, "ms-max-"+name)
}

func sizeOfFiles(b *testing.B, dir string) (size int64) {
	check(b, filepath.Walk(dir, func(_ string, info fs.FileInfo, err error) error {
		if err == nil && !info.IsDir() {
			size += info.Size()
		}
		return err
	}))
	return size
}

// BenchmarkBackupOfQuietPartitions counts the requests to the store for the first backup of partitions that have one
// message each, and for another backup after no change.
func BenchmarkBackupOfQuietPartitions(b *testing.B) {
	server, err := url.Parse(storetest.SeaweedFS(b).Endpoint)
	check(b, err)
	var requests atomic.Int64
	forward := httputil.NewSingleHostReverseProxy(server)
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		forward.ServeHTTP(w, r)
	}))
	defer proxy.Close()
	for _, partitions := range []int{100, 1000, 10_000} {
		b.Run(fmt.Sprint(partitions), func(b *testing.B) {
			s := newServer(b, s3Store(proxy.URL).onRequest(defaultLog...)...)
			s.start()
			c := s.dial()
			_, err := c.CreateStream(b.Context(), "s")
			check(b, err)
			for i := range partitions / 100 {
				_, err := c.CreateTopic(b.Context(), galgo.NamedID("s"), client.TopicSpec{Name: fmt.Sprint("t", i), Partitions: 100})
				check(b, err)
				for p := range uint32(100) {
					_, err := c.SendMessages(b.Context(), galgo.NamedID("s"), galgo.NamedID(fmt.Sprint("t", i)), galgo.ToPartition(p), []galgo.Message{{Payload: make([]byte, 100)}})
					check(b, err)
				}
			}
			for _, name := range []string{"first", "second"} {
				before, start := requests.Load(), time.Now()
				awaitBackup(b, c, requestBackup(b, c), false)
				b.ReportMetric(time.Since(start).Seconds(), "s-"+name)
				time.Sleep(time.Second) // The search for expired objects follows.
				b.ReportMetric(float64(requests.Load()-before), "requests-"+name)
			}
			b.ReportMetric(0, "ns/op")
		})
	}
}
