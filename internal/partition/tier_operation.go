package partition

import (
	"encoding/binary"
	"errors"
	"fmt"

	"galgo/internal/message/codec"
	"galgo/internal/storage/segment"
)

const uploadedSize = UploadSize + 16

// Append encodes the operation as the body of a log entry, and appends it to b.
func (u Uploaded) Append(b []byte) []byte {
	le := binary.LittleEndian
	return le.AppendUint64(le.AppendUint64(u.Upload.Append(b), u.Size), u.Replaces)
}

// DecodeUploaded reads the body of OpUploaded.
func DecodeUploaded(b []byte) (Uploaded, error) {
	if len(b) != uploadedSize {
		return Uploaded{}, fmt.Errorf("partition: uploaded body has %d bytes, want %d", len(b), uploadedSize)
	}
	u, err := DecodeUpload(b[:UploadSize])
	if err == nil && !u.Exists() {
		err = errors.New("partition: uploaded body has no upload")
	}
	return Uploaded{u, binary.LittleEndian.Uint64(b[UploadSize:]), binary.LittleEndian.Uint64(b[UploadSize+8:])}, err
}

func applyUploaded(m *Machine, e *Entry) Result {
	u := decoded(m, e, DecodeUploaded)
	if !m.raised() || u.Upload.Group != m.group || !m.log.store.Tier().Record(e.Op, u.Upload, u.Size, u.Replaces) {
		return Result{Code: CodeOutdated}
	}
	return Result{}
}

// AdoptionMax bounds the segments of an Adoption.
const AdoptionMax = 256

// Adoption is the body of OpAdopt, which needs feature level 5. It continues a restore as OpImport does, with consecutive segments that
// are sealed and uploaded. They become Cold, and get edition 0. For each:
//
//	off  size  field
//	  0    48  segment  as in a checkpoint
//	 48     8  removed  offsets without a message
//	 56    72  upload
//
// From level 7, if any has a shrinkage, that of each follows as u64, and then the byte 1, which makes the length odd.
type Adoption struct{ Segments []SegmentInfo }

const adoptedSize = segmentStateSize + 8 + UploadSize

// Append encodes the operation as the body of a log entry, and appends it to b.
func (a *Adoption) Append(b []byte) []byte {
	for _, s := range a.Segments {
		b = s.Upload.Append(binary.LittleEndian.AppendUint64(appendSegment(b, &s), s.Removed))
	}
	if (&Manifest{Segments: a.Segments}).HasShrinkage() {
		b = append(appendShrinkages(b, a.Segments), 1)
	}
	return b
}

// DecodeAdoption reads the body of OpAdopt.
func DecodeAdoption(b []byte) (*Adoption, error) {
	shrunk := len(b) % 2
	size := adoptedSize + 8*shrunk
	count := len(b) / size
	if count == 0 || len(b)%size != shrunk || count > AdoptionMax {
		return nil, fmt.Errorf("partition: an adoption has %d bytes, want %d for each of 1 to %d segments", len(b), size, AdoptionMax)
	}
	a, d := new(Adoption), decoder{codec.NewReader("adoption", b)}
	for d.Err() == nil && len(a.Segments) < count {
		s := d.segments(1)[0]
		s.Removed, s.Upload = d.Uint64("removed"), d.upload()
		d.FailIf("segment", !s.Upload.Exists() || s.Last >= importedMax || s.Time == 0 || s.Time > importedMax)
		a.Segments = append(a.Segments, s)
	}
	m := Manifest{Low: a.Segments[0].Base, Next: a.last().Last + 1, Time: a.last().Time, Segments: a.Segments}
	if shrunk == 1 {
		d.shrinkages(a.Segments)
		d.FailIf("shrinkage", d.Uint8("end") != 1 || !m.HasShrinkage())
	}
	if err := errors.Join(d.End(), m.Validate()); err != nil {
		return nil, fmt.Errorf("partition: the adoption at offset %d: %w", m.Low, err)
	}
	return a, nil
}

func (a *Adoption) last() *SegmentInfo { return &a.Segments[len(a.Segments)-1] }

func (d *decoder) upload() Upload {
	u, err := DecodeUpload(d.Bytes("upload", UploadSize))
	d.FailIf("upload", err != nil)
	return u
}

// recallBudget ends a pass that need not take all segments, because their files must all be on the disk until it ends.
type recallBudget struct {
	tiered bool
	left   uint64 // bytes
}

func (c *Cleaning) recallBudget() recallBudget { return recallBudget{c.tiered, c.SegmentSize} }

// spend counts a segment after the first. One without messages is tiny, and must not keep a pass from reaching those that have some.
func (b *recallBudget) spend(s segment.Info) {
	if (b.tiered || s.Upload.Exists()) && s.Messages() > 0 {
		b.left -= min(b.left, s.Size)
	}
}

// Offsets returns those of the segments of the pass.
func (c *Cleaning) Offsets() segment.Range {
	if len(c.Segments) == 0 {
		return segment.Range{}
	}
	return segment.Range{From: c.Segments[0].Base, To: c.end()}
}
