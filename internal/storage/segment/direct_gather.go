package segment

import (
	"cmp"

	"galgo/internal/storage/disk"
)

// reserveGatheredFrom is reserveFrom for gathered writes. A sync is cheaper if it allocates no blocks, but a partition that
// gathers less may take hours to use its reserve.
const reserveGatheredFrom = 64 << 10

// WriteGathered does the work of Run and SyncDirectWrites for the jobs of one store, with one write for adjacent batches. After
// an error that wraps ErrSync, the caller must stop the process. After any other, all batches must go through the write-ahead
// log.
func WriteGathered(jobs []*DirectWriteJob) (err error) {
	for rest := jobs; len(rest) > 0 && err == nil; {
		n := 1
		for n < len(rest) && rest[n].name == rest[0].name && rest[n].Pos == rest[n-1].Pos+rest[n-1].Size {
			n++
		}
		err, rest = writeAdjacent(rest[:n]), rest[n:]
	}
	return cmp.Or(SyncDirectWrites(jobs), err)
}

// writeAdjacent leaves the open file in the first job, unless it fails.
func writeAdjacent(jobs []*DirectWriteJob) error {
	first, last := jobs[0], jobs[len(jobs)-1]
	f, err := first.cfg.Files.acquire(first.name)
	if err != nil {
		return err
	}
	if end := last.Pos + last.Size; end-first.Pos >= reserveGatheredFrom && !first.cfg.Preallocate {
		disk.Reserve(f.File, int64(end))
	}
	bodies := make([][]byte, len(jobs))
	for i, j := range jobs {
		bodies[i] = j.body
	}
	if err := first.cfg.writeBatches(f, first.Generation, bodies, int64(first.Pos)); err != nil {
		f.release()
		return err
	}
	first.file = f
	return nil
}
