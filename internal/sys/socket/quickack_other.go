//go:build !linux

package socket

import "net"

// QuickAck does nothing on this system.
func QuickAck(net.Conn) {}
