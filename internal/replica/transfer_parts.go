package replica

import (
	"cmp"
	"errors"
	"fmt"
	"io"

	"github.com/zeebo/xxh3"

	"galgo/internal/storage/disk"
)

// Parts is the content of a checkpoint, in the order in which it is sent.
type Parts []Part

// Part is a run of Size bytes. They come from the first source that is set: Bytes, Reader, or the
// start of the file Name.
type Part struct {
	Bytes  []byte
	Reader io.ReaderAt
	Name   string
	Size   int64
}

// Size returns the total size of the parts.
func (p Parts) Size() (n uint64) {
	for i := range p {
		n += uint64(p[i].Size)
	}
	return n
}

// Open returns a reader of the concatenated parts. The caller must close it.
func (p Parts) Open(d disk.Disk) *PartsReader { return &PartsReader{disk: d, parts: p} }

// PartsReader reads concatenated parts. It keeps at most one file open.
type PartsReader struct {
	disk  disk.Disk
	parts Parts
	at    int // index of the part whose file is open
	file  disk.File
}

// ReadAt implements io.ReaderAt. It is not safe for concurrent use.
func (r *PartsReader) ReadAt(b []byte, off int64) (n int, err error) {
	for i := range r.parts {
		p := &r.parts[i]
		if off >= p.Size {
			off -= p.Size
			continue
		}
		for n < len(b) && i < len(r.parts) {
			p = &r.parts[i]
			want := b[n:min(int64(len(b)), int64(n)+p.Size-off)]
			if err := r.readPart(i, want, off); err != nil {
				return n, err
			}
			n += len(want)
			off, i = 0, i+1
		}
		break
	}
	if n < len(b) {
		return n, io.EOF
	}
	return n, nil
}

func (r *PartsReader) readPart(i int, b []byte, off int64) error {
	p := &r.parts[i]
	if p.Bytes != nil {
		copy(b, p.Bytes[off:])
		return nil
	}
	if p.Reader != nil {
		n, err := p.Reader.ReadAt(b, off)
		if n < len(b) {
			return fmt.Errorf("%s: read only %d bytes at position %d, want %d: %w", p.Name, n, off, len(b), cmp.Or(err, io.ErrUnexpectedEOF))
		}
		return nil
	}
	if r.file == nil || r.at != i {
		r.Close()
		f, err := r.disk.Open(p.Name)
		if err != nil {
			return err
		}
		r.file, r.at = f, i
	}
	n, err := r.file.ReadAt(b, off)
	if n < len(b) {
		return errors.Join(err, fmt.Errorf("%s: read only %d bytes at position %d, want %d: %w", p.Name, n, off, len(b), io.ErrUnexpectedEOF))
	}
	return nil
}

// Close closes the open file, if there is one.
func (r *PartsReader) Close() {
	if r.file != nil {
		r.file.Close()
		r.file = nil
	}
}

// Checksum returns the XXH3-128 of the first size bytes of r.
func Checksum(r io.ReaderAt, size uint64) (sum [16]byte, err error) {
	h := xxh3.New()
	n, err := io.CopyBuffer(writerOnly{h}, io.NewSectionReader(r, 0, int64(size)), make([]byte, min(size, 1<<20)+1))
	if err == nil && uint64(n) != size {
		err = io.ErrUnexpectedEOF
	}
	return h.Sum128().Bytes(), err
}

// writerOnly hides a writer's other methods, so that io.CopyBuffer uses the buffer that it is
// given.
type writerOnly struct{ io.Writer }
