package auth

import (
	"bytes"
	"encoding/base64"
	"errors"
	"strings"
	"testing"
)

func decoded(text string) []byte {
	b, _ := base64.StdEncoding.DecodeString(text)
	return b
}

// The exchange is the example in section 3 of RFC 7677.
func TestSCRAMKeysMatchTheRFC(t *testing.T) {
	const nonce = "rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0"
	const message = "n=user,r=rOprNGfwEbeRWgbNEkqO,r=" + nonce + ",s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096,c=biws,r=" + nonce
	proof := decoded("dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=")
	keys, err := deriveSCRAMKeys(SCRAMSHA256, 4096, decoded("W22ZaJ0SNY7soEsUEjb6gQ=="), []byte("pencil"))
	if err != nil || !keys.Accepts(message, proof) || !bytes.Equal(keys.Sign(message), decoded("6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=")) {
		t.Fatalf("the example is not accepted, or has another signature: %v", err)
	}
	decoy := DecoySCRAMKeys(SCRAMSHA256, "secret", "user")
	if keys.Accepts(message+"x", proof) || keys.Accepts(message, proof[1:]) || keys.Accepts(message, nil) || decoy.Accepts(message, proof) {
		t.Error("a wrong proof is accepted")
	}
}

func keysFor(t testing.TB, m SCRAMMechanism, password string) SCRAMKeys {
	keys, err := deriveSCRAMKeys(m, scramIterationsMin, make([]byte, maxSaltLen), []byte(password))
	if err != nil {
		t.Fatal(err)
	}
	return keys
}

func TestChangesOfAStoredPassword(t *testing.T) {
	text, _ := AddSCRAMKeys(Hash([]byte("old"), [SaltLen]byte{}, Params{8, 1, 1}), []byte("old"))
	old, err := ParseStoredPassword(text)
	if err != nil || old.Encode() != text {
		t.Fatalf("%q: %v", text, err)
	}
	a, b := keysFor(t, SCRAMSHA512, "a"), keysFor(t, SCRAMSHA256, "b")
	for want, p := range map[string]StoredPassword{
		"old SCRAM-SHA-256 SCRAM-SHA-512": old,
		"old SCRAM-SHA-512":               old.Without(SCRAMSHA256),
		"a SCRAM-SHA-512":                 old.With(a),
		"a b SCRAM-SHA-256 SCRAM-SHA-512": old.With(a).With(b),
		"b SCRAM-SHA-256":                 old.With(keysFor(t, SCRAMSHA256, "a")).With(b),
		"":                                old.Without(SCRAMSHA256).Without(SCRAMSHA512),
	} {
		var got []string
		text := p.Encode()
		for _, password := range []string{"old", "a", "b", ""} {
			if right, err := Verify(text, []byte(password)); right || err != nil {
				got = append(got, password)
			}
		}
		for _, k := range p.scram {
			got = append(got, string(k.Mechanism))
		}
		// The metadata stores 512 bytes, and the most iterations take one more digit for each mechanism.
		if strings.Join(got, " ") != want || len(text)+2 > 512 || !hasHash(text) && text == p.Encode() {
			t.Errorf("%q of %d bytes has %q, want %q", text, len(text), got, want)
		}
	}
}

func FuzzStoredPassword(f *testing.F) {
	text := StoredPassword{}.With(keysFor(f, SCRAMSHA256, "a")).With(keysFor(f, SCRAMSHA512, "a")).Encode()
	for _, seed := range []string{text, text + " ", text[:100], strings.Replace(text, "4096", "99999", 1), noHash + " SCRAM-SHA-256$4096:$:"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		p, err := ParseStoredPassword(text)
		_, keys, _ := strings.Cut(text, " ")
		if _, again, _ := strings.Cut(p.Encode(), " "); err == nil && again != keys || err != nil && !errors.Is(err, ErrFormat) {
			t.Errorf("%q becomes %q: %v", keys, again, err)
		}
	})
}
