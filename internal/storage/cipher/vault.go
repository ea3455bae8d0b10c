package cipher

import (
	"encoding/binary"
	"fmt"
)

// Vault seals the data of one directory. It binds them to the identity of that directory,
// so that they do not open in another one. The nil Vault is the one of a directory in the
// clear.
type Vault struct {
	ring  *Ring
	owner [16]byte
}

// Vault returns the vault of the directory with an identity; nil for the nil ring.
func (r *Ring) Vault(owner [16]byte) *Vault {
	if r == nil {
		return nil
	}
	return &Vault{ring: r, owner: owner}
}

// Kind says what sealed bytes are.
type Kind uint8

// The kinds. The comment lists the numbers that identify a piece of the kind.
const (
	KindRecord  Kind = 1 // of a log: kind of the record, group
	KindBatch   Kind = 2 // of a segment: group, generation, then partition, base offset, both times, length and count
	KindSection Kind = 3 // of a checkpoint file: group, op, place, kind and version of the section
	KindOffer   Kind = 4 // of a checkpoint that is being taken: group
	KindPiece   Kind = 5 // of the checkpoint that is being taken: group, op, offset
)

// numbersMax bounds the numbers about one piece.
const numbersMax = 9

// additionalData encodes what a piece is: its kind, owner and numbers.
func (v *Vault) additionalData(kind Kind, numbers []uint64) []byte {
	if len(numbers) > numbersMax {
		panic(fmt.Sprintf("cipher: %d numbers about a piece, at most %d", len(numbers), numbersMax))
	}
	b := make([]byte, 0, 1+len(v.owner)+8*numbersMax)
	b = append(append(b, byte(kind)), v.owner[:]...)
	for _, n := range numbers {
		b = binary.LittleEndian.AppendUint64(b, n)
	}
	return b
}

// Encrypt appends plain, sealed, to dst. They must not overlap.
func (v *Vault) Encrypt(dst, plain []byte, kind Kind, numbers ...uint64) []byte {
	return v.ring.Encrypt(dst, plain, v.additionalData(kind, numbers))
}

// HeadSize is how many of the Overhead bytes are in front of the ciphertext.
const HeadSize = idSize + nonceSize

// EncryptInPlace does what Seal does, without a copy. b holds HeadSize free bytes, the
// plaintext, and free bytes for the rest of Overhead.
func (v *Vault) EncryptInPlace(b []byte, kind Kind, numbers ...uint64) {
	k, nonce := v.ring.current, v.ring.nonce()
	copy(b, k.id[:])
	copy(b[idSize:], nonce[:])
	text := b[HeadSize:]
	k.mustAEAD(&nonce).Seal(text[:0], nonce[12:], text[:len(text)-tagSize], v.additionalData(kind, numbers))
}

// Decrypt decrypts sealed and appends the plaintext to dst. After an error dst is unchanged.
func (v *Vault) Decrypt(dst, sealed []byte, kind Kind, numbers ...uint64) ([]byte, error) {
	if v == nil {
		return (*Ring)(nil).Decrypt(dst, sealed, nil)
	}
	return v.ring.Decrypt(dst, sealed, v.additionalData(kind, numbers))
}

// DecryptInPlace does what Open does, without a copy: it overwrites sealed. After an error the
// bytes are lost.
func (v *Vault) DecryptInPlace(sealed []byte, kind Kind, numbers ...uint64) ([]byte, error) {
	if len(sealed) < Overhead {
		return v.Decrypt(nil, sealed, kind, numbers...)
	}
	return v.Decrypt(sealed[HeadSize:HeadSize], sealed, kind, numbers...)
}

// TagSize is how many free bytes EncryptDetached and DecryptDetached need behind the text.
const TagSize = tagSize

// EncryptDetached seals text in place, and returns the Overhead bytes apart from it, for a format
// that stores them elsewhere:
//
//	off  size  field
//	  0     8  key id
//	  8    24  nonce
//	 32    16  tag
//
// TagSize bytes behind text, within its capacity, are overwritten.
func (v *Vault) EncryptDetached(text []byte, kind Kind, numbers ...uint64) (rest [Overhead]byte) {
	mustHaveRoom(text)
	k, nonce := v.ring.current, v.ring.nonce()
	copy(rest[:], k.id[:])
	copy(rest[idSize:], nonce[:])
	sealed := k.mustAEAD(&nonce).Seal(text[:0], nonce[12:], text, v.additionalData(kind, numbers))
	copy(rest[HeadSize:], sealed[len(text):])
	return rest
}

// DecryptDetached decrypts text in place. TagSize bytes behind it, within its capacity, are
// overwritten; after an error text is lost.
func (v *Vault) DecryptDetached(text []byte, rest *[Overhead]byte, kind Kind, numbers ...uint64) error {
	mustHaveRoom(text)
	var ring *Ring
	if v != nil {
		ring = v.ring
	}
	k, err := ring.find(ID(rest[:idSize]))
	if err != nil {
		return err
	}
	sealed := append(text, rest[HeadSize:]...)
	_, err = k.open(sealed[:0], rest[idSize:HeadSize], sealed, v.additionalData(kind, numbers))
	return err
}

func mustHaveRoom(text []byte) {
	if cap(text)-len(text) < TagSize {
		panic(fmt.Sprintf("cipher: %d bytes of room behind the text, want %d", cap(text)-len(text), TagSize))
	}
}
