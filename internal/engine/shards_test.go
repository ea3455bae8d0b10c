package engine

import (
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"galgo/internal/config"
	"galgo/internal/shard/datadir"
	"galgo/internal/storage/disk"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/storage/segment"
	"galgo/internal/storage/space"
	"galgo/internal/storage/wal"
	"galgo/internal/testutil/testenv"
)

func withShards(n int) config.Config {
	c := scriptConfig()
	c.System.Shards = n
	return c
}

// killedDisk returns the disk of a node that was killed after the script, and what its clients saw.
func killedDisk(t *testing.T) (*memdisk.Disk, string) {
	t.Helper()
	d := healthy()
	if n := life(t, d); n != len(script) {
		t.Fatalf("the script ended after step %d", n)
	}
	return d.Kill(), expected(t, healthy)[len(script)]
}

// shows starts a node, and checks what its clients see and that no files of a change are left.
func shows(t *testing.T, d *memdisk.Disk, shards int, want string, k int) *world {
	t.Helper()
	w, err := open(t, d, withShards(shards), 2, 2_000_000)
	if err != nil {
		t.Fatalf("call %d, %d shards: %v", k, shards, err)
	}
	if got, err := w.observe(); err != nil || got != want {
		t.Fatalf("call %d, %d shards: %v\n%s\nwant\n%s", k, shards, err, got, want)
	}
	if shards > 0 && len(w.engine.data) != shards || slices.ContainsFunc(d.Names(), func(name string) bool { return strings.HasPrefix(name, "shards.") }) {
		t.Fatalf("call %d: %d shards, want %d; files %q", k, len(w.engine.data), shards, d.Names())
	}
	return w
}

func TestTheNumberOfShardsChangesAtAStart(t *testing.T) {
	change := func(t *testing.T) {
		d, want := killedDisk(t)
		var w *world
		for _, shards := range []int{3, 0, 2, 7, 1} {
			d = d.PowerLoss(nil)
			if w = shows(t, d, shards, want, 0); shards == 0 && len(w.engine.data) != 3 {
				t.Errorf("without the setting, 3 shards have become %d", len(w.engine.data))
			}
		}
		goesOn(t, w, 0)
	}
	t.Run("plain", change)
	t.Run("encrypted", func(t *testing.T) { sealed(t); change(t) })
}

// After a crash, the next start may ask for the old number, the new one, another one or none.
func TestCrashAtEachDiskCallOfAChangeOfShards(t *testing.T) {
	testenv.Long(t)
	first, want := killedDisk(t)
	shows(t, first, 2, want, 0)
	for k := 1; ; k++ {
		under := first.Kill()
		first = under.Clone()
		d := &crashingDisk{Disk: under, left: k}
		if _, err := start(t, d, withShards(3), 1, 1_500_000); err == nil && !d.dead {
			t.Logf("%d crash points", k-1)
			return
		}
		shows(t, under.Clone().Kill(), k%4, want, k)
		shows(t, under.PowerLoss(rand.New(rand.NewPCG(uint64(k), 1))), (k+1)%4, want, k)
	}
}

// A name whose sync has failed is never durable, whatever later syncs report.
func TestFailedSyncOfEachDirectoryInAChangeOfShards(t *testing.T) {
	first, want := killedDisk(t)
	for k := 1; ; k++ {
		d := first.Clone()
		d.Inject(memdisk.Fault{Class: memdisk.SyncFailure, Ops: memdisk.OpSyncDir, Match: memdisk.Named("."), At: k, KeepCache: true})
		start(t, d, withShards(3), 1, 1_500_000)
		if d.Fired() == 0 {
			return
		}
		d = d.Kill()
		w := shows(t, d, 3, want, k)
		goesOn(t, w, k)
		later, _ := w.observe()
		shows(t, d.PowerLoss(nil), 3, later, k)
	}
}

func TestRefusedChangesOfShards(t *testing.T) {
	removeAll := func(d *memdisk.Disk, dir string) {
		for _, name := range slices.Backward(d.Names()) {
			if strings.HasPrefix(name, dir+"/") {
				d.Delete(name)
			}
		}
		for _, name := range []string{dir + "/wal", dir + "/checkpoint", dir} {
			d.Remove(name)
		}
	}
	for name, c := range map[string]struct {
		hurt   func(*memdisk.Disk)
		want   error
		says   string
		starts bool // with the old number
	}{
		"the last shard is lost":     {func(d *memdisk.Disk) { removeAll(d, "shards/1") }, datadir.ErrLogLost, "has 1 shards, want 2", false},
		"the number is not recorded": {func(d *memdisk.Disk) { d.Delete("shards/0/2.count") }, datadir.ErrShardsChanged, "set system.shards to 2 for one start", true},
		"the disk is full": {func(d *memdisk.Disk) {
			d.Inject(memdisk.Fault{Class: memdisk.NoSpace, Times: memdisk.Forever, Match: func(name string) bool { return strings.HasPrefix(name, "shards.next/2/wal/") }})
		}, datadir.ErrShardsChanged, "set system.shards to 2", true},
		"a log is corrupt": {func(d *memdisk.Disk) { d.FlipBit("shards/1/wal/00000000000000000001.wal", 100, 1) }, wal.ErrDamaged, "shards/1/wal", false},
		"a log is an old copy": {func(d *memdisk.Disk) {
			empty := healthy()
			open(t, empty, withShards(2), 1, 1_000_000)
			removeAll(d, "shards/1/wal")
			d.Put("shards/1/wal/00000000000000000001.wal", empty.Bytes("shards/1/wal/00000000000000000001.wal"))
		}, segment.ErrUnexplained, "groups/", false},
	} {
		t.Run(name, func(t *testing.T) {
			d, want := killedDisk(t)
			shows(t, d, 2, want, 0)
			d = d.Kill()
			c.hurt(d)
			if _, err := open(t, d, withShards(3), 2, 2_000_000); !errors.Is(err, c.want) || errors.Is(err, disk.ErrNoSpace) || !strings.Contains(err.Error(), c.says) {
				t.Fatalf("got %v", err)
			}
			if slices.ContainsFunc(d.Names(), func(name string) bool { return strings.Contains(name, "/2/wal") }) {
				t.Errorf("a new shard is left: %q", d.Names())
			}
			if d = d.Kill(); c.starts {
				shows(t, d, 2, want, 0)
				shows(t, d.Kill(), 3, want, 0)
			}
		})
	}
}

func TestDefaultShardsFollowCPUsAndDisk(t *testing.T) {
	for _, c := range []struct {
		cpus int
		gib  uint64
		want int
	}{{0, 1000, 1}, {7, 1000, 1}, {8, 1000, 2}, {12, 1000, 2}, {32, 1000, 8}, {192, 1000, 16}, {64, 100, 4}, {64, 10, 1}} {
		o := Options{Config: config.Default(), Space: space.New(space.Options{Free: func() (free, total uint64, _ error) { return 0, c.gib << 30, nil }})}
		if o.Config.CPUs = c.cpus; DefaultShards(&o.Config, o.Space) != c.want {
			t.Errorf("%d CPUs and %d GiB: %d shards, want %d", c.cpus, c.gib, DefaultShards(&o.Config, o.Space), c.want)
		}
	}
}
