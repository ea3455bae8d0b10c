package dev

import (
	"net"
	"net/netip"
	"testing"
)

func TestClientsOfAContainerAreSentBackTheWayTheyCame(t *testing.T) {
	const routes = "Iface\tDestination\tGateway \tFlags\tRefCnt\tUse\tMetric\tMask\t\tMTU\tWindow\tIRTT\n" +
		"eth0\t00000000\t010011AC\t0003\t0\t0\t0\t00000000\t0\t0\t0\n" +
		"eth0\t000011AC\t00000000\t0001\t0\t0\t0\t0000FFFF\t0\t0\t0\n"
	m := portMap{
		isPublished: func(a netip.Addr) bool { return isRouted(routes, a) },
		dialed:      map[netip.Addr]string{netip.MustParseAddr("10.0.0.7"): "builder:32768"},
	}
	local := &net.TCPAddr{IP: net.ParseIP("172.17.0.2"), Port: 9092}
	for remote, want := range map[string]string{
		"172.17.0.1":   "127.0.0.1:9092", // the gateway
		"192.168.65.1": "127.0.0.1:9092", // behind it
		"172.17.0.2":   "127.0.0.1:9092", // a forwarder inside the container's network namespace
		"172.17.0.3":   "172.17.0.2:9092",
		"10.0.0.7":     "builder:32768",
	} {
		if got := m.Outside(local, &net.TCPAddr{IP: net.ParseIP(remote), Port: 40000}); got != want {
			t.Errorf("%s is sent to %s, want %s", remote, got, want)
		}
	}
}
