package peer

import (
	"net"
	"syscall"
)

// userTimeout is TCP_USER_TIMEOUT, which package syscall does not define for all architectures.
const userTimeout = 0x12

// detectDeadPeer makes the kernel close a connection whose peer is unreachable. Keep-alive probes
// detect that on an idle connection, but TCP sends no probes while data is unacknowledged. By
// default it then retransmits for about 15 minutes with exponential backoff, and the node would
// stay disconnected long after the network has recovered. TCP_USER_TIMEOUT limits that time.
func detectDeadPeer(conn *net.TCPConn) {
	conn.SetKeepAliveConfig(keepAlive) // Errors are ignored here: a broken connection fails at its first use.
	if raw, err := conn.SyscallConn(); err == nil {
		raw.Control(func(fd uintptr) {
			syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, userTimeout, int(idleTimeout.Milliseconds()))
		})
	}
}
