package peer

import (
	"errors"
	"io"
	"net"
	"testing"
)

// dialAsPreviousRelease connects node 0 to a running node 1.
func dialAsPreviousRelease(t *testing.T, from *Links, address string) (net.Conn, error) {
	conn, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	h := from.newHello(1, Control)
	h.versionMin, h.versionMax = 1, VersionMin
	_, _, err = from.greet(conn, &h, from.introduce())
	return conn, err
}

func TestThePreviousReleaseIsAPeerOnlyWhileTheTableAllowsIt(t *testing.T) {
	la, lb := listen(t, "127.0.0.1:0"), listen(t, "127.0.0.1:0")
	la.Close()
	previous := mustNew(t, options(0, la.Addr().String(), lb.Addr().String()))
	b := run(t, options(1, la.Addr().String(), lb.Addr().String()), lb)
	for range 2 {
		conn, err := dialAsPreviousRelease(t, previous.Links, lb.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		b.holds(t, "it is connected", func() bool { return b.Status(0).Connected })
		stopPings := make(chan struct{})
		go func() { // Otherwise the idle timeout would close the connection too.
			ping := dataEntry(recordPing, nil, nil)
			head, _ := appendRecord(nil, &ping)
			for _, err := conn.Write(head); err == nil; _, err = conn.Write(head) {
			}
			close(stopPings)
		}()
		b.SetTable(Table{VersionMin: VersionMax})
		_, _ = io.Copy(io.Discard, conn)
		<-stopPings
		b.holds(t, "it is disconnected", func() bool { return !b.Status(0).Connected })
		if _, err := dialAsPreviousRelease(t, previous.Links, lb.Addr().String()); !errors.Is(err, ErrVersion) {
			t.Fatalf("it dials again: %v", err)
		}
		b.SetTable(Table{})
	}
}
