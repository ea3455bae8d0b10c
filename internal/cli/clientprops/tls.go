package clientprops

import (
	"cmp"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

func (r *reader) readTLS() {
	r.Security.TLS = true
	r.get("ssl.truststore.type") // The content tells it. Java also reads PKCS12 where this says JKS.
	r.get("ssl.keystore.type")
	names := r.get("ssl.endpoint.identification.algorithm")
	r.Security.AnyHostname = names.line > 0 && slices.Contains([]string{"", `""`, "none"}, strings.ToLower(names.value))
	if e := r.get("enable.ssl.certificate.verification"); strings.EqualFold(e.value, "false") {
		r.fail(e, "a mirror always verifies the source: remove this line, and name the CA in ssl.ca.location")
	}
	r.readTrust()
	r.readIdentity()
}

func (r *reader) readTrust() {
	s := store{password: r.get("ssl.truststore.password").value}
	e := r.get("ssl.truststore.location", "ssl.truststore.certificates", "ssl.ca.location", "ssl.ca.pem")
	if e.value == "" || e.value == "probe" { // the system's
		return
	}
	if r.load(&s, e); len(s.certificates) == 0 {
		r.fail(e, "it has no certificate: name the one of the CA that has signed the brokers' certificates")
	}
	r.Security.CA = encodeCertificates(s.certificates)
}

func (r *reader) readIdentity() {
	s := store{wantsKey: true, password: r.get("ssl.keystore.password").value}
	s.keyPassword = cmp.Or(r.get("ssl.key.password").value, s.password)
	var last entry
	for _, key := range []string{
		"ssl.keystore.location", "ssl.keystore.certificate.chain", "ssl.keystore.key",
		"ssl.certificate.location", "ssl.certificate.pem", "ssl.key.location", "ssl.key.pem",
	} {
		if e := r.get(key); e.value != "" && e.value != last.value {
			r.load(&s, e)
			last = e
		}
	}
	if last.line == 0 {
		return
	}
	if len(s.keys) != 1 {
		r.fail(last, "found %d private keys: a client certificate needs exactly one", len(s.keys))
		return
	}
	chain := s.chainOf(s.keys[0])
	der, err := x509.MarshalPKCS8PrivateKey(s.keys[0])
	if len(chain) == 0 || err != nil {
		r.fail(last, "no certificate belongs to the private key: name the one that was issued for it")
	}
	r.Security.Certificate, r.Credentials.Key = encodeCertificates(chain), string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}))
}

func (r *reader) load(s *store, e entry) {
	b, err := []byte(e.value), error(nil)
	if strings.HasSuffix(e.key, ".location") {
		path := e.value
		if _, err := os.Stat(path); err != nil && !filepath.IsAbs(path) {
			path = filepath.Join(r.dir, path)
		}
		b, err = readFile(path)
	}
	if failure, ok := errors.AsType[*fs.PathError](err); ok { // The value may be a key instead of its path.
		r.fail(e, "cannot read the file (%v): name one on this machine, without quotes, and with / between folders", failure.Err)
		return
	}
	if err == nil {
		err = s.add(b)
	}
	if err != nil {
		r.fail(e, "%v", err)
	}
}

func encodeCertificates(all []*x509.Certificate) string {
	var text []byte
	for _, c := range all {
		text = append(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Raw})...)
	}
	return string(text)
}
