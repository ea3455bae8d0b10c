package restore

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"galgo/internal/backup/archive"
	"galgo/internal/config"
	"galgo/internal/partition"
	"galgo/internal/storage/cipher"
	"galgo/internal/storage/disk"
	"galgo/internal/storage/objstore"
	"galgo/internal/storage/objstore/memstore"
	"galgo/internal/storage/objstore/storetest"
	"galgo/internal/sys/clock"
	"galgo/internal/testutil/testenv"
)

// mixedHistory has about 10 MiB in every form that a partition can have.
func mixedHistory(t *testing.T, id uint32) *history {
	h := newHistory(t, id, 1000).compacted(5).sent(1, 100).compacted(3).sealed().sent(3, 10).sent(2, 10).sealed()
	h.sent(1500, 1000).sent(4, 600<<10).sealed().sent(5000, 700).stored(2000) // The last segment is larger than those of the target.
	h.First = 1003
	return h
}

func TestImportKeepsMessagesOffsetsAndSegments(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c, g := newEngines(t, 1, 4, nil)
		deleted := newHistory(t, 3, 0).sent(3, 10)
		deleted.First = deleted.Next
		histories := []*history{mixedHistory(t, 0), newHistory(t, 1, 0), newHistory(t, 2, 77).stored(76), deleted}
		var tasks []Task
		for i, h := range histories {
			tasks = append(tasks, Task{Group: g[i], From: h.source()})
		}
		c.mustFinish(c.runOn(0, tasks...))
		if done, total, n := c.node(0).importer.Progress(tasks); done != total || total != histories[0].Bytes() || n != len(tasks) {
			t.Errorf("progress: %d of %d bytes, %d partitions", done, total, n)
		}
		c.losePower(0, nil)
		c.start(0)
		c.mustFinish(c.runOn(0, tasks...))
		for i, h := range histories {
			c.wantMessages(g[i], h.between(h.First, h.Next))
			if s := c.stats(0, g[i]); s.FirstOffset != h.First || s.EndOffset != h.Next || i == 0 && s.Segments != 5 {
				t.Errorf("partition %d: %+v", i, s)
			}
			if offset, found := c.storedOffset(0, g[i], 1); found != (h.Offsets != nil) || found && offset != h.Offsets[0].Offset {
				t.Errorf("partition %d has the stored offset %d, %v", i, offset, found)
			}
			base, all := c.send(g[i]), c.poll(0, g[i])
			if sent := all[len(all)-1]; base < h.Next+partition.GapMin || sent.Offset != base || sent.ServerTimestamp <= h.Time {
				t.Errorf("partition %d ended at offset %d and time %d, and then took %+v", i, h.Next, h.Time, sent)
			}
		}
	})
}

func TestImportSurvivesPowerLosses(t *testing.T) {
	testenv.Long(t)
	for seed := range uint64(8) {
		nodes, encrypted, memory := 1+2*int(seed%2), seed&2 != 0, seed&4 != 0
		t.Run(fmt.Sprintf("nodes=%d,encrypted=%v,memory=%v", nodes, encrypted, memory), func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T) {
				c, g := newEngines(t, nodes, 1, func(c *engines) {
					if encrypted {
						key, _ := cipher.NewKey(make([]byte, cipher.KeySize))
						c.keys = cipher.NewRing(key) // The nodes share it, and the nonces of ciphertest are not safe for that.
					}
					if memory {
						c.cfg.Partition.Durability = config.DurabilityMemory
					}
				})
				h, rng := mixedHistory(t, 0), rand.New(rand.NewPCG(seed, 1))
				task, results := Task{Group: g[0], From: h.source()}, make([]<-chan error, nodes)
				run := func(i int) {
					c.node(i).importer.limiter = clock.NewLimiter(clock.System{}, 8<<20)
					results[i] = c.runOn(i, task)
				}
				for i := range nodes {
					run(i)
				}
				for _, reached := range []uint64{1020, 3000, 4040, 8000, h.Next} {
					primary := 0
					c.until("the primary has come far enough", func() bool {
						primary = (primary + 1) % nodes
						s := c.stats(primary, g[0])
						return c.node(primary).Leads(g[0]) && s.EndOffset >= reached && (reached < h.Next || s.Imported)
					})
					c.losePower(primary, rng)
					time.Sleep(time.Duration(rng.IntN(1000)) * time.Millisecond)
					if c.start(primary); reached == h.Next && nodes == 1 && !c.stats(0, g[0]).Imported {
						t.Fatal("a power loss has taken back the end of the import")
					}
					run(primary)
				}
				c.mustFinish(results...)
				c.wantMessages(g[0], h.between(h.First, h.Next))
			})
		})
	}
}

func TestImportReachesReplicaByTransfer(t *testing.T) {
	testenv.Long(t)
	inVirtualTime(t, func(t *testing.T) {
		c, g := newEngines(t, 3, 1, nil)
		c.losePower(2, nil)
		h := mixedHistory(t, 0).sent(20, 900<<10)
		task := Task{Group: g[0], From: h.source()}
		c.mustFinish(c.runOn(0, task), c.runOn(1, task))
		c.start(2)
		c.wantMessages(g[0], h.between(h.First, h.Next))
	})
}

func TestImportUpToATime(t *testing.T) {
	earlier := func(t *testing.T) *history { return newHistory(t, 0, 0).sent(5, 10).sealed().sent(5, 10).stored(17) }
	purged := func(h *history) *history { h.Generation++; return h }
	for name, test := range map[string]struct {
		from        func(*testing.T) *history
		noEarlier   bool
		first, next uint64
	}{
		"it continues":                 {from: func(t *testing.T) *history { return newHistory(t, 0, 0).sent(30, 10).sent(5, 10).stored(60) }, next: 42},
		"it ends before the time":      {from: func(t *testing.T) *history { return newHistory(t, 0, 0).sent(12, 10) }, next: 24},
		"retention drops old messages": {from: func(t *testing.T) *history { return newHistory(t, 0, 20).sent(30, 10) }, next: 42},
		"retention drops new messages": {from: func(t *testing.T) *history { return newHistory(t, 0, 22).sent(30, 10) }, next: 20},
		"old messages are compacted":   {from: func(t *testing.T) *history { return newHistory(t, 0, 0).compacted(10).sent(30, 10) }, next: 42},
		"a block spans both":           {from: func(t *testing.T) *history { return newHistory(t, 0, 0).compacted(11).sent(30, 10) }, next: 20},
		"new messages are compacted":   {from: func(t *testing.T) *history { return newHistory(t, 0, 0).sent(13, 10).compacted(2).sent(30, 10) }, next: 26},
		"it is purged":                 {from: func(t *testing.T) *history { return purged(newHistory(t, 0, 0).sent(30, 10)) }, next: 20},
		"it is deleted":                {next: 20},
		"no earlier backup":            {from: func(t *testing.T) *history { return newHistory(t, 0, 4).sent(30, 10).stored(5) }, noEarlier: true, first: 4, next: 42},
		"all is later":                 {from: func(t *testing.T) *history { return newHistory(t, 0, 50).sent(3, 10) }, noEarlier: true, first: 50, next: 50},
	} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T) {
				c, g := newEngines(t, 1, 1, nil)
				task := Task{Group: g[0], Until: stampOf(40)}
				if test.from != nil {
					task.From = test.from(t).source()
				}
				if !test.noEarlier {
					task.Earlier = earlier(t).source()
				}
				c.mustFinish(c.runOn(0, task))
				c.wantMessages(g[0], newHistory(t, 0, 0).sent(40, 10).between(test.first, test.next))
				offset, found := c.storedOffset(0, g[0], 1)
				if end := c.stats(0, g[0]).EndOffset; end != test.next || found == test.noEarlier || found && offset != 17 {
					t.Errorf("it ends at %d, and has the stored offset %d, %v", end, offset, found)
				}
			})
		})
	}
}

func TestImportWaitsForStoreAndDisk(t *testing.T) {
	for cause, faults := range map[string]memstore.Faults{"packs/": {Away: true}, "refuses": {Denied: true}, "mounted": {Empty: true}, disk.ErrNoSpace.Error(): {}} {
		inVirtualTime(t, func(t *testing.T) {
			var free atomic.Uint64
			c, g := newEngines(t, 1, 1, func(c *engines) { c.free = func() (uint64, uint64, error) { return free.Load(), 1 << 40, nil } })
			h := newHistory(t, 0, 0).sent(3, 10).sent(3, 10)
			if h.store.SetFaults(faults); faults != (memstore.Faults{}) {
				free.Store(1 << 40)
			}
			result, im := c.runOn(0, Task{Group: g[0], From: h.source()}), c.node(0).importer
			c.until("the delay is reported", func() bool { return im.Delay() != nil })
			if err := im.Delay(); !strings.Contains(err.Error(), cause) || len(result) > 0 {
				t.Errorf("the delay is %q, want %q in it", err, cause)
			}
			free.Store(1 << 40)
			h.store.SetFaults(memstore.Faults{DelayMax: time.Second, Fail: 0.3})
			c.mustFinish(result)
			c.wantMessages(g[0], h.messages)
		})
	}
}

func TestImportOutlastsALostMount(t *testing.T) {
	storetest.WithEachUnmount(t, 4, func(t *testing.T, store *storetest.Unmounted) {
		inVirtualTime(t, func(t *testing.T) {
			c, g := newEngines(t, 1, 1, nil)
			h := newHistory(t, 0, 0).sent(3, 10)
			store.Store = h.store
			series, err := archive.Open(t.Context(), store, 1, nil)
			h.must(err)
			store.Begin()
			c.mustFinish(c.runOn(0, Task{Group: g[0], From: &Source{Series: series, Partition: &h.Partition}}))
			c.wantMessages(g[0], h.messages)
		})
	})
}

func TestImportFailsForGood(t *testing.T) {
	pack := func(h *history) (name string) {
		for _, n := range h.store.Names() {
			if strings.Contains(n, "/packs/") {
				name = n
			}
		}
		return name
	}
	for want, spoil := range map[string]func(*engines, uint64, *history){
		objstore.ErrNotFound.Error(): func(_ *engines, _ uint64, h *history) { h.store.Remove(pack(h)) },
		archive.ErrCorrupt.Error():   func(_ *engines, _ uint64, h *history) { h.store.SetFaults(memstore.Faults{Flip: 1}) },
		"messages of its own":        func(c *engines, g uint64, _ *history) { c.send(g); c.send(g) },
		"has other messages":         func(c *engines, g uint64, _ *history) { c.send(g) },
		"a batch of partition 5":     func(_ *engines, _ uint64, h *history) { *h = *newHistory(h.t, 5, 0).sent(1, 10) },
	} {
		inVirtualTime(t, func(t *testing.T) {
			c, g := newEngines(t, 1, 1, nil)
			h := newHistory(t, 0, 0).sent(3, 10)
			spoil(c, g[0], h)
			if err := <-c.runOn(0, Task{Group: g[0], From: h.source()}); err == nil || !strings.Contains(err.Error(), want) || c.stats(0, g[0]).Imported {
				t.Errorf("got %v, want %q in it", err, want)
			}
		})
	}
}

func TestImportKeepsToTheRateAndCanBeStopped(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c, g := newEngines(t, 1, 2, nil)
		n := c.node(0)
		n.importer = NewImporter(ImporterOptions{Local: n.Engine, Clock: clock.System{}, Rate: 1 << 20})
		result := c.runOn(0, Task{Group: g[0], From: mixedHistory(t, 0).source()})
		time.Sleep(4 * time.Second)
		if size := c.stats(0, g[0]).SizeBytes; size < 3<<20 || size > 5<<20 {
			t.Errorf("%d bytes are imported after 4 s at 1 MiB/s", size)
		}
		c.send(g[1])
		c.halt(0)
		if err := <-result; !errors.Is(err, n.ctx.Err()) {
			t.Error(err)
		}
	})
}

// stuckNode takes imports, and commits none.
type stuckNode struct{ Local }

func (stuckNode) Import(partition.ImportRequest, func(error)) {}

func TestImportBoundsItsReadAhead(t *testing.T) {
	testenv.Long(t)
	const partitions, extent = 12, 900 << 10 // Without the bound, each partition would read readsMax extents.
	for rate, most := range map[uint64]int64{0: readBytesMax, 4 << 20: 4 << 20} {
		inVirtualTime(t, func(t *testing.T) {
			c, g := newEngines(t, 1, partitions, nil)
			var tasks []Task
			var stores []*memstore.Store
			for i := range g {
				h := newHistory(t, uint32(i), 0)
				for range readsMax + 1 {
					h.sent(1, extent)
				}
				tasks, stores = append(tasks, Task{Group: g[i], From: h.source()}), append(stores, h.store)
			}
			c.node(0).importer = NewImporter(ImporterOptions{Local: stuckNode{c.node(0).Engine}, Clock: clock.System{}, Rate: rate})
			c.runOn(0, tasks...)
			time.Sleep(5 * time.Second)
			var read int64
			for _, s := range stores {
				read += s.Counts().BytesRead
			}
			if read < most-2*extent || read > most+proposedBytesMax {
				t.Errorf("at the rate %d it has read %d bytes, want %d and what it has proposed", rate, read, most)
			}
		})
	}
}

func TestImportOfManyPartitionsBoundsItsRequests(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c, g := newEngines(t, 1, 3*importsMax, nil)
		var tasks []Task
		var stores []*memstore.Store
		for i := range g {
			h := newHistory(t, uint32(i), 0)
			for range 2 * readsMax {
				h.sent(1, 10)
			}
			h.store.SetFaults(memstore.Faults{Away: true})
			tasks, stores = append(tasks, Task{Group: g[i], From: h.source()}), append(stores, h.store)
		}
		result, asked := c.runOn(0, tasks...), 0
		time.Sleep(time.Second)
		for _, s := range stores {
			if s.Counts().Reads > 1 { // One has read the marker.
				asked++
			}
			s.SetFaults(memstore.Faults{})
		}
		c.mustFinish(result)
		if ops := c.stats(0, g[0]).Applied; asked != importsMax || ops != 3 {
			t.Errorf("%d partitions were read at a time, and one has taken %d ops", asked, ops)
		}
	})
}
