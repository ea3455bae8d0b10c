package transport

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"testing"
	"time"
)

// socketPair returns one end of a TCP connection as a Conn, and the other one bare.
func socketPair(t *testing.T) (Conn, *net.TCPConn) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	near, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	far, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { near.Close(); far.Close() })
	return OverStream(near), far.(*net.TCPConn)
}

// More is written than the sockets hold, so writes wait and end in the middle of a frame.
func TestSocketKeepsBytesInOrder(t *testing.T) {
	near, far := socketPair(t)
	want := make([]byte, 32<<20)
	rand.NewChaCha8([32]byte{}).Read(want)
	go func() {
		io.Copy(far, far)
		far.Close()
	}()
	sizes, written := []int{1, 300, 64 << 10, 64<<10 + 1, 50_000}, make(chan error, 1)
	go func() {
		var err error
		for i, rest := 0, want; len(rest) > 0 && err == nil; i++ {
			n := min(len(rest), sizes[i%len(sizes)])
			pieces := net.Buffers{rest[:n]}
			if err, rest = near.WriteFrames(&pieces), rest[n:]; err == nil && len(pieces) > 0 {
				err = errors.New("the pieces are not consumed")
			}
		}
		written <- err
	}()
	got := make([]byte, len(want))
	for i, at := 0, 0; at < len(got); i++ {
		n, err := near.Read(got[at:min(len(got), at+sizes[i%len(sizes)])])
		if at += n; err != nil {
			t.Fatal(err)
		}
	}
	if err := <-written; err != nil || !bytes.Equal(got, want) {
		t.Errorf("other bytes have come back, or the write has failed: %v", err)
	}
}

func TestSocketFailsAsPackageNetDoes(t *testing.T) {
	for name, tc := range map[string]struct {
		cause func(near Conn, far *net.TCPConn)
		want  error // nil: any
	}{
		"deadline":    {func(near Conn, _ *net.TCPConn) { near.SetDeadline(time.Now().Add(10 * time.Millisecond)) }, os.ErrDeadlineExceeded},
		"closed here": {func(near Conn, _ *net.TCPConn) { time.AfterFunc(10*time.Millisecond, func() { near.Close() }) }, net.ErrClosed},
		"reset":       {func(_ Conn, far *net.TCPConn) { far.SetLinger(0); far.Close() }, nil},
	} {
		near, far := socketPair(t)
		tc.cause(near, far)
		_, readErr := near.Read(make([]byte, 10))
		for op, err := range map[string]error{"read": readErr, "write": near.WriteFrames(&net.Buffers{{1}})} {
			if _, ok := errors.AsType[*net.OpError](err); !ok || tc.want != nil && !errors.Is(err, tc.want) {
				t.Errorf("%s, %s: %v", name, op, err)
			}
		}
	}
	near, far := socketPair(t)
	far.Close()
	if _, err := near.Read(make([]byte, 10)); err != io.EOF {
		t.Errorf("at the end of the stream: %v", err)
	}
}
