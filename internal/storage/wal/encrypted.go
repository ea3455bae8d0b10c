package wal

import (
	"errors"
	"fmt"
	"strings"

	"github.com/zeebo/xxh3"

	"galgo/internal/storage/cipher"
	"galgo/internal/vsr"
)

// With a vault, the payload of every record that holds a prepare header is encrypted, including the
// body or BodyRef. The other kinds hold only views, ops and file numbers, and are not encrypted.
//
//	off  size  field
//	  0    16  checksum    XXH3-128 over all that follows
//	 16     8  key id
//	 24    24  nonce
//	 48     n  ciphertext  of prepare header and body
//	  …    16  tag         over the ciphertext, the node, the kind and the group
//
// The frame's checksum covers the first 16 bytes, so recovery distinguishes torn from corrupt
// records in the same way as without encryption, and needs no key for it. An intact record that
// cannot be decrypted is never truncated; Open refuses the log.
const (
	encryptedFlag     = 0x80 // in the kind of a frame
	encryptedHead     = 16
	encryptedOverhead = encryptedHead + cipher.Overhead
)

var errEncryptedSum = errors.New("encrypted payload does not match its checksum")

// secret reports whether a vault encrypts records of this kind.
func (k Kind) secret() bool {
	return k == KindPrepare || k == KindDirect || k == KindReset || k == KindFloor
}

// encrypts reports whether the log encrypts a record that it writes.
func (l *Log) encrypts(r *Record) bool { return l.o.Vault != nil && r.Kind.secret() }

// encryptPayload fills payload with the encrypted header and body.
func (l *Log) encryptPayload(payload []byte, r *Record) {
	text := payload[encryptedHead+cipher.HeadSize:]
	r.putHeader(text)
	copy(text[vsr.HeaderSize:], r.Body)
	l.o.Vault.EncryptInPlace(payload[encryptedHead:], cipher.KindRecord, uint64(r.Kind), uint64(r.Group))
	sum := xxh3.Hash128(payload[encryptedHead:]).Bytes()
	copy(payload, sum[:])
}

// checkEncrypted verifies the checksum of an encrypted payload.
func checkEncrypted(payload []byte) error {
	if got := xxh3.Hash128(payload[encryptedHead:]).Bytes(); string(got[:]) != string(payload[:encryptedHead]) {
		return fmt.Errorf("%w: %x, want %x", errEncryptedSum, got, payload[:encryptedHead])
	}
	return nil
}

// decrypt appends to dst the decrypted payload of a record whose checksums are valid. It returns
// the cipher's errors, and cipher.ErrNotEncrypted if there is a vault but the record is not
// encrypted.
func (f *frame) decrypt(v *cipher.Vault, dst, payload []byte) ([]byte, error) {
	if f.encrypted {
		return v.Decrypt(dst, payload[encryptedHead:], cipher.KindRecord, uint64(f.kind), uint64(f.group))
	}
	if v != nil {
		return nil, fmt.Errorf("%w: a %v of group %d", cipher.ErrNotEncrypted, f.kind, f.group)
	}
	return payload, nil
}

// keyOf returns the id of the key that a payload is encrypted with.
func keyOf(payload []byte) cipher.ID {
	id, _ := cipher.IDOf(payload[encryptedHead:])
	return id
}

// decryptError returns the error for an intact record that cannot be decrypted.
func decryptError(file string, at int64, err error) *Error {
	next, kind := cipherErrorKind(err)
	if kind == nil {
		kind, next = cipher.ErrDecrypt, nextRestore
	}
	reason := strings.TrimLeft(strings.TrimPrefix(err.Error(), kind.Error()), ": ")
	return &Error{Kind: kind, File: file, Offset: at, Reason: reason, Next: next}
}

// cipherErrorKind returns the advice for the operator and the cipher's sentinel error that err
// wraps, or nil if it wraps none.
func cipherErrorKind(err error) (next string, kind error) {
	switch {
	case errors.Is(err, cipher.ErrKeyMissing):
		return "nothing was changed; set system.encryption.enabled to true, and the key that encrypted the data", cipher.ErrKeyMissing
	case errors.Is(err, cipher.ErrKeyUnknown):
		return "nothing was changed; add that key to system.encryption.older_keys", cipher.ErrKeyUnknown
	case errors.Is(err, cipher.ErrNotEncrypted):
		return nextRestore, cipher.ErrNotEncrypted
	case errors.Is(err, cipher.ErrDecrypt):
		return nextRestore, cipher.ErrDecrypt
	}
	return "", nil
}
