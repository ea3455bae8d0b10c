//go:build (amd64 || arm64) && !race

package transport

import (
	"io"
	"net"
	"os"
	"syscall"
	"unsafe"
)

// shortMax bounds the bytes of a raw call. The garbage collector cannot stop a goroutine in one.
const shortMax = 64 << 10

// socket is a stream over TCP whose short reads and writes are raw system calls. They never wait, as Go's sockets do not
// block. A usual call wakes the runtime's monitor, which then moves the other goroutines to another thread: with single
// messages that costs a tenth of the rate or more.
// The race detector needs the usual calls to see the order of events.
type socket struct {
	stream
	raw     syscall.RawConn
	in, out shortCall
}

// shortCall is recvfrom or sendto. It is kept in the socket so that no call allocates.
type shortCall struct {
	number, flags uintptr
	run           func(fd uintptr) (done bool)

	bytes []byte
	n     int
	errno syscall.Errno
}

func plainStream(conn net.Conn) Conn {
	tcp, ok := conn.(*net.TCPConn)
	if !ok {
		return stream{conn}
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return stream{conn}
	}
	s := &socket{stream: stream{conn}, raw: raw}
	s.in = shortCall{number: syscall.SYS_RECVFROM, run: s.in.try}
	s.out = shortCall{number: syscall.SYS_SENDTO, flags: syscall.MSG_NOSIGNAL, run: s.out.try}
	return s
}

// try returns false if the goroutine has to wait for the socket.
func (c *shortCall) try(fd uintptr) (done bool) {
	for c.errno = syscall.EINTR; c.errno == syscall.EINTR; {
		n, _, errno := syscall.RawSyscall6(c.number, fd, uintptr(unsafe.Pointer(&c.bytes[0])), uintptr(len(c.bytes)), c.flags, 0, 0)
		c.n, c.errno = int(n), errno
	}
	return c.errno != syscall.EAGAIN
}

// outcome returns what the call has moved, or the error that package net would give. err is that of the wait.
func (s *socket) outcome(c *shortCall, op string, err error) (int, error) {
	c.bytes = nil
	if wait, ok := err.(*net.OpError); ok {
		err = wait.Err
	}
	if err == nil && c.errno != 0 {
		err = os.NewSyscallError(op, c.errno)
	}
	if err != nil {
		return 0, &net.OpError{Op: op, Net: "tcp", Source: s.LocalAddr(), Addr: s.RemoteAddr(), Err: err}
	}
	return c.n, nil
}

func isShort(b []byte) bool { return len(b) > 0 && len(b) <= shortMax }

func (s *socket) Read(p []byte) (int, error) {
	if !isShort(p) {
		return s.stream.Read(p)
	}
	s.in.bytes = p
	n, err := s.outcome(&s.in, "read", s.raw.Read(s.in.run))
	if n == 0 && err == nil {
		return 0, io.EOF
	}
	return n, err
}

func (s *socket) WriteFrames(pieces *net.Buffers) error {
	if len(*pieces) != 1 || !isShort((*pieces)[0]) {
		return s.stream.WriteFrames(pieces)
	}
	for rest := &(*pieces)[0]; len(*rest) > 0; {
		s.out.bytes = *rest
		n, err := s.outcome(&s.out, "write", s.raw.Write(s.out.run))
		if err != nil {
			return err
		}
		*rest = (*rest)[n:]
	}
	(*pieces)[0], *pieces = nil, (*pieces)[1:]
	return nil
}
