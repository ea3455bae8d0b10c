package engine

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"galgo/internal/replica"
	"galgo/internal/shard/datadir"
	"galgo/internal/storage/disk"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/storage/segment"
	"galgo/internal/storage/snapshot"
	"galgo/internal/storage/superblock"
	"galgo/internal/storage/wal"
	"galgo/internal/testutil/testenv"
)

// refusals are the errors by which a start or a poll may say that something is damaged or missing.
// Any other error is a bug.
var refusals = []error{
	datadir.ErrFormatLost, datadir.ErrSuperblockLost, datadir.ErrLogLost, replica.ErrLogShort, replica.ErrLogGap, replica.ErrLogForks,
	datadir.ErrCheckpointLost, datadir.ErrMetadataLost,
	superblock.ErrUnreadable, superblock.ErrIdentityCorrupt, superblock.ErrIdentityVersion, superblock.ErrStateLength, superblock.ErrStateViews,
	superblock.ErrCheckpointAhead, superblock.ErrCheckpointChecksum,
	snapshot.ErrNotASnapshot, snapshot.ErrVersion, snapshot.ErrTruncated, snapshot.ErrChecksum, snapshot.ErrMalformed,
	segment.ErrCorrupt, segment.ErrMissing, segment.ErrUnexplained,
}

func refused(err error) bool {
	if w, ok := errors.AsType[*wal.Error](err); ok {
		return w.File != "" && w.Error() != ""
	}
	return slices.ContainsFunc(refusals, func(target error) bool { return errors.Is(err, target) })
}

// The disk has one fault, at each call that it can hit. The node stops if it must, and then power
// is lost. Afterwards either everything acknowledged is there, or the start or a poll names what
// is damaged. Nothing is missing silently.
func TestEachFaultIsSurvivedOrNamed(t *testing.T) {
	testenv.Long(t)
	classes := map[string]memdisk.Class{
		"failed call": memdisk.Fail, "no space": memdisk.NoSpace, "short write": memdisk.ShortWrite,
		"failed sync": memdisk.SyncFailure, "lost write": memdisk.LostWrite, "misdirected write": memdisk.MisdirectedWrite,
	}
	want := expected(t, healthy)
	for name, class := range classes {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			outcomes := map[string]int{}
			for k := 1; ; k += stride {
				d := healthy()
				d.Inject(memdisk.Fault{Class: class, At: k, Keep: 512, KeepCache: k%2 == 0, ToOffset: int64(k%9) * 4096})
				acknowledged := lifeWithFaults(t, d)
				if d.Fired() == 0 {
					break
				}
				after := d.PowerLoss(rand.New(rand.NewPCG(uint64(k), 5)))
				outcomes[survivedOrNamed(t, after, want, acknowledged, fmt.Sprintf("%s at call %d", name, k))]++
			}
			t.Logf("%v", outcomes)
		})
	}
}

// lifeWithFaults runs the script, and waits long enough for the retries after a fault.
func lifeWithFaults(t *testing.T, d *memdisk.Disk) int {
	t.Helper()
	w, err := open(t, d, scriptConfig(), 1, 1_000_000)
	if err != nil {
		return 0
	}
	w.patience = 2 * 128
	return perform(w)
}

// survivedOrNamed opens a disk after faults and returns which of the two allowed outcomes it was.
// Any other outcome fails the test.
func survivedOrNamed(t *testing.T, d *memdisk.Disk, want []string, acknowledged int, what string) string {
	t.Helper()
	before := d.Clone()
	w, err := open(t, d, scriptConfig(), 2, 2_000_000)
	if err != nil {
		if !refused(err) {
			t.Fatalf("%s, after step %d: the start fails without a name for it: %v", what, acknowledged, err)
		}
		if diff := memdisk.Diff(before, d); diff != "" {
			t.Fatalf("%s: the start refused (%v), but changed the disk: %s", what, err, diff)
		}
		return "start refused"
	}
	got, err := w.observe()
	if err != nil {
		if !refused(err) {
			t.Fatalf("%s, after step %d: a poll fails without a name for it: %v", what, acknowledged, err)
		}
		return "poll refused"
	}
	allowed := want[acknowledged:min(acknowledged+2, len(want))]
	if !slices.Contains(allowed, got) {
		t.Fatalf("%s, in step %q: recovered in silence\n%s\nwant\n%s\nor what the step adds\n%s",
			what, stepName(acknowledged), got, allowed[0], allowed[len(allowed)-1])
	}
	return "recovered"
}

// One bit flips in any file of a node that was killed or stopped. Either it does no harm, or the
// damage is named.
func TestFlippedBitIsHarmlessOrNamed(t *testing.T) {
	testenv.Long(t)
	want := expected(t, healthy)
	d := healthy()
	w, err := open(t, d, scriptConfig(), 1, 1_000_000)
	if err != nil {
		t.Fatal(err)
	}
	if n := perform(w); n != len(script) {
		t.Fatalf("only %d steps", n)
	}
	rested := d.PowerLoss(nil)
	rng := rand.New(rand.NewPCG(7, 7))
	outcomes := map[string]int{}
	files := rested.Files()
	names := make([]string, 0, len(files))
	for name := range files {
		names = append(names, name)
	}
	slices.Sort(names)
	for _, name := range names {
		for range 60 {
			size := len(files[name])
			if size == 0 {
				continue
			}
			// Half of the bits are in the first bytes, which matter most.
			off := rng.IntN(size)
			if rng.IntN(2) == 0 {
				off = rng.IntN(min(size, 6000))
			}
			hurt := rested.Clone()
			bit := uint(rng.IntN(8))
			hurt.FlipBit(name, int64(off), bit)
			outcome := survivedOrNamed(t, hurt, want, len(script), fmt.Sprintf("bit %d of byte %d of %s", bit, off, name))
			outcomes[kindOf(name)+": "+outcome]++
		}
	}
	for _, must := range []string{"wal: start refused", "superblock: start refused", "snap: start refused", "ckpt: start refused", "FORMAT: start refused"} {
		if outcomes[must] == 0 {
			t.Errorf("no flip led to %q: the damage was not where it matters (%v)", must, outcomes)
		}
	}
	t.Logf("%v", outcomes)
}

func kindOf(name string) string {
	base := name[strings.LastIndex(name, "/")+1:]
	if strings.HasPrefix(base, "superblock") {
		return "superblock"
	}
	if i := strings.LastIndex(base, "."); i >= 0 {
		return base[i+1:]
	}
	return base
}

// The disk reports a fault at one call, whichever it is. The next start finds everything that was
// acknowledged, and refuses nothing.
//
// It fails unless after a start a group continues from the last op that was replayed.
func TestReportedFaultsAreSurvived(t *testing.T) {
	testenv.Long(t)
	want := expected(t, healthy)
	for name, class := range map[string]memdisk.Class{
		"failed call": memdisk.Fail, "no space": memdisk.NoSpace, "short write": memdisk.ShortWrite, "failed sync": memdisk.SyncFailure,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for k := 1; ; k += testenv.Stride() {
				d := healthy()
				d.Inject(memdisk.Fault{Class: class, At: k, Keep: 512, KeepCache: k%2 == 0})
				acknowledged := lifeWithFaults(t, d)
				if d.Fired() == 0 {
					return
				}
				d.ClearFaults()
				after := d.PowerLoss(rand.New(rand.NewPCG(uint64(k), 6)))
				if got := survivedOrNamed(t, after, want, acknowledged, fmt.Sprintf("%s at call %d", name, k)); got != "recovered" {
					t.Fatalf("%s at call %d, in step %q: %s", name, k, stepName(acknowledged), got)
				}
			}
		})
	}
}

// A disk that copies on write is full for some calls, from every other call on. The node goes on by itself: every step of
// the script is acknowledged. If power is lost while the disk is full, nothing acknowledged is lost, although
// the next starts find it full too.
func TestFullDiskThatCopiesOnWrite(t *testing.T) {
	testenv.Long(t)
	want := expected(t, healthy)
	for k := 1; ; k += 2 {
		what, rng := fmt.Sprint("full from call ", k), rand.New(rand.NewPCG(uint64(k), 8))
		var d, lost *memdisk.Disk
		acknowledged, lostAfter := 0, 0
		d = memdisk.New(memdisk.Options{OnCall: func(memdisk.Call) {
			if lost == nil && d.Fired() > 2 {
				lost, lostAfter = d.Clone().PowerLoss(rng), acknowledged
			}
		}})
		d.Inject(memdisk.Fault{Class: memdisk.FullCopyOnWrite, At: k, Times: 6, Keep: rng.Int64N(700)})
		w, c := startWithRoom(t, d, 1_000_000), &scriptClient{}
		for ; acknowledged < len(script); acknowledged++ {
			if !script[acknowledged].run(w, c) {
				t.Fatalf("%s: step %q is not acknowledged: %v", what, stepName(acknowledged), w.failed)
			}
		}
		if lost == nil {
			return
		}
		lost.Inject(memdisk.Fault{Class: memdisk.FullCopyOnWrite, At: rng.IntN(20), Times: 6, Keep: rng.Int64N(5000)})
		startWithRoom(t, lost, 1_500_000)
		for _, got := range []string{
			survivedOrNamed(t, d.PowerLoss(rng), want, acknowledged, what), survivedOrNamed(t, lost.PowerLoss(rng), want, lostAfter, what),
		} {
			if got != "recovered" {
				t.Fatalf("%s: %s", what, got)
			}
		}
	}
}

// startWithRoom starts a node again and again while its disk is full.
func startWithRoom(t *testing.T, d disk.Disk, now uint64) *world {
	t.Helper()
	for {
		w, err := start(t, d, scriptConfig(), 1, now)
		if err == nil {
			w.patience = 2 * 128
			w.settle()
			return w
		}
		if !errors.Is(err, disk.ErrNoSpace) {
			t.Fatal(err)
		}
	}
}
