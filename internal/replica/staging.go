package replica

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"path"

	"github.com/zeebo/xxh3"

	"galgo/internal/storage/cipher"
	"galgo/internal/storage/disk"
	"galgo/internal/vsr"
)

// Staging collects a checkpoint from a peer on disk. It uses three files: one names the offer, one
// holds the data, and a third repeats the offer once the data is complete, verified and synced.
// After a crash, a transfer of the same offer resumes from these files.
//
// The offer file:
//
//	off  size  field
//	  0     8  magic      "GPOFFER1"
//	  8     8  op
//	 16    16  identity   of the prepare at op
//	 32     8  timestamp  of that prepare, µs
//	 40    16  sum        XXH3-128 of the data
//	 56     8  size       of the data, bytes
//	 64     8  checksum   XXH3-64 of the preceding bytes
//
// With a vault, the offer file is encrypted as a whole, and the data in separate chunks of
// ChunkSize. Peers send the data without this encryption. A chunk that cannot be decrypted counts
// as missing.
type Staging struct {
	disk  disk.Disk
	dir   string
	name  string
	vault *cipher.Vault
	group vsr.GroupID
}

const (
	offerMagic = "GPOFFER1"
	offerSize  = 72

	// ChunkSize is the number of bytes that a replica requests at a time. Only the last chunk is
	// shorter.
	ChunkSize          = vsr.ChunkMax
	encryptedChunkSize = ChunkSize + cipher.Overhead
)

// ErrStaged means that the staged data does not match the offer. The replica discards it and
// requests a checkpoint again.
var ErrStaged = errors.New("the checkpoint received from a peer does not match its offer")

// NewStaging returns the staging files of a group in dir. vault may be nil. It does no I/O.
func NewStaging(d disk.Disk, dir string, group vsr.GroupID, vault *cipher.Vault) Staging {
	return Staging{disk: d, dir: dir, name: path.Join(dir, fmt.Sprintf("%020d", group)), vault: vault, group: group}
}

// OfferFile returns the name of the file that names the offer.
func (s Staging) OfferFile() string { return s.name + ".offer" }

// DataFile returns the name of the file that holds the data.
func (s Staging) DataFile() string { return s.name + ".part" }

func (s Staging) finishedName() string { return s.name + ".sealed" }

func appendOffer(b []byte, o vsr.Offer) []byte {
	le := binary.LittleEndian
	start := len(b)
	b = append(b, offerMagic...)
	b = le.AppendUint64(b, uint64(o.Op))
	b = append(b, o.Identity[:]...)
	b = le.AppendUint64(b, o.Timestamp)
	b = append(b, o.Sum[:]...)
	b = le.AppendUint64(b, o.Size)
	return le.AppendUint64(b, xxh3.Hash(b[start:]))
}

func decodeOffer(b []byte) (o vsr.Offer, ok bool) {
	le := binary.LittleEndian
	if len(b) != offerSize || string(b[:8]) != offerMagic || xxh3.Hash(b[:offerSize-8]) != le.Uint64(b[offerSize-8:]) {
		return vsr.Offer{}, false
	}
	o = vsr.Offer{Op: vsr.Op(le.Uint64(b[8:])), Timestamp: le.Uint64(b[32:]), Size: le.Uint64(b[56:])}
	copy(o.Identity[:], b[16:])
	copy(o.Sum[:], b[40:])
	return o, true
}

// offer returns the offer that is being staged, or false if there is no valid offer file.
func (s Staging) offer() (vsr.Offer, bool, error) { return s.offerIn(s.OfferFile()) }

func (s Staging) offerIn(name string) (vsr.Offer, bool, error) {
	f, err := s.disk.Open(name)
	if errors.Is(err, disk.ErrNotExist) {
		return vsr.Offer{}, false, nil
	}
	if err != nil {
		return vsr.Offer{}, false, err
	}
	defer f.Close()
	var b [offerSize + cipher.Overhead + 1]byte
	n, err := f.ReadAt(b[:], 0)
	if err != nil && !errors.Is(err, io.EOF) {
		return vsr.Offer{}, false, err
	}
	o, ok := s.decryptOffer(b[:n])
	return o, ok, nil
}

func (s Staging) decryptOffer(b []byte) (o vsr.Offer, ok bool) {
	if s.vault != nil {
		var err error
		if b, err = s.vault.Decrypt(nil, b, cipher.KindOffer, uint64(s.group)); err != nil {
			return o, false
		}
	}
	return decodeOffer(b)
}

func (s Staging) encryptOffer(o vsr.Offer) []byte {
	b := appendOffer(nil, o)
	if s.vault != nil {
		b = s.vault.Encrypt(nil, b, cipher.KindOffer, uint64(s.group))
	}
	return b
}

// Begin prepares the files for an offer, and returns how many of its bytes an earlier attempt has
// already stored.
func (s Staging) Begin(o vsr.Offer) (stored uint64, err error) {
	if err := s.disk.MkdirAll(s.dir); err != nil {
		return 0, err
	}
	if stored, found, err := s.resume(o); found || err != nil {
		return stored, err
	}
	if err := s.Discard(); err != nil {
		return 0, err
	}
	f, err := s.disk.Create(s.DataFile(), 0)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	if err := s.disk.SyncDir(s.dir); err != nil { // no offer file exists yet, so the next attempt creates the file again
		return 0, err
	}
	return 0, s.record(s.OfferFile(), o)
}

// resume checks whether the files belong to this offer, and returns how many bytes they hold. It
// rewrites the offer file, because the earlier sync of its directory may have failed. The sync of
// the data may have failed too, so complete data counts only if Finish has succeeded for it.
func (s Staging) resume(o vsr.Offer) (stored uint64, found bool, err error) {
	if found, ok, err := s.offer(); err != nil || !ok || found != o {
		return 0, false, nil
	}
	f, err := s.disk.Open(s.DataFile())
	if err != nil {
		return 0, false, nil
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		return 0, false, err
	}
	stored = s.stored(o, uint64(max(size, 0)))
	if encrypted, ok, err := s.offerIn(s.finishedName()); stored == o.Size && (err != nil || !ok || encrypted != o) {
		return 0, false, nil
	}
	return stored, true, s.record(s.OfferFile(), o)
}

// record durably writes an offer to a file.
func (s Staging) record(file string, o vsr.Offer) error {
	return disk.Replace(s.disk, file, [][]byte{s.encryptOffer(o)})
}

// stored returns how many bytes of an offer a data file of this size holds. With encryption, only
// whole chunks count.
func (s Staging) stored(o vsr.Offer, size uint64) uint64 {
	switch {
	case s.vault == nil:
		return min(size, o.Size)
	case size >= s.sizeOf(o):
		return o.Size
	}
	return min(size/encryptedChunkSize*ChunkSize, o.Size)
}

// sizeOf returns the size of the complete data file of an offer.
func (s Staging) sizeOf(o vsr.Offer) uint64 {
	const never = 1 << 62
	if s.vault == nil || o.Size > never {
		return o.Size
	}
	return o.Size + (o.Size+ChunkSize-1)/ChunkSize*cipher.Overhead
}

// fits reports whether data can be written at off. With encryption, it must be a whole chunk;
// otherwise the chunk is requested again.
func (s Staging) fits(o vsr.Offer, off uint64, data []byte) bool {
	return s.vault == nil || off%ChunkSize == 0 && (len(data) == ChunkSize || off+uint64(len(data)) == o.Size && len(data) < ChunkSize)
}

// Write stores data at off. It does not sync; Finish does.
func (s Staging) Write(o vsr.Offer, off uint64, data []byte) error {
	f, err := s.disk.Open(s.DataFile())
	if err != nil {
		return err
	}
	defer f.Close()
	if s.vault != nil {
		data = s.vault.Encrypt(make([]byte, 0, len(data)+cipher.Overhead), data, cipher.KindPiece, uint64(s.group), uint64(o.Op), off)
		off = off / ChunkSize * encryptedChunkSize
	}
	return f.WriteAt(data, int64(off))
}

// Finish verifies the staged data against the offer, syncs it, and records that it is complete.
func (s Staging) Finish(o vsr.Offer) error {
	f, err := s.disk.Open(s.DataFile())
	if err != nil {
		return err
	}
	defer f.Close()
	if size, err := f.Size(); err != nil || uint64(size) != s.sizeOf(o) {
		return errors.Join(err, fmt.Errorf("%w: %s has %d bytes of %d", ErrStaged, s.DataFile(), size, s.sizeOf(o)))
	}
	r := s.Open(o)
	defer r.Close()
	sum, err := Checksum(r, o.Size)
	if err != nil {
		return err
	}
	if sum != o.Sum {
		return fmt.Errorf("%w: %s has checksum %x, want %x", ErrStaged, s.DataFile(), sum, o.Sum)
	}
	if err := f.Sync(); err != nil {
		return err
	}
	return s.record(s.finishedName(), o)
}

// Finished returns the offer of a complete checkpoint that was staged before a crash. It counts
// only if Finish had succeeded. Otherwise the sync of the data may have failed, and a later sync
// would not reveal that.
func (s Staging) Finished() (o vsr.Offer, ok bool, err error) {
	if o, ok, err = s.offer(); err != nil || !ok {
		return o, false, err
	}
	if is, ok, err := s.offerIn(s.finishedName()); err != nil || !ok || is != o {
		return o, false, err
	}
	err = s.Finish(o)
	if errors.Is(err, ErrStaged) || errors.Is(err, disk.ErrNotExist) {
		return o, false, nil
	}
	return o, err == nil, err
}

// Discard removes the staged files.
func (s Staging) Discard() error {
	for _, name := range []string{s.finishedName(), s.OfferFile(), s.DataFile()} {
		if err := s.disk.Remove(name); err != nil && !errors.Is(err, disk.ErrNotExist) {
			return err
		}
	}
	return nil
}

// Covers reports whether head is the header of the op that the offer names.
func Covers(head *vsr.Header, o vsr.Offer) bool {
	return head.Op == o.Op && head.Identity == o.Identity && head.Timestamp == o.Timestamp
}

// Open returns a reader of the staged data. The caller must close it.
func (s Staging) Open(o vsr.Offer) *PartsReader {
	p := Part{Name: s.DataFile(), Size: int64(o.Size)}
	if s.vault != nil {
		p.Reader = &chunkReader{staging: s, offer: o}
	}
	return Parts{p}.Open(s.disk)
}

// chunkReader decrypts staged chunks. It caches the last chunk, because most reads are smaller than
// a chunk.
type chunkReader struct {
	staging Staging
	offer   vsr.Offer
	at      int64  // offset of the cached chunk
	chunk   []byte // nil if no chunk is cached
}

// ReadAt implements io.ReaderAt. It is not safe for concurrent use.
func (r *chunkReader) ReadAt(b []byte, off int64) (n int, err error) {
	f, err := r.staging.disk.Open(r.staging.DataFile())
	if err != nil {
		return 0, err
	}
	defer f.Close()
	for n < len(b) && off < int64(r.offer.Size) {
		if at := off / ChunkSize * ChunkSize; r.chunk == nil || at != r.at {
			if err := r.load(f, at); err != nil {
				return n, err
			}
		}
		m := copy(b[n:], r.chunk[off-r.at:])
		n, off = n+m, off+int64(m)
	}
	if n < len(b) {
		return n, io.EOF
	}
	return n, nil
}

func (r *chunkReader) load(f disk.File, at int64) error {
	encrypted := make([]byte, min(ChunkSize, int64(r.offer.Size)-at)+cipher.Overhead)
	r.chunk = nil
	if _, err := f.ReadAt(encrypted, at/ChunkSize*encryptedChunkSize); err != nil {
		return err
	}
	chunk, err := r.staging.vault.DecryptInPlace(encrypted, cipher.KindPiece, uint64(r.staging.group), uint64(r.offer.Op), uint64(at))
	if err != nil {
		return fmt.Errorf("%w: %s at %d: %w", ErrStaged, r.staging.DataFile(), at, err)
	}
	r.at, r.chunk = at, chunk
	return nil
}

// Bytes returns all staged bytes.
func (s Staging) Bytes(o vsr.Offer) ([]byte, error) {
	r := s.Open(o)
	defer r.Close()
	b := make([]byte, o.Size)
	_, err := r.ReadAt(b, 0)
	return b, err
}
