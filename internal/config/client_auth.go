package config

// The values of client_auth.
const (
	ClientAuthNone     = "none"
	ClientAuthOptional = "optional"
	ClientAuthRequired = "required"
)

// ClientAuth is how a listener treats the certificates of clients.
type ClientAuth struct {
	Mode     string
	CAFile   string // PEM, reloaded when it changes
	Username string // the field of a certificate that names its user
}

func clientAuthKey(section string, of func(*Config) *ClientAuth) key {
	return key{name: section + ".client_auth", def: ClientAuthNone, oneOf: []string{ClientAuthNone, ClientAuthOptional, ClientAuthRequired},
		at: func(c *Config) any { return &of(c).Mode }, help: "whether clients may or must have a certificate. With one, a client can sign in as the user that it names, except root"}
}

func clientCAKey(section string, of func(*Config) *ClientAuth) key {
	return key{name: section + ".client_ca_file", def: "",
		at: func(c *Config) any { return &of(c).CAFile }, help: "PEM file of the CAs that sign the certificates of clients; reloaded when it changes. With it, client_auth defaults to required"}
}

const clientUsernameDefault = "common_name"

func clientUsernameKey(section string, of func(*Config) *ClientAuth) key {
	return key{name: section + ".client_username", def: clientUsernameDefault, oneOf: []string{clientUsernameDefault, "subject", "san_uri", "san_dns", "san_email"},
		at: func(c *Config) any { return &of(c).Username }, help: "the field of a client's certificate that is the name of its user"}
}

func tcpClients(c *Config) *ClientAuth       { return &c.TCP.TLS.Clients }
func quicClients(c *Config) *ClientAuth      { return &c.QUIC.Certificate.Clients }
func webSocketClients(c *Config) *ClientAuth { return &c.WebSocket.TLS.Clients }
func httpClients(c *Config) *ClientAuth      { return &c.HTTP.TLS.Clients }
func kafkaClients(c *Config) *ClientAuth     { return &c.Kafka.TLS.Clients }

// clientAuth refuses settings with which a listener would seem to check certificates, and would not.
func (v *validation) clientAuth(c *Config) {
	for _, l := range []struct {
		section string
		secure  bool
		*ClientAuth
	}{
		{sharedTLS, true, sharedClients(c)},
		{"tcp.tls", c.TCP.TLS.Enabled, tcpClients(c)},
		{"quic.certificate", true, quicClients(c)},
		{"websocket.tls", c.WebSocket.TLS.Enabled, webSocketClients(c)},
		{"http.tls", c.HTTP.TLS.Enabled, httpClients(c)},
		{"kafka.tls", c.Kafka.TLS.Enabled, kafkaClients(c)},
	} {
		switch mode, file := l.section+".client_auth", l.section+".client_ca_file"; {
		case l.Mode == ClientAuthNone && l.CAFile != "":
			v.add(mode, l.Mode, "want optional or required, as "+file+" is set")
		case l.Mode == ClientAuthNone && l.Username != clientUsernameDefault:
			v.add(mode, l.Mode, "want optional or required, as "+l.section+".client_username is set")
		case l.Mode == ClientAuthNone:
		case l.CAFile == "":
			v.add(file, "", "want the PEM file of the CAs that sign the certificates of clients, as "+mode+" is "+l.Mode)
		case !l.secure:
			v.add(mode, l.Mode, "want none, or "+l.section+".enabled = true")
		}
	}
	if c.Kafka.AllowPlaintext && c.Kafka.TLS.Clients.Mode == ClientAuthRequired {
		v.add("kafka.tls.allow_plaintext", "true", "want false, or kafka.tls.client_auth = optional, because a client without TLS has no certificate")
	}
}
