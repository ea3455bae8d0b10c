package config

import "strings"

// sharedTLS is the section whose certificate serves all listeners for clients.
const sharedTLS = "tls"

// tlsSections are those of the single listeners. Their keys override those of sharedTLS.
var tlsSections = []string{"tcp.tls", "quic.certificate", "websocket.tls", "http.tls", "kafka.tls"}

var sharedTLSKeys = []key{
	{name: "tls.enabled", def: "false", at: func(c *Config) any { return &c.TLS.Enabled },
		help: "serve TLS at all listeners for clients; the files below turn it on. The TLS keys of a single listener override these. The variables of this section begin with " + ownPrefix + sharedTLSVariables},
	{name: "tls.cert_file", def: "", at: func(c *Config) any { return &c.TLS.CertFile },
		help: certHelp},
	{name: "tls.key_file", def: "", at: func(c *Config) any { return &c.TLS.KeyFile },
		help: keyHelp},
	clientAuthKey(sharedTLS, sharedClients),
	clientCAKey(sharedTLS, sharedClients),
	clientUsernameKey(sharedTLS, sharedClients),
}

func sharedClients(c *Config) *ClientAuth { return &c.TLS.Clients }

// shareTLS gives each listener the values of sharedTLS that it does not have itself. The files then turn its TLS on; see
// protections. Incomplete settings are not passed on, so that validation reports them once.
func (l *loader) shareTLS() {
	shared := &l.cfg.TLS
	if shared.CertFile == "" || shared.KeyFile == "" {
		return
	}
	for _, section := range tlsSections {
		if !l.takesSharedTLS(section) {
			continue
		}
		if !isOn(&l.cfg, section+".cert_file") && !isOn(&l.cfg, section+".key_file") {
			l.inherit(section, "cert_file")
			l.inherit(section, "key_file")
		}
		if shared.Clients.CAFile == "" || l.admitsNoCertificates(sharedTLS) || l.admitsNoCertificates(section) {
			continue
		}
		if !isOn(&l.cfg, section+".client_ca_file") {
			l.inherit(section, "client_ca_file")
		}
		for _, name := range []string{"client_auth", "client_username"} {
			if !l.isSet(section + "." + name) {
				l.inherit(section, name)
			}
		}
	}
}

// takesSharedTLS lets the switch of the listener decide, and else that of sharedTLS.
func (l *loader) takesSharedTLS(section string) bool {
	for _, name := range []string{section + ".enabled", sharedTLS + ".enabled"} {
		if l.isSet(name) {
			return isOn(&l.cfg, name)
		}
	}
	return true
}

func (l *loader) admitsNoCertificates(section string) bool {
	name := section + ".client_auth"
	return l.isSet(name) && valueText(byName[name].at(&l.cfg)) == ClientAuthNone
}

func (l *loader) inherit(section, name string) {
	from := sharedTLS + "." + name
	if l.isSet(from) {
		l.setKeyText(byName[section+"."+name], valueText(byName[from].at(&l.cfg)), l.sources.Of(from))
	}
}

func (v *validation) sharedTLS(t *TLS) {
	switch {
	case !t.Enabled:
	case t.CertFile == "":
		v.add("tls.cert_file", "", "want the PEM file of the certificate for all listeners")
	case t.KeyFile == "":
		v.add("tls.key_file", "", "want the PEM file of the key beside tls.cert_file")
	}
}

// sharedTLSVariables begins the variables of sharedTLS. GALGO_TLS_CERT_FILE and GALGO_TLS_KEY_FILE are the client
// certificate of the commands, which often run with the same environment as the server.
const sharedTLSVariables = "SERVER_TLS_"

// sharedTLSHint returns advice for a variable that is named after a key of sharedTLS as those of other sections are, or "".
func sharedTLSHint(suffix string) string {
	rest, ok := strings.CutPrefix(suffix, "TLS_")
	if !ok || byEnv[sharedTLSVariables+rest] == nil {
		return ""
	}
	return "did you mean " + ownPrefix + sharedTLSVariables + rest + "?"
}

// checkCommandsCertificate refuses the certificate of the commands beside a server without TLS. It is of no use there,
// so it was likely meant for the listeners.
func (l *loader) checkCommandsCertificate() {
	const name = ownPrefix + "TLS_CERT_FILE"
	path := l.variableOfOthers[name]
	if path == "" {
		return
	}
	for _, section := range append([]string{sharedTLS}, tlsSections...) {
		if l.isSet(section+".enabled") || l.isSet(section+".cert_file") {
			return
		}
	}
	l.fail(ErrInvalid, name, path, "", "this is the client certificate of the commands, and turns on no TLS; for the listeners, set "+
		ownPrefix+sharedTLSVariables+"CERT_FILE and "+ownPrefix+sharedTLSVariables+"KEY_FILE, or else unset it or set tls.enabled = false")
}
