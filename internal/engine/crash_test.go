package engine

import (
	"math/rand/v2"
	"slices"
	"testing"

	"galgo"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/testutil/testenv"
)

type diskMaker func() *memdisk.Disk

func healthy() *memdisk.Disk { return memdisk.New(memdisk.Options{}) }

// stride is the step between the disk calls at which the tests inject a fault; sealed raises it.
var stride = 1

// mixtures is how many random outcomes of a power loss are tried at each crash point.
const mixtures = 3

// The machine loses power at each disk call of the script, and a random mixture of the changes
// that were not synced survives. After recovery everything acknowledged is there, once and in
// order, and besides it only requests that were not answered. A second crash changes nothing, and
// the node works on.
//
// It fails without any of these:
//   - the log record that names the newest checkpoint of the partitions is synced
//   - a start purges the partitions whose purge had reached only the log of the metadata
func TestPowerLossAtEachDiskCall(t *testing.T) {
	want := expected(t, healthy)
	for k := 1; ; k += stride * testenv.Stride() {
		d := memdisk.New(memdisk.Options{CrashAt: k, Rand: rand.New(rand.NewPCG(uint64(k), 2))})
		acknowledged := life(t, d)
		for mixture := range mixtures {
			after := d.PowerLoss(rand.New(rand.NewPCG(uint64(k), uint64(100+mixture))))
			survives(t, after, want, acknowledged, k)
		}
		if d.Calls() < k {
			t.Logf("%d crash points", k-1)
			return
		}
	}
}

// The process is killed at each disk call of the script. What was written stays, synced or not.
//
// It fails without any of these:
//   - a new directory gets its first superblock and its first log files before FORMAT, which
//     is last
//   - the partition log is released only when it names the checkpoint that covers the released
//     part
func TestKillAtEachDiskCall(t *testing.T) {
	want := expected(t, healthy)
	for k := 1; ; k += stride * testenv.Stride() {
		d := memdisk.New(memdisk.Options{CrashAt: k, Rand: rand.New(rand.NewPCG(uint64(k), 3))})
		acknowledged := life(t, d)
		survives(t, d.Kill(), want, acknowledged, k)
		if d.Calls() < k {
			return
		}
	}
}

// life runs the script on a disk that may crash, and returns how many steps were acknowledged.
func life(t *testing.T, d *memdisk.Disk) int {
	t.Helper()
	w, err := open(t, d, scriptConfig(), 1, 1_000_000)
	if err != nil {
		return 0 // the disk crashed during formatting
	}
	return perform(w)
}

// survives recovers a disk and compares its content with what may be there after so many steps.
func survives(t *testing.T, d *memdisk.Disk, want []string, acknowledged, k int) {
	t.Helper()
	w, err := open(t, d, scriptConfig(), 2, 2_000_000)
	if err != nil {
		t.Fatalf("crash at disk call %d, after step %d: recovery refused: %v", k, acknowledged, err)
	}
	got, err := w.observe()
	if err != nil {
		t.Fatalf("crash at disk call %d, after step %d: %v", k, acknowledged, err)
	}
	allowed := want[acknowledged:min(acknowledged+2, len(want))]
	if !slices.Contains(allowed, got) {
		t.Fatalf("crash at disk call %d, in step %q: recovered\n%s\nwant\n%s\nor what the step adds\n%s",
			k, stepName(acknowledged), got, allowed[0], allowed[len(allowed)-1])
	}
	again, err := open(t, d.Kill(), scriptConfig(), 3, 3_000_000)
	if err != nil {
		t.Fatalf("crash at disk call %d: second recovery refused: %v", k, err)
	}
	if second, err := again.observe(); err != nil || second != got {
		t.Fatalf("crash at disk call %d: second recovery shows\n%s\n(%v), the first\n%s", k, second, err, got)
	}
	goesOn(t, again, k)
}

func stepName(i int) string {
	if i < len(script) {
		return script[i].name
	}
	return "the end"
}

// goesOn sends to a recovered partition: new offsets follow the last one and are never used twice.
func goesOn(t *testing.T, w *world, k int) {
	t.Helper()
	group := w.group("s", "t", 0)
	if group == 0 {
		return
	}
	before, err := w.poll(group, 0)
	if err != nil {
		t.Fatal(err)
	}
	r, ok := w.send(group, galgo.ClientID{}, 0, "new")
	if !ok || r.Code != galgo.CodeOK || r.Base != uint64(len(before)) {
		t.Fatalf("crash at disk call %d: send after recovery: ok %v, %+v, want base offset %d (%v)", k, ok, r, len(before), w.failed)
	}
	after, err := w.poll(group, 0)
	if err != nil || !slices.Equal(after, append(before, "new")) {
		t.Fatalf("crash at disk call %d: after the send: %q, %v", k, after, err)
	}
}
