package socket

import (
	"net"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// lastStep is the number of unsent bytes below which Drain reports no more progress until the end.
	lastStep = 256 << 10
	// acknowledgementPause is the time between two looks for an acknowledgement, which wakes no goroutine.
	acknowledgementPause = 10 * time.Millisecond
)

// BacklogOf takes one system call.
func BacklogOf(conn net.Conn) (b Backlog) {
	if raw := rawOf(conn); raw != nil && raw.Control(func(fd uintptr) { b = backlogOf(int(fd)) }) != nil {
		b.Closed = true
	}
	return b
}

func rawOf(conn net.Conn) (raw syscall.RawConn) {
	if c, ok := Bare(conn).(syscall.Conn); ok {
		raw, _ = c.SyscallConn() // It fails only for a connection that was never opened.
	}
	return raw
}

func backlogOf(fd int) Backlog {
	info, err := unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO)
	if err != nil {
		return Backlog{}
	}
	reset := info.State == unix.BPF_TCP_CLOSE
	return Backlog{Unsent: int(info.Notsent_bytes), Closed: reset || info.State == unix.BPF_TCP_CLOSE_WAIT, unacknowledged: info.Unacked > 0, reset: reset}
}

// Drain waits until all written bytes are sent, and reports the progress to moved. It fails at the write deadline, or if the
// peer has left. Only its response to the bytes tells such a peer from one that has half-closed the connection, so Drain
// waits for that. It does not wait for other acknowledgements, which may be delayed by 40 ms.
func Drain(conn net.Conn, moved func(bytes int)) error {
	raw := rawOf(conn)
	if raw == nil {
		return nil
	}
	for {
		switch b, err := awaitSent(raw, moved); {
		case err != nil:
			return err
		case b.reset:
			return syscall.ECONNRESET
		case b.Unsent == 0 && !(b.Closed && b.unacknowledged):
			return nil
		}
		time.Sleep(acknowledgementPause)
	}
}

// awaitSent returns early if the kernel would not wake it.
func awaitSent(raw syscall.RawConn, moved func(bytes int)) (b Backlog, err error) {
	marked := false
	err = raw.Write(func(fd uintptr) (done bool) {
		for writable := false; ; writable = true {
			before := b.Unsent
			if b = backlogOf(int(fd)); b.Unsent < before {
				moved(before - b.Unsent)
			}
			if b.Unsent == 0 || b.reset || writable && b.Unsent == before {
				return true
			}
			marked = true
			setUnsentMark(fd, max(b.Unsent-lastStep, 1))
			// The kernel announces only to those who have found the socket unwritable that this has changed.
			if n, err := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLOUT}}, 0); n == 0 && err == nil {
				return false
			}
		}
	})
	if marked {
		_ = raw.Control(func(fd uintptr) { setUnsentMark(fd, 0) }) // It fails only if the connection is closed.
	}
	return b, err
}

// setUnsentMark makes a socket unwritable while so many bytes are unsent. 0 is the system's default.
func setUnsentMark(fd uintptr, bytes int) {
	_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, bytes) // Without it, Drain looks again after a pause.
}
