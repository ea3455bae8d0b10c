package engine

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"

	"galgo/internal/shard/datadir"
	"galgo/internal/storage/cipher"
	"galgo/internal/storage/disk"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/storage/snapshot"
	"galgo/internal/storage/superblock"
)

// ownFiles are the ends of the names of files that only their node can know, with the place of
// their version and the refusal of a damaged one.
var ownFiles = []struct {
	suffix         string
	version        int64
	damaged, later error
}{
	{"FORMAT", 8, superblock.ErrIdentityCorrupt, superblock.ErrIdentityVersion},
	{"superblock.a", 4, superblock.ErrUnreadable, superblock.ErrUnreadable},
	{"superblock.b", 4, superblock.ErrUnreadable, superblock.ErrUnreadable},
	{".snap", 8, snapshot.ErrChecksum, snapshot.ErrVersion},
	{".ckpt", 8, snapshot.ErrChecksum, snapshot.ErrVersion},
}

// stoppedCluster has three killed nodes. The checkpoints of node 2 came from a peer.
func stoppedCluster(t *testing.T) *behind {
	b := newBehind(t)
	b.start(2, false)
	b.caughtUp()
	for i := range b.nodes {
		b.kill(i)
	}
	return b
}

func lastNamed(t *testing.T, d *memdisk.Disk, suffix string) string {
	t.Helper()
	for _, name := range slices.Backward(d.Names()) {
		if strings.HasSuffix(name, suffix) {
			return name
		}
	}
	t.Fatalf("no file ends in %s", suffix)
	return ""
}

func flipLast(d *memdisk.Disk, name string) { d.FlipBit(name, int64(len(d.Bytes(name))-1), 0) }

// startsMended starts a node, which must report these files as mended and no others.
func (c *cluster) startsMended(t *testing.T, i int, d *memdisk.Disk, want ...string) {
	t.Helper()
	if err := c.startOn(i, d, false); err != nil {
		t.Fatalf("node %d: %v", i, err)
	}
	var got []string
	for _, f := range c.nodes[i].engine.ShardStats(0).Findings.Recent {
		got = append(got, f.File)
	}
	if !slices.Equal(got, want) {
		t.Errorf("node %d reports %q as mended, want %q", i, got, want)
	}
}

func TestOwnFilesRotOnEveryNode(t *testing.T) {
	sealed(t) // all nodes but one
	rotOnEveryNode(t)
	worldKeys = nil
	rotOnEveryNode(t)
}

func rotOnEveryNode(t *testing.T) {
	b := stoppedCluster(t)
	for _, file := range ownFiles {
		damages := map[string]func(d *memdisk.Disk, name string){
			"bit":            flipLast,
			"bit of version": func(d *memdisk.Disk, name string) { d.FlipBit(name, file.version, 4) },
			"zeroed":         func(d *memdisk.Disk, name string) { d.Put(name, make([]byte, len(d.Bytes(name)))) },
			"cut":            func(d *memdisk.Disk, name string) { d.Put(name, d.Bytes(name)[:40]) },
			"empty":          func(d *memdisk.Disk, name string) { d.Put(name, nil) },
			"unreadable": func(d *memdisk.Disk, name string) {
				times := 1
				if name == "FORMAT" {
					times = 2 // it is read for the owner first
				}
				d.Inject(memdisk.Fault{Class: memdisk.Fail, Ops: memdisk.OpRead, Match: memdisk.Named(name), Times: times})
			},
		}
		for _, how := range slices.Sorted(maps.Keys(damages)) {
			t.Run(file.suffix+" "+how, func(t *testing.T) {
				b.t, b.mail = t, nil
				for i := range b.nodes {
					d := b.disks[i].Clone()
					name := lastNamed(t, d, file.suffix)
					damages[how](d, name)
					b.startsMended(t, i, d, name)
					b.startsMended(t, i, d.PowerLoss(nil))
				}
				b.caughtUp()
			})
		}
	}
}

// downgrade does what a galgo without copies does before it takes part.
func downgrade(t *testing.T, d *memdisk.Disk) {
	if err := disk.Replace(d, "LIFE", [][]byte{superblock.Boot{Number: 7}.Append(nil)}); err != nil {
		t.Fatal(err)
	}
}

func TestCopiesThatProveNothingAreNotUsed(t *testing.T) {
	b := stoppedCluster(t)
	for _, file := range ownFiles {
		name := lastNamed(t, b.disks[0], file.suffix)
		for _, c := range []struct {
			name string
			do   func(d *memdisk.Disk)
			want error
		}{
			{"both damaged", func(d *memdisk.Disk) { flipLast(d, name+".copy") }, file.damaged},
			{"no copy", func(d *memdisk.Disk) { d.Delete(name + ".copy") }, file.damaged},
			{"an earlier release ran", func(d *memdisk.Disk) { downgrade(t, d) }, file.damaged},
			{"an earlier release was killed", func(d *memdisk.Disk) { d.Put("LIFE.tmp", superblock.Boot{}.Append(nil)) }, file.damaged},
			{"later version", func(d *memdisk.Disk) { d.FlipBit(name, file.version, 4) }, file.later},
		} {
			d := b.disks[0].Clone()
			flipLast(d, name)
			c.do(d)
			before := d.Bytes(name)
			if err := b.startOn(0, d, false); !errors.Is(err, c.want) || !slices.Equal(before, d.Bytes(name)) {
				t.Errorf("%s, %s: %v; want %v, and the file as it was", name, c.name, err, c.want)
			}
		}
	}
}

func TestNothingIsMendedForAnotherOwner(t *testing.T) {
	sealed(t)
	b := stoppedCluster(t)
	worldKeys = nil
	for replica, want := range []error{cipher.ErrKeyMissing, superblock.ErrIdentityForeign} {
		d := b.disks[0].Clone()
		flipLast(d, "FORMAT")
		before := d.Clone()
		if err := b.startOn(replica, d, false); !errors.Is(err, want) || !memdisk.Equal(before, d) {
			t.Errorf("%v, want %v; changed: %s", err, want, memdisk.Diff(before, d))
		}
	}
}

// Without its newer slot the superblock would go back, and nobody would notice.
func TestLostSlotOfTheSuperblock(t *testing.T) {
	const name = "metadata/superblock.a"
	b := stoppedCluster(t)
	b.disks[0].Delete(name)
	b.startsMended(t, 0, b.disks[0], name)
	b.disks[1].Put(name, nil)
	flipLast(b.disks[1], name+".copy")
	if err := b.startOn(1, b.disks[1], false); !errors.Is(err, superblock.ErrUnreadable) {
		t.Errorf("an empty slot with a damaged copy: %v", err)
	}
}

// A crash between the two writes has left a copy that is ahead, and then the version of the file rots.
func TestRottenVersionBesideANewerCopy(t *testing.T) {
	const name = "metadata/superblock.a"
	b := stoppedCluster(t)
	d := b.disks[0]
	old := d.Bytes(name)
	for slices.Equal(old, d.Bytes(name)) { // each start writes one slot
		b.startsMended(t, 0, d)
		d = d.Kill()
	}
	d.Put(name, old)
	d.FlipBit(name, 5, 2)
	b.startsMended(t, 0, d, name)
}

// After an earlier release the copies are stale or missing. A start makes them anew; on a full disk it
// goes on, and they stay unused.
func TestStartMakesTheCopies(t *testing.T) {
	b := stoppedCluster(t)
	d := b.disks[0]
	snap, table := lastNamed(t, d, ".snap"), lastNamed(t, d, ".ckpt")
	downgrade(t, d)
	d.Delete(snap + ".copy")
	d.Put(table+".copy", d.Bytes(snap))
	d.Inject(memdisk.Fault{Class: memdisk.NoSpace, Match: named(".snap.copy"), Times: memdisk.Forever})
	b.startsMended(t, 0, d)
	if d = d.Kill(); d.Bytes("LIFE.tmp") != nil {
		t.Error("stale copies have a witness")
	}
	b.startsMended(t, 0, d)
	d = d.PowerLoss(nil)
	flipLast(d, snap)
	flipLast(d, table)
	b.startsMended(t, 0, d, snap, table)
}

func TestMendCopiesOfAStoppedNode(t *testing.T) {
	d := stoppedCluster(t).disks[0]
	before := d.Clone()
	flipLast(d, "FORMAT")
	flipLast(d, lastNamed(t, d, ".ckpt.copy"))
	flipLast(d, "LIFE.tmp")
	if repaired, err := datadir.RepairCopies(d); err != nil || len(repaired) != 3 || !memdisk.Equal(before, d) {
		t.Errorf("mended %v, %v; differs: %s", repaired, err, memdisk.Diff(before, d))
	}
}

func TestCopiesGoWithTheirGeneration(t *testing.T) {
	b := newBehind(t)
	b.leave()
	b.leave()
	for _, ext := range []string{".snap", ".ckpt"} {
		names := slices.DeleteFunc(b.disks[0].Names(), func(name string) bool { return !strings.Contains(name, ext) })
		if len(names) != 4 || names[1] != names[0]+".copy" || names[3] != names[2]+".copy" {
			t.Errorf("%q, want two generations with their copies", names)
		}
	}
}

// A stale copy of a slot would take the commit point back.
func TestCopiesKeepUpWhileANodeRuns(t *testing.T) {
	for i, d := range stoppedCluster(t).disks {
		for _, file := range ownFiles {
			if name := lastNamed(t, d, file.suffix); !slices.Equal(d.Bytes(name), d.Bytes(name+".copy")) {
				t.Errorf("node %d: %s differs from its copy", i, name)
			}
		}
	}
}
