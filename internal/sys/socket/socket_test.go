package socket

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"slices"
	"testing"
	"time"
)

// socketPair returns one end of a TCP connection made quick, and the other one bare.
func socketPair(t *testing.T) (net.Conn, *net.TCPConn) {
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
	AllowRaw()
	return Quick(near), far.(*net.TCPConn)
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
			n, err = near.Write(rest[:n])
			rest = rest[n:]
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

// The sockets are small, so writes end in the middle while others wait.
func TestWritesOfSeveralGoroutinesDoNotMix(t *testing.T) {
	near, far := socketPair(t)
	near.(interface{ SetWriteBuffer(int) error }).SetWriteBuffer(16 << 10)
	sizes := []int{50_000, 64 << 10, 100_000}
	const rounds = 20
	for writer, size := range sizes {
		go func() {
			for range rounds {
				near.Write(bytes.Repeat([]byte{byte(writer)}, size))
			}
		}()
	}
	got := make([]byte, slices.Max(sizes))
	for range rounds * len(sizes) {
		if _, err := io.ReadFull(far, got[:1]); err != nil {
			t.Fatal(err)
		}
		size := sizes[got[0]]
		if _, err := io.ReadFull(far, got[1:size]); err != nil || bytes.Count(got[:size], got[:1]) != size {
			t.Fatalf("a write of %d bytes has others within it: %v", size, err)
		}
	}
}

func TestSocketFailsAsPackageNetDoes(t *testing.T) {
	for name, tc := range map[string]struct {
		cause func(near net.Conn, far *net.TCPConn)
		want  error // nil: any
	}{
		"deadline":    {func(near net.Conn, _ *net.TCPConn) { near.SetDeadline(time.Now().Add(10 * time.Millisecond)) }, os.ErrDeadlineExceeded},
		"closed here": {func(near net.Conn, _ *net.TCPConn) { time.AfterFunc(10*time.Millisecond, func() { near.Close() }) }, net.ErrClosed},
		"reset":       {func(_ net.Conn, far *net.TCPConn) { far.SetLinger(0); far.Close() }, nil},
	} {
		near, far := socketPair(t)
		tc.cause(near, far)
		_, readErr := near.Read(make([]byte, 10))
		_, writeErr := near.Write([]byte{1})
		for op, err := range map[string]error{"read": readErr, "write": writeErr} {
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

// Nobody reads, so the sockets fill up. The deadline is that of an earlier write.
func TestTryWriteNeverWaits(t *testing.T) {
	near, far := socketPair(t)
	near.SetWriteDeadline(time.Unix(1, 0))
	all, written := make([]byte, 64<<20), 0
	rand.NewChaCha8([32]byte{}).Read(all)
	for n := 1; n > 0; written += n {
		n = TryWrite(near, all[written:][:50_000])
	}
	near.Close()
	_, plain := near.(*net.TCPConn)
	if got, err := io.ReadAll(far); err != nil || !bytes.Equal(got, all[:written]) || (written == 0) != plain {
		t.Errorf("%d bytes have arrived of %d: %v", len(got), written, err)
	}
}

// There are more pieces than one system call takes.
func TestTryWritePiecesNeverWaits(t *testing.T) {
	near, far := socketPair(t)
	all, written := make([]byte, 64<<20), 0
	rand.NewChaCha8([32]byte{}).Read(all)
	for n := 1; n > 0; written += n {
		n = TryWritePieces(near, slices.Collect(slices.Chunk(all[written:][:2<<20], 999)))
	}
	near.Close()
	_, plain := near.(*net.TCPConn)
	if got, err := io.ReadAll(far); err != nil || !bytes.Equal(got, all[:written]) || (written == 0) != plain {
		t.Errorf("%d bytes have arrived of %d: %v", len(got), written, err)
	}
}
