package cli

import (
	"net"
	"slices"
	"strconv"
	"strings"

	"galgo/client"
	"galgo/internal/cli/escape"
)

// defaultPorts has the port of each transport.
var defaultPorts = map[client.Transport]string{client.TCP: "8090", client.QUIC: "8080", client.WebSocket: "8092"}

// withPorts adds port to each address without one in a comma-separated list.
func withPorts(list, port string) string {
	var all []string
	for address := range strings.SplitSeq(list, ",") {
		address = strings.TrimSpace(address)
		if address == "" {
			continue
		}
		host, given, err := net.SplitHostPort(address)
		if err != nil { // no port, perhaps an IPv6 address
			host = strings.Trim(address, "[]")
		}
		all = append(all, net.JoinHostPort(host, orElse(given, port)))
	}
	return strings.Join(all, ",")
}

// portOf returns the port at which a node serves a transport, or 0 if it does not.
func portOf(n client.ClusterNode, t client.Transport) uint16 {
	return map[client.Transport]uint16{client.TCP: n.TCP, client.QUIC: n.QUIC, client.WebSocket: n.WebSocket}[t]
}

// advertisedAddress returns the address at which a node says that it serves a transport.
func advertisedAddress(n client.ClusterNode, t client.Transport) string {
	return net.JoinHostPort(n.Address, strconv.Itoa(int(portOf(n, t))))
}

// areLoopback reports whether all addresses of a list are on this machine.
func areLoopback(list string) bool {
	return !slices.ContainsFunc(strings.Split(list, ","), func(address string) bool { return !isLoopback(address) })
}

// addressSource is a flag, context or variable that gives an address.
type addressSource struct{ name, address string }

// addressSources returns the sources that give an address for a transport, in order of precedence.
func (e *env) addressSources(t client.Transport) []addressSource {
	p, _ := e.profile() // login reports the error
	all := []addressSource{
		{"the command line", e.globals.address}, {"--tcp-server-address", e.globals.address},
		{"context " + p.Active, p.context().Address}, {"GALGO_ADDRESS", e.getenv("GALGO_ADDRESS")},
	}
	for i := range all {
		all[i].address = withPorts(all[i].address, defaultPorts[t])
	}
	return slices.DeleteFunc(all, func(s addressSource) bool { return s.address == "" })
}

// printAddress prints, once, which address the command uses if two of addressSources disagree.
func (e *env) printAddress() {
	e.addressPrinted.Do(func() {
		t, _ := e.transport()
		sources, others := e.addressSources(t), ""
		for _, s := range sources {
			if s.address != sources[0].address {
				others += "; " + s.name + " is " + s.address
			}
		}
		if others != "" {
			e.say("Connecting to %s, set by %s%s.", escape.Text(sources[0].address), sources[0].name, escape.Text(others))
		}
	})
}

// checkAddress refuses a malformed address. The error does not quote it, because a URL may contain
// a password. For a valid address it calls printAddress.
func (e *env) checkAddress() error {
	for address := range strings.SplitSeq(e.serverAddress(), ",") {
		host, port, _ := net.SplitHostPort(address)
		if _, err := net.LookupPort("tcp", port); err != nil || strings.ContainsAny(host, "/@ ") || len(host) > 1 && isID(host) {
			return usagef("invalid server address: want host or host:port, such as %s, or a comma-separated list; no URL", defaultAddress)
		}
	}
	e.printAddress()
	return nil
}
