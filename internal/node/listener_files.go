package node

import (
	"cmp"
	"crypto/tls"
	"path/filepath"

	"galgo/internal/config"
	"galgo/internal/message/payload"
	"galgo/internal/protocol/transport"
)

// issuerUsersName is the file in system.runtime.path that maps trusted token issuers to users.
const issuerUsersName = "issuer_users.json"

// listenerFiles is what the listeners for clients take from files. A field is nil if its listener is off, or has no TLS.
type listenerFiles struct {
	tcp, quic, webSocket, http, kafka *tls.Config
	schemas                           *payload.Schemas
}

// loadListenerFiles reads all files that the listeners need, and opens no port.
func (n *Node) loadListenerFiles() (*listenerFiles, error) {
	err := n.issuers.CheckFiles()
	if err == nil && n.owned != nil {
		err = n.issuers.KeepUsers(filepath.Join(filepath.Dir(n.cfg.CurrentPath()), issuerUsersName))
	}
	if err != nil {
		return nil, err
	}
	at, files := n.cfg.Listen(), new(listenerFiles)
	for _, l := range []struct {
		setting, address string
		tls              config.TLS
		loaded           **tls.Config
	}{
		{"tcp.tls", at.TCP, n.cfg.TCP.TLS, &files.tcp},
		{"websocket.tls", at.WebSocket, n.cfg.WebSocket.TLS, &files.webSocket},
		{"http.tls", widestHTTP(at), n.cfg.HTTP.TLS, &files.http},
		{"kafka.tls", at.Kafka, n.cfg.Kafka.TLS, &files.kafka},
	} {
		*l.loaded, err = n.certificates.forListener(l.setting, l.tls, l.address)
		if err != nil {
			return nil, err
		}
	}
	if at.QUIC != "" {
		c := n.cfg.QUIC.Certificate
		files.quic, err = n.certificates.forClients(transport.CertificateSource{
			Setting: "quic.certificate", CertFile: c.CertFile, KeyFile: c.KeyFile,
			SelfSigned: c.SelfSigned, Always: c.SelfSigned, Exposed: !isLoopback(at.QUIC),
		}, c.Clients)
	}
	if err == nil && at.HTTP != "" {
		files.schemas, err = openSchemas(&n.cfg.Schemas)
	}
	return files, err
}

// widestHTTP returns the address of HTTP or of the schema registry, whichever more machines can reach. They share a certificate.
func widestHTTP(at config.Bound) string {
	if at.HTTP == "" || isLoopback(at.HTTP) {
		return cmp.Or(at.Schemas, at.HTTP)
	}
	return at.HTTP
}
