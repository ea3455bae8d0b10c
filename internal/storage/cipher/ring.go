package cipher

import (
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
)

// KeysMax bounds the keys of a ring.
const KeysMax = 64

// Ring is a key ring. It encrypts with the current key, and decrypts with that or an older one. A
// node without encryption has a nil Ring.
type Ring struct {
	current *Key
	all     []*Key
	nonces  func([]byte) // nil: crypto/rand
}

// NewRing creates a ring from the current key and the older ones.
func NewRing(current *Key, older ...*Key) *Ring {
	return &Ring{current: current, all: append([]*Key{current}, older...)}
}

// ParseRing parses keys that are separated by commas or white space, the current key first. The
// error never quotes the keys.
func ParseRing(text string) (*Ring, error) {
	words := strings.FieldsFunc(text, func(r rune) bool { return r == ',' || r == ' ' || r == '\t' || r == '\n' || r == '\r' })
	switch {
	case len(words) == 0:
		return nil, ErrKey
	case len(words) > KeysMax:
		return nil, fmt.Errorf("cipher: %d keys, at most %d may be configured", len(words), KeysMax)
	}
	keys := make([]*Key, len(words))
	for i, w := range words {
		k, err := ParseKey(w)
		if err != nil {
			return nil, fmt.Errorf("key %d of %d: %w", i+1, len(words), err)
		}
		keys[i] = k
	}
	return NewRing(keys[0], keys[1:]...), nil
}

// WithNonces returns a ring that gets its nonces from fill, so that a simulation is reproducible.
// Use it only in tests: a repeated nonce reveals the plaintext.
func (r *Ring) WithNonces(fill func([]byte)) *Ring {
	return &Ring{current: r.current, all: r.all, nonces: fill}
}

func (r *Ring) nonce() (n [nonceSize]byte) {
	if r.nonces != nil {
		r.nonces(n[:])
	} else {
		rand.Read(n[:]) // never fails: the runtime ends the process instead
	}
	return n
}

// Holds reports whether the ring has the key with the given id.
func (r *Ring) Holds(id ID) bool {
	_, err := r.find(id)
	return err == nil
}

// Current returns the id of the current key, or zero for the nil ring.
func (r *Ring) Current() ID {
	if r == nil {
		return ID{}
	}
	return r.current.id
}

// Encrypt appends the encryption of plain with the current key to dst. They must not overlap.
func (r *Ring) Encrypt(dst, plain, additionalData []byte) []byte {
	nonce := r.nonce()
	return r.current.encryptWith(&nonce, dst, plain, additionalData)
}

// Decrypt appends the plaintext to dst. After an error dst is unchanged.
func (r *Ring) Decrypt(dst, encrypted, additionalData []byte) ([]byte, error) {
	id, ok := IDOf(encrypted)
	if !ok {
		return dst, fmt.Errorf("%w: %d bytes, want at least %d", ErrDecrypt, len(encrypted), Overhead)
	}
	k, err := r.find(id)
	if err != nil {
		return dst, err
	}
	nonce, text := encrypted[idSize:idSize+nonceSize], encrypted[idSize+nonceSize:]
	plain, err := k.decrypt(dst, nonce, text, additionalData)
	if err != nil {
		return dst, err
	}
	return plain, nil
}

func (r *Ring) find(id ID) (*Key, error) {
	if r == nil {
		return nil, fmt.Errorf("%w: it is encrypted with key %v", ErrKeyMissing, id)
	}
	i := slices.IndexFunc(r.all, func(k *Key) bool { return k.id == id })
	if i < 0 {
		return nil, fmt.Errorf("%w: it is key %v, and the one configured is %v", ErrKeyUnknown, id, r.current.id)
	}
	return r.all[i], nil
}

// Admit returns nil if the ring can be used with data that is encrypted with the given key. The
// zero id means unencrypted data. Call it before changing anything in a data directory.
func (r *Ring) Admit(key ID) error {
	switch {
	case key == ID{} && r == nil:
		return nil
	case key == ID{}:
		return ErrNotEncrypted
	}
	_, err := r.find(key)
	return err
}

// Derive returns a ring of another key, which gets its nonces where r does.
func (r *Ring) Derive(key *Key) *Ring { return NewRing(key).WithNonces(r.nonces) }
