//go:build linux || darwin

package disk

import (
	"errors"
	"fmt"
	"io"

	"golang.org/x/sys/unix"
)

// directMax is the most bytes of one read.
const directMax = 512 << 10

// directFile reads without the page cache. It is not safe for concurrent use.
type directFile struct {
	*osFile
	buf []byte // from mmap, and therefore aligned
}

// Uncached implements Device for an osFile.
func (o *osFile) Uncached() File {
	buf, err := unix.Mmap(-1, 0, directMax, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_ANON|unix.MAP_PRIVATE)
	if err != nil {
		return o
	}
	bypassCache(o.f.Fd(), true)
	return &directFile{o, buf}
}

func (f *directFile) ReadAt(p []byte, off int64) (n int, err error) {
	for n < len(p) {
		at := off + int64(n)
		skip, got := int(at%uncachedBlock), 0
		size := min(directMax, roundUp(skip+len(p)-n))
		err := retry(func() (err error) {
			got, err = unix.Pread(int(f.f.Fd()), f.buf[:size], at-int64(skip))
			return err
		})
		switch {
		case errors.Is(err, unix.EINVAL): // the filesystem needs another alignment
			bypassCache(f.f.Fd(), false)
			return f.osFile.ReadAt(p, off)
		case err != nil:
			return n, f.d.wrap(fmt.Sprintf("read %d bytes at %d of", len(p), off), f.name, err)
		case got <= skip:
			return n, io.EOF
		}
		n += copy(p[n:], f.buf[skip:got])
	}
	return n, nil
}

func (f *directFile) Close() error { return errors.Join(unix.Munmap(f.buf), f.osFile.Close()) }
