package cli

import (
	"crypto/tls"
	"crypto/x509"
	"os"

	"galgo/client"
)

// The names of the transports, as on the command line of Apache Iggy.
const (
	transportTCP       = "tcp"
	transportQUIC      = "quic"
	transportWebSocket = "ws"
)

// transportFlags has the flags that say how to connect: the transport, and how to check the server's
// certificate.
type transportFlags struct {
	transport         string
	secure            bool
	caFile            string
	serverName        string
	insecure          bool
	certFile, keyFile string
}

func (c *transportFlags) flags(fs *flagSet) {
	fs.StringVar(&c.transport, "transport", c.transport, "how to reach the server: tcp, quic or ws (GALGO_TRANSPORT; default tcp)")
	fs.BoolVar(&c.secure, "tls", c.secure, "use TLS, and check the server's certificate; quic always does (GALGO_TLS=true)")
	fs.StringVar(&c.caFile, "tls-ca-file", c.caFile, "PEM file of the CAs to trust, instead of the system's; implies --tls (GALGO_TLS_CA_FILE)")
	fs.StringVar(&c.serverName, "tls-domain", c.serverName, "name that the certificate must have, instead of the host of the address; implies --tls (GALGO_TLS_DOMAIN)")
	fs.BoolVar(&c.insecure, "tls-insecure", c.insecure, "accept any certificate: a man in the middle can read the password; implies --tls")
	fs.StringVar(&c.certFile, "tls-cert-file", c.certFile, "PEM file of a client certificate; implies --tls, and signs in as its user if no other is given (GALGO_TLS_CERT_FILE)")
	fs.StringVar(&c.keyFile, "tls-key-file", c.keyFile, "PEM file of that certificate's key, if it is not in the same file (GALGO_TLS_KEY_FILE)")
}

// transport returns the transport from the flag, or else from the environment variable. The default
// is TCP.
func (e *env) transport() (client.Transport, error) {
	switch name := orElse(e.globals.transportFlags.transport, orElse(e.getenv("GALGO_TRANSPORT"), transportTCP)); name {
	case transportTCP:
		return client.TCP, nil
	case transportQUIC:
		return client.QUIC, nil
	case transportWebSocket, "websocket":
		return client.WebSocket, nil
	default:
		return 0, usagef("--transport %s: want tcp, quic or ws", name)
	}
}

// addressOf returns the server address for a transport, from the flags, the current context, the
// environment or the defaults, in that order of precedence.
func (e *env) addressOf(t client.Transport) string {
	if sources := e.addressSources(t); len(sources) > 0 {
		return sources[0].address
	}
	return withPorts("127.0.0.1", defaultPorts[t])
}

// usesTLS reports whether a flag or a variable asks for TLS.
func (e *env) usesTLS() bool {
	c := &e.globals.transportFlags
	on := e.getenv("GALGO_TLS") == "true"
	return on || c.secure || c.insecure || c.caFile+c.serverName+clientCertFile(e)+e.getenv("GALGO_TLS_CA_FILE")+e.getenv("GALGO_TLS_DOMAIN") != ""
}

// transportOptions returns the options of the client for the transport and for TLS.
func (e *env) transportOptions() ([]client.Option, error) {
	t, err := e.transport()
	if err != nil {
		return nil, err
	}
	options := []client.Option{client.WithTransport(t)}
	if !e.usesTLS() {
		return options, nil
	}
	config, err := e.tlsConfig()
	return append(options, client.WithTLS(config)), err
}

// tlsConfig says how the server's certificate is checked, and which one the client has.
func (e *env) tlsConfig() (config *tls.Config, err error) {
	c := &e.globals.transportFlags
	caFile, name := orElse(c.caFile, e.getenv("GALGO_TLS_CA_FILE")), orElse(c.serverName, e.getenv("GALGO_TLS_DOMAIN"))
	config = &tls.Config{ServerName: name, InsecureSkipVerify: c.insecure}
	if caFile != "" {
		if config.RootCAs, err = readRoots(caFile); err != nil {
			return nil, err
		}
	}
	certFile, keyFile := clientCertFile(e), orElse(c.keyFile, e.getenv("GALGO_TLS_KEY_FILE"))
	if certFile+keyFile == "" {
		return config, nil
	}
	pair, err := tls.LoadX509KeyPair(certFile, orElse(keyFile, certFile))
	if err != nil {
		return nil, usagef("--tls-cert-file %q and --tls-key-file %q: %v", certFile, keyFile, err)
	}
	// From Certificates, crypto/tls would silently omit one whose CA the server does not name, and nobody would say why.
	config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &pair, nil }
	return config, nil
}

func clientCertFile(e *env) string {
	return orElse(e.globals.transportFlags.certFile, e.getenv("GALGO_TLS_CERT_FILE"))
}

func readRoots(name string) (*x509.CertPool, error) {
	pem, err := os.ReadFile(name)
	if err != nil {
		return nil, usagef("--tls-ca-file: %v", err)
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(pem) {
		return nil, usagef("--tls-ca-file %s: no certificate in it, want PEM", name)
	}
	return roots, nil
}
