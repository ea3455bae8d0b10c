package auth

import (
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/sha256"
	"crypto/sha512"
	"crypto/subtle"
	"encoding/base64"
	"fmt"
	"hash"
	"math/big"
	"strconv"
	"strings"
)

// SCRAMMechanism is the SASL name of a variant of SCRAM (RFC 5802).
type SCRAMMechanism string

const (
	SCRAMSHA256 SCRAMMechanism = "SCRAM-SHA-256"
	SCRAMSHA512 SCRAMMechanism = "SCRAM-SHA-512"
)

var scramMechanisms = []SCRAMMechanism{SCRAMSHA256, SCRAMSHA512}

// The iterations that Kafka and its clients accept.
const (
	scramIterationsMin = 4096
	scramIterationsMax = 16384
)

func (m SCRAMMechanism) newHash() hash.Hash {
	if m == SCRAMSHA512 {
		return sha512.New()
	}
	return sha256.New()
}

func (m SCRAMMechanism) size() int { return m.newHash().Size() }

func (m SCRAMMechanism) sum(b []byte) []byte {
	h := m.newHash()
	h.Write(b)
	return h.Sum(nil)
}

func (m SCRAMMechanism) mac(key []byte, text string) []byte {
	h := hmac.New(m.newHash, key)
	h.Write([]byte(text))
	return h.Sum(nil)
}

// SCRAMKeys are what a server keeps of a password for one mechanism. They are not enough to sign in.
type SCRAMKeys struct {
	Mechanism  SCRAMMechanism
	Iterations int
	Salt       []byte

	storedKey, serverKey []byte
}

// NewSCRAMKeys returns the keys for a password that a client has salted.
func NewSCRAMKeys(m SCRAMMechanism, iterations int, salt, saltedPassword []byte) (SCRAMKeys, error) {
	switch {
	case iterations < scramIterationsMin || iterations > scramIterationsMax:
		return SCRAMKeys{}, fmt.Errorf("%d iterations, want %d to %d", iterations, scramIterationsMin, scramIterationsMax)
	case len(salt) < 1 || len(salt) > maxSaltLen:
		return SCRAMKeys{}, fmt.Errorf("the salt has %d bytes, want 1 to %d", len(salt), maxSaltLen)
	case len(saltedPassword) != m.size():
		return SCRAMKeys{}, fmt.Errorf("the salted password has %d bytes, want %d for %s", len(saltedPassword), m.size(), m)
	}
	return keysOfSalted(m, iterations, salt, saltedPassword), nil
}

func keysOfSalted(m SCRAMMechanism, iterations int, salt, salted []byte) SCRAMKeys {
	return SCRAMKeys{m, iterations, salt, m.sum(m.mac(salted, "Client Key")), m.mac(salted, "Server Key")}
}

// deriveSCRAMKeys does not normalize the password, because Kafka's clients do not.
func deriveSCRAMKeys(m SCRAMMechanism, iterations int, salt, password []byte) (SCRAMKeys, error) {
	salted, err := pbkdf2.Key(m.newHash, string(password), salt, iterations, m.size())
	return keysOfSalted(m, iterations, salt, salted), err
}

// DecoySCRAMKeys returns keys that accept no proof, for a user who has none. The same secret and name give the same
// salt, so that a client cannot tell from two attempts whether a user exists.
func DecoySCRAMKeys(m SCRAMMechanism, secret, name string) SCRAMKeys {
	salt := saltOf(m.mac([]byte(secret), "decoy salt of "+name))
	return SCRAMKeys{m, scramIterationsMin, salt, make([]byte, m.size()), make([]byte, m.size())}
}

// saltOf gives a random hash the form of the salts of Kafka's Java client, 130 bits in base 36, so that those do not stand out.
func saltOf(sum []byte) []byte {
	n := new(big.Int).SetBytes(sum)
	return n.Rsh(n, uint(8*len(sum)-130)).Append(nil, 36)
}

// Accepts reports whether a client that sends the proof for the messages of an exchange knows the password.
func (k *SCRAMKeys) Accepts(authMessage string, proof []byte) bool {
	clientKey := k.Mechanism.mac(k.storedKey, authMessage)
	if len(proof) != len(clientKey) {
		return false
	}
	subtle.XORBytes(clientKey, clientKey, proof)
	return hmac.Equal(k.Mechanism.sum(clientKey), k.storedKey)
}

// Sign returns the signature with which the server proves that it has the keys.
func (k *SCRAMKeys) Sign(authMessage string) []byte { return k.Mechanism.mac(k.serverKey, authMessage) }

func (k *SCRAMKeys) matches(password []byte) bool {
	derived, err := deriveSCRAMKeys(k.Mechanism, k.Iterations, k.Salt, password)
	return err == nil && hmac.Equal(derived.storedKey, k.storedKey)
}

// encode returns the keys in the form of RFC 5803, but with base64 without padding:
//
//	<mechanism>$<iterations>:<salt>$<stored key>:<server key>
func (k *SCRAMKeys) encode() string {
	text := base64.RawStdEncoding.EncodeToString
	return fmt.Sprintf("%s$%d:%s$%s:%s", k.Mechanism, k.Iterations, text(k.Salt), text(k.storedKey), text(k.serverKey))
}

// parseSCRAMKeys accepts exactly what encode writes.
func parseSCRAMKeys(m SCRAMMechanism, text string) (SCRAMKeys, error) {
	malformed := fmt.Errorf("%w: the keys of %s are malformed", ErrFormat, m)
	fields := strings.FieldsFunc(text, func(c rune) bool { return c == '$' || c == ':' })
	if len(fields) != 5 {
		return SCRAMKeys{}, malformed
	}
	// A field that does not parse stays empty, and fails the comparison below.
	k := SCRAMKeys{Mechanism: m}
	k.Iterations, _ = strconv.Atoi(fields[1])
	k.Salt, _ = parseBytes(fields[2], 1, maxSaltLen)
	k.storedKey, _ = parseBytes(fields[3], m.size(), m.size())
	k.serverKey, _ = parseBytes(fields[4], m.size(), m.size())
	if k.Iterations < scramIterationsMin || k.Iterations > scramIterationsMax || k.encode() != text {
		return SCRAMKeys{}, malformed
	}
	return k, nil
}
