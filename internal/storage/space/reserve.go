package space

import (
	"errors"
	"path"
	"strconv"
	"sync"
	"sync/atomic"

	"galgo/internal/storage/disk"
	"galgo/internal/storage/layout"
)

// slack is the least that the reserve gives up beyond the size of a write, for whole blocks and for the filesystem's own
// records. It is small, because a program that has filled the disk may take whatever becomes free.
const slack = 64 << 10

// reserve holds disk blocks in files without content. None of its changes has to be durable, and its errors only leave
// it smaller than wanted. It has several files, because a Disk allocates blocks only when it creates one.
type reserve struct {
	disk     disk.Disk
	isSparse func(name string) bool // see Options
	useless  atomic.Bool            // A file was sparse right after its creation.

	held atomic.Int64 // bytes in the files
	peak atomic.Int64 // the most that they have held since the start

	mu     sync.Mutex
	loaded bool
	files  []disk.Entry
	last   int // the highest number that names a file
}

// load finds the files of the previous process. In a copy of the directory they may have their length but no blocks.
func (r *reserve) load() {
	if r.loaded {
		return
	}
	entries, err := r.disk.List(layout.Reserve)
	r.loaded = err == nil || errors.Is(err, disk.ErrNotExist)
	for _, e := range entries {
		if number, err := strconv.Atoi(e.Name); err == nil && !e.Dir {
			r.last = max(r.last, number)
			if r.lacksBlocks(e) {
				r.disk.Remove(path.Join(layout.Reserve, e.Name))
			} else {
				r.add(e)
			}
		}
	}
}

func (r *reserve) lacksBlocks(e disk.Entry) bool {
	return r.isSparse != nil && r.isSparse(path.Join(layout.Reserve, e.Name))
}

// size is like held, but counts the files of the previous process before their first use too.
func (r *reserve) size() int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.load()
	return r.held.Load()
}

func (r *reserve) add(e disk.Entry) {
	r.files = append(r.files, e)
	r.peak.Store(max(r.peak.Load(), r.held.Add(e.Size)))
}

// renew replaces the files of the previous process if there is room for a new one. If the directory was copied, they may share
// their blocks with the copy.
func (r *reserve) renew(room int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.load()
	if held := r.held.Load(); held > 0 && held <= room {
		if e, ok := r.create(held); ok {
			r.shrink(held)
			r.add(e)
		}
	}
}

// fill grows the reserve towards size, and reports whether it has. It takes back the floor from any free space, before
// partitions or other programs do. Beyond that it leaves room for the work that frees the disk.
func (r *reserve) fill(floor, size, free, watermark int64) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.load()
	held, peak := r.held.Load(), r.peak.Load()
	lacking := size - held
	if held < peak { // Sends wait for these bytes, and a quota may have room for no more.
		lacking = peak - held
	}
	least := max(peak, min(smallFiles, watermark/4)) // A directory that has never had a reserve must be able to record a deletion.
	n := max(min(lacking, free-watermark*3/4), min(min(floor, least)-held, free-slack))
	refills := held < peak && held+n >= peak // Only that is worth a small file, because sends wait for it.
	if !r.loaded || n <= 0 || n < slack && !refills {
		return false
	}
	e, ok := r.create(n)
	if ok {
		r.add(e)
	}
	return ok
}

func (r *reserve) create(size int64) (_ disk.Entry, ok bool) {
	r.last++
	e := disk.Entry{Name: strconv.Itoa(r.last), Size: size}
	r.disk.MkdirAll(layout.Reserve) // If this fails, so does the next call.
	f, err := disk.CreateReserved(r.disk, path.Join(layout.Reserve, e.Name), size)
	if err == nil {
		f.Close()
		r.useless.Store(r.lacksBlocks(e))
	}
	return e, err == nil
}

// release frees up to most bytes, and keeps those below floor. It frees nothing unless it can free at least the given
// number, and reports whether it has freed any.
func (r *reserve) release(least, most, floor int64) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.load()
	held := r.held.Load()
	if held-floor >= least {
		r.shrink(min(most, held-floor))
	}
	return r.held.Load() < held
}

func (r *reserve) shrink(n int64) {
	for n > 0 && len(r.files) > 0 {
		e := &r.files[len(r.files)-1]
		name, cut := path.Join(layout.Reserve, e.Name), min(n, e.Size)
		if cut == e.Size || r.truncate(name, e.Size-cut) != nil {
			if err := r.disk.Remove(name); err != nil && !errors.Is(err, disk.ErrNotExist) {
				return
			}
			r.disk.SyncDir(layout.Reserve) // as in truncate
			cut, r.files = e.Size, r.files[:len(r.files)-1]
		}
		e.Size, n = e.Size-cut, n-cut
		r.held.Add(-cut)
	}
}

// truncate syncs the file, because a filesystem reuses freed blocks only after it has recorded that they are free.
func (r *reserve) truncate(name string, size int64) error {
	f, err := r.disk.Open(name)
	if err != nil {
		return err
	}
	return errors.Join(f.Truncate(size), f.Sync(), f.Close())
}
