package node

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"galgo"
	"galgo/client"
	"galgo/internal/engine"
	"galgo/internal/storage/disk"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/storage/snapshot"
)

// changes add an op to the log of the metadata, or to that of partition 2 of shop/orders.
var changes = []struct {
	name string
	loop int
	file string // how the name of its checkpoint ends
	make func(ctx context.Context, c *client.Client, name string) error
}{
	{"metadata", 0, snapshot.ExtMetadata, func(ctx context.Context, c *client.Client, name string) error {
		_, err := c.CreateStream(ctx, name)
		return err
	}},
	{"partition", 1, snapshot.ExtPartition, func(ctx context.Context, c *client.Client, name string) error {
		_, err := c.SendMessages(ctx, shop, orders, galgo.ToPartition(2), []galgo.Message{{Payload: []byte(name)}})
		return err
	}},
}

// openShopAtNodeZero gives shop/orders a partition 2. Its group is the third, which node 0 of three leads, as it does
// the metadata.
func (w *watched) openShopAtNodeZero() *client.Client {
	c := w.openShop()
	w.must(nil, c.CreatePartitions(w.Context(), shop, orders, 2))
	return c
}

// startCovering starts node i. Its function stops the node, and returns whether the log says that the checkpoints
// cover all ops.
func (w *watched) startCovering(i int, d *memdisk.Disk) (*running, func() bool) {
	var covered, uncovered atomic.Bool
	w.options.Log = slog.New(onMessage{slog.DiscardHandler, func(msg string) {
		covered.CompareAndSwap(false, msg == "the checkpoints cover all ops")
		uncovered.CompareAndSwap(false, strings.HasPrefix(msg, "some ops are in no checkpoint"))
	}})
	p := w.start(i, d)
	return p, func() bool {
		w.Helper()
		p.stop()
		w.must(p.ends(w.T))
		if covered.Load() == uncovered.Load() {
			w.Fatalf("the log says that all is covered: %t, and that it is not: %t", covered.Load(), uncovered.Load())
		}
		return covered.Load()
	}
}

func TestLastCheckpointFollowsOneUnderWay(t *testing.T) {
	for _, change := range changes {
		t.Run(change.name, func(t *testing.T) {
			watch(t, 1, func(w *watched) {
				var holds atomic.Bool
				release := make(chan struct{})
				p, stop := w.startCovering(0, memdisk.New(memdisk.Options{OnCall: func(c memdisk.Call) {
					if strings.HasSuffix(c.Name, change.file+disk.TmpSuffix) && holds.CompareAndSwap(true, false) {
						<-release
					}
				}}))
				p.serves(w.T)
				c := w.openShopAtNodeZero()
				w.must(nil, change.make(w.Context(), c, "before"))
				holds.Store(true)
				p.node.loops[change.loop].Post(func() { p.node.engine.Drivers()[change.loop].Checkpoint(func(error) {}) })
				synctest.Wait()
				if holds.Load() {
					w.Fatal("no checkpoint is under way")
				}
				w.must(nil, change.make(w.Context(), c, "meanwhile"))
				c.Close()
				time.AfterFunc(5*time.Second, func() { close(release) }) // the stop waits for the checkpoint by then
				if !stop() {
					w.Error("an op is in no checkpoint")
				}
			})
		})
	}
}

// countingDriver counts its checkpoints, and ends each with err.
type countingDriver struct {
	engine.Driver
	checkpoints int
	err         error
}

func (d *countingDriver) Checkpoint(done func(error)) {
	d.checkpoints++
	done(d.err)
}

func TestLastCheckpointEndsOnceAndAtTheFirstError(t *testing.T) {
	for _, c := range []struct {
		err         error
		checkpoints int
	}{{nil, 2}, {io.ErrShortWrite, 1}} {
		d := &countingDriver{err: c.err}
		var logged []error
		lastCheckpoint(d, func(err error) { logged = append(logged, err) })
		if len(logged) != 1 || !errors.Is(logged[0], c.err) || d.checkpoints != c.checkpoints {
			t.Errorf("told %v after %d checkpoints; want %v and %d", logged, d.checkpoints, c.err, c.checkpoints)
		}
	}
}

// The way back to an earlier release relies on what a stop says. An op that is not committed is in no checkpoint.
func TestStopSaysWhetherOpsAreLeftInTheLog(t *testing.T) {
	for _, change := range changes {
		t.Run(change.name, func(t *testing.T) {
			watch(t, 3, func(w *watched) {
				var nodes [3]*running
				var stop [3]func() bool
				for i := range nodes {
					nodes[i], stop[i] = w.startCovering(i, empty())
				}
				for _, p := range nodes {
					p.serves(w.T)
				}
				c := w.openShopAtNodeZero()
				w.must(nil, change.make(w.Context(), c, "committed"))
				time.Sleep(time.Second) // the backups hear of the commit
				if !stop[2]() || !stop[1]() {
					w.Error("an op of a quiet cluster is in no checkpoint")
				}
				ctx, cancel := context.WithTimeout(w.Context(), 100*time.Millisecond)
				defer cancel()
				if change.make(ctx, c, "prepared") == nil {
					w.Fatal("one node of three has committed an op")
				}
				// The end of the client's connection leaves an op in the metadata too, so the shard is asked by itself.
				if stop[0]() || nodes[0].node.engine.Drivers()[change.loop].Checkpointed() {
					w.Error("an op that is not committed counts as covered")
				}
			})
		})
	}
}
