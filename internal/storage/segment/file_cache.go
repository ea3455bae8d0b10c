package segment

import (
	"container/list"
	"errors"
	"fmt"
	"sync"

	"galgo/internal/storage/disk"
)

// FileCacheDefault is how many unused files a Files keeps open.
const FileCacheDefault = 256

// FileCache is a cache of open files that partitions and their readers share. Only files
// that nobody uses count against its limit, so with segments that await their sync
// more files may be open. It is safe for use by many goroutines.
type FileCache struct {
	disk  disk.Disk
	limit int

	mu     sync.Mutex
	byName map[string]*openFile
	idle   list.List // of *openFile with no user, longest unused in front
}

// openFile is an open file that counts its users. A nil *openFile may be released.
type openFile struct {
	disk.File
	files *FileCache

	syncing sync.Mutex
	failure error // of a sync; guarded by syncing

	// guarded by files.mu
	users       int
	dropped     bool          // not in Files.byName any more: the last user closes it
	idleElement *list.Element // in Files.idle; nil while it has users
}

// Sync fails for good once it has failed. Checkpoints and placed batches sync the same file, and
// the system reports lost bytes to only one of them.
func (o *openFile) Sync() error {
	o.syncing.Lock()
	defer o.syncing.Unlock()
	if o.failure == nil {
		o.failure = o.File.Sync()
	}
	return o.failure
}

// NewFileCache returns a cache that keeps up to limit unused files of d open.
func NewFileCache(d disk.Disk, limit int) *FileCache {
	return &FileCache{disk: d, limit: limit, byName: make(map[string]*openFile)}
}

// acquire returns the file of a name, opening it if it is not open.
func (f *FileCache) acquire(name string) (*openFile, error) {
	if o := f.find(name); o != nil {
		return o, nil
	}
	file, err := f.disk.Open(name) // no lock is held across the call
	if err != nil {
		return nil, fmt.Errorf("segment: open %s: %w", name, err)
	}
	return f.add(name, file), nil
}

// create makes a file of size bytes, zeroed. An existing file is an error, unless
// again says that it is left from an earlier try of the same machine: then it is
// replaced.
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

// add puts an opened file into the cache. If another goroutine has opened the same
// file meanwhile, that one is returned and this one is closed.
func (f *FileCache) add(name string, file disk.File) *openFile {
	f.mu.Lock()
	defer f.mu.Unlock()
	if o := f.byName[name]; o != nil {
		file.Close() // nothing was written through it
		f.use(o)
		return o
	}
	o := &openFile{File: file, files: f, users: 1}
	f.byName[name] = o
	return o
}

// release gives a reference back.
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
		o.File.Close() // its bytes are synced, or the file is to be removed
		return
	}
	o.idleElement = f.idle.PushBack(o)
	for f.idle.Len() > f.limit {
		f.forget(f.idle.Front().Value.(*openFile))
	}
}

// forget closes an unused file.
func (f *FileCache) forget(o *openFile) {
	f.idle.Remove(o.idleElement)
	o.idleElement = nil
	delete(f.byName, o.Name())
	o.File.Close()
}

// drop takes a file that is to be removed out of the cache. Its users can go on
// reading; the last one closes it.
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

// dropSegment drops the log and the index of a segment.
func (f *FileCache) dropSegment(s *segment) {
	f.drop(s.logName)
	f.drop(s.indexName)
}

// Close closes the unused files. The others are closed by their last user.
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

// Open returns how many files are open, for figures and tests.
func (f *FileCache) Open() (inUse, idle int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return len(f.byName) - f.idle.Len(), f.idle.Len()
}
