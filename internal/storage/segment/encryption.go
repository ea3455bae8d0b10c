package segment

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/zeebo/xxh3"

	"galgo/internal/message/batch"
	"galgo/internal/storage/cipher"
	"galgo/internal/storage/disk"
)

// With Config.Vault, each batch in a segment file is encrypted separately. The key id, the nonce
// and the tag are stored in reserved bytes of the batch header. An encrypted batch therefore has
// the length of its plaintext, and positions and indexes are equal on all replicas, whether they
// encrypt or not.
//
//	off  size  field
//	  0    40  as in the batch: partition, base offset, both times, length
//	 40     8  checksum     XXH3-64 over all other bytes of the record
//	 48     4  count        as in the batch
//	 52     4  mark         "seal"
//	 56     8  key id
//	 64    24  nonce
//	 88    16  tag          over the ciphertext, the node, the group, the generation
//	                        and the bytes 0..40 and 48..52
//	104   144  reserved     zero
//	248     n  ciphertext   of the checksum of the batch and its frames
//
// Iterating over a .log file, searching it and verifying its checksums need no key.
const (
	encryptedMark       = 0x6c616573 // "seal"
	encryptedOverhead   = 56
	encryptedReserved   = encryptedOverhead + cipher.Overhead
	encryptedCiphertext = batch.HeaderSize - 8
)

// Positions of fields in a batch header; see batch.Batch.
const (
	batchChecksum = 40
	batchCount    = 48
	batchReserved = 52
)

// encryptor encrypts and decrypts the batches of one group and generation. A nil *encryptor means
// that the batches are not encrypted.
type encryptor struct {
	vault             *cipher.Vault
	group, generation uint64
}

func (c *Config) encryptor(generation uint64) *encryptor {
	if c.Vault == nil {
		return nil
	}
	return &encryptor{vault: c.Vault, group: c.Group, generation: generation}
}

// associatedData returns the values that the tag authenticates: group, generation and the fields of
// the batch header. Decryption fails if any of them differs.
func (s *encryptor) associatedData(b []byte) []uint64 {
	batch := batch.Batch(b)
	return []uint64{s.group, s.generation, batch.PartitionID(), batch.BaseOffset(), batch.BaseTimestamp(),
		batch.OriginTimestamp(), batch.Length(), uint64(batch.MessageCount())}
}

// append encrypts a batch and appends it to dst, which must have spare capacity for the batch plus
// cipher.TagSize bytes.
func (s *encryptor) append(dst, batch []byte) []byte {
	start := len(dst)
	dst = append(dst, batch...)
	b := dst[start:]
	copy(b[encryptedCiphertext:], batch[batchChecksum:batchCount])
	rest := s.vault.EncryptDetached(b[encryptedCiphertext:], cipher.KindBatch, s.associatedData(b)...)
	copy(b[encryptedOverhead:], rest[:])
	binary.LittleEndian.PutUint32(b[batchReserved:], encryptedMark)
	binary.LittleEndian.PutUint64(b[batchChecksum:], encryptedSum(b))
	return dst
}

func encryptedSum(b []byte) uint64 {
	var h xxh3.Hasher
	h.Write(b[:batchChecksum])
	h.Write(b[batchCount:])
	return h.Sum64()
}

// isEncrypted reports whether b, which holds at least a header, starts an encrypted batch.
func isEncrypted(b []byte) bool {
	return binary.LittleEndian.Uint32(b[batchReserved:]) == encryptedMark
}

// encryptionKey returns the id of the key with which a batch is encrypted.
func encryptionKey(b []byte) cipher.ID { return cipher.ID(b[encryptedOverhead : encryptedOverhead+8]) }

// checkEncrypted verifies an encrypted record without a key. b must have the length that its header
// gives.
func checkEncrypted(b []byte) error {
	switch got, want := batch.Batch(b).Checksum(), encryptedSum(b); {
	case got != want:
		return fmt.Errorf("encrypted batch: checksum %016x, want %016x", got, want)
	case !isEncrypted(b):
		return errors.New("unencrypted batch in an encrypted segment")
	case batch.Batch(b).MessageCount() == 0:
		return errors.New("encrypted batch without messages")
	}
	for _, c := range b[encryptedReserved:encryptedCiphertext] {
		if c != 0 {
			return errors.New("encrypted batch: reserved bytes are not zero")
		}
	}
	return nil
}

// decrypt decrypts a verified record in place. It overwrites the cipher.TagSize bytes after the
// record, which must be within its capacity. It returns an error of package cipher, or an error if
// the plaintext is not a batch. After an error, the contents of b are undefined.
func (s *encryptor) decrypt(b []byte) error {
	rest := [cipher.Overhead]byte(b[encryptedOverhead:])
	if err := s.vault.DecryptDetached(b[encryptedCiphertext:], &rest, cipher.KindBatch, s.associatedData(b)...); err != nil {
		return err
	}
	copy(b[batchChecksum:batchCount], b[encryptedCiphertext:])
	clear(b[batchReserved:batch.HeaderSize])
	return batch.Batch(b).ValidateStoredLayout()
}

// decryptAll verifies and decrypts consecutive records in place. Like decrypt, it needs spare capacity.
func (s *encryptor) decryptAll(records []byte) error {
	for len(records) > 0 {
		b, rest, err := batch.Split(records)
		if err == nil {
			err = checkEncrypted(b)
		}
		if err != nil {
			return err
		}
		space := rest[:cipher.TagSize]
		saved := [cipher.TagSize]byte(space)
		if err := s.decrypt(records[:len(b)]); err != nil {
			return err
		}
		copy(space, saved[:])
		records = rest
	}
	return nil
}

// write encrypts batches and writes them to f, starting at pos. Each write has at most WriteMax
// bytes, unless a single batch is larger. The buffer is not reused across calls, because one buffer
// per partition would take too much memory.
func (s *encryptor) write(f disk.File, batches [][]byte, pos int64) error {
	var out []byte
	for len(batches) > 0 {
		n, size := 1, len(batches[0])
		for n < len(batches) && size+len(batches[n]) <= WriteMax {
			size += len(batches[n])
			n++
		}
		out = slices.Grow(out[:0], size+cipher.TagSize)
		for _, run := range batches[:n] {
			for b := range batch.All(run) {
				out = s.append(out, b)
			}
		}
		if err := f.WriteAt(out, pos); err != nil {
			return err
		}
		pos, batches = pos+int64(size), batches[n:]
	}
	return nil
}

// errorKind returns the sentinel of package cipher that err wraps, or ErrCorrupt if it wraps none.
func errorKind(err error) error {
	for _, kind := range []error{cipher.ErrKeyMissing, cipher.ErrKeyUnknown, cipher.ErrDecrypt} {
		if errors.Is(err, kind) {
			return kind
		}
	}
	return ErrCorrupt
}
