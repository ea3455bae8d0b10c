package transport

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"testing"
)

// The names are what Java's X500Principal.getName has returned for these bytes.
func TestSubjectsAsKafkaPrintsThem(t *testing.T) {
	for subject, want := range map[string]string{
		"301c310c300a060355040b1303646576310c300a06035504031303617070":                                                                           `CN=app,OU=dev`,
		"30413111300f060a0992268993f22c6401011301623111300f060a0992268993f22c640119160161310c300a06035504031303617070310b3009060355040613024445": `C=DE,CN=app,DC=a,UID=b`,
		"3020310a300806035504051301313112301006092a864886f70d0109011603614062":                                                                   `1.2.840.113549.1.9.1=#1603614062,2.5.4.5=#130131`,
		"301931173008060355040b130178300b06035504030c045a6fc3ab":                                                                                 `OU=x+CN=Zoë`,
		"30163114301206035504030c0b612c4f553d622b233b3c3e":                                                                                       `CN=a\,OU\=b\+\#\;\<\>`,
		"30123110300e0603550403130720206120622020":                                                                                               `CN=\ \ a b\ \ `,
	} {
		der, _ := hex.DecodeString(subject)
		if got := CertificateName(&tls.ConnectionState{PeerCertificates: []*x509.Certificate{{RawSubject: der}}}, "subject"); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestTheFirstSANOfAKindIsTheName(t *testing.T) {
	state := &tls.ConnectionState{PeerCertificates: []*x509.Certificate{{DNSNames: []string{"a.svc", "b.svc"}, EmailAddresses: []string{"a@b"}}}}
	for field, want := range map[string]string{"san_dns": "a.svc", "san_email": "a@b", "san_uri": "", "common_name": ""} {
		if got := CertificateName(state, field); got != want {
			t.Errorf("%s: got %q, want %q", field, got, want)
		}
	}
}

func TestAuthoritiesThatAreNotNamed(t *testing.T) {
	for name, c := range map[string]*x509.Certificate{
		"a client's own certificate": {RawSubject: []byte("app"), RawIssuer: []byte("ca")},
		"more than Java reads":       {IsCA: true, RawSubject: make([]byte, 32<<10)},
	} {
		if canBeNamed([]*x509.Certificate{c}) {
			t.Errorf("%s is named", name)
		}
	}
}
