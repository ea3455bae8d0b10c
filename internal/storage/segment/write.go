package segment

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"sort"
	"sync/atomic"

	"galgo/internal/message/batch"
	"galgo/internal/storage/disk"
	"galgo/internal/sys/buffer"
)

// WriteMax bounds the bytes of one WriteJob, unless a single batch is larger.
const WriteMax = 1 << 20

// reserveFrom is the size in bytes of the smallest write that also reserves disk space for the
// following writes.
const reserveFrom = 256 << 10

// ErrSync means that a sync failed. The bytes that it covered may be lost, and a later sync can
// succeed without writing them. The caller must stop the process.
var ErrSync = errors.New("segment: sync failed; stop and recover from the write-ahead log")

// WriteJob writes committed batches to their segment files, in few large writes, and creates the
// files that it needs. It syncs no file.
type WriteJob struct {
	cfg        *Config
	mkdir      bool // create the directory
	mkdirAgain bool // an earlier attempt may have created it without syncing its name
	tiered     bool // see Tier.Enabled
	chunks     []chunk
	bufs       [][]byte     // bodies of the batches
	direct     []bool       // for each body: a direct write has already stored it
	unverified []tailRun    // the batches to write from memory, which are verified first
	holds      buffer.Holds // of unverified
	suspect    *atomic.Bool // points to Store.suspect
	scratch    []byte       // encoded index entries
	end        uint64       // tail number of the first batch that the job does not cover
	rewriteEnd uint64       // the same for the tail of the Rewriter

	triedDir, madeDir, madeFile bool // steps that Run has completed, even if a later step failed
}

// chunk is the part of a write that goes to one segment.
type chunk struct {
	seg         *segment
	pos, end    uint64 // bytes in the .log file
	bufs        [2]int // range of WriteJob.bufs
	number      uint32 // of the first index entry
	entries     []indexEntry
	done        int      // segment.memIndexWritten after this write
	last        bool     // it completes the segment
	truncate    bool     // truncate the .log file at end
	spare       *segment // the spare whose .log file seg reuses; nil if none
	syncName    bool     // sync the directory, so that the segment can take direct writes
	directBytes uint64   // directly written bytes before pos; see markDirectWritten
}

// NextWrite returns the next write, or nil unless WriteDue.
func (st *Store) NextWrite(force bool) *WriteJob {
	if !st.WriteDue(force) {
		return nil
	}
	st.write.collect(st, WriteMax)
	st.job = &st.write
	return &st.write
}

// busy reports whether no job may start.
func (st *Store) busy() bool { return st.job != nil || st.failure != nil || st.closed }

// WriteDue reports whether a write is due and may start. A write is due when the unwritten messages or bytes reach their
// thresholds, when they fill a segment, when direct writes need index entries, when a file needs a truncation, after the
// import of a restore, or when force is set.
func (st *Store) WriteDue(force bool) bool {
	if st.busy() {
		return false
	}
	if len(st.directRanges) > 0 || st.idleTruncation() != nil || st.sealNeedsWrite() || st.rewriter.tail.unwrittenBytes > 0 {
		return true
	}
	unwritten := st.tail.unwritten()
	if len(unwritten) == 0 {
		return false
	}
	return force ||
		unwritten[0].evictFirst ||
		st.tail.unwrittenMessages >= uint64(st.cfg.MessagesToSave) ||
		st.tail.unwrittenBytes >= st.cfg.BytesToSave ||
		unwritten[0].seg.sealed && !st.cfg.short(unwritten[0].seg) ||
		unwritten[0].seg.directEnd > unwritten[0].pos // a later direct write has left a hole in the file
}

// collect adds unwritten batches of at most limit bytes to the job. It always adds the first batch,
// whatever its size.
func (j *WriteJob) collect(st *Store, limit int) {
	*j = WriteJob{
		cfg: &st.cfg, suspect: &st.suspect, mkdir: !st.dirMade, mkdirAgain: st.dirTried, tiered: st.tier.Enabled,
		chunks: j.chunks[:0], bufs: j.bufs[:0], direct: j.direct[:0], unverified: j.unverified[:0], holds: j.holds, scratch: j.scratch[:0],
	}
	for _, r := range st.directRanges {
		j.chunks = append(j.chunks, chunk{seg: r.seg, pos: r.end, end: r.end, directBytes: r.end - r.pos})
	}
	j.end = j.addUnwritten(&st.tail, limit)
	if s := st.idleTruncation(); s != nil && len(j.chunks) == 0 {
		j.chunks = append(j.chunks, chunk{seg: s, pos: s.size, end: s.size})
	}
	j.addTruncations(st)
	j.rewriteEnd = j.addUnwritten(&st.rewriter.tail, limit)
	for i := range j.chunks {
		c := &j.chunks[i]
		c.spare = st.reuse.spareFor(c.seg)
		c.last = c.seg.sealed && c.end == c.seg.size
		c.truncate = c.last && c.seg.hasExcess() || c.seg.truncateDue && c.end == c.seg.size
		c.takeEntries()
	}
}

// addUnwritten adds unwritten batches of a tail, and returns the number of the first that it leaves. It passes over
// those of dropped and abandoned segments.
func (j *WriteJob) addUnwritten(t *tail, limit int) (end uint64) {
	size, most := 0, min(len(t.unwritten()), limit/batch.HeaderSize)
	j.bufs, j.unverified = slices.Grow(j.bufs, most), slices.Grow(j.unverified, most)
	for i, r := range t.unwritten() {
		if !r.seg.takesWrites() {
			continue
		}
		if !r.direct {
			if size > 0 && size+len(r.body) > limit {
				return t.written + uint64(i)
			}
			size += len(r.body)
		}
		j.add(r)
	}
	return t.end()
}

func (j *WriteJob) add(r tailRun) {
	if n := len(j.chunks); n == 0 || j.chunks[n-1].seg != r.seg {
		j.chunks = append(j.chunks, chunk{seg: r.seg, pos: r.pos, bufs: [2]int{len(j.bufs), len(j.bufs)}})
	}
	c := &j.chunks[len(j.chunks)-1]
	j.bufs, j.direct = append(j.bufs, r.body), append(j.direct, r.direct)
	if !r.direct { // it is written from memory
		j.unverified = append(j.unverified, r)
		j.holds.Add(r.memory)
	}
	c.bufs[1] = len(j.bufs)
	c.end = r.pos + uint64(len(r.body))
	expectsDirect := j.cfg.wantsDirectWrite(max(len(r.body), r.opSize))
	c.syncName = c.syncName || !r.seg.nameDurable && !r.seg.sealed && r.seg.edition == 0 && expectsDirect
}

// takeEntries picks the index entries of the records in the chunk.
func (c *chunk) takeEntries() {
	s := c.seg
	c.done = sort.Search(len(s.memIndex), func(i int) bool { return s.memIndex[i].pos >= c.end })
	c.number = s.onDisk + uint32(s.memIndexWritten)
	c.entries = s.memIndex[s.memIndexWritten:c.done:c.done]
}

// Run writes the batches and their index entries. It may be retried after an error.
func (j *WriteJob) Run() error {
	if err := j.verify(); err != nil {
		return err
	}
	if j.mkdir && !j.madeDir && len(j.chunks) > 0 {
		if err := j.makeDir(); err != nil {
			return err
		}
	}
	for i := range j.chunks {
		if err := j.writeChunk(&j.chunks[i]); err != nil {
			return fmt.Errorf("segment: group %d: write %s at byte %d: %w", j.cfg.Group, j.chunks[i].seg.logName, j.chunks[i].pos, err)
		}
	}
	return nil
}

// makeDir creates the group's directory. A failed attempt or a killed process may have left the
// directory without syncing its name; in that case makeDir syncs the parent.
func (j *WriteJob) makeDir() error {
	again := j.mkdirAgain || j.triedDir
	j.triedDir = true
	if err := j.cfg.Disk.MkdirAll(j.cfg.Dir); err != nil {
		return fmt.Errorf("segment: group %d: create %s: %w", j.cfg.Group, j.cfg.Dir, err)
	}
	if again {
		if err := j.cfg.Disk.SyncDir(path.Dir(j.cfg.Dir)); err != nil {
			return fmt.Errorf("%w: group %d: %s: %w", ErrSync, j.cfg.Group, path.Dir(j.cfg.Dir), err)
		}
	}
	j.madeDir = true
	return nil
}

func (j *WriteJob) writeChunk(c *chunk) error {
	j.renameSpare(c)
	if err := j.openLog(c.seg); err != nil {
		return err
	}
	if c.syncName {
		if err := j.cfg.Disk.SyncDir(j.cfg.Dir); err != nil {
			return fmt.Errorf("%w: %w", ErrSync, err)
		}
	}
	if c.end-c.pos+c.directBytes >= reserveFrom && !j.cfg.Preallocate && c.seg.edition == 0 {
		disk.Reserve(c.seg.log.File, int64(c.end))
	}
	if err := j.writeBatches(c); err != nil {
		return err
	}
	if c.truncate {
		if err := c.seg.log.Truncate(int64(c.end)); err != nil {
			return err
		}
	}
	if c.last {
		disk.Unreserve(c.seg.log.File)
	}
	disk.WriteBack(c.seg.log.File, int64(c.pos-c.directBytes), int64(c.end-c.pos+c.directBytes))
	return j.writeIndex(c)
}

// writeBatches writes the batches of a chunk, except for direct writes. It writes consecutive
// batches with one call.
func (j *WriteJob) writeBatches(c *chunk) error {
	pos := int64(c.pos)
	for from, to := c.bufs[0], c.bufs[0]; from < c.bufs[1]; from = to {
		start := pos
		for ; to < c.bufs[1] && j.direct[to] == j.direct[from]; to++ {
			pos += int64(len(j.bufs[to]))
		}
		if j.direct[from] {
			continue
		}
		if err := j.cfg.writeBatches(c.seg.log, c.seg.generation, j.bufs[from:to], start); err != nil {
			return err
		}
	}
	return nil
}

// writeBatches writes batches back to back, encrypted if the store is.
func (c *Config) writeBatches(f *openFile, generation uint64, batches [][]byte, pos int64) error {
	if s := c.encryptor(generation); s != nil {
		return s.write(f, batches, pos)
	}
	return f.WritevAt(batches, pos)
}

// openLog opens the .log file of a segment, and creates the file if no earlier write has.
func (j *WriteJob) openLog(s *segment) (err error) {
	switch {
	case s.log != nil:
		return nil
	case s.created:
		s.log, err = j.cfg.Files.acquire(s.logName)
		if !errors.Is(err, disk.ErrNotExist) || !s.cold.Load() { // No repair brings back a cold file, and the checkpoint waits for this write.
			return err
		}
	}
	size := int64(0)
	if j.cfg.Preallocate && s.edition == 0 && !j.tiered {
		size = int64(j.cfg.SegmentSize)
	}
	again := s.createTried
	s.createTried = true
	s.log, err = j.cfg.Files.create(s.logName, size, again)
	if size > 0 && errors.Is(err, disk.ErrNoSpace) { // The checkpoint that frees the disk waits for this write.
		s.log, err = j.cfg.Files.create(s.logName, 0, true)
	}
	if err == nil {
		s.created, j.madeFile = true, true
	}
	return err
}

// writeIndex appends the index entries of a chunk. If the index file was lost, it creates a file
// with only the new entries; readers rebuild the earlier ones.
func (j *WriteJob) writeIndex(c *chunk) error {
	s := c.seg
	s.indexMu.Lock()
	defer s.indexMu.Unlock()
	id := s.indexIdentity(j.cfg.IndexInterval)
	header := c.number == 0
	if s.index == nil {
		made, err := j.openIndex(s)
		if err != nil {
			return err
		}
		header = header || made
	}
	if header {
		var buf [indexHeaderSize]byte
		if err := s.index.WriteAt(id.appendHeader(buf[:0]), 0); err != nil {
			return err
		}
	}
	if len(c.entries) == 0 {
		return nil
	}
	j.scratch = j.cfg.appendEntries(j.scratch[:0], id.seed(), c.number, c.entries)
	return s.index.WriteAt(j.scratch, indexPos(c.number))
}

func (j *WriteJob) openIndex(s *segment) (made bool, err error) {
	s.index, err = j.cfg.Files.acquire(s.indexName)
	if !errors.Is(err, disk.ErrNotExist) {
		return false, err
	}
	s.index, err = j.cfg.Files.create(s.indexName, 0, false)
	j.madeFile = j.madeFile || err == nil
	return true, err
}

// appendEntries encodes entries, of which the first has the given number.
func (c *Config) appendEntries(b []byte, seed, number uint32, entries []indexEntry) []byte {
	withTimes := c.indexesTimes()
	for i, e := range entries {
		if !withTimes {
			e = e.withoutTime()
		}
		b = e.append(b, seed, number+uint32(i))
	}
	return b
}

// WriteDone reports the result of a WriteJob's Run. After an error, the same batches are due again;
// the caller decides how often to retry.
func (st *Store) WriteDone(j *WriteJob, err error) {
	if st.job != job(j) {
		panic(fmt.Sprintf("segment: group %d: a write was reported done, but is not in flight; this is a bug in galgo", st.cfg.Group))
	}
	st.job = nil
	st.written(j, err == nil)
	st.stopOn(err)
	st.publish()
}

// stopOn records an error that wraps ErrSync. No job starts after such an error.
func (st *Store) stopOn(err error) {
	if st.failure == nil && errors.Is(err, ErrSync) {
		st.failure = err
	}
}

// written records the effects of a job. If the job failed, all its batches count as unwritten, and
// a later job writes them again, at the latest the next SyncJob. Files and directories that the job
// created are recorded even if it failed.
func (st *Store) written(j *WriteJob, complete bool) {
	st.dirMade = st.dirMade || j.madeDir
	st.dirTried = st.dirTried || j.triedDir
	st.newNames = st.newNames || j.madeFile
	for i := range j.chunks {
		if unused := j.chunks[i].spare; unused != nil {
			st.reuse.dropped = append(st.reuse.dropped, unused)
		}
	}
	if complete {
		for i := range j.chunks {
			st.chunkWritten(&j.chunks[i])
		}
		st.tail.markWritten(j.end)
		st.markDirectWritten()
		st.tail.evict(st.cfg.TailBytes)
		st.rewriter.tail.markWritten(j.rewriteEnd)
		st.rewriter.tail.evict(0)
	}
	j.holds.Release()
	clear(j.bufs)
	clear(j.unverified)
	clear(j.chunks)
	if cap(j.bufs) > keptItems {
		j.bufs, j.unverified, j.holds = nil, nil, nil
	}
}

func (st *Store) chunkWritten(c *chunk) {
	c.seg.memIndexWritten, c.seg.nameDurable = c.done, c.seg.nameDurable || c.syncName
	st.directRanges.drop(c.seg, c.end)
	if c.truncate {
		c.seg.reused, c.seg.truncateDue, c.seg.directEnd = false, false, min(c.seg.directEnd, c.end)
	}
	if !c.seg.dirty {
		c.seg.dirty = true
		st.unsynced = append(st.unsynced, c.seg)
	}
}

// noTruncationDue reports whether a segment can leave Store.sealedEarly.
func (s *segment) noTruncationDue() bool { return !s.truncateDue || s.gone.Load() }

// sealNeedsWrite reports whether an early seal makes a write due. It does so only if the file has
// old records or replaced batches to truncate. Everything else waits for the next write or sync,
// because one retention pass may seal thousands of quiet partitions, and each write keeps two files
// open until the next checkpoint.
func (st *Store) sealNeedsWrite() bool {
	return slices.ContainsFunc(st.sealedEarly, func(s *segment) bool { return !s.noTruncationDue() && s.hasExcess() })
}

// addTruncations adds the truncations of segments that were sealed early and whose batches are all
// written. A SyncJob must leave none pending, because the shard assumes that any write after a
// checkpoint belongs to an op above that checkpoint.
func (j *WriteJob) addTruncations(st *Store) {
	for _, s := range st.sealedEarly {
		taken := slices.ContainsFunc(j.chunks, func(c chunk) bool { return c.seg == s })
		if !s.noTruncationDue() && !taken && s.last < st.WrittenBelow() {
			j.chunks = append(j.chunks, chunk{seg: s, pos: s.size, end: s.size})
		}
	}
}
