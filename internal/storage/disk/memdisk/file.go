package memdisk

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"slices"

	"galgo/internal/storage/disk"
)

var errNegative = errors.New("negative offset or size")

// file is an open handle. It keeps working after its name is gone.
type file struct {
	d      *Disk
	n      *node
	name   string
	closed bool
}

func (f *file) Name() string { return f.name }

// begin is Disk.begin for a handle. Call it with the disk locked.
func (f *file) begin(op Op) verdict {
	v := f.d.begin(op, f.name)
	if f.closed && v.err == nil {
		v = verdict{err: wrap(op, f.name, fs.ErrClosed)}
	}
	return v
}

func (f *file) ReadAt(p []byte, off int64) (int, error) {
	f.d.notify(OpRead, f.name)
	f.d.mu.Lock()
	defer f.d.mu.Unlock()
	if v := f.begin(OpRead); v.err != nil {
		return 0, v.err
	}
	if off < 0 {
		return 0, wrap(OpRead, f.name, errNegative)
	}
	n := int(min(int64(len(p)), max(0, f.n.cache.size-off)))
	f.n.cache.read(p[:n], off)
	if n < len(p) {
		return n, io.EOF
	}
	return n, nil
}

func (f *file) WriteAt(p []byte, off int64) error { return f.write(slices.Clone(p), off) }

func (f *file) WritevAt(bufs [][]byte, off int64) error {
	return f.write(bytes.Join(bufs, nil), off)
}

// write writes p, and keeps it: callers must not change it afterwards.
func (f *file) write(p []byte, off int64) error {
	f.d.notify(OpWrite, f.name)
	f.d.mu.Lock()
	defer f.d.mu.Unlock()
	v := f.begin(OpWrite)
	if off < 0 && v.err == nil {
		return wrap(OpWrite, f.name, errNegative)
	}
	if v.err != nil {
		n := v.part(int64(len(p)))
		f.put(p[:n], off)
		if v.fault != nil && v.fault.Class == FullCopyOnWrite {
			v.fault.Keep -= n
			if n == int64(len(p)) {
				return nil
			}
		}
		return v.err
	}
	if space := f.d.space() - max(0, off+int64(len(p))-f.n.cache.size); space < 0 {
		f.put(p[:max(0, int64(len(p))+space)], off)
		return wrap(OpWrite, f.name, disk.ErrNoSpace)
	}
	if v.fault != nil {
		return f.d.strayWrite(f.n, v.fault, p, off)
	}
	f.put(p, off)
	return nil
}

func (f *file) put(p []byte, off int64) {
	if len(p) > 0 && off >= 0 && !f.closed {
		f.n.write(change{off: off, data: p})
	}
}

func (f *file) Truncate(size int64) error {
	f.d.notify(OpTruncate, f.name)
	f.d.mu.Lock()
	defer f.d.mu.Unlock()
	v := f.begin(OpTruncate)
	switch {
	case size < 0:
		v.err, v.crashed = errors.Join(v.err, wrap(OpTruncate, f.name, errNegative)), false
	case v.err == nil && !f.d.fits(size-f.n.cache.size):
		v.err = wrap(OpTruncate, f.name, disk.ErrNoSpace)
	case v.err == nil || v.crashed && v.takesEffect():
		f.n.write(change{truncate: true, off: size})
	}
	return v.err
}

func (f *file) Sync() error {
	f.d.notify(OpSync, f.name)
	f.d.mu.Lock()
	defer f.d.mu.Unlock()
	v := f.begin(OpSync)
	switch {
	case v.err == nil || v.crashed && v.takesEffect():
		f.n.sync()
	case v.fault != nil:
		f.n.dropPending(v.fault.KeepCache)
	}
	return v.err
}

func (f *file) Size() (int64, error) {
	f.d.notify(OpSize, f.name)
	f.d.mu.Lock()
	defer f.d.mu.Unlock()
	if v := f.begin(OpSize); v.err != nil {
		return 0, v.err
	}
	return f.n.cache.size, nil
}

// Close works once, even after a crash. It is not counted as a call.
func (f *file) Close() error {
	f.d.mu.Lock()
	defer f.d.mu.Unlock()
	if f.closed {
		return wrap(0, f.name, fs.ErrClosed)
	}
	f.closed = true
	return nil
}
