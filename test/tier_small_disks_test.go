//go:build linux

package test

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"galgo"
	"galgo/client"
	"galgo/internal/config"
	"galgo/internal/testutil/testenv"
)

// Three nodes take ten times TEST_TIER_DISK, the size of each disk, and read all of it back, under kills and outages of the store.
// The machine needs room for 15 times that size. Those faults seldom leave a follower without room for its checkpoint, so the
// other subtests lead one there.
func TestColdTierOnAFullFilesystem(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	for name, open := range map[string]func(testing.TB) losableStore{"directory": losableDirectory, "SeaweedFS": losableSeaweedFS} {
		t.Run(name, func(t *testing.T) {
			if text := os.Getenv("TEST_TIER_DISK"); text != "" {
				size, err := config.ParseSize(text)
				check(t, err)
				overfill(t, open(t), int64(size), 10)
				return
			}
			t.Parallel()
			overfill(t, open(t), 48e6, 3) // However small a disk is, it takes only about a quarter of its size each second.
		})
	}
	for name, fill := range map[string]func(*smallFollower){
		"a follower is behind the uploads":           (*smallFollower).missUploads,
		"a follower is needed for a quorum":          (*smallFollower).loseQuorum,
		"the open segment exceeds a follower's disk": (*smallFollower).missOpenSegment,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newSmallFollower(t)
			f.age(os.Getenv("TEST_TIER_AGE"))
			fill(f)
			began := time.Now()
			f.eventually(0, "cluster status", "")
			t.Logf("the follower has caught up after %v", time.Since(began).Round(100*time.Millisecond))
			f.fleet[1].kill()
			f.send(5)
			f.fleet[2].kill()
			if log := f.fleet[2].output.String(); strings.Contains(log, "checkpoint failed") || strings.Contains(log, "cannot write") {
				t.Errorf("messages have taken the room of a checkpoint:\n%s", log)
			}
		})
	}
}

const overfilledPartitions, noiseBytes = 4, 8000

var noise = sync.OnceValue(func() []byte {
	b := make([]byte, 32<<20)
	rand.NewChaCha8([32]byte{}).Read(b)
	return b
})

// noiseAt returns a payload that does not compress, and differs for millions of offsets.
func noiseAt(partition uint32, offset uint64) []byte {
	const prime = 33_000_001
	return noise()[(offset*overfilledPartitions+uint64(partition))*noiseBytes%prime:][:noiseBytes]
}

// overfilled is a cluster whose topic has more than its disks.
type overfilled struct {
	*smallCluster
	store losableStore
	rng   *rand.Rand
	each  uint64       // messages of a partition
	moved atomic.Int64 // messages that the present phase has sent or read
	limit atomic.Int64 // of moved, so that work is left for the later troubles
}

func overfill(t *testing.T, store losableStore, size, times int64) {
	o := &overfilled{
		smallCluster: newSmallCluster(t, "ext4", 3, size, store.scheduled()...), store: store,
		rng: rand.New(rand.NewPCG(testenv.Seed(), 0)), each: uint64(times * size / overfilledPartitions / noiseBytes),
	}
	defer o.report()
	o.eventually(0, fmt.Sprint("topic create s.history --local-retention unlimited --partitions ", overfilledPartitions), "")
	rounds := min(1+int(size/500e6), 4) // With more, too little would be sent during an outage to fill the disks.
	o.phase("sent", rounds, o.send, o.crash, o.backUp, o.fillDuringOutage, o.crash)
	o.phase("read", rounds, o.read, o.crash, o.crashDuringOutage)
	o.eventually(0, "backup create", "")
	o.eventually(0, "cluster status", "")
	if out, status := run(t, append(os.Environ(), store.env...), "backup", "verify", store.url); status != 0 {
		t.Errorf("galgo backup verify: %s", out)
	}
	for i, s := range o.fleet {
		t.Logf("n%d has had at most %d MiB in memory", i, peakMemory(s.cmd.Process.Pid)>>20)
	}
	o.killAndVerify(t)
}

func (o *overfilled) report() {
	if !o.t.Failed() {
		return
	}
	o.t.Log(o.status())
	o.t.Log(o.run(0, "topic get s.history"))
	for i, s := range o.fleet {
		if s.cmd != nil {
			s.kill()
		}
		files, _ := exec.Command("du", "--all", "--threshold=20K", o.disks[i].dir).Output()
		o.t.Logf("the disk of n%d, in KiB:\n%s", i, files)
		o.t.Logf("n%d:\n%s", i, s.output.Bytes()[max(0, s.output.Len()-5000):])
	}
}

// phase runs a client for each partition, and spreads some rounds of troubles evenly over their work.
func (o *overfilled) phase(verb string, rounds int, work func(context.Context, *client.Client, uint32) error, troubles ...func()) {
	var clients sync.WaitGroup
	defer clients.Wait()
	ctx, stop := context.WithCancelCause(o.t.Context())
	defer stop(nil)
	began, parts := time.Now(), rounds*len(troubles)+1
	endOf := func(part int) int64 { return int64(o.each) * overfilledPartitions * int64(part+1) / int64(parts) }
	o.moved.Store(0)
	o.limit.Store(endOf(0))
	for p := range uint32(overfilledPartitions) {
		c := o.dial(int(p) % len(o.fleet))
		clients.Go(func() {
			if err := work(ctx, c, p); err != nil {
				stop(fmt.Errorf("partition %d: %w", p, err))
			}
		})
	}
	for i := range parts {
		for at := o.moved.Load(); at < endOf(i); at = o.moved.Load() {
			until(o.t, "more is "+verb, func() bool {
				check(o.t, context.Cause(ctx))
				for _, s := range o.fleet {
					s.mustRun()
				}
				return o.moved.Load() > at
			})
		}
		o.t.Logf("%d MB are %s after %.1f s", o.moved.Load()*noiseBytes/1e6, verb, time.Since(began).Seconds())
		if o.limit.Store(endOf(i + 1)); i+1 < parts {
			troubles[i%len(troubles)]()
		}
	}
}

func (o *overfilled) advance(ctx context.Context, messages int) {
	for at := o.moved.Add(int64(messages)); at > o.limit.Load() && ctx.Err() == nil; {
		time.Sleep(5 * time.Millisecond)
	}
}

// send alternates between direct writes and those through the log.
func (o *overfilled) send(ctx context.Context, c *client.Client, p uint32) error {
	for i, next := 0, uint64(0); next < o.each; i++ {
		batch := make([]galgo.Message, min([]uint64{5, 60}[i%2], o.each-next))
		for j := range batch {
			batch[j].Payload = noiseAt(p, next)
			next++
		}
		if _, err := c.SendMessages(ctx, loadStream, galgo.NamedID("history"), galgo.ToPartition(p), batch); err != nil {
			return err
		}
		o.advance(ctx, len(batch))
	}
	return nil
}

func (o *overfilled) read(ctx context.Context, c *client.Client, p uint32) error {
	var b client.Batch
	for next := uint64(0); next < o.each; o.advance(ctx, b.Len()) {
		poll := client.PollRequest{Stream: loadStream, Topic: galgo.NamedID("history"), Partition: p, Strategy: galgo.FromOffset(next), Count: 128}
		if err := c.PollInto(ctx, poll, &b); err != nil {
			return fmt.Errorf("offset %d: %w", next, err)
		}
		if b.Len() == 0 || b.CurrentOffset >= o.each {
			return fmt.Errorf("a poll at offset %d of %d has %d messages, and the last offset %d", next, o.each, b.Len(), b.CurrentOffset)
		}
		for m := range b.Messages() {
			if m.Offset != next || !bytes.Equal(m.Payload, noiseAt(p, next)) {
				return fmt.Errorf("the message with offset %d is not the one that was sent to %d", m.Offset, next)
			}
			next++
		}
	}
	return nil
}

func (o *overfilled) crash() {
	s := o.fleet[o.rng.IntN(len(o.fleet))]
	s.kill()
	time.Sleep(time.Duration(o.rng.Int64N(int64(time.Second))))
	s.start()
}

func (o *overfilled) backUp() { requestBackup(o.t, o.c) }

func (o *overfilled) fillDuringOutage() {
	o.store.setAway(true)
	until(o.t, "the disks are full", func() bool { return o.fullNodes() >= 2 })
	o.crash()
	o.store.setAway(false)
}

func (o *overfilled) crashDuringOutage() {
	o.store.setAway(true)
	o.crash()
	o.eventually(0, "produce s.t hot", "")
	o.store.setAway(false)
}

// smallFollower is a cluster in which only n2 has a small disk. So the others have no reason of their own for a seal or a checkpoint.
type smallFollower struct {
	*smallCluster
	store losableStore
}

const followerMegabytes = 64

func newSmallFollower(t *testing.T) *smallFollower {
	f := &smallFollower{&smallCluster{release: newRelease(t, 3)}, losableDirectory(t)}
	for i, size := range []int64{4e9, 4e9, followerMegabytes * 1e6} {
		s := f.fleet[i]
		s.dir, s.unset = filepath.Join(newFilesystem(t, "ext4", size).dir, "data"), "GALGO_WAL_"
		s.env = append(append(s.env, "GALGO_SYSTEM_SHARDS=1", "GALGO_CLUSTER_REPAIR_RETRY_INTERVAL=200ms"), f.store.scheduled()...)
	}
	f.start()
	f.c = f.dial(0)
	f.eventually(0, "topic create s.t --local-retention 7d", "")
	f.eventually(0, "backup create", "")
	return f
}

// age lets the nodes run for a time such as 11m. In their first ten minutes they take a checkpoint to erase their logs,
// which would free a follower too.
func (f *smallFollower) age(text string) {
	d, err := time.ParseDuration(cmp.Or(text, "0s"))
	f.check(err)
	time.Sleep(d)
}

func (f *smallFollower) send(megabytes int) {
	for i := range 5 * megabytes {
		_, err := f.c.SendMessages(f.t.Context(), loadStream, loadTopic, galgo.ToPartition(0), []galgo.Message{{Payload: noise()[i%100*200_000:][:200_000]}})
		f.check(err)
	}
}

// fallBehind fills the small disk during an outage of the store, and then sends more than its reserve holds.
func (f *smallFollower) fallBehind() {
	f.store.setAway(true)
	until(f.t, "the small disk is full", func() bool { f.send(5); return f.fullNodes() > 0 })
	f.send(15)
}

func (f *smallFollower) missUploads() {
	f.fallBehind()
	f.store.setAway(false)
}

// loseQuorum offers the follower all that it lacks, because the partition has no quorum without it.
func (f *smallFollower) loseQuorum() {
	f.fallBehind()
	f.fleet[1].kill()
	until(f.t, "the partition has no quorum", func() bool {
		out, _ := f.status()
		return strings.Contains(out, "no room to catch up on n2")
	})
	f.fleet[1].start()
	f.store.setAway(false)
}

func (f *smallFollower) missOpenSegment() {
	f.fleet[2].kill()
	f.send(followerMegabytes)
	for _, s := range f.fleet[:2] { // They release their logs when they stop.
		s.stop()
		s.start()
	}
	f.fleet[2].start()
}
