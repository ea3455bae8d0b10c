// Package cipher seals (encrypts and authenticates) what a node keeps on its disk, with
// AES-256-GCM under a key that the operator holds. It knows only bytes, keys and their ids;
// where sealed bytes are stored is up to its callers.
//
// Start with Vault, which the storage packages use. It is a Ring, the keys of a node,
// together with the identity of a data directory. A Ring is made of Keys: one to seal
// with, and older ones that still open what they sealed.
//
// # Sealed bytes
//
//	off  size  field
//	  0     8  key id      which key opens it
//	  8    24  nonce       random
//	 32     n  ciphertext  as long as what was sealed
//	  …    16  tag         over the ciphertext and what it is about
//
// This is XAES-256-GCM (c2sp.org/XAES-256-GCM): a key is derived from the master key and
// the first half of the nonce, and the second half is the nonce of GCM under that key. The
// nonce is long enough to be random: after 2^80 nonces under one key, the chance that two
// were equal is still 2^-32. A counter would be unsafe, since a crash, a recycled file or a
// restored copy could set it back.
//
// The additional data say what the bytes are: their kind, owner and place. They are not
// stored, but must be the same for sealing and for opening. So sealed bytes that were moved
// elsewhere do not open.
package cipher

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"
)

const (
	// KeySize is the length of a key in bytes.
	KeySize = 32
	// Overhead is how many bytes longer sealed bytes are.
	Overhead = idSize + nonceSize + tagSize

	idSize    = 8
	nonceSize = 24
	tagSize   = 16
	blockSize = aes.BlockSize
)

// What keys are derived for. A change of the format needs other texts here, and so
// changes the id of every key.
const (
	infoID   = "galgo at rest 1: key id"
	infoSeal = "galgo at rest 1: seal"
)

var (
	// ErrKey: a text holds no key.
	ErrKey = errors.New("cipher: not a key: want the base64 of 32 bytes, as openssl rand -base64 32 prints it")
	// ErrKeyMissing: the data are sealed, and no key is configured.
	ErrKeyMissing = errors.New("cipher: the data are sealed and no key is configured")
	// ErrKeyUnknown: the data were sealed under a key that is not configured.
	ErrKeyUnknown = errors.New("cipher: sealed under another key")
	// ErrNotEncrypted: a key is configured, and the data are not sealed.
	ErrNotEncrypted = errors.New("cipher: the data are not sealed, and a key is configured")
	// ErrDecrypt: the data do not open under their key: they are damaged, or were moved.
	ErrDecrypt = errors.New("cipher: sealed bytes do not open")
)

// ID identifies a key without revealing anything about it. Zero stands for no key.
type ID [idSize]byte

// String is the id in hexadecimal.
func (i ID) String() string { return hex.EncodeToString(i[:]) }

// Key seals and opens. It may be used by many goroutines.
type Key struct {
	id     ID
	master cipher.Block
	k1     [blockSize]byte // of CMAC under the master key
}

// NewKey makes a key from 32 bytes.
func NewKey(secret []byte) (*Key, error) {
	if len(secret) != KeySize {
		return nil, ErrKey
	}
	id, err := hkdf.Key(sha256.New, secret, nil, infoID, idSize)
	if err != nil {
		return nil, err
	}
	seal, err := hkdf.Key(sha256.New, secret, nil, infoSeal, KeySize)
	if err != nil {
		return nil, err
	}
	k, err := newMaster(seal)
	if err != nil {
		return nil, err
	}
	copy(k.id[:], id)
	return k, nil
}

// ParseKey reads a key as an operator writes it: base64 of 32 bytes. The error holds
// nothing of the text.
func ParseKey(text string) (*Key, error) {
	secret, err := base64.StdEncoding.DecodeString(strings.TrimSpace(text))
	if err != nil {
		return nil, ErrKey
	}
	return NewKey(secret)
}

// newMaster prepares a key for XAES-256-GCM.
func newMaster(secret []byte) (*Key, error) {
	master, err := aes.NewCipher(secret)
	if err != nil {
		return nil, err
	}
	k := &Key{master: master}
	master.Encrypt(k.k1[:], k.k1[:])
	var carry byte
	for i := len(k.k1) - 1; i >= 0; i-- {
		carry, k.k1[i] = k.k1[i]>>7, k.k1[i]<<1|carry
	}
	k.k1[len(k.k1)-1] ^= carry * 0x87
	return k, nil
}

// ID returns the key's id.
func (k *Key) ID() ID { return k.id }

// newAEAD returns the AEAD for nonces that begin with these 12 bytes.
func (k *Key) newAEAD(prefix []byte) (cipher.AEAD, error) {
	var derived [KeySize]byte
	for i := range 2 {
		m := [blockSize]byte{0, byte(i + 1), 'X', 0}
		copy(m[4:], prefix[:12])
		for j := range m {
			m[j] ^= k.k1[j]
		}
		k.master.Encrypt(derived[i*blockSize:], m[:])
	}
	block, err := aes.NewCipher(derived[:])
	if err != nil {
		return nil, err
	}
	return cipher.NewGCM(block)
}

// Encrypt appends plain, sealed, to dst. They must not overlap.
func (k *Key) Encrypt(dst, plain, additionalData []byte) []byte {
	var nonce [nonceSize]byte
	rand.Read(nonce[:]) // never fails: the runtime ends the process instead
	return k.sealWith(&nonce, dst, plain, additionalData)
}

func (k *Key) sealWith(nonce *[nonceSize]byte, dst, plain, additionalData []byte) []byte {
	dst = append(append(dst, k.id[:]...), nonce[:]...)
	return k.mustAEAD(nonce).Seal(dst, nonce[12:], plain, additionalData)
}

func (k *Key) mustAEAD(nonce *[nonceSize]byte) cipher.AEAD {
	aead, err := k.newAEAD(nonce[:])
	if err != nil {
		panic(fmt.Sprintf("cipher: AES-256-GCM: %v", err)) // of sizes that are constant
	}
	return aead
}

// open appends the plaintext to dst. text is the ciphertext, followed by the tag.
func (k *Key) open(dst, nonce, text, additionalData []byte) ([]byte, error) {
	aead, err := k.newAEAD(nonce)
	if err != nil {
		return nil, err
	}
	plain, err := aead.Open(dst, nonce[12:], text, additionalData)
	if err != nil {
		return nil, fmt.Errorf("%w under key %v: damaged, or not what it is taken for", ErrDecrypt, k.id)
	}
	return plain, nil
}

// IDOf returns the id of the key that bytes were sealed under; false if they are too
// short to be sealed bytes.
func IDOf(sealed []byte) (id ID, ok bool) {
	if len(sealed) < Overhead {
		return id, false
	}
	copy(id[:], sealed)
	return id, true
}
