//go:build !linux

package peer

import "net"

// detectDeadPeer makes the kernel close an idle connection whose peer is unreachable.
func detectDeadPeer(conn *net.TCPConn) { conn.SetKeepAliveConfig(keepAlive) }
