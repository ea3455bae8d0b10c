package clientprops

import (
	"bytes"
	"crypto"
	"crypto/sha1"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/pavlo-v-chernykh/keystore-go/v4"
	"github.com/youmark/pkcs8"
	"software.sslmate.com/src/go-pkcs12"
)

var (
	errStorePassword = errors.New("the store's password is wrong or missing: check ssl.truststore.password or ssl.keystore.password")
	errKey           = errors.New("cannot read the private key: check ssl.key.password; if that is right, convert the key with openssl pkey, as RSA, ECDSA or Ed25519")

	// pemBlock also matches a block whose lines a properties file has joined.
	pemBlock = regexp.MustCompile(`(?s)-----BEGIN ([A-Z0-9 ]+)-----(.*?)-----END [A-Z0-9 ]+-----`)
)

// store collects certificates and keys from PEM, DER, PKCS12 and JKS.
type store struct {
	password, keyPassword string
	wantsKey              bool

	certificates []*x509.Certificate
	keys         []any
}

func (s *store) add(b []byte) error {
	switch text, _ := decode(b); {
	case bytes.HasPrefix(b, []byte("\xfe\xed\xfe\xed")):
		return s.addJKS(b)
	case pemBlock.MatchString(text):
		return s.addPEM(text)
	case strings.Contains(text, "-----BEGIN"):
		return errors.New(`the PEM text has no END line: in a properties file, each of its lines but the last needs a \ at the end`)
	case !bytes.HasPrefix(b, []byte{0x30}):
		return errors.New("it is neither PEM, PKCS12 nor JKS: convert it with keytool -importkeystore -deststoretype PKCS12")
	case s.addCertificate(b) == nil:
		return nil
	}
	return s.addPKCS12(b)
}

func (s *store) addCertificate(der []byte) error {
	c, err := x509.ParseCertificate(der)
	if err != nil {
		return fmt.Errorf("a certificate is invalid (%w): remove it, or export it again", err)
	}
	s.certificates = append(s.certificates, c)
	return nil
}

func (s *store) addKey(der []byte) error {
	key, err := x509.ParsePKCS8PrivateKey(der)
	if err != nil {
		key, err = x509.ParsePKCS1PrivateKey(der)
	}
	if err != nil {
		key, err = x509.ParseECPrivateKey(der)
	}
	if err != nil && s.keyPassword != "" {
		key, err = pkcs8.ParsePKCS8PrivateKey(der, []byte(s.keyPassword))
	}
	if err != nil {
		return errKey
	}
	s.keys = append(s.keys, key)
	return nil
}

func (s *store) addPEM(text string) (err error) {
	for _, m := range pemBlock.FindAllStringSubmatch(text, -1) {
		// What cannot be decoded or decrypted fails to parse below.
		der, _ := base64.StdEncoding.DecodeString(strings.Join(strings.Fields(m[2]), ""))
		if block, _ := pem.Decode([]byte(m[0])); block != nil && block.Headers["DEK-Info"] != "" {
			//lint:ignore SA1019 OpenSSL has written such keys, and nobody else can have a local file decrypted.
			der, _ = x509.DecryptPEMBlock(block, []byte(s.keyPassword))
		}
		if m[1] == "CERTIFICATE" {
			err = s.addCertificate(der)
		} else if s.wantsKey && strings.HasSuffix(m[1], "PRIVATE KEY") {
			err = s.addKey(der)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (s *store) addPKCS12(b []byte) error {
	key, first, others, err := pkcs12.DecodeChain(b, s.password)
	if err == nil {
		s.keys, s.certificates = append(s.keys, key), append(s.certificates, first)
	} else {
		others, err = pkcs12.DecodeTrustStore(b, s.password)
	}
	switch s.certificates = append(s.certificates, others...); {
	case errors.Is(err, pkcs12.ErrIncorrectPassword):
		return errStorePassword
	case err != nil:
		return errors.New("cannot read it as PKCS12 with one key, or with trusted certificates: convert it to PEM with openssl pkcs12 -nodes")
	}
	return nil
}

func (s *store) addJKS(b []byte) error {
	jks := keystore.New(keystore.WithOrderedAliases(), keystore.WithCaseExactAliases())
	if s.password == "" {
		b = withoutPassword(b)
	}
	switch err := jks.Load(bytes.NewReader(b), []byte(s.password)); {
	case err == nil:
	case s.password != "" && strings.Contains(err.Error(), "invalid digest"):
		return errStorePassword
	default:
		return errors.New("the JKS file is corrupt: check it with keytool -list")
	}
	for _, alias := range jks.Aliases() {
		chain, _ := jks.GetPrivateKeyEntryCertificateChain(alias)
		if trusted, err := jks.GetTrustedCertificateEntry(alias); err == nil {
			chain = append(chain, trusted.Certificate)
		} else if !s.wantsKey {
			chain = chain[:min(len(chain), 1)] // Java trusts the certificate of a key, but not its issuers.
		} else if e, err := jks.GetPrivateKeyEntry(alias, []byte(s.keyPassword)); err != nil || s.addKey(e.PrivateKey) != nil {
			return errKey
		}
		for _, c := range chain {
			if err := s.addCertificate(c.Content); err != nil {
				return err
			}
		}
	}
	return nil
}

// withoutPassword gives a JKS file the digest of the empty password, at its end. Java checks none if it has no password, but the
// library always does.
func withoutPassword(jks []byte) []byte {
	body := jks[:max(len(jks)-sha1.Size, 0)]
	digest := sha1.Sum(slices.Concat([]byte("Mighty Aphrodite"), body)) // The format puts these words after the password.
	return slices.Concat(body, digest[:])
}

// chainOf returns the certificate of a key and its issuers. A store has them in any order, and often others too.
func (s *store) chainOf(key any) (chain []*x509.Certificate) {
	signer, isSigner := key.(crypto.Signer)
	isNext := func(c *x509.Certificate) bool {
		if len(chain) > 0 {
			return bytes.Equal(c.RawSubject, chain[len(chain)-1].RawIssuer) && !slices.ContainsFunc(chain, c.Equal)
		}
		public, ok := c.PublicKey.(interface{ Equal(crypto.PublicKey) bool })
		return ok && isSigner && public.Equal(signer.Public())
	}
	for i := slices.IndexFunc(s.certificates, isNext); i >= 0; i = slices.IndexFunc(s.certificates, isNext) {
		chain = append(chain, s.certificates[i])
	}
	return chain
}
