package config

import (
	"errors"
	"net"
	"net/netip"
	"strconv"
)

const (
	hostSetting     = "cluster.host"
	defaultPeerPort = "9090"
)

// CheckHost checks a value of cluster.host.
func CheckHost(text string) error {
	if ip, err := netip.ParseAddr(text); err == nil && !ip.IsUnspecified() || err != nil && isHostName(text) {
		return nil
	}
	return errors.New("want the IP address or the host name at which others reach the machine, without a port, such as 10.0.0.4")
}

// spreadHost derives from cluster.host the addresses that are not set themselves. The listeners bind all interfaces, so
// that local clients keep working. A loopback address is bound alone, so that one machine can have a node on each.
func (l *loader) spreadHost() {
	c := &l.cfg
	host, bind := c.Cluster.Host, "0.0.0.0"
	if CheckHost(host) != nil {
		return
	}
	if IsLoopbackHost(host) {
		bind = host
	}
	derive := func(name, value string) {
		if l.sources.Of(name).Layer == LayerDefault {
			l.setKeyText(byName[name], value, l.sources.Of(hostSetting))
		}
	}
	for _, name := range []string{"tcp.address", "quic.address", "websocket.address", "http.address", "kafka.address"} {
		port := portOf(valueText(byName[name].at(c)))
		derive(name, net.JoinHostPort(bind, strconv.Itoa(port)))
	}
	switch cluster := &c.Cluster; {
	case len(cluster.Nodes) > 0 && (len(cluster.Join) == 0 || l.sources.Of("replica_id").Layer != LayerDefault): // It has its own entry.
	case c.NewCluster || len(cluster.Join) > 0 || cluster.PeerAddress != "" || cluster.Auth.SharedSecret != "" || cluster.SecretFile != "":
		derive(peerAddressSetting, net.JoinHostPort(host, defaultPeerPort))
		if hostOf(cluster.PeerAddress) != host {
			derive("tcp.advertised_address", host)
		}
	default:
		derive("tcp.advertised_address", host)
	}
}

// MayFound reports whether an empty node that lists no other may found a cluster. Settings without cluster.host are
// older than --new-cluster, and do without it.
func (c *Config) MayFound() bool { return c.NewCluster || c.Cluster.Host == "" }

// Dialable is the address at which this machine reaches a listener, which may be bound to all interfaces.
func Dialable(address string) string {
	host, port, err := net.SplitHostPort(address)
	if err == nil && (host == "" || net.ParseIP(host).IsUnspecified()) {
		return net.JoinHostPort("127.0.0.1", port) // a listener at [::] takes IPv4, too
	}
	return address
}
