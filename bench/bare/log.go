package bare

import (
	"encoding/binary"
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

const (
	blockSize = 4096
	// ringSize is how much of the log stays in memory. The ring is also the buffer of the direct writes.
	ringSize = 512 << 20
	// zeroedSize is the part of the file that is written beforehand, like a recycled log: a sync there changes no
	// metadata, which matters for small writes. Large loads soon pass it, and grow the file by growthStep.
	zeroedSize = 256 << 20
	growthStep = 256 << 20
	// entryHeaderSize is for the size and the checksum of the request that follows.
	entryHeaderSize = 8
)

// A diskLog writes each byte once, past the page cache.
type diskLog struct {
	ring       []byte
	taken, end int64 // positions in the ring, which never wrap: the bytes between them wait for a write
	rewind     bool  // the next write begins the file again

	// Only the goroutine that writes uses these.
	file            *os.File
	size, allocated int64
}

func createLog(path string) (_ *diskLog, err error) {
	l := &diskLog{allocated: zeroedSize}
	if l.ring, err = unix.Mmap(-1, 0, ringSize, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANON); err != nil {
		return nil, fmt.Errorf("map the memory of the log: %w", err)
	}
	_ = unix.Madvise(l.ring, unix.MADV_HUGEPAGE) // only saves time
	clear(l.ring)                                // so that no page fault is measured
	if l.file, err = os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY|unix.O_DIRECT|unix.O_DSYNC, 0o600); err != nil {
		return nil, err
	}
	_, err = l.file.Write(l.ring[:zeroedSize])
	return l, err
}

// append copies a request into the ring, in one piece, and returns its entry.
func (l *diskLog) append(request []byte, checksum uint32) []byte {
	size := int64(entryHeaderSize + len(request))
	if l.end%ringSize+size > ringSize {
		l.padTo(ringSize)
	}
	entry := l.at(l.end, size)
	binary.BigEndian.PutUint32(entry[4:], checksum)
	copy(entry[entryHeaderSize:], request)
	l.end += size
	return sized(entry)
}

func (l *diskLog) at(position, size int64) []byte { return l.ring[position%ringSize:][:size] }

// holds reports whether a position stays in the ring for long enough to send its bytes.
func (l *diskLog) holds(position int64) bool { return l.end-position < ringSize*7/8 }

func (l *diskLog) padTo(multiple int64) {
	n := (multiple - l.end%multiple) % multiple
	clear(l.at(l.end, n))
	l.end += n
}

// take returns the arguments of the next write.
func (l *diskLog) take() (from, to int64, rewind bool) {
	l.padTo(blockSize)
	from, rewind = l.taken, l.rewind
	l.taken, l.rewind = l.end, false
	return from, l.end, rewind
}

// write returns when a range of the ring is synced.
func (l *diskLog) write(from, to int64, rewind bool) error {
	if rewind {
		l.size, l.allocated = 0, zeroedSize
		if err := l.file.Truncate(zeroedSize); err != nil {
			return err
		}
	}
	for ; l.size+to-from > l.allocated; l.allocated += growthStep {
		if err := unix.Fallocate(int(l.file.Fd()), 0, l.allocated, growthStep); err != nil {
			return fmt.Errorf("grow %s: %w", l.file.Name(), err)
		}
	}
	for from < to {
		n := min(to-from, ringSize-from%ringSize)
		if _, err := l.file.WriteAt(l.at(from, n), l.size); err != nil {
			return err
		}
		from, l.size = from+n, l.size+n
	}
	return nil
}
