package peer

import (
	"bytes"
	"context"
	"crypto/hkdf"
	"crypto/hmac"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
)

// SecretMin is the minimum length of a shared secret in bytes. Any client that connects receives an
// HMAC made with the secret, and can use it to guess the secret offline.
const SecretMin = 32

// keys are the HMAC keys derived from the shared secret. During a rotation of the secret, a node
// accepts proofs made with the previous secret, but makes its own only with the new one. The zero
// value disables authentication: it makes no proofs and accepts every peer.
type keys struct {
	own      []byte   // Signs the proofs of this node.
	accepted [][]byte // Verify the proofs of peers.
	// trusted ends when one of the keys is no longer accepted. The connections that were made with them end then too.
	trusted context.Context
	retire  context.CancelFunc
}

func newKeys(secret, previous []byte) (keys, error) {
	if len(secret) == 0 {
		return keys{}, nil
	}
	var k keys
	for _, s := range [][]byte{secret, previous} {
		switch {
		case len(s) == 0:
			continue
		case len(s) < SecretMin:
			return keys{}, fmt.Errorf("peer: a shared secret has %d bytes, want at least %d", len(s), SecretMin)
		}
		key, err := hkdf.Key(sha256.New, s, nil, "galgo links: proof of the shared secret", macSize)
		if err != nil {
			return keys{}, err
		}
		k.accepted = append(k.accepted, key)
	}
	k.own = k.accepted[0]
	return k, nil
}

// SetSecrets replaces Options.Secret and Options.Previous. If that retires a secret, the peers must connect again,
// because it may have leaked. Calls must not overlap.
func (l *Links) SetSecrets(secret, previous []byte) error {
	k, err := newKeys(secret, previous)
	if err != nil {
		return err
	}
	old := l.keys.Load()
	if k.prove() != old.prove() {
		return errors.New("peer: authentication cannot be switched while the links run")
	}
	k.trusted, k.retire = old.trusted, old.retire
	if slices.ContainsFunc(old.accepted, k.lacks) {
		k.trusted, k.retire = context.WithCancel(context.Background())
		defer old.retire()
	}
	l.keys.Store(&k)
	return nil
}

func (k *keys) lacks(key []byte) bool {
	return !slices.ContainsFunc(k.accepted, func(own []byte) bool { return bytes.Equal(own, key) })
}

func (k *keys) prove() bool { return k.own != nil }

// side identifies the step of the handshake that a proof belongs to. The HMAC covers it, so a proof
// cannot be replayed for another step.
type side byte

const (
	sideAccepted side = 1 + iota // The acceptor's challenge.
	sideDialed                   // The dialer's response to the challenge.
	sideVerdict                  // The acceptor's verdict.
)

// transcript holds the handshake messages so far, and the channel binding of the TLS session.
type transcript struct {
	hello, challenge, verdict []byte
	binding                   []byte   // empty without TLS
	introductions             [][]byte // of the dialer, then of the acceptor
}

// proof returns the HMAC of the transcript. Each part is prefixed with its length, so that
// different transcripts have different encodings.
func (t *transcript) proof(key []byte, s side) []byte {
	m := hmac.New(sha256.New, key)
	m.Write([]byte{byte(s)})
	for _, part := range append([][]byte{t.hello, t.challenge, t.verdict, t.binding}, t.introductions...) {
		n := len(part)
		m.Write([]byte{byte(n), byte(n >> 8)})
		m.Write(part)
	}
	return m.Sum(nil)
}

// sign returns this node's proof, or zeros if there is no secret.
func (k *keys) sign(t *transcript, s side) []byte {
	if !k.prove() {
		return make([]byte, macSize)
	}
	return t.proof(k.own, s)
}

// verify checks the proof of the other node.
func (k *keys) verify(t *transcript, s side, proof []byte) error {
	if !k.prove() {
		return nil
	}
	for _, key := range k.accepted {
		if hmac.Equal(t.proof(key, s), proof) {
			return nil
		}
	}
	return ErrProof
}
