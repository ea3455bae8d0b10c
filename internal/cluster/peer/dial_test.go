package peer

import (
	"bytes"
	"context"
	"crypto/x509"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// A node is reached although the first name server and the first of its addresses are silent.
func TestDialByName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l Links
		l.o.lookup = func(ctx context.Context, _ string) ([]string, error) {
			time.Sleep(5 * time.Second)
			return []string{"2001:db8::1", "192.0.2.1", "192.0.2.2"}, ctx.Err()
		}
		l.o.Dial = func(ctx context.Context, address string) (net.Conn, error) {
			if address != "192.0.2.1:9090" {
				<-ctx.Done()
			}
			return nil, ctx.Err()
		}
		if _, err := l.dial(t.Context(), "b.test:9090"); err != nil {
			t.Error(err)
		}
	})
}

func TestEachReasonIsLoggedOnce(t *testing.T) {
	var log bytes.Buffer
	o := options(0, "a.test:1", "b.test:1")
	o.Log = slog.New(slog.NewTextHandler(&log, nil))
	channel := mustNew(t, o).peers[1].out[Control]
	reasons := []func(int) error{
		func(i int) error { return &net.DNSError{Err: fmt.Sprint("read udp 127.0.0.1:", i)} },
		func(int) error { return &net.DNSError{IsNotFound: true} },
		func(i int) error {
			return x509.CertificateInvalidError{Reason: x509.Expired, Detail: fmt.Sprint("current time ", i)}
		},
		func(i int) error {
			return &net.OpError{Op: "read", Source: &net.TCPAddr{Port: i}, Err: syscall.ECONNRESET}
		},
	}
	for _, reason := range reasons {
		channel.logFailure(reason(1))
		channel.logFailure(reason(2))
	}
	if got := strings.Count(log.String(), "\n"); got != len(reasons) {
		t.Errorf("%d records, want %d\n%s", got, len(reasons), &log)
	}
}

// Silent addresses, such as those of a broken IPv6 route, are not waited for. A connection that comes second is closed.
func TestSilentAddressDoesNotHoldUpTheNext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		first, _ := net.Pipe()
		second, behindSecond := net.Pipe()
		var l Links
		l.o.lookup = func(context.Context, string) ([]string, error) {
			return []string{"2001:db8::1", "192.0.2.1"}, nil
		}
		l.o.Dial = func(ctx context.Context, address string) (net.Conn, error) {
			if address == "192.0.2.1:9090" {
				return first, nil
			}
			if <-ctx.Done(); ctx.Err() == context.Canceled {
				return second, nil
			}
			return nil, ctx.Err()
		}
		began := time.Now()
		if conn, err := l.dial(t.Context(), "b.test:9090"); conn != first || err != nil || time.Since(began) >= dialTimeout {
			t.Fatalf("after %v of virtual time: %v", time.Since(began), err)
		}
		if behindSecond.SetDeadline(time.Time{}) == nil {
			t.Error("the second connection is open")
		}
	})
}

// If no address answers, the error is that of the one that the resolver prefers. The last may have no route at all.
func TestDialReportsTheFirstAddress(t *testing.T) {
	var l Links
	l.o.lookup = func(context.Context, string) ([]string, error) {
		return []string{"192.0.2.1", "2001:db8::1"}, nil
	}
	l.o.Dial = func(_ context.Context, address string) (net.Conn, error) {
		return nil, fmt.Errorf("dial %s", address)
	}
	if _, err := l.dial(t.Context(), "b.test:9090"); fmt.Sprint(err) != "dial 192.0.2.1:9090" {
		t.Error(err)
	}
}
