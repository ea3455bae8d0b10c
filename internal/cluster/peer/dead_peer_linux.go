package peer

import (
	"net"
	"syscall"
)

// userTimeout is TCP_USER_TIMEOUT, which package syscall does not name everywhere.
const userTimeout = 0x12

// detectDeadPeer has the system end a connection whose other end is gone. On an idle connection
// keep-alive probes find that out. With unacknowledged data there are no probes: by default TCP
// repeats the data for a quarter of an hour, in longer and longer intervals, and the node would
// stay cut off long after the network has healed. TCP_USER_TIMEOUT bounds that.
func detectDeadPeer(conn *net.TCPConn) {
	conn.SetKeepAliveConfig(keepAlive) // an error of either call shows again at the first use
	if raw, err := conn.SyscallConn(); err == nil {
		raw.Control(func(fd uintptr) {
			syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, userTimeout, int(idleTimeout.Milliseconds()))
		})
	}
}
