//go:build linux || darwin

package disk

import (
	"bytes"
	"errors"
	"os"
)

// FreeTrailingZeros gives the blocks of the zeros at the end of a file back to the filesystem, if that can take them. Length
// and content stay the same, also after a crash. The file must not be written meanwhile.
func (d *OS) FreeTrailingZeros(name string) error {
	f, err := d.open(name, os.O_RDWR)
	if err != nil {
		return d.wrap("open", name, err)
	}
	return errors.Join(f.freeTrailingZeros(), f.Close())
}

func (o *osFile) freeTrailingZeros() error {
	size, err := o.Size()
	if err != nil {
		return err
	}
	const step = 64 << 10 // No filesystem has larger blocks that it would have to rewrite in part.
	block, from := make([]byte, step), size
	for from > 0 {
		start := (from - 1) / step * step
		read := block[:from-start]
		_, err := o.ReadAt(read, start)
		if err != nil {
			return err
		}
		if bytes.Count(read, []byte{0}) < len(read) {
			break
		}
		from = start
	}
	if from == size {
		return nil
	}
	err = freeBlocks(int(o.f.Fd()), from, size-from)
	if err != nil {
		return o.d.wrap("free the blocks at the end of", o.name, err)
	}
	return o.f.Sync() // A filesystem reuses blocks only after it has recorded that they are free.
}
