package peer

import (
	"net"
	"slices"
	"testing"

	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// acceptAsVersion1 is the handshake of the release that knows only version 1.
func acceptAsVersion1(t *testing.T, conn net.Conn) hello {
	t.Helper()
	raw, err := readHello(conn)
	if err != nil {
		t.Fatal(err)
	}
	h, err := decodeHello(raw)
	if err != nil {
		t.Fatal(err)
	}
	c, proof := challenge{version: 1, versionMin: 1, versionMax: 1}, make([]byte, macSize)
	conn.Write(append(c.append(nil), proof...))
	if err := readAll(conn, proof); err != nil {
		t.Fatal(err)
	}
	conn.Write(append(verdict{own: 100}.append(nil), proof...))
	return h
}

// A node of version 1 ends the connection at a kind of frame that it does not know.
func TestOlderPeerGetsNoNewFrames(t *testing.T) {
	la, lb := listen(t, "127.0.0.1:0"), listen(t, "127.0.0.1:0")
	o := options(0, la.Addr().String(), lb.Addr().String())
	o.BulkChannels = 2
	a := run(t, o, la)
	b := mustNew(t, options(1, la.Addr().String(), lb.Addr().String()))
	if a.Status(1).Version != 0 {
		t.Error("a peer that was never met has a version")
	}
	var accepted []net.Conn
	for range Bulk + 1 {
		conn, err := lb.Accept()
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		accepted = append(accepted, conn)
		h := acceptAsVersion1(t, conn)
		if h.channel > Bulk {
			t.Errorf("channel %v is dialed", h.channel)
		}
		go newIncoming(b.peers[0], h.channel, h.boot, conn).read()
	}
	b.holds(t, "the known frames arrive", func() bool {
		a.Send(membership.Frame{Message: vsr.Message{Kind: 255, To: 1}})
		a.Send(membership.Frame{Message: vsr.Message{Kind: vsr.MessageSuspect, To: 1}})
		return len(b.frames) > 2
	})
	b.holds(t, "a prepare of the second bulk channel arrives on the first", func() bool {
		a.Send(prepareFrame(1, 1))
		return slices.ContainsFunc(b.frames, func(m vsr.Message) bool { return m.Kind == vsr.MessagePrepare })
	})
	if a.Status(1).Version != 1 {
		t.Error("a peer of version 1 is not known as such")
	}
	b.begin(t, lb)
	a.holds(t, "the upgrade is noticed", func() bool { return a.Status(1).Version == VersionMax })
	for _, conn := range accepted {
		conn.Close()
	}
	a.await(t, 1)
}
