// Package cipher implements encryption at rest: authenticated encryption with AES-256-GCM, under a
// key that the operator holds. It deals only with bytes, keys and key ids; its callers decide where
// the bytes are stored.
//
// The storage packages use Vault, which combines a Ring with the identity of a data directory. A
// Ring holds the keys of a node: the current one, which encrypts, and older ones, which only
// decrypt.
//
// # Encrypted bytes
//
//	off  size  field
//	  0     8  key id      of the key that decrypts it
//	  8    24  nonce       random
//	 32     n  ciphertext  as long as the plaintext
//	  …    16  tag         over the ciphertext and the additional data
//
// This is XAES-256-GCM (c2sp.org/XAES-256-GCM): a key is derived from the master key and the first
// half of the nonce, and the second half is the GCM nonce under that key. The nonce is long enough
// to be random: after 2^80 nonces under one key, the chance of a collision is still 2^-32. A
// counter would be unsafe, because a crash, a recycled file or a restored backup could reset it.
//
// The additional data identifies the bytes: their kind, owner and position. It is not stored, but
// must be the same for encryption and decryption, so encrypted bytes that were moved elsewhere fail
// to decrypt.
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
	// Overhead is the number of bytes that encryption adds.
	Overhead = idSize + nonceSize + tagSize

	idSize    = 8
	nonceSize = 24
	tagSize   = 16
	blockSize = aes.BlockSize
)

// The HKDF info strings. A new format needs new strings, which changes the id of every key.
const (
	infoID      = "galgo at rest 1: key id"
	infoEncrypt = "galgo at rest 1: seal"
)

var (
	// ErrKey means that a string is not a valid key.
	ErrKey = errors.New("cipher: not a key: want the base64 of 32 bytes, as openssl rand -base64 32 prints it")
	// ErrKeyMissing means that the data is encrypted and no key is configured.
	ErrKeyMissing = errors.New("cipher: the data is encrypted and no key is configured")
	// ErrKeyUnknown means that the data was encrypted with a key that is not configured.
	ErrKeyUnknown = errors.New("cipher: encrypted with another key")
	// ErrNotEncrypted means that a key is configured and the data is not encrypted.
	ErrNotEncrypted = errors.New("cipher: the data is not encrypted, and a key is configured")
	// ErrDecrypt means that authentication failed: the data is corrupt, or was moved.
	ErrDecrypt = errors.New("cipher: decryption failed")
)

// ID identifies a key without revealing anything about it. Zero means no key.
type ID [idSize]byte

// String is the id in hexadecimal.
func (i ID) String() string { return hex.EncodeToString(i[:]) }

// Key encrypts and decrypts. It is safe for concurrent use.
type Key struct {
	id     ID
	master cipher.Block
	k1     [blockSize]byte // the CMAC subkey of the master key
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
	derived, err := hkdf.Key(sha256.New, secret, nil, infoEncrypt, KeySize)
	if err != nil {
		return nil, err
	}
	k, err := newMaster(derived)
	if err != nil {
		return nil, err
	}
	copy(k.id[:], id)
	return k, nil
}

// ParseKey parses a key from the configuration: the base64 of 32 bytes. The error never quotes the
// key.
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

// Encrypt appends the encryption of plain to dst. They must not overlap.
func (k *Key) Encrypt(dst, plain, additionalData []byte) []byte {
	var nonce [nonceSize]byte
	rand.Read(nonce[:]) // never fails: the runtime ends the process instead
	return k.encryptWith(&nonce, dst, plain, additionalData)
}

func (k *Key) encryptWith(nonce *[nonceSize]byte, dst, plain, additionalData []byte) []byte {
	dst = append(append(dst, k.id[:]...), nonce[:]...)
	return k.mustAEAD(nonce).Seal(dst, nonce[12:], plain, additionalData)
}

func (k *Key) mustAEAD(nonce *[nonceSize]byte) cipher.AEAD {
	aead, err := k.newAEAD(nonce[:])
	if err != nil {
		panic(fmt.Sprintf("cipher: bug: AES-256-GCM: %v", err)) // impossible with these constant sizes
	}
	return aead
}

// decrypt appends the plaintext to dst. text is the ciphertext, followed by the tag.
func (k *Key) decrypt(dst, nonce, text, additionalData []byte) ([]byte, error) {
	aead, err := k.newAEAD(nonce)
	if err != nil {
		return nil, err
	}
	plain, err := aead.Open(dst, nonce[12:], text, additionalData)
	if err != nil {
		return nil, fmt.Errorf("%w with key %v: the data is corrupt, or was moved from elsewhere", ErrDecrypt, k.id)
	}
	return plain, nil
}

// IDOf returns the id of the key that the bytes were encrypted with, or false if they are too
// short.
func IDOf(encrypted []byte) (id ID, ok bool) {
	if len(encrypted) < Overhead {
		return id, false
	}
	copy(id[:], encrypted)
	return id, true
}
