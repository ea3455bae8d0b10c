package partition

import "galgo/internal/storage/segment"

// The cold tier works with these types, and need not import the store.
type (
	// Upload identifies the objects that hold a segment.
	Upload = segment.Upload
	// UploadLayout gives the sizes of their blocks and pieces.
	UploadLayout = segment.Layout
	// SealedSegment is a segment as one replica has it.
	SealedSegment = segment.SealedSegment
)

// The values of SealedSegment.Residence.
const (
	Local   = segment.Local
	Leaving = segment.Leaving
	Cold    = segment.Cold
	Damaged = segment.Damaged
)

// UploadSize is the length in bytes of an encoded Upload.
const UploadSize = segment.UploadSize

// DecodeUpload reads what Upload.Append has written.
func DecodeUpload(b []byte) (Upload, error) { return segment.DecodeUpload(b) }

// TierState is what the cold tier needs to know of one replica. Any goroutine may read it.
type TierState struct {
	Group, Generation uint64
	Leads             bool            // The replica is the primary, and takes writes.
	Sealed            []SealedSegment // oldest first; shared, and never changed
	Active            SegmentInfo     // zero if there is none
	// WantsFree is the free disk space in bytes for which a transfer waits, or 0. Sealed then has only the files that could make
	// way, with the uploads of the peer's checkpoint, and Active is that of the checkpoint.
	WantsFree uint64
	Queued    segment.Range // see Machine.Queued
	End       uint64        // see Transactions.End
}

// IsQueued reports whether a queue has yet to hand out messages of a segment.
func (t *TierState) IsQueued(s *SealedSegment) bool {
	return s.Base < t.Queued.To && s.Last >= t.Queued.From
}

// Queued returns the offsets from the first one that some queue has yet to hand out. It is empty without queues.
func (m *Machine) Queued() segment.Range {
	return segment.Range{From: min(holds{Machine: m}.from(byEviction), m.NextOffset()), To: m.NextOffset()}
}

// Uploaded is the body of OpUploaded. It applies to the sealed segment with the generation, base and edition of Upload.
// It needs feature level 5, and OpRaise must precede it.
//
//	off  size  field
//	  0    72  upload
//	 72     8  size      of the segment
//	 80     8  replaces  the series of the upload that the segment has, or 0
type Uploaded struct {
	Upload   Upload
	Size     uint64 // of the segment
	Replaces uint64 // the series of the upload that the segment has, or 0
}

// Recall writes the file of an uploaded segment again. One goroutine calls its methods, which wait for the disk.
type Recall interface {
	// Write appends whole batches.
	Write(batches []byte) error
	// Sync makes all of the segment durable, under a name that a start removes.
	Sync() error
}
