//go:build !linux

package peer

import "net"

// detectDeadPeer has the system end a connection whose other end is gone.
func detectDeadPeer(conn *net.TCPConn) { conn.SetKeepAliveConfig(keepAlive) }
