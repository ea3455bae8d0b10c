package memdisk

import "slices"

// pageSize is the unit, in bytes, that copies of a file share until one writes.
const pageSize = 4096

type page struct {
	data   *[pageSize]byte // nil for zeros
	shared bool            // Another blob may have the same data, so it must not be written.
}

// blob is the content of a file: holes cost nothing, and a copy shares its
// pages until one of the two writes. Invariant: bytes of pages above size are 0.
type blob struct {
	size  int64
	pages []page
}

func newBlob() *blob { return &blob{} }

// share returns a copy-on-write copy.
func (b *blob) share() *blob {
	for i := range b.pages {
		b.pages[i].shared = true
	}
	return &blob{size: b.size, pages: slices.Clone(b.pages)}
}

// shareEqualPages lets two blobs keep only one of each pair of equal pages between two offsets. It leaves out a page
// that ends above to, which the next append would have to copy again.
func shareEqualPages(a, b *blob, from, to int64) {
	for i := from / pageSize; i < min(to, a.size, b.size)/pageSize; i++ {
		if x, y := a.pages[i].data, b.pages[i].data; x != nil && y != nil && *x == *y {
			a.pages[i], b.pages[i] = page{x, true}, page{x, true}
		}
	}
}

// read fills p from off on, with zeros above the end.
func (b *blob) read(p []byte, off int64) {
	for len(p) > 0 {
		i, at := int(off/pageSize), int(off%pageSize)
		n := min(len(p), pageSize-at)
		if i < len(b.pages) && b.pages[i].data != nil {
			copy(p[:n], b.pages[i].data[at:])
		} else {
			clear(p[:n])
		}
		p, off = p[n:], off+int64(n)
	}
}

// write puts a copy of p at off, growing the blob as needed.
func (b *blob) write(p []byte, off int64) { b.adopt(slices.Clone(p), off) }

// adopt is write for bytes that never change again. It keeps their whole pages without a copy.
func (b *blob) adopt(p []byte, off int64) {
	if end := off + int64(len(p)); end > b.size && len(p) > 0 {
		b.resize(end)
	}
	for len(p) > 0 {
		i, at := int(off/pageSize), int(off%pageSize)
		if at == 0 && len(p) >= pageSize {
			b.pages[i] = page{data: (*[pageSize]byte)(p), shared: true}
			p, off = p[pageSize:], off+pageSize
			continue
		}
		n := copy(b.own(i)[at:], p)
		p, off = p[n:], off+int64(n)
	}
}

// own returns page i ready to be written in place.
func (b *blob) own(i int) *[pageSize]byte {
	switch pg := b.pages[i]; {
	case pg.data == nil:
		b.pages[i] = page{data: new([pageSize]byte)}
	case pg.shared:
		b.pages[i] = page{data: (*[pageSize]byte)(slices.Clone(pg.data[:]))}
	}
	return b.pages[i].data
}

// resize cuts the blob or fills it with zeros.
func (b *blob) resize(size int64) {
	want := int((size + pageSize - 1) / pageSize)
	if want < len(b.pages) {
		b.pages = slices.Delete(b.pages, want, len(b.pages))
	} else {
		b.pages = append(b.pages, make([]page, want-len(b.pages))...)
	}
	if tail := int(size % pageSize); size < b.size && tail != 0 && b.pages[want-1].data != nil {
		clear(b.own(want - 1)[tail:])
	}
	b.size = size
}

func (b *blob) bytes() []byte {
	p := make([]byte, b.size)
	b.read(p, 0)
	return p
}

// firstDifference returns the offset of the first byte in which a and b differ,
// or -1 when they are equal.
func firstDifference(a, b *blob) int64 {
	var x, y [pageSize]byte
	for i := range max(len(a.pages), len(b.pages)) {
		if i < len(a.pages) && i < len(b.pages) && a.pages[i].data == b.pages[i].data {
			continue
		}
		off := int64(i) * pageSize
		a.read(x[:], off)
		b.read(y[:], off)
		for j := range x {
			if x[j] != y[j] {
				return off + int64(j)
			}
		}
	}
	if a.size != b.size {
		return min(a.size, b.size)
	}
	return -1
}
