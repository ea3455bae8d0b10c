package issuer

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"time"

	"github.com/go-jose/go-jose/v4"

	"galgo/internal/config"
)

const (
	keySetMax  = 1 << 20
	keySetTime = 5 * time.Second // for a fetch
)

// CheckFiles reads the files that the issuers' settings name, so that a mistake in them shows at the start.
func (s *Set) CheckFiles() error {
	for at, i := range s.issuers {
		if err := checkFiles(&i.TrustedIssuer); err != nil {
			return fmt.Errorf("http.jwt.trusted_issuers.%d.%w", at, err)
		}
	}
	return nil
}

func checkFiles(t *config.TrustedIssuer) error {
	if t.JWKSFile == "" {
		return addCredentials(new(http.Client), http.Header{}, t)
	}
	keys, err := readKeys(t.JWKSFile)
	if err == nil && len(keys) == 0 {
		return fmt.Errorf("jwks_file: %s has no public RSA, EC or Ed25519 key for signatures", t.JWKSFile)
	}
	return err
}

// newKeyClient returns a client that follows no redirect, which could lead to plain HTTP.
func newKeyClient() http.Client {
	return http.Client{Timeout: keySetTime, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
}

func loadKeys(ctx context.Context, client http.Client, t *config.TrustedIssuer) ([]jose.JSONWebKey, error) {
	if t.JWKSFile != "" {
		return readKeys(t.JWKSFile)
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, t.JWKSURL, nil)
	if err != nil {
		return nil, err
	}
	if err := addCredentials(&client, request.Header, t); err != nil {
		return nil, err
	}
	response, err := client.Do(request)
	if _, ok := errors.AsType[x509.UnknownAuthorityError](err); ok {
		return nil, fmt.Errorf("%w; name its CA in jwks_ca_file", err)
	} else if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	switch response.StatusCode {
	case http.StatusOK:
		return decodeKeySet(response.Body)
	case http.StatusUnauthorized, http.StatusForbidden:
		return nil, fmt.Errorf("the issuer responded with status %d; put a token that it accepts in jwks_token_file", response.StatusCode)
	}
	return nil, fmt.Errorf("the issuer responded with status %d, want 200", response.StatusCode)
}

// addCredentials reads the CAs and the token for one fetch. Kubernetes replaces both while a pod runs.
func addCredentials(client *http.Client, header http.Header, t *config.TrustedIssuer) error {
	if t.JWKSCAFile != "" {
		text, err := os.ReadFile(t.JWKSCAFile)
		if err != nil {
			return fmt.Errorf("jwks_ca_file: %w", err)
		}
		roots := x509.NewCertPool()
		if !roots.AppendCertsFromPEM(trimmed(text)) {
			return fmt.Errorf("jwks_ca_file: %s contains no PEM certificate", t.JWKSCAFile)
		}
		client.Transport = &http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: &tls.Config{RootCAs: roots}, DisableKeepAlives: true}
	}
	if t.JWKSTokenFile != "" {
		token, err := os.ReadFile(t.JWKSTokenFile)
		if err != nil {
			return fmt.Errorf("jwks_token_file: %w", err)
		}
		if token = trimmed(token); len(bytes.Fields(token)) != 1 {
			return fmt.Errorf("jwks_token_file: %s must contain a token and nothing else", t.JWKSTokenFile)
		}
		header.Set("Authorization", "Bearer "+string(token))
	}
	return nil
}

// trimmed removes what editors put around a text.
func trimmed(text []byte) []byte { return bytes.TrimSpace(bytes.TrimPrefix(text, []byte("\ufeff"))) }

func decodeKeySet(r io.Reader) (keys []jose.JSONWebKey, _ error) {
	var listed struct{ Keys []json.RawMessage }
	if err := json.NewDecoder(io.LimitReader(r, keySetMax)).Decode(&listed); err != nil {
		return nil, fmt.Errorf("not a JSON Web Key Set of at most %d bytes: %w", keySetMax, err)
	}
	if listed.Keys == nil { // Unlike an empty list, a gateway's error message withdraws no key.
		return nil, errors.New(`not a JSON Web Key Set: it has no "keys"; an OpenID configuration has the right address in jwks_uri`)
	}
	for _, text := range listed.Keys {
		// RFC 7517, section 5: keys of unknown types are ignored.
		if k := new(jose.JSONWebKey); k.UnmarshalJSON(text) == nil && k.IsPublic() && k.Use != "enc" {
			keys = append(keys, *k)
		}
	}
	return keys, nil
}

// readKeys reads PEM blocks, or else a JSON Web Key Set.
func readKeys(file string) (keys []jose.JSONWebKey, _ error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, fmt.Errorf("jwks_file: %w", err)
	}
	text = trimmed(text)
	for block, rest := pem.Decode(text); block != nil && err == nil; block, rest = pem.Decode(rest) {
		var key jose.JSONWebKey
		key.Key, err = publicKeyIn(block)
		keys = append(keys, key)
	}
	if keys == nil {
		keys, err = decodeKeySet(bytes.NewReader(text))
	}
	if err != nil {
		return nil, fmt.Errorf("jwks_file: %s: %w", file, err)
	}
	return keys, nil
}

func publicKeyIn(block *pem.Block) (any, error) {
	switch block.Type {
	case "PUBLIC KEY":
		return x509.ParsePKIXPublicKey(block.Bytes)
	case "RSA PUBLIC KEY":
		return x509.ParsePKCS1PublicKey(block.Bytes)
	case "CERTIFICATE":
		c, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, err
		}
		return c.PublicKey, nil
	}
	return nil, fmt.Errorf("it has a PEM block %q, want public keys or certificates", block.Type)
}
