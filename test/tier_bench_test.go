//go:build linux

package test

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"golang.org/x/time/rate"

	"galgo"
	"galgo/client"
	"galgo/internal/storage/objstore"
	"galgo/internal/storage/objstore/s3store"
	"galgo/internal/storage/objstore/storetest"
)

const (
	storeDelay  = 50 * time.Millisecond
	coldReaders = 100
)

// coldMegabytes should be several times the cache of a node.
var coldMegabytes = sizeFromEnv("TEST_TIER_MB", 2000)

// coldBench is a cluster whose topic s.t has one partition, with its history in SeaweedFS.
type coldBench struct {
	fleet
	link *storeLink
}

func newColdBench(b *testing.B, nodes int, localRetention string) coldBench {
	link := newStoreLink(b, storetest.SeaweedFS(b))
	link.delay.Store(int64(storeDelay))
	c := coldBench{newFleet(b, nodes, s3Store(link.Endpoint).scheduled(append([]string{"GALGO_SYSTEM_SHARDS=0", anyDisk}, defaultLog...)...)...), link}
	c.start()
	c.eventually(0, "topic create s.t --local-retention "+localRetention, "")
	c.eventually(0, "topic create s.probe", "")
	return c
}

// fill waits until no node has more than so many bytes of segments left.
func (c coldBench) fill(b *testing.B, megabytes int, local uint64) {
	fillRandomly(b, c.dial(0), megabytes)
	for _, s := range c.fleet {
		k := s.dial()
		until(b, "the history is cold", func() bool {
			r, err := k.TopicRetention(b.Context(), loadStream, loadTopic)
			return err == nil && r.Tier.Backlog == 0 && r.Tier.Local <= local
		})
	}
	syscall.Sync()
}

// restart empties the cache of a single node.
func (c coldBench) restart(b *testing.B) *client.Client {
	c.fleet[0].stop()
	c.start()
	c.eventually(0, "produce s.probe m", "")
	b.ReportMetric(0, "ns/op")
	return c.dial(0)
}

// BenchmarkColdReads has no limits to pass. bench/README.md describes it.
func BenchmarkColdReads(b *testing.B) {
	c := newColdBench(b, 1, "5s")
	c.fill(b, coldMegabytes, 4<<20)
	b.Run("first", c.measureFirst)
	b.Run("replay", c.measureReplay)
	b.Run("gigabit", func(b *testing.B) { // Without a limit, the store and the reader compete with the node for its CPUs.
		c.link.speed.Store(rate.NewLimiter(125e6, 4*linkChunk))
		defer c.link.speed.Store(nil)
		c.measureReplay(b)
	})
	b.Run("producing", c.measureReplayBesideSends)
	b.Run("neighbours", c.measureNeighbours)
}

func pollFrom(offset uint64, count uint32) client.PollRequest {
	return client.PollRequest{Stream: loadStream, Topic: loadTopic, Strategy: galgo.FromOffset(offset), Count: count}
}

func (c coldBench) measureFirst(b *testing.B) {
	var trips [5]float64
	for i := range trips {
		k := c.restart(b)
		began := time.Now()
		if got, err := k.Poll(b.Context(), pollFrom(uint64(i*coldMegabytes*1000/len(trips)), 1)); err != nil || got.Len() != 1 {
			b.Fatalf("no message: %v", err)
		}
		trips[i] = float64(time.Since(began)) / float64(storeDelay)
	}
	slices.Sort(trips[:])
	b.ReportMetric(trips[len(trips)/2], "trips")
	b.ReportMetric(trips[len(trips)-1], "trips-max")
}

func (c coldBench) measureReplay(b *testing.B) {
	var ratios [3]float64
	for i := range ratios {
		k, plain := c.restart(b), c.download(b)
		time.Sleep(2 * time.Second) // So long after a send, loads leave CPU time to producers.
		cpu, began := cpuTime(b, c.fleet[0].cmd), time.Now()
		check(b, replayRange(k, 0, coldMegabytes*1000, new(atomic.Int64)))
		took := time.Since(began).Seconds()
		ratios[i] = plain.Seconds() / took
		b.Logf("download %.0f MB/s, replay %.0f MB/s with %v of the node's CPU time", float64(coldMegabytes)/plain.Seconds(), float64(coldMegabytes)/took, cpuTime(b, c.fleet[0].cmd)-cpu)
	}
	slices.Sort(ratios[:])
	b.ReportMetric(ratios[1], "x-download")
}

func (c coldBench) measureReplayBesideSends(b *testing.B) {
	k := c.restart(b)
	whileProducing(b, c.dial(0), "replay", func() {
		began := time.Now()
		check(b, replayRange(k, 0, coldMegabytes*1000, new(atomic.Int64)))
		b.ReportMetric(float64(coldMegabytes)/time.Since(began).Seconds(), "MB/s")
	})
}

func replayRange(k *client.Client, from, to int, read *atomic.Int64) error {
	for got := new(client.Batch); from < to; from += got.Len() {
		if err := k.PollInto(context.Background(), pollFrom(uint64(from), 1000), got); err != nil || got.Len() == 0 {
			return fmt.Errorf("no message at offset %d: %v", from, err)
		}
		read.Add(int64(got.Len()))
	}
	return nil
}

// download reads the uploads with the defaults of the AWS CLI: ten ranges of 8 MiB at a time. It checks and keeps nothing.
func (c coldBench) download(b *testing.B) time.Duration {
	const requests, part = 10, 8 << 20
	store, err := s3store.New(c.link.Options("galgo"))
	check(b, err)
	objects, reads := uploadsIn(b, store, ""), make(chan func([]byte) error)
	began := time.Now()
	var running sync.WaitGroup
	for range requests {
		running.Go(func() {
			buffer := make([]byte, part)
			for read := range reads {
				if err := read(buffer); err != nil {
					b.Error(err)
				}
			}
		})
	}
	for _, o := range objects {
		for at := int64(0); at < o.Size; at += part {
			reads <- func(buffer []byte) error { return store.ReadAt(b.Context(), o.Name, at, buffer[:min(part, o.Size-at)]) }
		}
	}
	close(reads)
	running.Wait()
	return time.Since(began)
}

func uploadsIn(b *testing.B, store objstore.Store, dir string) (objects []objstore.Entry) {
	entries, err := store.List(b.Context(), dir)
	check(b, err)
	for _, e := range entries {
		if e.Name = path.Join(dir, e.Name); e.Dir {
			objects = append(objects, uploadsIn(b, store, e.Name)...)
		} else if strings.Contains(dir, "/segments/") {
			objects = append(objects, e)
		}
	}
	return objects
}

// measureNeighbours has the readers in another process, so that the hot client does not wait for their goroutines.
func (c coldBench) measureNeighbours(b *testing.B) {
	k := c.restart(b)
	before := hotP99(b, k)
	readers := exec.CommandContext(b.Context(), os.Args[0])
	readers.Env, readers.Stderr = append(os.Environ(), coldReadersAt+"="+c.fleet[0].address), os.Stderr
	in, _ := readers.StdinPipe()
	out, _ := readers.StdoutPipe()
	check(b, readers.Start())
	_, err := fmt.Fscanln(out)
	check(b, err)
	beside := hotP99(b, k)
	in.Close()
	var cold float64
	_, err = fmt.Fscan(out, &cold)
	check(b, err)
	check(b, readers.Wait())
	alone := (before + hotP99(b, k)) / 2
	b.ReportMetric(alone, "ms-p99-alone")
	b.ReportMetric(beside/alone, "x-p99")
	b.ReportMetric(cold, "MB/s-cold")
	b.ReportMetric(float64(peakMemory(c.fleet[0].cmd.Process.Pid)>>20), "MiB-peak")
}

// hotP99 sends a message and reads it, every 5 ms. The result is in ms.
func hotP99(b *testing.B, k *client.Client) float64 {
	var took []time.Duration
	for probe, end := galgo.NamedID("probe"), time.Now().Add(8*time.Second); time.Now().Before(end); time.Sleep(5 * time.Millisecond) {
		began := time.Now()
		_, err := k.SendMessages(b.Context(), loadStream, probe, galgo.ToPartition(0), messagesOf(1))
		check(b, err)
		_, err = k.Poll(b.Context(), client.PollRequest{Stream: loadStream, Topic: probe, Strategy: galgo.FromLast(), Count: 1})
		check(b, err)
		took = append(took, time.Since(began))
	}
	slices.Sort(took)
	b.Logf("hot: p50 %v, p99 %v", took[len(took)/2], took[len(took)*99/100])
	return took[len(took)*99/100].Seconds() * 1e3
}

const coldReadersAt = "TEST_COLD_READERS_AT"

// readColdAndExit does not return in the process of measureNeighbours. Each reader repeats its own part of the history as fast
// as it can. The process prints an empty line when they have begun, and their MB/s when its input ends.
func readColdAndExit() {
	address := os.Getenv(coldReadersAt)
	if address == "" {
		return
	}
	var read atomic.Int64
	begin, each := make(chan struct{}), coldMegabytes*1000/coldReaders
	for i := range coldReaders {
		k, err := client.Dial(context.Background(), address, client.WithPassword("iggy", "iggy"))
		go func() {
			for <-begin; err == nil; {
				err = replayRange(k, i*each, (i+1)*each, &read)
			}
			panic(err)
		}()
	}
	close(begin)
	began := time.Now()
	fmt.Println()
	io.Copy(io.Discard, os.Stdin)
	fmt.Println(float64(read.Load()) / 1000 / time.Since(began).Seconds())
	os.Exit(0)
}

// BenchmarkColdReplace gives one of three nodes an empty disk, with the same local data and then ten times the cold data.
func BenchmarkColdReplace(b *testing.B) {
	const local = 128 // MB
	c, probe := newColdBench(b, 3, fmt.Sprint(local, "MB")), freeAddress(b)
	s := c.fleet[2]
	s.env, s.args = append(s.env, "GALGO_ADMIN_ADDRESS="+probe), []string{"--replace"}
	replace := func(name string, megabytes int) {
		c.fill(b, megabytes, local*1.3e6)
		for _, other := range c.fleet[:2] { // A stop takes a checkpoint, so both turns begin with empty logs.
			other.stop()
			other.start()
			c.eventually(0, "cluster status", "")
		}
		s.kill()
		check(b, os.RemoveAll(s.dir))
		began := time.Now()
		s.start()
		until(b, "the node is ready", func() bool { code, _ := healthOf(probe, "/readyz"); return code == 200 })
		c.eventually(0, "node can-stop n0", "")
		b.ReportMetric(time.Since(began).Seconds(), "s-"+name)
		b.ReportMetric(float64(sizeOfFiles(b, s.dir+"/groups"))/1e6, "MB-"+name)
	}
	replace("1x", local+coldMegabytes/10)
	replace("10x", coldMegabytes*9/10)
	b.ReportMetric(0, "ns/op")
}
