package cli

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"galgo/client"
)

// nodeOptions returns the options for a connection to one node of the cluster. Its address is that of the
// node's TCP listener, whatever transport reached the cluster.
func (e *env) nodeOptions() ([]client.Option, error) {
	login, err := e.login()
	if err != nil {
		return nil, err
	}
	transport, err := e.server().transportOptions()
	return append(transport, client.WithTransport(client.TCP), login), err
}

// nodeAddress returns where the login may be sent to reach a node. The server has the secret already, so it is trusted to
// name its nodes. But behind a forwarded port, the address that a node has for itself may lead to another server.
func (t *target) nodeAddress(ctx context.Context, m client.ClusterMetadata, n client.ClusterNode, over client.Transport) (string, error) {
	address := advertisedAddress(n, over)
	switch {
	case len(m.Nodes) == 1 && over == t.transport && !strings.Contains(t.address, ","):
		return t.address, nil
	case isLoopback(address) && !t.isOnThisMachine(ctx, m):
		return "", fmt.Errorf("the login is not sent to %s, because the cluster was reached at %s, and so that may be another server; run the command on the node's machine", address, t.address)
	}
	return address, nil
}

// isOnThisMachine reports whether a given address is a port of a node itself, on this machine.
func (t *target) isOnThisMachine(ctx context.Context, m client.ClusterMetadata) bool {
	for address := range strings.SplitSeq(t.address, ",") {
		host, port, _ := net.SplitHostPort(address)
		if !slices.ContainsFunc(m.Nodes, func(n client.ClusterNode) bool { return strconv.Itoa(int(portOf(n, t.transport))) == port }) {
			continue
		}
		ips, _ := net.DefaultResolver.LookupIP(ctx, "ip", orElse(host, defaultHost)) // An unknown host is not this machine.
		if slices.ContainsFunc(ips, func(ip net.IP) bool { return ip.IsLoopback() || ip.IsUnspecified() }) {
			return true
		}
	}
	return false
}
