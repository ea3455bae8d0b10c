package replica

import (
	"cmp"
	"errors"
	"fmt"
	"io"

	"github.com/zeebo/xxh3"

	"galgo/internal/storage/disk"
)

// Parts is what a checkpoint consists of as it travels, in order.
type Parts []Part

type Part struct {
	Bytes  []byte      // the part itself; if nil,
	Reader io.ReaderAt // where it is read; if that is nil too, it is the first size bytes of the file name
	Name   string
	Size   int64
}

func (p Parts) Size() (n uint64) {
	for i := range p {
		n += uint64(p[i].Size)
	}
	return n
}

// Open makes the parts readable; the caller closes the reader.
func (p Parts) Open(d disk.Disk) *PartsReader { return &PartsReader{disk: d, parts: p} }

// PartsReader reads parts back to back, with one file open at a time.
type PartsReader struct {
	disk  disk.Disk
	parts Parts
	at    int // of the open file
	file  disk.File
}

// ReadAt implements io.ReaderAt; it is not for use by several at a time.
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
			return fmt.Errorf("%s: %d bytes at %d of %d: %w", p.Name, n, off, len(b), cmp.Or(err, io.ErrUnexpectedEOF))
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
		return errors.Join(err, fmt.Errorf("%s: %d bytes at %d of %d: %w", p.Name, n, off, len(b), io.ErrUnexpectedEOF))
	}
	return nil
}

// Close closes what is open.
func (r *PartsReader) Close() {
	if r.file != nil {
		r.file.Close()
		r.file = nil
	}
}

// Checksum is the checksum of the first size bytes.
func Checksum(r io.ReaderAt, size uint64) (sum [16]byte, err error) {
	h := xxh3.New()
	n, err := io.CopyBuffer(writerOnly{h}, io.NewSectionReader(r, 0, int64(size)), make([]byte, min(size, 1<<20)+1))
	if err == nil && uint64(n) != size {
		err = io.ErrUnexpectedEOF
	}
	return h.Sum128().Bytes(), err
}

// writerOnly hides the other methods of a writer, so that the buffer given is used.
type writerOnly struct{ io.Writer }
