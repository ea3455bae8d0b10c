//go:build (amd64 || arm64) && !race

package socket

import (
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// shortMax limits the bytes of a raw call, because the garbage collector cannot stop a goroutine
// during one.
const shortMax = 64 << 10

// quickConn embeds *net.TCPConn rather than net.Conn, so that net.Buffers still uses a single
// writev.
type quickConn struct {
	*net.TCPConn
	raw     syscall.RawConn
	in, out shortCall
	tryOut  func(fd uintptr)
}

// shortCall is recvfrom or sendto. It is kept in the connection so that no call allocates.
type shortCall struct {
	number, flags uintptr
	run           func(fd uintptr) (done bool)

	mu    sync.Mutex // any number of goroutines may use a net.Conn
	bytes []byte     // still to be transferred
	n     int
	errno syscall.Errno
}

// Quick returns a connection that behaves as conn does. If conn is not over TCP, or AllowRaw was not called, that is
// conn itself.
func Quick(conn net.Conn) net.Conn {
	tcp, ok := conn.(*net.TCPConn)
	if !ok || !rawAllowed.Load() {
		return conn
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return conn
	}
	c := &quickConn{TCPConn: tcp, raw: raw}
	c.in.number, c.in.run = syscall.SYS_RECVFROM, c.in.once
	c.out.number, c.out.flags, c.out.run = syscall.SYS_SENDTO, syscall.MSG_NOSIGNAL, c.out.all
	c.tryOut = func(fd uintptr) { c.out.once(fd) }
	return c
}

// once makes one call. It returns false if the goroutine has to wait for the socket.
func (c *shortCall) once(fd uintptr) (done bool) {
	for {
		n, _, errno := syscall.RawSyscall6(c.number, fd, uintptr(unsafe.Pointer(&c.bytes[0])), uintptr(len(c.bytes)), c.flags, 0, 0)
		switch errno {
		case syscall.EINTR:
			continue
		case syscall.EAGAIN:
			return false
		case 0:
			c.n, c.bytes = c.n+int(n), c.bytes[n:]
		}
		c.errno = errno
		return true
	}
}

// all repeats the call until no byte is left. Package net sees a single write, so concurrent writes
// cannot interleave.
func (c *shortCall) all(fd uintptr) (done bool) {
	for len(c.bytes) > 0 && c.errno == 0 {
		if !c.once(fd) {
			return false
		}
	}
	return true
}

func isShort(b []byte) bool { return len(b) > 0 && len(b) <= shortMax }

func (c *quickConn) Read(p []byte) (int, error) {
	if !isShort(p) {
		return c.TCPConn.Read(p)
	}
	c.in.begin(p)
	n, err := c.end(&c.in, "read", c.raw.Read(c.in.run))
	if n == 0 && err == nil {
		return 0, io.EOF
	}
	return n, err
}

func (c *quickConn) Write(p []byte) (int, error) {
	if !isShort(p) {
		return c.TCPConn.Write(p)
	}
	c.out.begin(p)
	return c.end(&c.out, "write", c.raw.Write(c.out.run))
}

// TryWrite writes what a connection from Quick takes without waiting, whatever its deadline, and returns how much that was. It
// must not run during another write.
func TryWrite(conn net.Conn, p []byte) int {
	c, ok := conn.(*quickConn)
	if !ok || !isShort(p) {
		return 0
	}
	c.out.begin(p)
	n, _ := c.end(&c.out, "write", c.raw.Control(c.tryOut)) // The write of the rest fails too.
	return n
}

// piecesMax is the most buffers that the system takes in one call (IOV_MAX).
const piecesMax = 1024

// TryWritePieces is TryWrite for any number of bytes, in pieces. It makes an ordinary system call, and takes nothing after
// the deadline.
func TryWritePieces(conn net.Conn, pieces [][]byte) (n int) {
	c, ok := conn.(*quickConn)
	if !ok {
		return 0
	}
	_ = c.raw.Write(func(fd uintptr) (done bool) { // After an error, the write of the rest fails too.
		n, _ = unix.Writev(int(fd), pieces[:min(len(pieces), piecesMax)])
		return true
	})
	return max(n, 0)
}

func (c *shortCall) begin(p []byte) {
	c.mu.Lock()
	c.bytes, c.n, c.errno = p, 0, 0
}

// end returns the bytes transferred, and the error that package net would return. err is the error
// of waiting for the socket.
func (c *quickConn) end(call *shortCall, op string, err error) (int, error) {
	n, errno := call.n, call.errno
	call.bytes = nil
	call.mu.Unlock()
	if wait, ok := err.(*net.OpError); ok {
		err = wait.Err
	}
	if err == nil && errno != 0 {
		err = os.NewSyscallError(op, errno)
	}
	if err != nil {
		return n, &net.OpError{Op: op, Net: "tcp", Source: c.LocalAddr(), Addr: c.RemoteAddr(), Err: err}
	}
	return n, nil
}
