package auth

import (
	"cmp"
	"crypto/rand"
	"slices"
	"strings"
)

// StoredPassword is what the metadata keeps of a user's password: an argon2id hash, the keys of SCRAM, or both. Because
// they are one value, whatever replaces or restores a password does so for every way of signing in.
//
// Its text has the hash, the keys of SCRAM-SHA-256 and those of SCRAM-SHA-512 in this order, separated by spaces. In
// place of a missing hash it has noHash and random text. A cluster may derive the key of a user's login tokens from the
// text, and the keys of SCRAM follow from the password and a salt that any client can ask for.
type StoredPassword struct {
	hash  *encoded // nil if a Kafka client has set the password, which sends it already salted
	scram []SCRAMKeys
}

const noHash = "$none$"

// ParseStoredPassword reads what Encode returns. The error is ErrFormat.
func ParseStoredPassword(text string) (p StoredPassword, _ error) {
	parts := strings.Split(text, " ")
	if hasHash(text) {
		hash, err := parse(parts[0])
		if err != nil {
			return p, err
		}
		p.hash = &hash
	}
	parts = parts[1:]
	for _, m := range scramMechanisms {
		if len(parts) > 0 && strings.HasPrefix(parts[0], string(m)) {
			keys, err := parseSCRAMKeys(m, parts[0])
			if err != nil {
				return StoredPassword{}, err
			}
			p.scram, parts = append(p.scram, keys), parts[1:]
		}
	}
	if len(parts) > 0 {
		return StoredPassword{}, ErrFormat
	}
	return p, nil
}

func hasHash(text string) bool { return !strings.HasPrefix(text, noHash) }

// Encode returns the text to store.
func (p StoredPassword) Encode() string {
	text := noHash + rand.Text()
	if p.hash != nil {
		text = p.hash.String()
	}
	for i := range p.scram {
		text += " " + p.scram[i].encode()
	}
	return text
}

// IsEmpty reports whether no password signs the user in.
func (p StoredPassword) IsEmpty() bool { return p.hash == nil && len(p.scram) == 0 }

// Keys returns the keys for a mechanism.
func (p StoredPassword) Keys(m SCRAMMechanism) (SCRAMKeys, bool) {
	i := slices.IndexFunc(p.scram, func(k SCRAMKeys) bool { return k.Mechanism == m })
	if i < 0 {
		return SCRAMKeys{}, false
	}
	return p.scram[i], true
}

// With sets the keys of a new password. They replace a password that has a hash entirely, or the old one would still
// work. Otherwise each mechanism has its own password, as in Kafka, whose tools set them one at a time.
func (p StoredPassword) With(keys SCRAMKeys) StoredPassword {
	if p.hash != nil {
		p = StoredPassword{}
	}
	all := append(p.Without(keys.Mechanism).scram, keys)
	slices.SortFunc(all, func(a, b SCRAMKeys) int { return cmp.Compare(a.Mechanism, b.Mechanism) })
	return StoredPassword{scram: all}
}

// Without removes the keys of a mechanism. The hash goes with the last keys, because that is how Kafka's tools lock a user out.
func (p StoredPassword) Without(m SCRAMMechanism) StoredPassword {
	p.scram = slices.DeleteFunc(slices.Clone(p.scram), func(k SCRAMKeys) bool { return k.Mechanism == m })
	if len(p.scram) == 0 {
		return StoredPassword{}
	}
	return p
}

// AddSCRAMKeys returns the stored form of a password with its argon2id hash and the keys of all mechanisms.
func AddSCRAMKeys(hash string, password []byte) (string, error) {
	for _, m := range scramMechanisms {
		keys, err := deriveSCRAMKeys(m, scramIterationsMin, saltOf(m.sum([]byte(rand.Text()))), password)
		if err != nil {
			return "", err
		}
		hash += " " + keys.encode()
	}
	return hash, nil
}
