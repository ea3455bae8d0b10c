package partition

import (
	"errors"
	"fmt"
	"path"
	"sort"
	"sync/atomic"

	"galgo/internal/storage/disk"
)

// WriteMax is how many bytes one write job takes at most, unless a single batch has
// more.
const WriteMax = 1 << 20

// reserveFrom is the least size in bytes of a write for which disk space is reserved
// in advance, for the writes after it.
const reserveFrom = 256 << 10

// ErrSync: a sync failed. The bytes it covered may be lost, and a later sync can
// succeed without writing them. The host must stop the process.
var ErrSync = errors.New("partition: sync failed, stop and recover from the log")

// WriteJob writes committed batches to their segment files, in few large writes, and
// makes the files that are needed. It syncs no file.
type WriteJob struct {
	cfg        *Config
	mkdir      bool // make the directory
	mkdirAgain bool // an earlier attempt may have made it without syncing its name
	chunks     []chunk
	bufs       [][]byte     // bodies of the batches
	direct     []bool       // for each of them: the file has it already
	unverified []tailBatch  // those that are written, and so verified first
	suspect    *atomic.Bool // of the machine
	scratch    []byte       // encoded index entries
	end        uint64       // number in the tail of the batch after the last one taken

	triedDir, madeDir, madeFile bool // steps that Run has done, also if a later one failed
}

// chunk is the part of a write that goes to one segment.
type chunk struct {
	seg         *segment
	pos, end    uint64 // bytes in the log
	bufs        [2]int // range of WriteJob.bufs
	number      uint32 // of the first index entry
	entries     []indexEntry
	done        int      // segment.memIndexWritten after this write
	last        bool     // it completes the segment
	truncate    bool     // the file is cut behind it
	spare       *segment // whose log becomes that of seg; nil if none
	syncName    bool     // make the name of the file durable, so that batches can be placed
	directBytes uint64   // bytes before pos that were placed: see markDirectWritten
}

// NextWrite returns the next write that is due, nil if there is none or a job is
// in flight. It is due when the unwritten messages or bytes have reached their
// thresholds, when they fill a segment, for the index entries of placed batches, or
// when forced.
func (m *Machine) NextWrite(force bool) *WriteJob {
	if m.busy() || !m.writeDue(force) {
		return nil
	}
	m.write.collect(m, WriteMax)
	m.job = &m.write
	return &m.write
}

// busy reports whether no job may start.
func (m *Machine) busy() bool { return m.job != nil || m.failure != nil || m.closed }

func (m *Machine) writeDue(force bool) bool {
	if len(m.directRanges) > 0 || m.idleTruncation() != nil || m.sealNeedsWrite() {
		return true
	}
	unwritten := m.tail.unwritten()
	if len(unwritten) == 0 {
		return false
	}
	return force ||
		m.tail.unwrittenMessages >= uint64(m.cfg.MessagesToSave) ||
		m.tail.unwrittenBytes >= m.cfg.BytesToSave ||
		unwritten[0].seg.sealed && !m.short(unwritten[0].seg) ||
		unwritten[0].seg.directEnd > unwritten[0].pos // the file has a hole there
}

// collect takes unwritten batches up to limit bytes, at least one if there is one.
func (j *WriteJob) collect(m *Machine, limit int) {
	*j = WriteJob{
		cfg: &m.cfg, suspect: &m.suspect, mkdir: !m.dirMade, mkdirAgain: m.dirTried, end: m.tail.written,
		chunks: j.chunks[:0], bufs: j.bufs[:0], direct: j.direct[:0], unverified: j.unverified[:0], scratch: j.scratch[:0],
	}
	for _, r := range m.directRanges {
		j.chunks = append(j.chunks, chunk{seg: r.seg, pos: r.end, end: r.end, directBytes: r.end - r.pos})
	}
	size := 0
	for _, r := range m.tail.unwritten() {
		if !r.direct {
			if size > 0 && size+len(r.body) > limit {
				break
			}
			size += len(r.body)
		}
		j.add(r)
	}
	if s := m.idleTruncation(); s != nil && len(j.chunks) == 0 {
		j.chunks = append(j.chunks, chunk{seg: s, pos: s.size, end: s.size})
	}
	j.addTruncations(m)
	for i := range j.chunks {
		c := &j.chunks[i]
		c.spare = m.spareFor(c.seg)
		c.last = c.seg.sealed && c.end == c.seg.size
		c.truncate = c.last && c.seg.hasExcess() || c.seg.truncateDue && c.end == c.seg.size
		c.takeEntries()
	}
}

func (j *WriteJob) add(r tailBatch) {
	if n := len(j.chunks); n == 0 || j.chunks[n-1].seg != r.seg {
		j.chunks = append(j.chunks, chunk{seg: r.seg, pos: r.pos, bufs: [2]int{len(j.bufs), len(j.bufs)}})
	}
	c := &j.chunks[len(j.chunks)-1]
	j.bufs, j.direct = append(j.bufs, r.body), append(j.direct, r.direct)
	if !r.direct { // it is written from memory
		j.unverified = append(j.unverified, r)
	}
	c.bufs[1] = len(j.bufs)
	c.end = r.pos + uint64(len(r.body))
	c.syncName = c.syncName || !r.seg.nameDurable && !r.seg.sealed && j.cfg.wantsDirectWrite(len(r.body))
	j.end++
}

// takeEntries picks the index entries of the records in the chunk.
func (c *chunk) takeEntries() {
	s := c.seg
	c.done = sort.Search(len(s.memIndex), func(i int) bool { return s.memIndex[i].pos >= c.end })
	c.number = s.onDisk + uint32(s.memIndexWritten)
	c.entries = s.memIndex[s.memIndexWritten:c.done:c.done]
}

// Run does the writing. It may be called again after it failed.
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
			return fmt.Errorf("partition: group %d: write %s at byte %d: %w", j.cfg.Group, j.chunks[i].seg.logName, j.chunks[i].pos, err)
		}
	}
	return nil
}

// makeDir makes the group's directory. A failed attempt or a killed process may have
// left the directory without syncing its name; in that case the name is synced here.
func (j *WriteJob) makeDir() error {
	again := j.mkdirAgain || j.triedDir
	j.triedDir = true
	if err := j.cfg.Disk.MkdirAll(j.cfg.Dir); err != nil {
		return fmt.Errorf("partition: group %d: make %s: %w", j.cfg.Group, j.cfg.Dir, err)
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
	if c.end-c.pos+c.directBytes >= reserveFrom && !j.cfg.Preallocate {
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

// writeBatches writes the batches of a chunk that were not placed, those that follow each other
// with one call.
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
		if err := j.writeAt(c.seg, j.bufs[from:to], start); err != nil {
			return err
		}
	}
	return nil
}

func (j *WriteJob) writeAt(seg *segment, bodies [][]byte, pos int64) error {
	if s := j.cfg.encryptor(seg.generation); s != nil {
		return s.write(seg.log, bodies, pos)
	}
	return seg.log.WritevAt(bodies, pos)
}

// openLog opens the log of a segment. It makes the file if no earlier write has.
func (j *WriteJob) openLog(s *segment) (err error) {
	switch {
	case s.log != nil:
		return nil
	case s.created:
		s.log, err = j.cfg.Files.acquire(s.logName)
		return err
	}
	size := int64(0)
	if j.cfg.Preallocate {
		size = int64(j.cfg.SegmentSize)
	}
	again := s.createTried
	s.createTried = true
	s.log, err = j.cfg.Files.create(s.logName, size, again)
	if err == nil {
		s.created, j.madeFile = true, true
	}
	return err
}

// writeIndex appends entries. If the file is missing, which happens when it was lost,
// it is made with only the new entries; readers mend the ones before them.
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
	j.scratch = appendEntries(j.scratch[:0], id.seed(), c.number, c.entries)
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
func appendEntries(b []byte, seed, number uint32, entries []indexEntry) []byte {
	for i, e := range entries {
		b = e.append(b, seed, number+uint32(i))
	}
	return b
}

// WriteDone takes the result of a WriteJob's Run. After an error the same bytes are
// due again; the host decides how often to retry.
func (m *Machine) WriteDone(j *WriteJob, err error) {
	if m.job != job(j) {
		panic(fmt.Sprintf("partition: group %d: a write is done that is not in flight", m.cfg.Group))
	}
	m.job = nil
	m.written(j, err == nil)
	m.stopOn(err)
	m.publish()
}

// stopOn records an error that wraps ErrSync: after it no job starts.
func (m *Machine) stopOn(err error) {
	if m.failure == nil && errors.Is(err, ErrSync) {
		m.failure = err
	}
}

// written records what a job has written. If the job failed, all its batches count as
// unwritten, and a later job, at the latest that of the next checkpoint, writes them
// again. Files and directories that it made before it failed are recorded in any case.
func (m *Machine) written(j *WriteJob, complete bool) {
	m.dirMade = m.dirMade || j.madeDir
	m.dirTried = m.dirTried || j.triedDir
	m.newNames = m.newNames || j.madeFile
	for i := range j.chunks {
		if unused := j.chunks[i].spare; unused != nil {
			m.reuse.dropped = append(m.reuse.dropped, unused)
		}
	}
	if complete {
		for i := range j.chunks {
			m.chunkWritten(&j.chunks[i])
		}
		m.tail.markWritten(j.end)
		m.markDirectWritten()
		m.tail.evict(m.cfg.TailBytes)
	}
	clear(j.bufs)
	clear(j.unverified)
	clear(j.chunks)
}

func (m *Machine) chunkWritten(c *chunk) {
	c.seg.memIndexWritten, c.seg.nameDurable = c.done, c.seg.nameDurable || c.syncName
	m.dropDirectRanges(c.seg, c.end)
	if c.truncate {
		c.seg.reused, c.seg.truncateDue, c.seg.directEnd = false, false, min(c.seg.directEnd, c.end)
	}
	if !c.seg.dirty {
		c.seg.dirty = true
		m.unsynced = append(m.unsynced, c.seg)
	}
}

// Evict drops written batches from memory until at most keep bytes are left. The host
// calls it to take memory back from idle partitions.
func (m *Machine) Evict(keep int) {
	m.tail.evict(max(keep, 0))
	m.publish()
}

// SyncJob writes all unwritten batches and syncs the segments. When it has succeeded,
// its checkpoint may be made durable.
type SyncJob struct {
	write      *WriteJob
	segments   []*segment // to sync, oldest first
	newNames   bool       // the directory has to be synced as well
	checkpoint *Checkpoint
}

// BeginCheckpoint starts a checkpoint at the last applied operation. It returns nil
// if a job is in flight. Operations may be applied while the job runs; they are not
// in the checkpoint.
func (m *Machine) BeginCheckpoint() *SyncJob {
	if m.busy() {
		return nil
	}
	m.write.collect(m, int(^uint(0)>>1))
	j := &SyncJob{write: &m.write, newNames: m.newNames, checkpoint: m.state()}
	for _, s := range m.unsynced {
		if !s.gone.Load() {
			j.segments = append(j.segments, s)
		}
	}
	for i := range m.write.chunks {
		if s := m.write.chunks[i].seg; !s.dirty {
			j.segments = append(j.segments, s)
		}
	}
	m.job = j
	return j
}

// Run writes, then syncs logs, indexes and the directory. After an error that wraps
// ErrSync the host must stop the process; after any other Run may be called again.
func (j *SyncJob) Run() error {
	if err := j.write.Run(); err != nil {
		return err
	}
	cfg := j.write.cfg
	for _, s := range j.segments {
		for _, f := range []*openFile{s.log, s.index} {
			if err := f.Sync(); err != nil {
				return j.fail(f.Name(), err)
			}
		}
	}
	if j.newNames || j.write.madeFile {
		if err := cfg.Disk.SyncDir(cfg.Dir); err != nil {
			return j.fail(cfg.Dir, err)
		}
	}
	return nil
}

func (j *SyncJob) fail(name string, err error) error {
	return fmt.Errorf("%w: group %d: %s: %w", ErrSync, j.write.cfg.Group, name, err)
}

// Checkpoint returns the checkpoint to make durable after Run has succeeded.
func (j *SyncJob) Checkpoint() *Checkpoint { return j.checkpoint }

// SyncDone takes the result of a SyncJob's Run. After a failed sync the machine
// writes nothing more.
func (m *Machine) SyncDone(j *SyncJob, err error) {
	if m.job != job(j) {
		panic(fmt.Sprintf("partition: group %d: a sync is done that is not in flight", m.cfg.Group))
	}
	m.job = nil
	m.written(j.write, err == nil)
	if err == nil {
		m.synced(j)
	}
	m.stopOn(err)
	m.publish()
}

func (m *Machine) synced(j *SyncJob) {
	for _, s := range j.segments {
		s.dirty, s.nameDurable = false, true
		s.release()
		s.forgetSynced()
	}
	m.newNames = false
	clear(m.unsynced) // nothing was written during the job; segments that it left out are gone
	m.unsynced = m.unsynced[:0]
}

// Err returns the error of the sync after which the machine stopped writing, or nil.
func (m *Machine) Err() error { return m.failure }
