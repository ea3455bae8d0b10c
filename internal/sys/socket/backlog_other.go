//go:build !linux

package socket

import "net"

// BacklogOf knows nothing on this system.
func BacklogOf(net.Conn) Backlog { return Backlog{} }

// Drain does not wait on this system.
func Drain(net.Conn, func(bytes int)) error { return nil }
