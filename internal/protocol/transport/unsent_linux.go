package transport

import "syscall"

const tcpNotSentLowat = 25 // TCP_NOTSENT_LOWAT

// setUnsentMax ignores errors, because the connection works without the limit.
func setUnsentMax(conn syscall.Conn, bytes int) {
	if raw, err := conn.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { _ = syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, tcpNotSentLowat, bytes) })
	}
}
