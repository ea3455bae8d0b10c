package clientprops

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/pavlo-v-chernykh/keystore-go/v4"
	"github.com/youmark/pkcs8"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"
	"software.sslmate.com/src/go-pkcs12"

	"galgo/internal/api/adminapi"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// readText reads properties that have the file "store" beside them.
func readText(t *testing.T, text string, store []byte) (Properties, error) {
	path := filepath.Join(t.TempDir(), "store")
	must(0, errors.Join(os.WriteFile(path, store, 0o600), os.WriteFile(path+".properties", []byte(text), 0o600)))
	p, err := Read(path + ".properties")
	if shown := fmt.Sprint(err, p.Ignored, p.Brokers, p.Registry); strings.Contains(shown, "s3cret") {
		t.Errorf("a secret is shown: %s", shown)
	}
	return p, err
}

func TestFilesAsPeopleSaveThem(t *testing.T) {
	want := Properties{
		Brokers: []string{"a:9093", "b:9093"}, Registry: "https://registry:8081", Registries: []string{"https://registry:8081"}, Ignored: []string{"session.timeout.ms"},
		Security:    adminapi.MirrorSecurity{TLS: true, AnyHostname: true, Mechanism: "SCRAM-SHA-512"},
		Credentials: adminapi.MirrorCredentials{Username: "zoë", Password: `s3cret\n;ü`, RegistryUsername: "key", RegistryPassword: "s3cret"},
	}
	for _, name := range []string{"java", "librdkafka"} {
		text := string(must(os.ReadFile("testdata/" + name + ".properties")))
		for i, saved := range []string{
			text, "\ufeff" + text, strings.ReplaceAll(text, "\n", " \r\n"), strings.ReplaceAll(text, "=", " = "), "[default]\n" + text,
			must(charmap.ISO8859_1.NewEncoder().String(text)),
			must(unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(text)),
			must(unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM).NewEncoder().String(text)),
		} {
			if got, err := readText(t, saved, nil); !reflect.DeepEqual(got, want) {
				t.Errorf("%s, form %d: %+v, %v", name, i, got, err)
			}
		}
	}
}

func TestRefusalsNameTheCause(t *testing.T) {
	const oauth = "sasl.oauthbearer.token.endpoint.url=https://idp\nsasl.jaas.config=OAuthBearerLoginModule required clientId='a' clientSecret='s3cret'"
	for text, want := range map[string]string{
		"": "Kerberos",
		"sasl.jaas.config=com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true;": "Kerberos",
		"sasl.jaas.config=software.amazon.msk.auth.iam.IAMLoginModule required;":                 "MSK IAM",
		"sasl.jaas.config=PlainLoginModule required\nusername=a password=s3cret;":                "line 2: sasl.jaas.config",
		"sasl.jaas.config=PlainLoginModule required username=a password=“s3cret”;":               "straight quotes",
		"sasl.jaas.config=ScramLoginModule required username=a password=s3cret tokenauth=true;":  "delegation",

		"sasl.password=${file:/s3cret:key}":        "placeholder",
		"sasl.username=a\nssl.key.location=s3cret": "cannot read the file",
		"bootstrap.servers=a:s3cret@b:9092":        "host:port",
		"[other]\nsecurity.protocol=SSL":           "another section",
		oauth + " extension_logicalCluster='c';":   "extensions",
		oauth + ";\ns3cret":                        "<nil>",
	} {
		if _, err := readText(t, "security.protocol=SASL_SSL\n"+text, nil); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
	}
}

func TestStores(t *testing.T) {
	key, password := must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader)), []byte("s3cret")
	certificate := must(x509.ParseCertificate(must(x509.CreateCertificate(rand.Reader, new(x509.Certificate), new(x509.Certificate), key.Public(), key))))
	public := encodeCertificates([]*x509.Certificate{certificate})
	private := string(pem.EncodeToMemory(&pem.Block{Type: "ENCRYPTED PRIVATE KEY", Bytes: must(pkcs8.MarshalPrivateKey(key, password, nil))}))
	jks, stored := keystore.New(), new(bytes.Buffer)
	pair := keystore.PrivateKeyEntry{PrivateKey: must(x509.MarshalPKCS8PrivateKey(key)), CertificateChain: []keystore.Certificate{{Type: "X.509", Content: certificate.Raw}}}
	must(0, errors.Join(jks.SetPrivateKeyEntry("a", pair, password), jks.Store(stored, password)))

	const files = "ssl.truststore.location=store\nssl.keystore.location=store\nssl.keystore.password=s3cret\n"
	inline := strings.NewReplacer("\n", " \\\n").Replace
	for name, c := range map[string]struct {
		text  string
		store []byte
	}{
		"JKS":    {files, stored.Bytes()},
		"PKCS12": {files + "ssl.truststore.password=s3cret", must(pkcs12.Modern.Encode(key, certificate, nil, "s3cret"))},
		"PEM":    {files, []byte(private + public)},
		"inline": {"ssl.key.password=s3cret\nssl.truststore.certificates=" + inline(public) + "\nssl.keystore.certificate.chain=" + inline(public) + "\nssl.keystore.key=" + inline(private), nil},
	} {
		text := "security.protocol=SSL\n" + c.text
		p, err := readText(t, text, c.store)
		if _, pairErr := tls.X509KeyPair([]byte(p.Security.Certificate), []byte(p.Credentials.Key)); pairErr != nil || p.Security.CA != public {
			t.Errorf("%s: %v, %v", name, err, pairErr)
		}
		if _, err := readText(t, strings.ReplaceAll(text, "s3cret", "s3cret2"), c.store); !strings.Contains(fmt.Sprint(err), "password") {
			t.Errorf("%s with a wrong password: %v", name, err)
		}
	}
}

func FuzzProperties(f *testing.F) {
	f.Add(must(os.ReadFile("testdata/java.properties")))
	f.Fuzz(func(_ *testing.T, b []byte) {
		entries, _ := parse(b)
		r := reader{entries: entries, used: map[string]bool{}}
		r.readBrokers()
		r.readLogin(entry{})
		r.readRegistry()
	})
}
