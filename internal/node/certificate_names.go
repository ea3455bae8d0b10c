package node

import (
	"crypto/tls"
	"net/netip"

	"galgo/internal/config"
)

// warnOfUnnamedHosts does not refuse the start, because a client may expect another name, as with --tls-domain, and a proxy
// may present another certificate.
func (n *Node) warnOfUnnamedHosts(files *listenerFiles) {
	self := n.advertisedSelf()
	check := func(setting string, secure *tls.Config, host string) {
		if secure == nil || host == "" || config.IsLoopbackHost(host) { // Loopback is also what a node without an advertised address tells.
			return
		}
		own, err := secure.GetCertificate(nil)
		if err == nil && own.Leaf != nil && own.Leaf.VerifyHostname(host) != nil {
			n.log.Warn("the certificate does not name the address that clients are told; add it to the certificate, or advertise a name that it has",
				"setting", setting, "address", host, "names", own.Leaf.DNSNames, "ips", own.Leaf.IPAddresses)
		}
	}
	check("tcp.tls", files.tcp, self.Host)
	check("websocket.tls", files.webSocket, self.Host)
	check("http.tls", files.http, self.Host)
	if !n.cfg.QUIC.Certificate.SelfSigned {
		check("quic.certificate", files.quic, self.Host)
	}
	for _, local := range []string{n.bound.Kafka, n.bound.KafkaExternal} {
		host, _ := n.cfg.KafkaEndpoint(self, local)
		ip, _ := netip.ParseAddr(host)
		if local != "" && !ip.IsUnspecified() { // Without a host of its own, each client is told the address that it has dialed.
			check("kafka.tls", files.kafka, host)
		}
	}
}

func (n *Node) advertisedSelf() config.Member {
	self, clustered := n.cfg.Cluster.Self()
	if clustered && n.cfg.Cluster.Enabled {
		return n.cfg.Advertise([]config.Node{self}, netip.Addr{})[0]
	}
	return n.cfg.AdvertisedNodes(n.bound, netip.Addr{})[0]
}
