package cipher

import (
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
)

// KeysMax bounds the keys of a ring.
const KeysMax = 64

// Ring seals with one key, and opens what that key or an older one sealed. The nil Ring is
// the one of a node without a key.
type Ring struct {
	current *Key
	all     []*Key
	nonces  func([]byte) // nil: crypto/rand
}

// NewRing makes a ring from the key to seal with and the older ones.
func NewRing(current *Key, older ...*Key) *Ring {
	return &Ring{current: current, all: append([]*Key{current}, older...)}
}

// ParseRing reads keys as an operator writes them, the current one first, with commas or
// white space between. The error holds nothing of the text.
func ParseRing(text string) (*Ring, error) {
	words := strings.FieldsFunc(text, func(r rune) bool { return r == ',' || r == ' ' || r == '\t' || r == '\n' || r == '\r' })
	switch {
	case len(words) == 0:
		return nil, ErrKey
	case len(words) > KeysMax:
		return nil, fmt.Errorf("cipher: %d keys, at most %d", len(words), KeysMax)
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

// WithNonces returns a ring that gets its nonces from fill, so that a simulation can be
// repeated. Use it only in tests: two equal nonces under one key reveal what was sealed.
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

// Holds reports whether the ring has the key of that id.
func (r *Ring) Holds(id ID) bool {
	_, err := r.find(id)
	return err == nil
}

// Current returns the id of the key that the ring seals with; zero for the nil ring.
func (r *Ring) Current() ID {
	if r == nil {
		return ID{}
	}
	return r.current.id
}

// Encrypt appends plain, sealed under the current key, to dst. They must not overlap.
func (r *Ring) Encrypt(dst, plain, additionalData []byte) []byte {
	nonce := r.nonce()
	return r.current.sealWith(&nonce, dst, plain, additionalData)
}

// Decrypt decrypts sealed and appends the plaintext to dst. After an error dst is unchanged.
func (r *Ring) Decrypt(dst, sealed, additionalData []byte) ([]byte, error) {
	id, ok := IDOf(sealed)
	if !ok {
		return dst, fmt.Errorf("%w: %d bytes, want at least %d", ErrDecrypt, len(sealed), Overhead)
	}
	k, err := r.find(id)
	if err != nil {
		return dst, err
	}
	nonce, text := sealed[idSize:idSize+nonceSize], sealed[idSize+nonceSize:]
	plain, err := k.open(dst, nonce, text, additionalData)
	if err != nil {
		return dst, err
	}
	return plain, nil
}

func (r *Ring) find(id ID) (*Key, error) {
	if r == nil {
		return nil, fmt.Errorf("%w: it is sealed under key %v", ErrKeyMissing, id)
	}
	i := slices.IndexFunc(r.all, func(k *Key) bool { return k.id == id })
	if i < 0 {
		return nil, fmt.Errorf("%w: it is key %v, and the one configured is %v", ErrKeyUnknown, id, r.current.id)
	}
	return r.all[i], nil
}

// Admit returns nil if the ring fits data that are sealed under a key; the zero id stands
// for data in the clear. Call it before anything in a data directory is changed.
func (r *Ring) Admit(sealedUnder ID) error {
	switch {
	case sealedUnder == ID{} && r == nil:
		return nil
	case sealedUnder == ID{}:
		return ErrNotEncrypted
	}
	_, err := r.find(sealedUnder)
	return err
}
