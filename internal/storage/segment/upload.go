package segment

import (
	"encoding/binary"
	"fmt"
)

// Upload identifies the objects that hold a sealed segment in the object store. Package archive has their format.
//
//	off  size  field
//	  0     8  series       not 0
//	  8    32  group, generation, base, edition: u64 each, of the segment that was uploaded
//	 40    16  sum          XXH3-128 of the map
//	 56     8  newest       the highest timestamp of a record by the producer's clock, ms, signed
//	 64     4  pieces       count
//	 68     1  block shift
//	 69     1  piece shift
//	 70     2  reserved     zero
type Upload struct {
	Series uint64
	// Group, Generation and Edition differ from those of the segment if a restore has adopted the upload.
	Group, Generation, Base, Edition uint64

	Sum    [16]byte
	Newest int64 // It lets a search by time pass over the segment. Aborted records count too.
	Pieces uint32
	Layout Layout
}

// Layout gives the sizes at which the blocks and the pieces of an upload end, as powers of two.
type Layout struct{ BlockShift, PieceShift uint8 }

// UploadSize is the length in bytes of an encoded Upload.
const UploadSize = 72

// Bounds of a Layout.
const blockShiftMin, pieceShiftMax = 8, 26

// Valid reports whether this release can cut and read such blocks and pieces.
func (l Layout) Valid() bool {
	return blockShiftMin <= l.BlockShift && l.BlockShift <= l.PieceShift && l.PieceShift <= pieceShiftMax
}

// BlockSize returns the size in bytes up to which batches share a block.
func (l Layout) BlockSize() uint64 { return 1 << l.BlockShift }

// PieceSize returns the size in bytes up to which blocks share a piece.
func (l Layout) PieceSize() uint64 { return 1 << l.PieceShift }

// Exists reports whether u is not zero.
func (u Upload) Exists() bool { return u.Series != 0 }

// Append encodes the upload, and appends it to b.
func (u Upload) Append(b []byte) []byte {
	for _, v := range [...]uint64{u.Series, u.Group, u.Generation, u.Base, u.Edition} {
		b = binary.LittleEndian.AppendUint64(b, v)
	}
	b = binary.LittleEndian.AppendUint64(append(b, u.Sum[:]...), uint64(u.Newest))
	return append(binary.LittleEndian.AppendUint32(b, u.Pieces), u.Layout.BlockShift, u.Layout.PieceShift, 0, 0)
}

// DecodeUpload reads what Append has written, which may be the zero Upload.
func DecodeUpload(b []byte) (Upload, error) {
	if len(b) != UploadSize {
		return Upload{}, fmt.Errorf("segment: an upload has %d bytes, want %d", len(b), UploadSize)
	}
	at := func(off int) uint64 { return binary.LittleEndian.Uint64(b[off:]) }
	u := Upload{
		Series: at(0), Group: at(8), Generation: at(16), Base: at(24), Edition: at(32),
		Sum: [16]byte(b[40:]), Newest: int64(at(56)), Pieces: binary.LittleEndian.Uint32(b[64:]), Layout: Layout{b[68], b[69]},
	}
	if valid := u.Exists() && u.Group != 0 && u.Pieces != 0 && u.Layout.Valid(); b[70]|b[71] != 0 || !valid && u != (Upload{}) {
		return Upload{}, fmt.Errorf("segment: the upload %x is not valid", b)
	}
	return u, nil
}

// Residence says where one replica has a segment. It is no part of the replicated state.
type Residence uint8

// The residences. All but Local need an Upload, and are read from the object store.
const (
	Local   Residence = iota
	Leaving           // It is evicted, and its files are not removed yet.
	Cold              // It has no files.
	Damaged           // Its file is corrupt, and stays until a recall or an eviction. See Tier.SetSalvageable.
)

// SealedSegment is a sealed segment as one replica has it.
type SealedSegment struct {
	Info
	Residence Residence
	// Needed means that a rewrite waits for the file, or reads it.
	Needed bool
	// Confirmed means that a Needed file was recalled, or was found to have the sum of its upload.
	Confirmed bool
	// Packed means that a running backup takes the segment from the file, which cannot be evicted until that ends.
	Packed bool
}
