package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"os"
	"path/filepath"

	"galgo/internal/protocol/transport"
)

// kafkaTLS makes the listener that kafkaSettings names PLAINTEXT serve TLS.
const kafkaTLS = `listener.security.protocol.map=PLAINTEXT:SSL,CONTROLLER:PLAINTEXT
inter.broker.listener.name=PLAINTEXT
ssl.keystore.type=PEM
ssl.keystore.location=%[1]s
ssl.truststore.type=PEM
ssl.truststore.location=%[1]s
`

// tlsStage is the first load of eventStage with TLS between client and server.
func tlsStage() stage {
	ours := withTLS(func(file string) starter {
		return galgoForKafka(1, "GALGO_KAFKA_TLS_ENABLED=true", "GALGO_KAFKA_TLS_CERT_FILE="+file, "GALGO_KAFKA_TLS_KEY_FILE="+file)
	})
	theirs := withTLS(func(file string) starter { return kafkaNodes(1, fmt.Sprintf(kafkaTLS, file)) })
	return stage{
		name: "events with TLS", ours: withEvents(ours), theirs: withEvents(theirs), needs: []string{kafkaJars},
		rows: eventRows(fmt.Sprint("E", 2*len(eventLoads)+1), eventLoads[0], "one node, TLS"),
	}
}

// withTLS starts a server of Kafka's protocol with a PEM file that has a new key and its certificate.
func withTLS(serving func(file string) starter) starter {
	return func(ctx context.Context, o *options, dir string) (system, error) {
		certificate, err := transport.SelfSigned("127.0.0.1")
		if err != nil {
			return nil, err
		}
		key, err := x509.MarshalPKCS8PrivateKey(certificate.PrivateKey)
		if err != nil {
			return nil, err
		}
		text := append(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}), pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate.Certificate[0]})...)
		file, trusted := filepath.Join(dir, "server.pem"), x509.NewCertPool()
		if err := os.WriteFile(file, text, 0o600); err != nil {
			return nil, err
		}
		s, err := serving(file)(ctx, o, dir)
		if err == nil {
			trusted.AppendCertsFromPEM(text)
			s.(*kafkaServer).tls = &tls.Config{RootCAs: trusted}
		}
		return s, err
	}
}
