package transport

import "syscall"

// setQuickAck makes the kernel send pending TCP acknowledgements immediately.
func setQuickAck(conn syscall.Conn) {
	raw, err := conn.SyscallConn()
	if err != nil {
		return
	}
	raw.Control(func(fd uintptr) { // the next read reports any error
		syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, syscall.TCP_QUICKACK, 1)
	})
}
