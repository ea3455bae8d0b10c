package segment

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/zeebo/xxh3"

	"galgo/internal/message/batch"
	"galgo/internal/message/compression"
	"galgo/internal/storage/disk"
	"galgo/internal/sys/buffer"
)

// runMax is the size in bytes after which a Run takes no further batch.
const runMax = 4 << 20

// Incoming is a segment that a Transfer fetches. Its bytes pass through Verify and then through
// Write, both in order. The two may run concurrently with each other. The index is not fetched, but
// derived from the batches.
type Incoming struct {
	// At is the position of the segment in the peer's bytes: those of Manifest.Files, back to back.
	At uint64

	cfg     *Config
	want    Info
	first   Position // see First
	resumed bool

	// These fields belong to Verify.
	seg  *segment // the batches up to the last verified one
	rest []byte   // the beginning of the next batch

	// These fields belong to Write.
	log, index stagedFile
	written    uint64    // position in the segment
	file       disk.File // open from the first write until the last sync, so that a sync reports the errors of the writes
	exists     bool      // the file log
}

// Run is a series of verified batches.
type Run struct {
	From    Position
	Batches []byte
	sum     [16]byte
}

// End returns the position after the last batch.
func (r *Run) End() uint64 { return r.From.Pos + uint64(len(r.Batches)) }

// Matches reports whether the run begins with the batches that another replica has hashed; see
// Scanner.Check.
func (r *Run) Matches(s RangeSum) bool {
	if s.End == r.End() {
		return s.Sum == r.sum
	}
	return s.End > r.From.Pos && s.End < r.End() && s.Sum == xxh3.Hash128(r.Batches[:s.End-r.From.Pos]).Bytes()
}

// startAfter sets the part of the segment that the replica's own file has, which may be empty.
func (in *Incoming) startAfter(have Info) {
	s := in.seg
	s.size, s.last, s.time, s.indexed, s.onDisk = have.Size, have.Last, have.Time, have.Indexed, have.Entries
	s.times.interval = compression.AnyTime
	in.log, in.written = stagedFile{s.logName, have.Size, have.Size}, have.Size
	in.index = stagedFile{s.indexName, 0, uint64(indexPos(in.want.Entries))}
	if have.Size > 0 {
		in.index.from = uint64(indexPos(have.Entries))
	}
}

// Next returns the position of the first batch that is not verified yet.
func (in *Incoming) Next() Position {
	return in.seg.position(in.seg.size, in.seg.next())
}

// First returns the position of the first batch that the replica's own file lacks.
func (in *Incoming) First() Position { return in.first }

// Resumed reports whether an earlier transfer has staged some of the segment.
func (in *Incoming) Resumed() bool { return in.resumed }

// Reread reads a run from the complete staged file, and returns the position after it. The run is empty
// at the end.
func (in *Incoming) Reread(at Position) (*Run, Position, error) {
	if at.Before(in.first) {
		at = in.first
	}
	r := &Run{From: at}
	file, err := in.cfg.Disk.Open(in.log.name())
	if err != nil {
		return nil, at, err
	}
	defer file.Close()
	w := walker{
		seg: in.seg, file: shifted{file, int64(in.log.from)}, partition: uint64(in.cfg.Partition), pos: at.Pos, end: in.want.Size, next: at.Offset,
		encryptor: in.cfg.encryptor(at.Generation), readSize: windowMax, buffer: reusedBuffer(),
	}
	for w.pos < w.end && len(r.Batches) < runMax {
		b, _, err := w.record()
		if err == nil {
			b, err = w.decrypt(b)
		}
		if err != nil {
			return nil, at, err
		}
		r.Batches = append(buffer.Grow(r.Batches, len(b)), b...)
	}
	r.sum = xxh3.Hash128(r.Batches).Bytes()
	return r, in.seg.position(w.pos, w.next), nil
}

// Left returns the bytes from Next to the end of the segment.
func (in *Incoming) Left() uint64 { return in.want.Size - in.seg.size }

func (in *Incoming) walker() walker {
	at := in.Next()
	return walker{seg: in.seg, partition: uint64(in.cfg.Partition), pos: at.Pos, end: in.want.Size, next: at.Offset, time: in.seg.time}
}

// take verifies the next record, and adds it to the segment.
func (in *Incoming) take(w *walker) error {
	b, head, err := w.record()
	if err != nil {
		return err
	}
	newest := int64(compression.AnyTime)
	if w.encryptor == nil { // Only a file that is resumed is encrypted.
		newest = compression.NewestTime(b)
	}
	in.seg.append(&head, newest, in.cfg.IndexInterval)
	return nil
}

// checkEnd fails if the segment is complete and is not what the manifest says.
func (in *Incoming) checkEnd(w *walker) error {
	got := in.seg.info()
	got.Sealed, got.Removed, got.Shrinkage, got.Upload = in.want.Sealed, in.want.Removed, in.want.Shrinkage, in.want.Upload // batch headers do not show these
	if in.Left() == 0 && got != in.want {
		return w.corruption(fmt.Sprintf("the batches make the segment %+v, but the checkpoint says %+v", got, in.want))
	}
	return nil
}

// resume continues a staged file of the given size. It reads the file to derive the index, and cuts
// it before the first batch that does not verify.
func (in *Incoming) resume(f stagedFile, size uint64) error {
	file, err := in.cfg.Disk.Open(f.name())
	if err != nil {
		return err
	}
	defer file.Close()
	have, w := in.seg.info(), in.walker()
	w.file, w.end = shifted{file, int64(f.from)}, min(w.end, f.to, f.from+size)
	w.encryptor, w.readSize, w.buffer = in.cfg.encryptor(in.seg.generation), windowMax, reusedBuffer()
	for err == nil && w.pos < w.end {
		err = in.take(&w)
	}
	if _, corrupt := errors.AsType[*CorruptionError](err); err != nil && !corrupt {
		return err
	}
	if in.checkEnd(&w) != nil {
		in.seg.memIndex = nil
		in.startAfter(have)
	}
	in.written, in.log.to, in.exists = in.seg.size, in.seg.size, true
	if in.log == f {
		return nil // the next sync renames it
	}
	return in.cfg.Disk.Rename(f.name(), in.log.name())
}

// shifted reads a file whose first byte stands for position from.
type shifted struct {
	file io.ReaderAt
	from int64
}

func (s shifted) ReadAt(b []byte, off int64) (int, error) { return s.file.ReadAt(b, off-s.from) }

// Verify takes the next bytes of the segment, decrypted, and returns the batches that they complete.
// It does no I/O. The error wraps ErrNoMemory, or is a *CorruptionError, and Next then tells which batch is corrupt.
func (in *Incoming) Verify(chunks [][]byte) ([]*Run, error) {
	lacking := in.lackingOfLargeBatch()
	if lacking == 0 {
		return in.verify(chunks)
	}
	// Such a batch gets all its memory at once, or none. Several transfers that each grow one could not wait for each other.
	whole := len(in.rest) + lacking
	if cap(in.rest) < whole {
		space := buffer.TryAdmit(buffer.Follow, whole, 0).Make() // A wait would hold up the transfer that has the turn.
		if space == nil {
			return nil, fmt.Errorf("%w of %d bytes", ErrNoMemory, whole)
		}
		in.rest = append(space[:0], in.rest...)
	}
	own, later := cutChunks(chunks, lacking)
	runs, err := in.verify(own)
	if len(in.rest) == 0 {
		in.rest = nil // It would keep the batch.
	}
	if err != nil || len(later) == 0 {
		return runs, err
	}
	more, err := in.verify(later)
	return append(runs, more...), err
}

// lackingOfLargeBatch returns 0 unless a batch above runMax has begun. verify has checked its length.
func (in *Incoming) lackingOfLargeBatch() int {
	if len(in.rest) < batch.HeaderSize {
		return 0
	}
	head, _ := peekRecord(in.rest)
	if head.length <= runMax {
		return 0
	}
	return int(head.length) - len(in.rest)
}

// cutChunks divides chunks after n bytes.
func cutChunks(chunks [][]byte, n int) (before, after [][]byte) {
	for i, c := range chunks {
		if len(c) > n {
			return append(before, c[:n]), append([][]byte{c[n:]}, chunks[i+1:]...)
		}
		before, n = append(before, c), n-len(c)
	}
	return before, nil
}

func (in *Incoming) verify(chunks [][]byte) (runs []*Run, err error) {
	size := 0
	for _, c := range chunks {
		size += len(c)
	}
	in.rest = slices.Grow(in.rest, size)
	for _, c := range chunks {
		in.rest = append(in.rest, c...)
	}
	w := in.walker()
	w.window, w.at = in.rest, w.pos
	for {
		r := &Run{From: in.Next()}
		for w.pos-r.From.Pos < runMax && w.holdsRecord() {
			if err := in.take(&w); err != nil {
				return nil, err
			}
		}
		n := w.pos - r.From.Pos
		if n == 0 {
			return runs, in.checkEnd(&w)
		}
		r.Batches, in.rest = in.rest[:n:n], in.rest[n:]
		r.sum = xxh3.Hash128(r.Batches).Bytes()
		runs = append(runs, r)
	}
}

// holdsRecord reports whether record can return the next record, or its fault, from the window alone.
func (w *walker) holdsRecord() bool {
	rest := w.window[w.pos-w.at:]
	if len(rest) < batch.HeaderSize {
		return len(rest) > 0 && w.pos+uint64(len(rest)) >= w.end
	}
	head, _ := peekRecord(rest)
	return head.length <= uint64(len(rest)) || w.checkHead(&head) != nil
}

// Write stages the next runs. With the last one it also stages the index, and syncs both. After an
// error the transfer must be closed, and after one that wraps ErrSync the process must stop.
func (in *Incoming) Write(runs []*Run) error {
	err := in.open()
	for i := 0; err == nil && i < len(runs); i++ {
		err = in.write(runs[i])
	}
	switch {
	case err != nil:
	case in.written == in.want.Size:
		if err = in.close(); err == nil {
			err = in.writeIndex()
		}
	case in.written-in.log.to >= max(in.cfg.SegmentSize/16, WriteMax): // this is the most that a crash loses
		err = in.sync()
	}
	if err != nil {
		return fmt.Errorf("segment: group %d: stage %s: %w", in.cfg.Group, in.log.target, err)
	}
	return nil
}

func (in *Incoming) open() (err error) {
	switch {
	case in.file != nil:
	case in.exists:
		if in.file, err = in.cfg.Disk.Open(in.log.name()); err == nil {
			err = in.file.Truncate(int64(in.written - in.log.from))
		}
	default:
		in.file, err = in.cfg.Disk.Create(in.log.name(), 0)
	}
	return err
}

func (in *Incoming) write(r *Run) (err error) {
	pos := int64(r.From.Pos - in.log.from)
	if e := in.cfg.encryptor(r.From.Generation); e != nil {
		err = e.write(in.file, splitBatches(r.Batches), pos)
	} else {
		err = in.file.WriteAt(r.Batches, pos)
	}
	if err == nil {
		disk.WriteBack(in.file, pos, int64(len(r.Batches)))
		in.written = r.End()
	}
	return err
}

func splitBatches(b []byte) (batches [][]byte) {
	for one := range batch.All(b) {
		batches = append(batches, one)
	}
	return batches
}

// sync makes the written bytes durable, and then counts them in the name of the file.
func (in *Incoming) sync() error {
	if err := syncFile(in.file); err != nil {
		in.written = in.log.to // a second sync would prove nothing
		return err
	}
	synced := stagedFile{in.log.target, in.log.from, in.written}
	if synced == in.log {
		return nil
	}
	err := in.cfg.Disk.Rename(in.log.name(), synced.name())
	if err == nil {
		in.log = synced
	}
	return err
}

func (in *Incoming) close() error {
	if in.file == nil {
		return nil
	}
	err := errors.Join(in.sync(), in.file.Close())
	in.file, in.exists = nil, true
	return err
}

func (in *Incoming) writeIndex() error {
	id := in.seg.indexIdentity(in.cfg.IndexInterval)
	var b []byte
	if in.index.from == 0 {
		b = id.appendHeader(b)
	}
	b = in.cfg.appendEntries(b, id.seed(), in.seg.onDisk, in.seg.memIndex)
	in.seg.memIndex, in.rest = nil, nil
	unsynced := stagedFile{in.index.target, in.index.from, in.index.from}.name()
	if err := removeIfExists(in.cfg.Disk, unsynced); err != nil {
		return err
	}
	f, err := in.cfg.Disk.Create(unsynced, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	if len(b) == 0 { // the new batches have no entry
		return nil
	}
	if err := f.WriteAt(b, 0); err != nil {
		return err
	}
	if err := syncFile(f); err != nil {
		return err
	}
	return in.cfg.Disk.Rename(unsynced, in.index.name())
}

// Discard removes what is staged of the segment. The transfer must be closed.
func (in *Incoming) Discard() error { return removeIfExists(in.cfg.Disk, in.log.name()) }
