//go:build linux

package test

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

// filesystem is a small filesystem in an image that the test has made.
type filesystem struct {
	t    *testing.T
	kind string
	dir  string // where it is mounted

	image string      // the file behind its loop device, if it has one
	under *filesystem // of an overlay: the one that has its layers
}

// imageSize is a little more than the least that mkfs.xfs takes. The image is sparse.
const imageSize = 320 << 20

// onEachFilesystem runs a test on ext4, XFS, btrfs, tmpfs, and an overlay as containers have it. That takes root, loop devices and mkfs.
func onEachFilesystem(t *testing.T, test func(*testing.T, *filesystem)) {
	for _, kind := range []string{"ext4", "xfs", "btrfs", "tmpfs", "overlay"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			test(t, newFilesystem(t, kind, imageSize))
		})
	}
}

func newFilesystem(t *testing.T, kind string, size int64) *filesystem {
	f := &filesystem{t: t, kind: kind, dir: t.TempDir()}
	needMachine(t, "TEST_FILESYSTEMS", f.create(size))
	t.Cleanup(func() { f.must(syscall.Unmount(f.dir, syscall.MNT_DETACH)) })
	return f
}

// needMachine skips a test for what the machine lacks, or fails it if the variable says "required".
func needMachine(t *testing.T, variable string, lack error) {
	t.Helper()
	switch {
	case lack == nil:
	case os.Getenv(variable) == "required":
		t.Fatal(lack)
	default:
		t.Skip(lack)
	}
}

// create makes the filesystem, and mounts it.
func (f *filesystem) create(size int64) error {
	switch f.kind {
	case "tmpfs":
		return filesystemTool("mount", "-t", "tmpfs", "-o", fmt.Sprint("size=", size), "tmpfs", f.dir)
	case "overlay":
		f.under = newFilesystem(f.t, "ext4", size)
		for _, layer := range []string{"lower", "upper", "work"} {
			f.must(os.Mkdir(filepath.Join(f.under.dir, layer), 0o700))
		}
		f.must(filesystemTool("sync", "--file-system", f.under.dir)) // The layers must outlast a power loss.
	default:
		f.image = filepath.Join(f.t.TempDir(), "image")
		f.must(errors.Join(os.WriteFile(f.image, nil, 0o600), os.Truncate(f.image, size)))
		if err := filesystemTool("mkfs."+f.kind, "-q", f.image); err != nil {
			return err
		}
	}
	return f.mount()
}

func (f *filesystem) mount() error {
	if f.under != nil {
		return filesystemTool("mount", "-t", "overlay", "-o", fmt.Sprintf("lowerdir=%[1]s/lower,upperdir=%[1]s/upper,workdir=%[1]s/work", f.under.dir), "overlay", f.dir)
	}
	return filesystemTool("mount", "-o", "loop", f.image, f.dir)
}

// cutPower stops all writes to the device at once, those of the journal and of the page cache too. Every later call on a
// file fails. Only ext4 and XFS can do that.
func (f *filesystem) cutPower() {
	f.t.Helper()
	root, err := os.Open(cmp.Or(f.under, f).dir)
	f.must(err)
	defer root.Close()
	const shutdown = 0x8004587d // EXT4_IOC_SHUTDOWN and XFS_IOC_GOINGDOWN, which are _IOR('X', 125, __u32)
	f.must(unix.IoctlSetPointerInt(int(root.Fd()), shutdown, unix.FS_SHUTDOWN_FLAGS_NOLOGFLUSH))
}

// restorePower mounts the filesystem again, with what has reached its device. No file may be open.
func (f *filesystem) restorePower() {
	f.t.Helper()
	// A child of a parallel test has the descriptor of cutPower until it executes its program.
	until(f.t, "the filesystem is not in use", func() bool { return syscall.Unmount(f.dir, 0) == nil })
	if f.under != nil {
		f.under.restorePower()
	}
	f.must(f.mount())
}

func filesystemTool(name string, args ...string) error {
	if out, err := exec.Command(name, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s %v: %w: %s", name, args, err, out)
	}
	return nil
}

func (f *filesystem) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

// backUp copies a directory. On XFS and btrfs the copy shares its blocks; btrfs gets a snapshot too.
func (f *filesystem) backUp(dir string) {
	f.t.Helper()
	to, err := os.MkdirTemp(f.dir, "backup")
	f.must(err)
	f.must(filesystemTool("cp", "-a", "--reflink=auto", dir, to))
	if f.kind == "btrfs" {
		f.must(filesystemTool("btrfs", "subvolume", "snapshot", f.dir, filepath.Join(to, "snapshot")))
	}
}

// fill takes all free blocks, until freeSpace.
func (f *filesystem) fill() {
	f.t.Helper()
	filler, err := os.OpenFile(filepath.Join(f.dir, "filler"), os.O_WRONLY|os.O_CREATE, 0o600)
	f.must(err)
	defer filler.Close()
	info, err := filler.Stat()
	f.must(err)
	for at, step := info.Size(), int64(16<<20); step >= 1024; {
		if err := syscall.Fallocate(int(filler.Fd()), 0, at, step); errors.Is(err, syscall.ENOSPC) {
			step /= 4
		} else if !errors.Is(err, syscall.EINTR) {
			f.must(err)
			at += step
		}
	}
}

func (f *filesystem) freeSpace() {
	f.t.Helper()
	f.must(os.Remove(filepath.Join(f.dir, "filler")))
}
