package engine

import (
	"errors"
	"fmt"
	"testing"

	"galgo/internal/storage/disk"
	"galgo/internal/storage/disk/memdisk"
)

// countingDisk knows which files are open.
type countingDisk struct {
	disk.Disk
	open map[disk.File]string
}

type countedFile struct {
	disk.File
	d countingDisk
}

func (d countingDisk) Open(name string) (disk.File, error) { return d.count(d.Disk.Open(name)) }

func (d countingDisk) Create(name string, size int64) (disk.File, error) {
	return d.count(d.Disk.Create(name, size))
}

func (d countingDisk) count(f disk.File, err error) (disk.File, error) {
	if err != nil {
		return nil, err
	}
	d.open[f] = f.Name()
	return &countedFile{f, d}, nil
}

func (f *countedFile) Close() error {
	delete(f.d.open, f.File)
	return f.File.Close()
}

// A sync of a start has no room, whichever it is, and the cache keeps what it has lost. The failed attempt leaves no
// file open. The next one has no room for its first write, and relies on nothing that is only in the cache.
func TestStartIsRepeatedAfterASyncWithoutRoom(t *testing.T) {
	want := expected(t, healthy)
	killed := healthy()
	lifeWithFaults(t, killed)
	for name, before := range map[string]*memdisk.Disk{"empty": healthy(), "killed": killed} {
		t.Run(name, func(t *testing.T) {
			for k := 1; ; k++ {
				d, what := before.Clone(), fmt.Sprint("sync ", k)
				d.Inject(memdisk.Fault{Class: memdisk.NoSpace, Ops: memdisk.OpSync | memdisk.OpSyncDir, At: k, KeepCache: true})
				counted := countingDisk{d, map[disk.File]string{}}
				_, err := start(t, counted, scriptConfig(), 1, 1_000_000)
				if d.Fired() == 0 {
					return
				}
				if err != nil && (!errors.Is(err, disk.ErrNoSpace) || len(counted.open) > 0) {
					t.Fatalf("%s: %v; still open: %v", what, err, counted.open)
				}
				d.Inject(memdisk.Fault{Class: memdisk.NoSpace, Ops: memdisk.OpWrite})
				if w := startWithRoom(t, d, 1_000_000); before != killed {
					perform(w)
				}
				if got := survivedOrNamed(t, d.PowerLoss(nil), want, len(script), what); got != "recovered" {
					t.Errorf("%s (%v), then a power loss: %s", what, err, got)
				}
			}
		})
	}
}
