package cli

import (
	"net"
	"slices"
	"strconv"
	"strings"

	"galgo/client"
	"galgo/internal/config"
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

func isLoopback(addr string) bool {
	host, _, err := net.SplitHostPort(addr)
	return err == nil && config.IsLoopbackHost(host)
}

// containsAddresses reports whether one comma-separated list has all addresses of another. port completes both.
func containsAddresses(own, list, port string) bool {
	spelling := strings.NewReplacer(",localhost:", ","+defaultHost+":")
	split := func(list string) []string {
		return strings.Split(spelling.Replace(","+strings.ToLower(withPorts(list, port))), ",")
	}
	known := split(own)
	return !slices.ContainsFunc(split(list), func(address string) bool { return !slices.Contains(known, address) })
}

// checkAddress refuses a list with a malformed address. The error does not quote it, because a URL may contain a password.
func checkAddress(list string) error {
	for address := range strings.SplitSeq(list, ",") {
		host, port, _ := net.SplitHostPort(address)
		_, err := net.LookupPort("tcp", port)
		if err != nil || strings.ContainsAny(host, "/@ ") || len(host) > 1 && isID(host) {
			return usagef("invalid server address: want host or host:port, such as %s, or a comma-separated list; no URL", defaultAddress)
		}
	}
	return nil
}
