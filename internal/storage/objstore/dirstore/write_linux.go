package dirstore

import (
	"errors"
	"os"
	"slices"

	"golang.org/x/sys/unix"
)

// writeStep is the size in bytes of a write to a local device.
const writeStep = 256 << 10

// write fills a new file. On a local device it waits for each step, because the device may be that of the data too, and
// the syncs of producers would queue behind a whole object. A network filesystem would only become slow by that.
func write(f *os.File, data []byte) error {
	var st unix.Stat_t
	fd := int(f.Fd())
	if len(data) <= writeStep || unix.Fstat(fd, &st) != nil || unix.Major(uint64(st.Dev)) == 0 {
		_, err := f.Write(data)
		return err
	}
	var off int64
	for step := range slices.Chunk(data, writeStep) {
		if _, err := f.Write(step); err != nil {
			return err
		}
		// This call consumes an error of the device, which the sync would then not report.
		err := unix.SyncFileRange(fd, off, int64(len(step)), unix.SYNC_FILE_RANGE_WRITE_AND_WAIT)
		if err != nil && !errors.Is(err, errors.ErrUnsupported) && err != unix.EINTR {
			return &os.PathError{Op: "sync", Path: f.Name(), Err: err}
		}
		off += int64(len(step))
	}
	unix.Fadvise(fd, 0, off, unix.FADV_DONTNEED) // The page cache is of more use to consumers.
	return nil
}
