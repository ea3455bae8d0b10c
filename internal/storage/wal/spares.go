package wal

import (
	"errors"
	"fmt"
	"slices"

	"galgo/internal/storage/disk"
)

// RemoveSpares removes the files without a record at the end of a log that is not open, and returns their size. It goes
// from the last to the first, and syncs after each, so that a crash leaves no gap. It also removes what a failed Open has copied.
// After ErrPoisoned a removal may not be durable.
func RemoveSpares(d disk.Disk, dir string) (freed int64, _ error) {
	names, err := listDir(d, dir)
	if err != nil {
		return 0, err
	}
	l := &Log{d: d, dir: dir}
	for _, name := range names.temps {
		if err := l.remove(name); err != nil {
			return 0, fmt.Errorf("remove a temporary file: %w", err)
		}
	}
	for i, sequence := range slices.Backward(names.sequences) {
		// Open needs the evidence of a loss: a gap before the file, or a heads file, which shows that it has had records.
		if i == 0 || names.sequences[i-1] != sequence-1 || slices.Contains(names.heads, sequence) {
			break
		}
		f, err := openFile(d, l.fileName(sequence, fileSuffix))
		if err != nil {
			return freed, err
		}
		s := newScanner([]*file{f}, &l.o, nil)
		found, err := s.summarize(f, blockSize)
		s.win.release()
		if err := errors.Join(err, f.f.Close()); err != nil || found.frames > 0 || f.sequence != sequence {
			return freed, err
		}
		if err := l.remove(f.name); err != nil {
			return freed, fmt.Errorf("remove a spare file: %w", err)
		}
		freed += f.size
	}
	return freed, nil
}
