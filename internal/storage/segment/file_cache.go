package segment

import (
	"container/list"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"galgo/internal/storage/disk"
)

// FileCacheDefault is the default number of idle files that a FileCache keeps open.
const FileCacheDefault = 256

// FileCache is an LRU cache of open files, shared by stores and their readers. Only idle files
// count against its limit, so more files may be open while segments wait for a sync. It is safe for
// concurrent use.
type FileCache struct {
	disk  disk.Disk
	limit int

	invalidations atomic.Uint64

	mu     sync.Mutex
	byName map[string]*openFile
	idle   list.List // of *openFile without users, least recently used first
}

// openFile is a reference-counted open file. Releasing a nil *openFile does nothing.
type openFile struct {
	disk.File
	files *FileCache

	syncing sync.Mutex
	failure error // the first failed sync; guarded by syncing

	// guarded by files.mu
	users       int
	dropped     bool          // removed from FileCache.byName; the last user closes it
	idleElement *list.Element // in FileCache.idle; nil while the file has users
}

// Sync keeps failing once it has failed. Checkpoints and direct writes sync the same file, and the
// kernel reports a failed write-back to only one of them.
func (o *openFile) Sync() error {
	o.syncing.Lock()
	defer o.syncing.Unlock()
	if o.failure == nil {
		o.failure = o.File.Sync()
	}
	return o.failure
}

// NewFileCache returns a cache that keeps up to limit idle files of d open.
func NewFileCache(d disk.Disk, limit int) *FileCache {
	return &FileCache{disk: d, limit: limit, byName: make(map[string]*openFile)}
}

// acquire returns a reference to the named file, and opens the file if necessary.
func (f *FileCache) acquire(name string) (*openFile, error) {
	if o := f.find(name); o != nil {
		return o, nil
	}
	seen := f.invalidations.Load()
	file, err := f.disk.Open(name) // no lock is held across the call
	if err != nil {
		return nil, fmt.Errorf("segment: open %s: %w", name, err)
	}
	if o := f.addIfValid(name, file, seen); o != nil {
		return o, nil
	}
	file.Close()
	return f.acquire(name)
}

// addIfValid returns nil if the file may have lost its name since it was opened.
func (f *FileCache) addIfValid(name string, file disk.File, invalidations uint64) *openFile {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.invalidations.Load() != invalidations {
		return nil
	}
	return f.insert(name, file)
}

// invalidate follows the removal or replacement of the files of a segment that readers may be opening. A file that stayed in the
// cache would keep its disk space, and be read in place of the recalled one.
func (f *FileCache) invalidate(s *segment) {
	f.invalidations.Add(1)
	f.dropSegment(s)
}

// create creates a zeroed file of the given size. An existing file is an error, unless again is
// set: then the file is left over from a failed attempt of the same store, and is replaced.
func (f *FileCache) create(name string, size int64, again bool) (*openFile, error) {
	file, err := f.disk.Create(name, size)
	if again && errors.Is(err, disk.ErrExist) {
		f.drop(name)
		if err = f.disk.Remove(name); err == nil {
			file, err = f.disk.Create(name, size)
		}
	}
	if err != nil {
		return nil, fmt.Errorf("segment: create %s: %w", name, err)
	}
	return f.add(name, file), nil
}

func (f *FileCache) find(name string) *openFile {
	f.mu.Lock()
	defer f.mu.Unlock()
	o := f.byName[name]
	if o != nil {
		f.use(o)
	}
	return o
}

func (f *FileCache) use(o *openFile) {
	o.users++
	if o.idleElement != nil {
		f.idle.Remove(o.idleElement)
		o.idleElement = nil
	}
}

// add puts a newly opened file into the cache. If another goroutine has opened the same name in the
// meantime, add closes file and returns the cached one.
func (f *FileCache) add(name string, file disk.File) *openFile {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.insert(name, file)
}

func (f *FileCache) insert(name string, file disk.File) *openFile {
	if o := f.byName[name]; o != nil {
		file.Close() // nothing was written through it
		f.use(o)
		return o
	}
	o := &openFile{File: file, files: f, users: 1}
	f.byName[name] = o
	return o
}

// release drops one reference.
func (o *openFile) release() {
	if o == nil {
		return
	}
	f := o.files
	f.mu.Lock()
	defer f.mu.Unlock()
	o.users--
	if o.users > 0 {
		return
	}
	if o.dropped {
		o.File.Close() // its bytes are synced, or the file is about to be removed
		return
	}
	o.idleElement = f.idle.PushBack(o)
	for f.idle.Len() > f.limit {
		f.forget(f.idle.Front().Value.(*openFile))
	}
}

// forget closes an idle file and removes it from the cache.
func (f *FileCache) forget(o *openFile) {
	f.idle.Remove(o.idleElement)
	o.idleElement = nil
	delete(f.byName, o.Name())
	o.File.Close()
}

// drop removes a file from the cache before the file is deleted. Its users can keep reading; the
// last one closes it.
func (f *FileCache) drop(name string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	o := f.byName[name]
	if o == nil {
		return
	}
	if o.users == 0 {
		f.forget(o)
		return
	}
	delete(f.byName, name)
	o.dropped = true
}

// dropSegment drops the .log file and the index of a segment.
func (f *FileCache) dropSegment(s *segment) {
	f.drop(s.logName)
	f.drop(s.indexName)
}

// Close closes the idle files. Each file that is in use is closed by its last user.
func (f *FileCache) Close() {
	f.mu.Lock()
	defer f.mu.Unlock()
	for f.idle.Len() > 0 {
		f.forget(f.idle.Front().Value.(*openFile))
	}
	for name, o := range f.byName {
		delete(f.byName, name)
		o.dropped = true
	}
}

// Open returns the numbers of open files, for statistics and tests.
func (f *FileCache) Open() (inUse, idle int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return len(f.byName) - f.idle.Len(), f.idle.Len()
}
