package data

import (
	"errors"
	"math/rand/v2"
	"strings"
	"testing"

	"galgo/internal/replica/sched"
	"galgo/internal/shard"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/storage/segment"
	"galgo/internal/vsr"
)

var firstSegment = segment.Dir(1) + "/00000000000000000000.log"

// harmed returns two copies of a disk, keyed by the error that each causes. One has a flipped bit
// in the direct write of an op, and in the other the file ends within it.
func (p *directShard) harmed(d *memdisk.Disk, op vsr.Op) map[error]*memdisk.Disk {
	at, _ := p.log.BodyRefOf(1, op)
	flipped, cut := d.Clone(), d.Clone()
	flipped.FlipBit(firstSegment, int64(at.Position+bulk), 0)
	cut.Put(firstSegment, d.Bytes(firstSegment)[:at.Position+bulk])
	return map[error]*memdisk.Disk{segment.ErrCorrupt: flipped, segment.ErrMissing: cut}
}

// wantHarmRefused checks that a start does not mistake corruption of a direct write for a torn
// write.
func (p *directShard) wantHarmRefused(d *memdisk.Disk, op vsr.Op) {
	p.t.Helper()
	for want, d := range p.harmed(d, op) {
		if _, err := Open(dataConfig(p.t, d, &manual{}), p.specs, 1<<20); !errors.Is(err, want) || !strings.Contains(err.Error(), firstSegment) {
			p.t.Errorf("start: %v, want %v in %s", err, want, firstSegment)
		}
	}
}

func TestCorruptionOfADurableDirectWriteIsRefused(t *testing.T) {
	for _, s := range []shard.GroupSpec{spec(1), memorySpec(1)} {
		p := newDirectShard(t, s)
		p.send(bulk)
		p.ticks(directSyncTicks)
		p.wantHarmRefused(p.disk.Kill(), 3)
	}
}

// As with any other corruption, the refused start leaves the files unchanged.
func TestRefusalOfADirectWriteChangesNoSegment(t *testing.T) {
	s := spec(1)
	s.MessagesToSave = 1
	p := newDirectShard(t, s)
	p.send(bulk, 10)
	d := p.harmed(p.disk.Kill(), 3)[segment.ErrCorrupt]
	before := len(d.Bytes(firstSegment))
	_, err := Open(dataConfig(t, d, &manual{}), p.specs, 1<<20)
	if after := len(d.Bytes(firstSegment)); err == nil || after != before {
		t.Errorf("the segment has %d of its %d bytes after: %v", after, before, err)
	}
}

// A memory topic is cut before its first torn batch, and the start marks the remaining batches as
// synced.
func TestTornDirectWriteIsCut(t *testing.T) {
	p := newDirectShard(t, memorySpec(1))
	p.send(bulk, 10, bulk, 10, bulk)
	for _, d := range p.harmed(p.disk.Kill(), 5) {
		p.wantAfterStart(d, 3)
		if size := len(d.Bytes(firstSegment)); size > 2*bulk {
			t.Errorf("the segment keeps %d bytes", size)
		}
		d = d.PowerLoss(nil)
		drive(reopened(t, d, p.specs...))
		p.wantHarmRefused(d.Kill(), 3)
	}
}

// New batches overwrite those that a start has cut, so the log must durably drop their ops first.
func TestCutOfADirectWriteIsDurable(t *testing.T) {
	p := newDirectShard(t, memorySpec(1))
	p.send(bulk)
	d := p.harmed(p.disk.Kill(), 3)[segment.ErrCorrupt]
	reopened(t, d, p.specs...)
	p.disk.Disk = d.PowerLoss(nil)
	p.wantLog("placed truncate")
}

// Power is lost at each disk call of a start that cuts all that the log has above the checkpoint.
func TestCrashWhileADirectWriteIsCut(t *testing.T) {
	p := newDirectShard(t, memorySpec(1))
	p.send(1<<20, 1<<20) // the second goes through the log, into the next segment
	files := p.harmed(p.disk.Kill(), 3)[segment.ErrCorrupt].Files()
	for k := 1; ; k++ {
		rng := rand.New(rand.NewPCG(uint64(k), 0))
		d := memdisk.CrashAt(k, rng)
		for name, b := range files {
			d.Put(name, b)
		}
		_, _ = Open(dataConfig(t, d, &manual{}), p.specs, 1<<20)
		if p.wantAfterStart(d.PowerLoss(rng), 1); d.Calls() < k {
			return
		}
	}
}

// A disk that fails to read says nothing about the batch.
func TestUnreadDirectWriteIsNotCut(t *testing.T) {
	p := newDirectShard(t, memorySpec(1))
	p.send(bulk)
	d := p.disk.Kill()
	d.Inject(memdisk.Fault{Class: memdisk.Fail, Ops: memdisk.OpRead, Match: isSegment})
	if _, err := Open(dataConfig(t, d, &manual{}), p.specs, 1<<20); !errors.Is(err, memdisk.ErrIO) {
		t.Errorf("start: %v, want %v", err, memdisk.ErrIO)
	}
	p.wantAfterStart(d.Kill(), 2)
}

// A second sync after a failed one proves nothing, so the start rewrites the batch before marking
// it as synced.
func TestDirectWriteInDoubtIsWrittenAgain(t *testing.T) {
	p := newDirectShard(t, memorySpec(1))
	p.failSync()
	p.wantAfterStart(p.disk.Kill(), 2)
}

func TestDurableDirectWriteIsNotWrittenAgainAtAStart(t *testing.T) {
	p := newDirectShard(t, spec(1))
	p.send(bulk)
	d := p.disk.Kill()
	d.Inject(memdisk.Fault{Class: memdisk.Fail, Ops: memdisk.OpWrite, Match: isSegment})
	again, exec := reopened(t, d, p.specs...)
	if err := checkpointed(t, again, exec); err != nil || d.Fired() > 0 {
		t.Errorf("%d writes of the segment, %v", d.Fired(), err)
	}
}

// stagedAtTheHead has a peer's checkpoint staged, at the last op of its own log.
func stagedAtTheHead(t *testing.T) (*directShard, vsr.Offer) {
	p, peer := newDirectShard(t, spec(1)), newDirectShard(t, spec(1))
	p.send(bulk)
	peer.send(bulk)
	peer.save()
	o, b := offerOf(t, peer.Shard, 1)
	stage(t, p.disk, 1, o, b)
	return p, o
}

func TestResumedInstallKeepsDirectWrites(t *testing.T) {
	p, o := stagedAtTheHead(t)
	p.send(bulk)
	again, _ := reopened(t, p.disk.PowerLoss(nil), p.specs...)
	if wantMessages(t, again, 1, 3); again.groups.byID[1].install.unsaved != o.Op {
		t.Error("the checkpoint was not installed")
	}
}

// An installation waits for the log record of a running direct write, keeps that batch, and allows
// no further direct writes.
func TestInstallWaitsForDirectWrites(t *testing.T) {
	p, o := stagedAtTheHead(t)
	p.holds = isDirectSync
	g := p.groups.byID[1]
	b, _ := g.transfer.Staging().Bytes(o)
	c, err := stageSegments(p.cfg.machineConfig(spec(1)).Config, spec(1), o, b)
	if err != nil {
		t.Fatal(err)
	}
	p.store(1, bulk)
	p.drive()
	p.installer.begin(g, o, false, c)
	p.store(1, bulk)
	p.drive()
	if !g.install.ready {
		t.Fatal("files are restored before the log has the batch")
	}
	p.holds = func(l sched.Queue) bool { return l >= sched.QueueStaging }
	p.held.run(0)
	p.drive()
	if p.wantLog("placed placed prepare"); len(g.install.config.DirectWrites) != 1 {
		t.Errorf("files are restored around %v, want one batch", g.install.config.DirectWrites)
	}
}
