package socket

import (
	"net"
	"syscall"
)

// QuickAck makes the kernel send pending TCP acknowledgements immediately.
func QuickAck(conn net.Conn) {
	tcp, ok := Bare(conn).(syscall.Conn)
	if !ok {
		return
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return
	}
	raw.Control(func(fd uintptr) { // the next read reports any error
		syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, syscall.TCP_QUICKACK, 1)
	})
}
