package segment

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"galgo/internal/storage/disk"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/testutil/testenv"
)

// newReplicaWithLongRest returns a replica that lacks three steps of its only segment.
func newReplicaWithLongRest(t *testing.T) *laggingReplica {
	d := newDisk()
	cfg := smallConfig(d)
	cfg.SegmentSize, cfg.MayMoveStaged = SizeMax, func() bool { return true }
	r := newRig(t, cfg)
	r.send(1, 200)
	r.must(r.save())
	l := &laggingReplica{cfg: cfg, disk: d.Clone().PowerLoss(nil), peer: r}
	l.local, _ = r.recovered()
	for range 36 {
		r.send(20, 3000)
	}
	r.must(r.save())
	l.src = bytesOf(t, r, d)
	l.want, _ = r.recovered()
	return l
}

// peakUse measures the space that a filesystem with sparse files would need at each sync.
type peakUse struct {
	disk  *memdisk.Disk
	bytes int
}

func (*peakUse) SyncEnded(string, bool, time.Duration) {}

func (p *peakUse) SyncBegins() {
	used, hole := 0, make([]byte, 4096)
	for _, b := range p.disk.Files() {
		for block := range slices.Chunk(b, len(hole)) {
			if !bytes.Equal(block, hole) {
				used += len(block)
			}
		}
	}
	p.bytes = max(p.bytes, used)
}

func TestRestOfASegmentNeedsItsSpaceOnce(t *testing.T) {
	l := newReplicaWithLongRest(t)
	for _, mayMove := range []bool{false, true} {
		peak := &peakUse{disk: l.disk.Clone()}
		cfg := l.on(peak.disk)
		cfg.Disk, cfg.MayMoveStaged = disk.Observed(peak.disk, peak), func() bool { return mayMove }
		plan, err := PlanTransfer(cfg, l.local, l.want, true)
		l.peer.must(err)
		rest, claimed := plan.Left()
		_, err = stageAll(cfg, l.local, l.want, l.src)
		l.peer.must(err)
		l.peer.must(Install(cfg, l.want))
		l.wantInstalled(t, peak.disk)
		want := 2 * rest
		if mayMove {
			want = rest + WriteMax
		}
		const otherFiles = 16 << 10
		if used := uint64(peak.bytes); claimed != want || used < want || used > want+otherFiles {
			t.Errorf("may move: %t: %d bytes claim %d and use %d, want %d", mayMove, rest, claimed, used, want)
		}
	}
}

func TestInterruptedMoveIsCompleted(t *testing.T) {
	testenv.Long(t)
	t.Run("plain", interruptMoves)
	t.Run("encrypted", func(t *testing.T) {
		encrypted(t)
		interruptMoves(t)
	})
}

func interruptMoves(t *testing.T) {
	l, rng := newReplicaWithLongRest(t), rand.New(rand.NewPCG(1, 2))
	_, err := stageAll(l.on(l.disk), l.local, l.want, l.src)
	l.peer.must(err)
	for _, f := range []memdisk.Fault{
		{Class: memdisk.Fail, Ops: memdisk.OpTruncate | memdisk.OpSync}, {Class: memdisk.ShortWrite, Keep: 10}, {Class: memdisk.SyncFailure, KeepCache: true},
	} {
		for fired := true; fired; {
			d := l.disk.Clone()
			f.At++
			d.Inject(f)
			fired = Install(l.on(d), l.want) != nil
			for _, after := range []*memdisk.Disk{d.Clone().Kill(), d.PowerLoss(rng)} {
				cfg := l.on(after)
				cfg.MayMoveStaged = nil // A start may not know the level yet.
				if ok, err := Installable(cfg, l.want); !ok {
					t.Fatalf("%+v: not installable: %v", f, err)
				}
				l.peer.must(ResumeInstall(cfg, l.want))
				l.wantInstalled(t, after)
			}
		}
	}
}
