package config

import "slices"

// protection is a switch that other settings turn on, because they serve nothing else. Whoever gives a key or a
// certificate believes that it is used, so only a switch that is set itself leaves it unused.
type protection struct {
	key, value string   // the switch, and its value when the protection is on
	by         []string // the keys that turn it on
	// only, if set, limits the row to some configurations.
	only func(*Config) bool
	// locksOut, if set, returns why the switch must not change by itself in a node whose last start had it off, or "".
	locksOut func(last, now *Config) string
}

const (
	encryptionSetting = "system.encryption.enabled"
	peerAuthSetting   = "cluster.auth.enabled"
	peerTLSSetting    = "cluster.tls.enabled"
)

// protections is applied in order, so a switch may turn on a later one. Encryption needs no locksOut, because the data
// directory records whether it is encrypted.
var protections = slices.Concat(
	[]protection{
		{key: encryptionSetting, value: "true", by: []string{"system.encryption.key", "system.encryption.key_file", "system.encryption.older_keys"}},
		// The log has the names that encryption hides, and its file is in the data directory.
		{key: "system.logging.file_enabled", value: "false", by: []string{encryptionSetting}},
		{key: peerAuthSetting, value: "true", by: []string{"cluster.auth.shared_secret", "cluster.auth.previous_shared_secret", secretFileSetting},
			only: isClustered, locksOut: peersWithoutSecret},
		{key: peerTLSSetting, value: "true", by: []string{"cluster.tls.cert_file", "cluster.tls.key_file", "cluster.tls.ca_file"},
			only: isClustered, locksOut: peersWithoutCertificate},
		{key: sharedTLS + ".enabled", value: "true", by: tlsFiles(sharedTLS)},
		clientsMustHaveCertificates(sharedTLS),
	},
	listenerProtections(),
)

func tlsFiles(section string) []string {
	return []string{section + ".cert_file", section + ".key_file", section + ".client_ca_file"}
}

func clientsMustHaveCertificates(section string) protection {
	return protection{key: section + ".client_auth", value: ClientAuthRequired, by: []string{section + ".client_ca_file"}}
}

func listenerProtections() (all []protection) {
	for _, section := range tlsSections {
		if byName[section+".enabled"] != nil {
			all = append(all, protection{key: section + ".enabled", value: "true", by: tlsFiles(section), locksOut: clientsWithoutTLS(section)})
		}
		if byName[section+".self_signed"] != nil {
			all = append(all, protection{key: section + ".self_signed", value: "false", by: []string{section + ".cert_file"}})
		}
		all = append(all, clientsMustHaveCertificates(section))
	}
	return all
}

func isClustered(c *Config) bool { return c.Cluster.Enabled }

func peersWithoutSecret(last, _ *Config) string {
	if !last.Cluster.HasLinks() {
		return ""
	}
	return "nodes with and without a secret refuse each other; set the switch to true on all nodes and restart them together, " +
		"or to false, which leaves the links open and allows a rolling restart"
}

func peersWithoutCertificate(last, now *Config) string {
	if !last.Cluster.HasLinks() || now.Cluster.TLS.AllowUnverified {
		return ""
	}
	return "this node would refuse those that have no certificate yet; set the switch to true, with cluster.tls.allow_unverified until all have one, " +
		"or to false, which leaves the certificate unused"
}

// clientsWithoutTLS lets a certificate that is new take effect, because its operator expects that.
func clientsWithoutTLS(tls string) func(last, now *Config) string {
	return func(last, _ *Config) string {
		if !isOn(last, section(tls)+".enabled") || !isOn(last, tls+".cert_file") {
			return ""
		}
		return "its clients may not use TLS; set the switch to true, or to false, which leaves the certificate unused"
	}
}

// isOn reports whether a switch is true, or a text is not empty.
func isOn(c *Config, name string) bool {
	switch p := byName[name].at(c).(type) {
	case *bool:
		return *p
	case *string:
		return *p != ""
	}
	panic("config: " + name + " is neither a switch nor a text")
}

// isSet reports whether a value comes from the operator, directly or through another setting.
func (l *loader) isSet(name string) bool { return l.sources.Of(name).Layer != LayerDefault }

// turnOnProtections sets each switch that is not set itself, if something is given for it.
func (l *loader) turnOnProtections() {
	for _, p := range protections {
		at := slices.IndexFunc(p.by, func(name string) bool { return isOn(&l.cfg, name) })
		if at < 0 || l.isSet(p.key) || p.only != nil && !p.only(&l.cfg) {
			continue
		}
		l.setKeyText(byName[p.key], p.value, l.sources.Of(p.by[at]))
		if p.locksOut != nil {
			l.checkLockout(p, p.by[at])
		}
	}
}

// checkLockout leaves the decision to the operator if a protection would cut off those who reached this node until now.
func (l *loader) checkLockout(p protection, cause string) {
	last := l.lastStart()
	if last == nil || isOn(last, p.key) {
		return
	}
	why := p.locksOut(last, &l.cfg)
	if why != "" {
		l.fail(ErrInvalid, cause, byName[cause].show(&l.cfg), l.whereOf(cause), "this turns on "+p.key+", which was off at the last start of this data directory, and "+why)
	}
}

// checkOpenLinks refuses links that other machines can use without the secret, unless the switch says so.
func (l *loader) checkOpenLinks() {
	c := &l.cfg.Cluster
	self, ok := c.Self()
	if !ok || !c.HasLinks() || c.Auth.Enabled || l.isSet(peerAuthSetting) || IsLoopbackHost(self.IP) {
		return
	}
	l.fail(ErrInvalid, "cluster.auth.shared_secret", "", "", "anybody who reaches "+self.PeerBind()+" could read and change all data; "+
		"give all nodes one secret, such as openssl rand -hex 32 prints, or set "+peerAuthSetting+" = false. "+
		"A cluster that has run without a secret takes one only in a restart of all nodes together, with "+peerAuthSetting+" = true")
}
