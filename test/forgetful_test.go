//go:build linux

package test

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"galgo/internal/storage/disk"
	"galgo/internal/storage/disk/disktest"
)

// forgetful is a data directory that loses unsynced data when its process is killed. Writes stay in
// the memory of the process until they are synced. What may survive without a sync follows package
// disk: at random, some sectors of a write get to the directory early, whole or as zeros, and so do
// some changes of names.
//
// Each file has a link below limbo, which the next start removes. Through that link it can be written
// while no name of it in the directory is durable yet, or any more.
type forgetful struct {
	os     *disk.OS // for the lock and for directories, which are durable at once
	limbo  string
	luck   luck
	faults func() deviceFaults // asks for the present faults

	mu            sync.Mutex
	files         map[string]*contents
	unsyncedNames map[string][]nameChange // by directory: the changes that its next sync makes durable
	links         int
}

// luck decides at random what survives without a sync.
type luck struct {
	mu       sync.Mutex
	rng      *rand.Rand
	kept     int           // how many of 16 sectors or names survive
	syncTime time.Duration // of the longest sync
}

// deviceFaults are the faults that a disk has now.
type deviceFaults struct {
	full    bool   // no file can grow
	slow    bool   // a sync takes up to slowSync
	hung    bool   // a sync waits until the fault ends
	broken  bool   // syncs fail, and their data are lost
	refused string // changes of files whose names contain it fail
}

const slowSync = 150 * time.Millisecond

var errRefused = errors.New("the device refuses, as it was told to")

// nameChange gives a name to a file, or removes the name if file is nil.
type nameChange struct {
	name string
	file *contents
}

func openForgetful(dir string, seed uint64, now func() deviceFaults) (*forgetful, error) {
	held, err := disk.OpenOS(dir)
	if err != nil {
		return nil, err
	}
	d := &forgetful{os: held, limbo: held.Dir() + ".limbo", faults: now, files: map[string]*contents{}, unsyncedNames: map[string][]nameChange{}}
	d.luck.rng = rand.New(rand.NewPCG(seed, uint64(os.Getpid())))
	d.luck.kept = []int{0, 16, 2, 8, 14}[d.luck.rng.IntN(5)]
	d.luck.syncTime = []time.Duration{0, time.Millisecond, 6 * time.Millisecond}[d.luck.rng.IntN(3)]
	if err = os.RemoveAll(d.limbo); err == nil {
		if err = os.Mkdir(d.limbo, 0o700); err == nil {
			err = filepath.WalkDir(held.Dir(), d.adopt)
		}
	}
	return d, err
}

// adopt opens a file that an earlier process left.
func (d *forgetful) adopt(where string, e fs.DirEntry, err error) error {
	if err != nil || e.IsDir() || e.Name() == disk.LockName {
		return err
	}
	name, err := filepath.Rel(d.os.Dir(), where)
	if err != nil {
		return err
	}
	c := d.newContents()
	if err = os.Link(where, c.link); err != nil {
		return err
	}
	if err = c.open(0); err != nil {
		return err
	}
	info, err := c.f.Stat()
	if err != nil {
		return err
	}
	c.size, c.durableSize = info.Size(), info.Size()
	d.files[filepath.ToSlash(name)] = c
	return nil
}

func (d *forgetful) newContents() *contents {
	d.links++
	return &contents{luck: &d.luck, faults: d.faults, link: filepath.Join(d.limbo, fmt.Sprint(d.links)), dirty: map[int64][]byte{}, uses: 1}
}

// real is the path of a name in the directory, where its durable part is.
func (d *forgetful) real(name string) string {
	return filepath.Join(d.os.Dir(), filepath.FromSlash(name))
}

func (d *forgetful) isDir(name string) bool {
	info, err := os.Stat(d.real(name))
	return err == nil && info.IsDir()
}

func (d *forgetful) refuses(op, name string) error {
	if word := d.faults().refused; word != "" && strings.Contains(name, word) {
		return failed(op, name, errRefused)
	}
	return nil
}

func failed(op, name string, err error) error {
	return fmt.Errorf("forgetful disk: %s %s: %w", op, name, err)
}

// Create implements disk.Disk.
func (d *forgetful) Create(name string, size int64) (disk.File, error) {
	if err := errors.Join(disk.CheckName(name), d.refuses("create", name)); err != nil {
		return nil, err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	switch {
	case !d.isDir(path.Dir(name)):
		return nil, failed("create", name, disk.ErrNotExist)
	case d.files[name] != nil || d.isDir(name):
		return nil, failed("create", name, disk.ErrExist)
	case size > 0 && d.faults().full:
		return nil, failed("create", name, disk.ErrNoSpace)
	}
	c := d.newContents()
	if err := c.open(os.O_CREATE | os.O_EXCL); err != nil {
		return nil, err
	}
	c.size = size
	if d.luck.survives() {
		c.f.Truncate(d.luck.upTo(size))
	}
	d.files[name] = c
	d.changeNames(nameChange{name, c})
	return c.handle(d, name), nil
}

// Open implements disk.Disk.
func (d *forgetful) Open(name string) (disk.File, error) {
	if err := disk.CheckName(name); err != nil {
		return nil, err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	c := d.files[name]
	if c == nil {
		return nil, failed("open", name, disk.ErrNotExist)
	}
	return c.handle(d, name), nil
}

// changeNames notes changes of names in one directory that belong together. At random they become
// durable at once, before earlier ones.
func (d *forgetful) changeNames(all ...nameChange) {
	dir := path.Dir(all[0].name)
	for _, n := range all {
		if n.file != nil {
			n.file.uses++
		}
	}
	d.unsyncedNames[dir] = append(d.unsyncedNames[dir], all...)
	if d.luck.survives() {
		for _, n := range all {
			d.makeDurable(n)
		}
	}
}

// makeDurable makes a change of a name durable.
func (d *forgetful) makeDurable(n nameChange) error {
	if n.file == nil {
		if err := os.Remove(d.real(n.name)); !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return nil
	}
	link := filepath.Join(d.limbo, "name")
	if err := os.Link(n.file.link, link); err != nil {
		return err
	}
	// If both are links to the same file, Rename does nothing: then the name is right already.
	return errors.Join(os.Rename(link, d.real(n.name)), removeIfThere(link))
}

func removeIfThere(name string) error {
	if err := os.Remove(name); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// syncNames makes all changes of names in a directory durable, in their order.
func (d *forgetful) syncNames(dir string) error {
	for _, n := range d.unsyncedNames[dir] {
		if err := d.makeDurable(n); err != nil {
			return err
		}
		if n.file != nil {
			d.release(n.file)
		}
	}
	delete(d.unsyncedNames, dir)
	return nil
}

// release drops one use of a file: a name, a handle or an unsynced change. The last one closes it.
func (d *forgetful) release(c *contents) {
	if c.uses--; c.uses == 0 {
		c.f.Close()
		os.Remove(c.link)
	}
}

// Rename implements disk.Disk.
func (d *forgetful) Rename(from, to string) error {
	if err := errors.Join(disk.CheckName(from), disk.CheckName(to), d.refuses("rename to", to)); err != nil {
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	c := d.files[from]
	switch {
	case c == nil && d.isDir(from):
		return d.renameDir(from, to)
	case c == nil || !d.isDir(path.Dir(to)):
		return failed("rename to "+to, from, disk.ErrNotExist)
	case d.isDir(to):
		return failed("rename to "+to, from, syscall.EISDIR)
	}
	if old := d.files[to]; old != nil {
		d.release(old)
	}
	d.files[to] = c
	delete(d.files, from)
	if path.Dir(from) == path.Dir(to) {
		d.changeNames(nameChange{to, c}, nameChange{from, nil})
		return nil
	}
	// Both directories are synced at once: the order of changes in two directories must hold.
	d.changeNames(nameChange{to, c})
	d.changeNames(nameChange{from, nil})
	return errors.Join(d.syncNames(path.Dir(to)), d.syncNames(path.Dir(from)))
}

// renameDir renames a directory, which is durable at once.
func (d *forgetful) renameDir(from, to string) error {
	if err := d.syncNames(from); err != nil {
		return err
	}
	if err := d.os.Rename(from, to); err != nil {
		return err
	}
	for name, c := range d.files {
		if rest, below := strings.CutPrefix(name, from+"/"); below {
			delete(d.files, name)
			d.files[to+"/"+rest] = c
		}
	}
	return nil
}

// Remove implements disk.Disk.
func (d *forgetful) Remove(name string) error {
	if err := errors.Join(disk.CheckName(name), d.refuses("remove", name)); err != nil {
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if c := d.files[name]; c != nil {
		delete(d.files, name)
		d.changeNames(nameChange{name, nil})
		d.release(c)
		return nil
	}
	if !d.isDir(name) {
		return failed("remove", name, disk.ErrNotExist)
	}
	for other := range d.files {
		if path.Dir(other) == name {
			return failed("remove", name, syscall.ENOTEMPTY)
		}
	}
	return errors.Join(d.syncNames(name), d.os.Remove(name))
}

// List implements disk.Disk.
func (d *forgetful) List(dir string) ([]disk.Entry, error) {
	if err := disk.CheckName(dir); err != nil {
		return nil, err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.files[dir] != nil {
		return nil, failed("list", dir, syscall.ENOTDIR)
	}
	found, err := d.os.List(dir)
	if err != nil {
		return nil, err
	}
	found = slices.DeleteFunc(found, func(e disk.Entry) bool { return !e.Dir })
	for name, c := range d.files {
		if path.Dir(name) == dir {
			size, _ := (&forgetfulFile{contents: c}).Size()
			found = append(found, disk.Entry{Name: path.Base(name), Size: size})
		}
	}
	slices.SortFunc(found, func(a, b disk.Entry) int { return strings.Compare(a.Name, b.Name) })
	return found, nil
}

// MkdirAll implements disk.Disk.
func (d *forgetful) MkdirAll(dir string) error {
	if err := errors.Join(disk.CheckName(dir), d.refuses("make directory", dir)); err != nil {
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	for at := dir; at != "."; at = path.Dir(at) {
		if d.files[at] != nil {
			return failed("make directory", dir, syscall.ENOTDIR)
		}
	}
	return d.os.MkdirAll(dir)
}

// SyncDir implements disk.Disk.
func (d *forgetful) SyncDir(dir string) error {
	if err := errors.Join(disk.CheckName(dir), d.refuses("sync directory", dir)); err != nil {
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	switch {
	case d.files[dir] != nil:
		return failed("sync directory", dir, syscall.ENOTDIR)
	case !d.isDir(dir):
		return failed("sync directory", dir, disk.ErrNotExist)
	}
	return d.syncNames(dir)
}

// survives draws whether a sector or a name survives without a sync.
func (l *luck) survives() bool { return l.upTo(15) < int64(l.kept) }

// upTo draws a number from 0 to n.
func (l *luck) upTo(n int64) int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.rng.Int64N(n + 1)
}

const pageSize = 4096

// contents is a file without its names. Pages that are not synced are in memory.
type contents struct {
	luck   *luck
	faults func() deviceFaults
	link   string
	f      *os.File
	uses   int // names, handles and unsynced changes; under the disk's lock

	syncing sync.Mutex // held by sync and truncate

	mu          sync.RWMutex
	size        int64
	durableSize int64            // bytes behind it in the directory do not count
	dirty       map[int64][]byte // by page number; written since the last sync began
	flushing    map[int64][]byte
	lost        map[int64][]byte // pages of failed syncs: the process still reads them
}

func (c *contents) open(flag int) (err error) {
	c.f, err = os.OpenFile(c.link, os.O_RDWR|flag, 0o600)
	return err
}

func (c *contents) handle(d *forgetful, name string) *forgetfulFile {
	c.uses++
	return &forgetfulFile{contents: c, d: d, name: name}
}

// page returns a page as the process reads it. The caller must not change it.
func (c *contents) page(n int64) ([]byte, error) {
	if p := c.dirty[n]; p != nil {
		return p, nil
	}
	if p := c.flushing[n]; p != nil {
		return p, nil
	}
	if p := c.lost[n]; p != nil {
		return p, nil
	}
	p := make([]byte, pageSize)
	if at := n * pageSize; at < c.durableSize {
		if _, err := c.f.ReadAt(p[:min(pageSize, c.durableSize-at)], at); err != nil && err != io.EOF {
			return nil, err
		}
	}
	return p, nil
}

func (c *contents) write(b []byte, off int64) error {
	c.size = max(c.size, off+int64(len(b)))
	for len(b) > 0 {
		n, at := off/pageSize, int(off%pageSize)
		p := c.dirty[n]
		if p == nil {
			seen, err := c.page(n)
			if err != nil {
				return err
			}
			p = slices.Clone(seen)
			c.dirty[n] = p
		}
		written := copy(p[at:], b)
		c.writeEarly(p, n*pageSize, at, at+written)
		b, off = b[written:], off+int64(written)
	}
	return nil
}

// writeEarly writes some sectors of a page to the directory without a sync, and zeros for a few.
func (c *contents) writeEarly(p []byte, off int64, from, to int) {
	for at := from / disk.Sector * disk.Sector; at < to; at += disk.Sector {
		if !c.luck.survives() {
			continue
		}
		first, last := max(from, at), min(to, at+disk.Sector)
		if c.luck.upTo(31) == 0 {
			c.f.WriteAt(make([]byte, last-first), off+int64(first))
		} else {
			c.f.WriteAt(p[first:last], off+int64(first))
		}
	}
}

// sync makes durable what was written before it began.
func (c *contents) sync() error {
	c.syncing.Lock()
	defer c.syncing.Unlock()
	c.mu.Lock()
	c.flushing, c.dirty = c.dirty, map[int64][]byte{}
	size, solid := c.size, c.durableSize
	c.mu.Unlock()
	now := c.faults()
	for ; now.hung; now = c.faults() {
		time.Sleep(10 * time.Millisecond)
	}
	longest := c.luck.syncTime
	if now.slow {
		longest = slowSync
	}
	time.Sleep(time.Duration(c.luck.upTo(int64(longest))))
	if now.broken {
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.lost == nil {
			c.lost = map[int64][]byte{}
		}
		maps.Copy(c.lost, c.flushing)
		c.flushing = nil
		return failed("sync", c.link, errRefused)
	}
	err := c.flush(size, solid)
	c.mu.Lock()
	defer c.mu.Unlock()
	for n := range c.flushing {
		delete(c.lost, n)
	}
	c.flushing, c.durableSize = nil, size
	return err
}

// flush writes the pages of a sync, and the file size of its beginning, to the directory.
func (c *contents) flush(size, solid int64) error {
	info, err := c.f.Stat()
	if err == nil && solid < info.Size() {
		err = c.f.Truncate(solid)
	}
	for n, p := range c.flushing {
		if _, failed := c.f.WriteAt(p[:max(0, min(pageSize, size-n*pageSize))], n*pageSize); failed != nil {
			err = failed
		}
	}
	return errors.Join(err, c.f.Truncate(size))
}

// truncate shortens the file, or extends it with zeros.
func (c *contents) truncate(size int64) error {
	c.syncing.Lock()
	defer c.syncing.Unlock()
	c.mu.Lock()
	defer c.mu.Unlock()
	if size < c.size {
		last := size / pageSize
		seen, err := c.page(last)
		if err != nil {
			return err
		}
		kept := slices.Clone(seen)
		clear(kept[size%pageSize:])
		for n := range c.dirty {
			if n >= last {
				delete(c.dirty, n)
			}
		}
		for n := range c.lost {
			if n >= last {
				delete(c.lost, n)
			}
		}
		c.dirty[last] = kept
		c.durableSize = min(c.durableSize, size)
	}
	c.size = size
	return nil
}

// forgetfulFile is an open handle to a file.
type forgetfulFile struct {
	*contents
	d    *forgetful
	name string

	closing sync.Mutex
	closed  bool
}

// check returns an error if a call is refused.
func (f *forgetfulFile) check(op string, off int64) error {
	f.closing.Lock()
	defer f.closing.Unlock()
	switch {
	case f.closed:
		return failed(op, f.name, fs.ErrClosed)
	case off < 0:
		return failed(op, f.name, syscall.EINVAL)
	case op != "read":
		return f.d.refuses(op, f.name)
	}
	return nil
}

func (f *forgetfulFile) ReadAt(b []byte, off int64) (n int, err error) {
	if err := f.check("read", off); err != nil {
		return 0, err
	}
	f.mu.RLock()
	defer f.mu.RUnlock()
	for n < len(b) && off < f.size {
		p, err := f.page(off / pageSize)
		if err != nil {
			return n, err
		}
		p = p[off%pageSize : min(pageSize, f.size-off/pageSize*pageSize)]
		copied := copy(b[n:], p)
		n, off = n+copied, off+int64(copied)
	}
	if n < len(b) {
		return n, io.EOF
	}
	return n, nil
}

func (f *forgetfulFile) WriteAt(b []byte, off int64) error { return f.WritevAt([][]byte{b}, off) }

func (f *forgetfulFile) WritevAt(bufs [][]byte, off int64) error {
	if err := f.check("write", off); err != nil {
		return err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	full := f.faults().full
	for _, b := range bufs {
		if len(b) == 0 {
			continue
		}
		if full && off+int64(len(b)) > f.size {
			return failed("write", f.name, disk.ErrNoSpace)
		}
		if err := f.write(b, off); err != nil {
			return err
		}
		off += int64(len(b))
	}
	return nil
}

func (f *forgetfulFile) Truncate(size int64) error {
	if err := f.check("truncate", size); err != nil {
		return err
	}
	return f.truncate(size)
}

func (f *forgetfulFile) Sync() error {
	if err := f.check("sync", 0); err != nil {
		return err
	}
	return f.sync()
}

func (f *forgetfulFile) Size() (int64, error) {
	f.mu.RLock()
	defer f.mu.RUnlock()
	return f.size, nil
}

func (f *forgetfulFile) Close() error {
	f.closing.Lock()
	closed := f.closed
	f.closed = true
	f.closing.Unlock()
	if closed {
		return failed("close", f.name, fs.ErrClosed)
	}
	f.d.mu.Lock()
	defer f.d.mu.Unlock()
	f.d.release(f.contents)
	return nil
}

func (f *forgetfulFile) Name() string { return f.name }

// The forgetful disk does what package disk asks of every disk.
func TestForgetfulDisk(t *testing.T) {
	for seed := range uint64(5) {
		disktest.Run(t, func(t *testing.T) disk.Disk { return mustOpen(t, filepath.Join(t.TempDir(), "data"), seed) })
	}
}

func mustOpen(t *testing.T, dir string, seed uint64) *forgetful {
	t.Helper()
	d, err := openForgetful(dir, seed, func() deviceFaults { return deviceFaults{} })
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { d.os.Close() })
	return d
}

// After a power loss synced data are there, and unsynced writes, renames and removals are there in
// some runs and lost in others.
func TestForgetfulDiskForgets(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data")
	lost := map[string]int{}
	const tries = 40
	for seed := range uint64(tries) {
		os.RemoveAll(dir)
		d := mustOpen(t, dir, seed)
		f, err := d.Create("synced", 0)
		if err != nil {
			t.Fatal(err)
		}
		nameless, err := d.Create("nameless", 0)
		if err != nil {
			t.Fatal(err)
		}
		must := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		must(f.WriteAt([]byte("old"), 0))
		must(nameless.WriteAt([]byte("old"), 0))
		must(errors.Join(f.Sync(), nameless.Sync()))
		must(d.Rename("synced", "renamed"))
		must(d.SyncDir("."))
		must(d.Remove("nameless"))
		must(d.Rename("renamed", "in doubt"))
		must(f.WriteAt([]byte("new"), 0))
		must(f.Truncate(4))
		d.os.Close() // as if the process were killed
		after := mustOpen(t, dir, seed)
		name := "in doubt"
		found, err := after.Open(name)
		if errors.Is(err, disk.ErrNotExist) {
			name = "renamed"
			lost["name"]++
			found, err = after.Open(name)
		}
		must(err)
		b := make([]byte, 3)
		if _, err := found.ReadAt(b, 0); err != nil || string(b) != "old" && string(b) != "new" && string(b) != "\x00\x00\x00" {
			t.Fatalf("seed %d: %s has %q, %v", seed, name, b, err)
		}
		lost[string(b)]++
		if _, err := after.Open("nameless"); err == nil {
			lost["removal"]++
		}
		after.os.Close()
	}
	for _, what := range []string{"name", "old", "new", "removal"} {
		if lost[what] == 0 || lost[what] == tries {
			t.Errorf("%s: %d of %d times", what, lost[what], tries)
		}
	}
}
