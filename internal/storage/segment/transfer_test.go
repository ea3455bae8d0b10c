package segment

import (
	"bytes"
	"errors"
	"path"
	"slices"
	"strings"
	"testing"

	"galgo/internal/storage/cipher/ciphertest"
	"galgo/internal/storage/disk/memdisk"
)

// stageAll stages what local lacks of want, whose files src holds. It returns the fetched bytes.
func stageAll(cfg Config, local, want *Manifest, src []byte) (fetched int, err error) {
	return stageSome(cfg, local, want, src, len(src))
}

// stageSome is stageAll, but closes the transfer after about most bytes.
func stageSome(cfg Config, local, want *Manifest, src []byte, most int) (fetched int, err error) {
	t, err := PlanTransfer(cfg, local, want, true)
	if err != nil {
		return 0, err
	}
	for _, in := range t.Missing {
		for chunk := range slices.Chunk(src[in.At+in.Next().Pos:][:in.Left()], 700) {
			if fetched >= most {
				return fetched, t.Close()
			}
			fetched += len(chunk)
			runs, err := in.Verify([][]byte{chunk})
			if err == nil {
				err = in.Write(runs)
			}
			if err != nil {
				return fetched, errors.Join(err, t.Close())
			}
		}
	}
	return fetched, t.Finish()
}

// laggingReplica is a replica whose peer has more messages, in its last segment and in later ones.
type laggingReplica struct {
	cfg         Config
	disk        *memdisk.Disk
	local, want *Manifest
	peer        *rig
	src         []byte
	missing     int // bytes of batches
}

func newLaggingReplica(t *testing.T) *laggingReplica {
	old, d := savedRig(t)
	l := &laggingReplica{cfg: old.cfg, disk: d.PowerLoss(nil), peer: old.twin()}
	l.local, _ = old.recovered()
	l.peer.sent, l.peer.time = old.sent, old.time
	for i := range 30 {
		l.peer.send(1+i%2, 300)
	}
	l.peer.must(l.peer.save())
	l.src = bytesOf(t, l.peer, l.peer.cfg.Disk.(*memdisk.Disk))
	l.want, _ = l.peer.recovered()
	l.missing = int(l.peer.st.Bytes() - old.st.Bytes())
	return l
}

func (l *laggingReplica) on(d *memdisk.Disk) Config {
	cfg := l.cfg
	cfg.Disk, cfg.Files = d, nil
	return cfg
}

// wantInstalled checks that a power loss leaves the messages of the peer and, without encryption, its files.
func (l *laggingReplica) wantInstalled(t *testing.T, d *memdisk.Disk) {
	t.Helper()
	d = d.PowerLoss(nil)
	for _, f := range l.want.Files(Dir(l.cfg.Group)) {
		if (testVault == nil || f.log == nil) && !bytes.Equal(d.Bytes(f.Name), l.peer.cfg.Disk.(*memdisk.Disk).Bytes(f.Name)) {
			t.Fatalf("%s differs from the file of the peer", f.Name)
		}
	}
	st, err := open(l.on(d), l.want, 0, 1)
	if err != nil {
		t.Fatal(err)
	}
	if got, err := pollStore(st, Query{From: 0, Count: 1000}); err != nil || !slices.Equal(got, l.peer.poll(0, 1000)) {
		t.Fatalf("polled %d messages, %v", len(got), err)
	}
}

func withAndWithoutEncryption(t *testing.T, test func(*testing.T, *laggingReplica)) {
	t.Run("plain", func(t *testing.T) { test(t, newLaggingReplica(t)) })
	t.Run("encrypted", func(t *testing.T) {
		encrypted(t)
		test(t, newLaggingReplica(t))
	})
}

// However often a transfer is interrupted, it fetches only the missing bytes, and again only the batch
// that was incomplete.
func TestTransferFetchesOnlyWhatIsMissing(t *testing.T) {
	withAndWithoutEncryption(t, func(t *testing.T, l *laggingReplica) {
		const largestBatch = 1000
		for most := 1400; most < l.missing+1400; most += 1400 {
			d, total, attempts := l.disk.Clone(), 0, 0
			for fetched := 1; fetched > 0; attempts++ {
				var err error
				if fetched, err = stageSome(l.on(d), l.local, l.want, l.src, most); err != nil {
					t.Fatal(err)
				}
				total, d = total+fetched, d.Kill()
				if total > l.missing+(attempts+1)*largestBatch {
					t.Fatalf("%d bytes are fetched so far, and %d were missing", total, l.missing)
				}
			}
			if total < l.missing || total > l.missing+(attempts-2)*largestBatch {
				t.Errorf("%d attempts fetched %d bytes, and %d were missing", attempts, total, l.missing)
			}
			if err := Install(l.on(d), l.want); err != nil {
				t.Fatal(err)
			}
			l.wantInstalled(t, d)
		}
	})
}

// After a failed sync, the next process reads bytes and names that are not on the device. It must not
// rely on them, whether the sync was one of the transfer or of the installation.
func TestTransferAfterAFailedSync(t *testing.T) {
	withAndWithoutEncryption(t, func(t *testing.T, l *laggingReplica) {
		for _, op := range []memdisk.Op{memdisk.OpSync, memdisk.OpSyncDir} {
			for at, fired := 1, true; fired; at++ {
				d := l.disk.Clone()
				d.Inject(memdisk.Fault{Class: memdisk.SyncFailure, Ops: op, At: at, KeepCache: true})
				_, unstaged := stageAll(l.on(d), l.local, l.want, l.src)
				if unstaged == nil {
					_ = Install(l.on(d), l.want)
				}
				fired, d = d.Fired() > 0, d.Kill()
				if unstaged != nil {
					_, unstaged = stageAll(l.on(d), l.local, l.want, l.src)
					d = d.PowerLoss(nil)
				}
				if err := errors.Join(unstaged, ResumeInstall(l.on(d), l.want)); err != nil {
					t.Fatalf("%v %d: %v", op, at, err)
				}
				l.wantInstalled(t, d)
			}
		}
	})
}

// What was staged before the key was rotated is fetched again, so that nothing needs the old key.
func TestTransferAfterAKeyRotation(t *testing.T) {
	encrypted(t)
	l := newLaggingReplica(t)
	l.local = &Manifest{}
	for _, most := range []int{1400, len(l.src)} {
		d := memdisk.New(memdisk.Options{})
		l.cfg.Vault = testVault
		if _, err := stageSome(l.on(d), l.local, l.want, l.src, most); err != nil {
			t.Fatal(err)
		}
		l.cfg.Vault = ciphertest.Ring(2, 1).Vault([16]byte{9})
		if _, err := stageAll(l.on(d), l.local, l.want, l.src); err != nil {
			t.Fatal(err)
		}
		if err := Install(l.on(d), l.want); err != nil {
			t.Fatal(err)
		}
		l.cfg.Vault = ciphertest.Ring(2).Vault([16]byte{9})
		l.wantInstalled(t, d)
	}
}

func TestRemoveDroppedKeepsWhatThePeerRetains(t *testing.T) {
	l := newLaggingReplica(t)
	want := *l.want
	want.Segments, want.Low = want.Segments[1:], want.Segments[1].Base
	if n, err := RemoveDropped(l.on(l.disk), l.local, &want); n != 1 || err != nil {
		t.Fatalf("removed %d segments, %v", n, err)
	}
	for i, f := range l.local.Files(Dir(l.cfg.Group)) {
		if removed := l.disk.Bytes(f.Name) == nil; removed != (i < 2) {
			t.Errorf("%s: removed is %v", f.Name, removed)
		}
	}
}

// A node that was down during a pass needs no room for both editions.
func TestRemoveDroppedTakesReplacedSegments(t *testing.T) {
	l := newLaggingReplica(t)
	want := *l.want
	want.Segments = slices.Clone(want.Segments)
	want.Segments[0].Edition = 7
	if n, err := RemoveDropped(l.on(l.disk), l.local, &want); n != 1 || err != nil {
		t.Fatalf("removed %d segments, %v", n, err)
	}
	for i, f := range l.local.Files(Dir(l.cfg.Group)) {
		if removed := l.disk.Bytes(f.Name) == nil; removed != (i < 2) {
			t.Errorf("%s: removed is %v", f.Name, removed)
		}
	}
	if got := want.DroppedBelow(); got != (Position{Generation: want.Generation, Base: want.Segments[1].Base}) {
		t.Errorf("the segments before %+v count as dropped, want only the first", got)
	}
}

func FuzzParseStaged(f *testing.F) {
	const golden = "00000000000000000002-00000000000000000007.log.512-4096.staged"
	if got := (stagedFile{fileName(2, 7, 0, logSuffix), 512, 4096}).name(); got != golden {
		f.Errorf("the name is %s", got)
	}
	f.Add(golden)
	f.Add("00000000000000000007.index.09-1.staged")
	f.Fuzz(func(t *testing.T, name string) {
		s, ok := parseStaged("d", name)
		if name == golden && !ok || ok && (s.name() != path.Join("d", name) || s.from > s.to || !strings.HasPrefix(s.target, "d/")) {
			t.Errorf("%q: %+v, %v", name, s, ok)
		}
	})
}
