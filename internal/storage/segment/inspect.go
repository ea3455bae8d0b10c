package segment

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"path"

	"galgo/internal/message/batch"
	"galgo/internal/storage/cipher"
	"galgo/internal/storage/disk"
)

// inspectIndexMax bounds the size of an index that is read into memory, in bytes. It allows one
// entry for every 64 bytes of the largest segment.
const inspectIndexMax = indexHeaderSize + indexEntrySize*((SizeMax+RecordMax)/indexIntervalMin)

// RecordInfo describes a batch record of a segment.
type RecordInfo struct {
	Pos    uint64 // byte position in the .log file
	Length uint64 // bytes
	Base   uint64 // offset of the first message
	Count  uint32 // offsets that it covers
	Time   uint64 // µs, base timestamp
}

// Report is the result of Inspect. A problem after the last valid record is not necessarily
// corruption: it may be a write that a crash interrupted. Only the checkpoint says up to which
// position the .log file must be valid.
type Report struct {
	Name
	File       string
	Size       uint64 // bytes of the .log file
	ValidBytes uint64 // length of the prefix that consists of valid records
	Zeros      bool   // only zeros follow that prefix: preallocated space
	Partition  uint64
	Records    uint64
	Messages   uint64 // without the key, those that compaction has removed from encrypted records count too
	Last       uint64 // offset of the last message, if there are any
	FirstTime  uint64 // µs
	LastTime   uint64
	// Keys counts the records for each encryption key. Unencrypted records count under the zero
	// key.
	Keys map[cipher.ID]uint64
	// Problem describes the error at position ValidBytes, or the first record that cannot be decrypted. It is nil if
	// the whole .log file is valid, or if only zeros follow the valid records.
	Problem error
	// IndexEntries counts the valid entries. IndexProblem describes the first error in the index,
	// if any. The server rebuilds a corrupt index.
	IndexEntries int
	IndexProblem string
}

// Inspect verifies every record of the named .log file, and compares the index with it. It changes
// nothing and needs no running server. If each is not nil, Inspect calls it for every valid record.
// With a vault, it also decrypts encrypted records.
//
// Inspect returns an error for a failed read, or if name is not the name of a .log file. Corruption
// inside the files goes into the report.
func Inspect(d disk.Disk, name string, vault *cipher.Vault, each func(RecordInfo)) (Report, error) {
	n, ok := ParseName(path.Base(name))
	if !ok || n.Index {
		return Report{}, fmt.Errorf("segment: %s is not the name of a segment's log file", name)
	}
	r := Report{Name: n, File: name, Keys: map[cipher.ID]uint64{}}
	src := diskSource{d}
	file, err := src.open(name)
	if err != nil {
		return r, fmt.Errorf("segment: open %s: %w", name, err)
	}
	defer file.Close()
	size, err := file.Size()
	if err != nil {
		return r, fmt.Errorf("segment: size of %s: %w", name, err)
	}
	r.Size = uint64(size)
	entries, err := r.walk(file, vault, each)
	if err != nil {
		return r, err
	}
	return r, r.compareIndex(src, entries)
}

// DecryptLog decrypts the bytes of a segment's .log file, so that logs of different replicas can be
// compared. Without a vault it returns them as they are.
func DecryptLog(log []byte, group uint64, name string, vault *cipher.Vault) ([]byte, error) {
	n, ok := ParseName(path.Base(name))
	if !ok || n.Index || len(log) < batch.HeaderSize || vault == nil {
		return log, nil
	}
	head, _ := peekRecord(log)
	w := walker{
		seg: &segment{group: group, base: n.Base, logName: name}, file: bytes.NewReader(log), partition: head.partition, end: uint64(len(log)), next: n.Base,
		encryptor: &encryptor{vault: vault, group: group, generation: n.Generation}, readSize: windowMin, buffer: reusedBuffer(),
	}
	decrypted := make([]byte, len(log))
	_, err := w.copyFrom(decrypted, 0)
	return decrypted, err
}

// walk verifies the .log file and returns an index entry for every record.
func (r *Report) walk(file io.ReaderAt, vault *cipher.Vault, each func(RecordInfo)) ([]indexEntry, error) {
	w := walker{
		seg: &segment{base: r.Base, logName: r.File}, file: file, end: r.Size, next: r.Base, readSize: windowMax, buffer: reusedBuffer(),
	}
	fmt.Sscanf(path.Base(path.Dir(r.File)), "%d", &w.seg.group)
	encrypted, err := r.learnPartition(file)
	if err != nil {
		return nil, err
	}
	if encrypted {
		w.encryptor = &encryptor{vault: vault, group: w.seg.group, generation: r.Generation}
	}
	w.partition = r.Partition
	var entries []indexEntry
	for {
		pos := w.pos
		b, head, err := w.record()
		if err != nil {
			return entries, r.checkRest(file, err)
		}
		if b == nil {
			return entries, nil
		}
		messages := head.count
		if r.noteKey(&w, b, vault != nil); !encrypted || vault != nil && r.Problem == nil {
			messages = batch.Batch(b).Messages()
		}
		r.count(&head, messages, w.pos)
		entries = append(entries, indexEntry{offset: head.base, time: head.time, pos: pos})
		if each != nil {
			each(RecordInfo{Pos: pos, Length: head.length, Base: head.base, Count: head.count, Time: head.time})
		}
	}
}

// noteKey counts a record under its encryption key. If decrypt is set, it also tries to decrypt the
// record.
func (r *Report) noteKey(w *walker, b []byte, decrypt bool) {
	if w.encryptor == nil {
		r.Keys[cipher.ID{}]++
		return
	}
	r.Keys[encryptionKey(b)]++
	if !decrypt || r.Problem != nil {
		return
	}
	_, r.Problem = w.decrypt(b)
}

// learnPartition reads the partition id from the first record, and whether the .log file is
// encrypted. Without a checkpoint, there is no other source for either.
func (r *Report) learnPartition(file io.ReaderAt) (encrypted bool, err error) {
	var buf [batch.HeaderSize]byte
	if r.Size < uint64(len(buf)) {
		return false, nil
	}
	if _, err := file.ReadAt(buf[:], 0); err != nil {
		return false, fmt.Errorf("segment: read %s: %w", r.File, err)
	}
	head, _ := peekRecord(buf[:])
	r.Partition = head.partition
	return isEncrypted(buf[:]), nil
}

func (r *Report) count(h *recordHead, messages uint32, end uint64) {
	if r.Records == 0 {
		r.FirstTime = h.time
	}
	r.Records++
	r.Messages += uint64(messages)
	r.Last, r.LastTime, r.ValidBytes = h.end()-1, h.time, end
}

// checkRest checks whether only zeros follow the valid records. If so, the .log file has no
// problem; otherwise it records err as the problem.
func (r *Report) checkRest(file io.ReaderAt, err error) error {
	if _, corrupt := errors.AsType[*CorruptionError](err); !corrupt {
		return err
	}
	buf := make([]byte, 64<<10)
	for pos := r.ValidBytes; pos < r.Size; pos += uint64(len(buf)) {
		buf = buf[:min(uint64(len(buf)), r.Size-pos)]
		if _, err := file.ReadAt(buf, int64(pos)); err != nil {
			return fmt.Errorf("segment: read %s at byte %d: %w", r.File, pos, err)
		}
		if len(bytes.Trim(buf, "\x00")) > 0 {
			r.Problem = errors.Join(r.Problem, fmt.Errorf("%w, but only if galgo verify reports it too: a crash, or a stop during direct writes, can leave such bytes after the checkpoint", err))
			return nil
		}
	}
	r.Zeros = true
	return nil
}

// compareIndex counts the index entries that match their records, up to the first mismatch.
func (r *Report) compareIndex(src source, records []indexEntry) error {
	name := path.Join(path.Dir(r.File), fileName(r.Generation, r.Base, r.Edition, indexSuffix))
	b, err := readAll(src, name)
	if errors.Is(err, disk.ErrNotExist) {
		r.IndexProblem = "there is no index"
		return nil
	}
	if err != nil {
		return err
	}
	id, err := decodeIndexHeader(b)
	if err != nil || id.base != r.Base || id.generation != r.Generation || id.edition != r.Edition {
		r.IndexProblem = "the header is corrupt or belongs to another segment"
		return nil
	}
	rest := b[indexHeaderSize:]
	for len(rest) >= indexEntrySize {
		e, err := decodeIndexEntry(rest[:indexEntrySize], id.seed(), uint32(r.IndexEntries))
		for len(records) > 0 && records[0].pos < e.pos {
			records = records[1:]
		}
		if err != nil || len(records) == 0 || records[0] != e.withoutTime() {
			r.IndexProblem = fmt.Sprintf("entry %d is corrupt or does not point at a valid batch", r.IndexEntries)
			return nil
		}
		r.IndexEntries++
		rest = rest[indexEntrySize:]
	}
	if len(rest) > 0 {
		r.IndexProblem = fmt.Sprintf("%d extra bytes after the last entry", len(rest))
	}
	return nil
}

func readAll(src source, name string) ([]byte, error) {
	f, err := src.open(name)
	if err != nil {
		return nil, fmt.Errorf("segment: open %s: %w", name, err)
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		return nil, fmt.Errorf("segment: size of %s: %w", name, err)
	}
	if size > inspectIndexMax {
		return nil, fmt.Errorf("segment: %s has %d bytes, an index has at most %d", name, size, inspectIndexMax)
	}
	b := make([]byte, size)
	if _, err := f.ReadAt(b, 0); err != nil && size > 0 {
		return nil, fmt.Errorf("segment: read %s: %w", name, err)
	}
	return b, nil
}
