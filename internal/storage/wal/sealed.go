package wal

import (
	"errors"
	"fmt"
	"strings"

	"github.com/zeebo/xxh3"

	"galgo/internal/storage/cipher"
	"galgo/internal/vsr"
)

// With a vault the payload of a prepare, a reset or a floor is sealed (encrypted), header
// and body or place together. All other kinds hold only views, ops and file numbers, and stay in the
// clear.
//
//	off  size  field
//	  0    16  checksum    XXH3-128 over all that follows
//	 16     8  key id
//	 24    24  nonce
//	 48     n  ciphertext  of prepare header and body
//	  …    16  tag         over the ciphertext, the node, the kind and the group
//
// The frame's checksum covers the first 16 bytes. So the same code tells torn records from
// damaged ones, and it needs no key. A record that is whole and does not open is refused,
// never cut.
const (
	sealedFlag     = 0x80 // in the kind of a frame
	sealedHead     = 16
	sealedOverhead = sealedHead + cipher.Overhead
)

var errSealedSum = errors.New("sealed payload does not match its checksum")

// secret reports whether a vault seals records of the kind.
func (k Kind) secret() bool {
	return k == KindPrepare || k == KindDirect || k == KindReset || k == KindFloor
}

// seals reports whether the log seals a record that it writes.
func (l *Log) seals(r *Record) bool { return l.o.Vault != nil && r.Kind.secret() }

// sealPayload overwrites payload with the sealed header and body.
func (l *Log) sealPayload(payload []byte, r *Record) {
	text := payload[sealedHead+cipher.HeadSize:]
	r.putHeader(text)
	copy(text[vsr.HeaderSize:], r.Body)
	l.o.Vault.EncryptInPlace(payload[sealedHead:], cipher.KindRecord, uint64(r.Kind), uint64(r.Group))
	sum := xxh3.Hash128(payload[sealedHead:]).Bytes()
	copy(payload, sum[:])
}

// checkSealed compares the checksum of a sealed payload.
func checkSealed(payload []byte) error {
	if got := xxh3.Hash128(payload[sealedHead:]).Bytes(); string(got[:]) != string(payload[:sealedHead]) {
		return fmt.Errorf("%w: %x, want %x", errSealedSum, got, payload[:sealedHead])
	}
	return nil
}

// open appends to dst the decrypted payload of a record whose checksums are right. The
// error is one of the cipher's. It is ErrNotEncrypted if the record is in the clear although
// there is a vault.
func (f *frame) open(v *cipher.Vault, dst, payload []byte) ([]byte, error) {
	if f.sealed {
		return v.Decrypt(dst, payload[sealedHead:], cipher.KindRecord, uint64(f.kind), uint64(f.group))
	}
	if v != nil {
		return nil, fmt.Errorf("%w: a %v of group %d", cipher.ErrNotEncrypted, f.kind, f.group)
	}
	return payload, nil
}

// keyOf returns the id of the key that a payload is sealed under.
func keyOf(payload []byte) cipher.ID {
	id, _ := cipher.IDOf(payload[sealedHead:])
	return id
}

// sealError makes the refusal for a record that is whole and does not open.
func sealError(file string, at int64, err error) *Error {
	next, kind := sealKind(err)
	if kind == nil {
		kind, next = cipher.ErrDecrypt, nextRestore
	}
	reason := strings.TrimLeft(strings.TrimPrefix(err.Error(), kind.Error()), ": ")
	return &Error{Kind: kind, File: file, Offset: at, Reason: reason, Next: next}
}

// sealKind returns which of the cipher's errors err is, and what to do about it; nil if
// it is none of them.
func sealKind(err error) (next string, kind error) {
	switch {
	case errors.Is(err, cipher.ErrKeyMissing):
		return "nothing was changed; set system.encryption.enabled to true, and the key", cipher.ErrKeyMissing
	case errors.Is(err, cipher.ErrKeyUnknown):
		return "nothing was changed; add that key to system.encryption.older_keys", cipher.ErrKeyUnknown
	case errors.Is(err, cipher.ErrNotEncrypted):
		return nextRestore, cipher.ErrNotEncrypted
	case errors.Is(err, cipher.ErrDecrypt):
		return nextRestore, cipher.ErrDecrypt
	}
	return "", nil
}
