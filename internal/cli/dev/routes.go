package dev

import (
	"encoding/binary"
	"fmt"
	"net/netip"
	"os"
	"strings"
)

// isFromOutside reports whether a client comes through a published port, and not from a container of the same network.
// The routes are read each time, because a container can join a network while it runs.
func isFromOutside(remote netip.Addr) bool {
	routes, err := os.ReadFile("/proc/net/route")
	return err == nil && isRouted(string(routes), remote)
}

// isRouted reports whether an address is a gateway, or behind one, according to Linux's table of IPv4 routes.
func isRouted(routes string, remote netip.Addr) bool {
	if !remote.Is4() || remote.IsLoopback() {
		return false
	}
	address, onLink := binary.NativeEndian.Uint32(remote.AsSlice()), false
	for line := range strings.Lines(routes) {
		var destination, gateway, mask uint32
		var other string
		if _, err := fmt.Sscanf(line, "%s %x %x %s %s %s %s %x", &other, &destination, &gateway, &other, &other, &other, &other, &mask); err != nil {
			continue // the header
		}
		if gateway == address {
			return true
		}
		onLink = onLink || gateway == 0 && address&mask == destination
	}
	return !onLink
}
