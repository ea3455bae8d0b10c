package peer

import (
	"crypto/hkdf"
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
)

// SecretMin is the least length of a shared secret in bytes. Anybody who connects gets a proof
// made with it, and can then try secrets offline.
const SecretMin = 32

// keys are derived from the shared secret, and prove that a node knows it. While the secret is
// being replaced, proofs with the previous one are accepted, and none are made. The zero value
// is for a cluster without a secret: it proves nothing and accepts everything.
type keys struct {
	own      []byte   // makes the proofs of this node
	accepted [][]byte // check those of others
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

func (k *keys) prove() bool { return k.own != nil }

// side says who makes a proof. It is part of the proof, so that no proof can be used for
// another one.
type side byte

const (
	sideAccepted side = 1 + iota // the node that accepted the connection, with its challenge
	sideDialed                   // the node that dialed
	sideVerdict                  // the node that accepted, with its verdict
)

// transcript holds the messages of a handshake so far, and names its TLS session.
type transcript struct {
	hello, challenge, verdict []byte
	binding                   []byte // empty without TLS
}

// proof is the HMAC of the transcript. Each part follows its length, so that no two transcripts
// have the same bytes.
func (t *transcript) proof(key []byte, s side) []byte {
	m := hmac.New(sha256.New, key)
	m.Write([]byte{byte(s)})
	for _, part := range [][]byte{t.hello, t.challenge, t.verdict, t.binding} {
		n := len(part)
		m.Write([]byte{byte(n), byte(n >> 8)})
		m.Write(part)
	}
	return m.Sum(nil)
}

// sign returns the proof of this node; zeros without a secret.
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
