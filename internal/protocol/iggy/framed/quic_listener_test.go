package framed

import (
	"net"
	"testing"

	"github.com/quic-go/quic-go"
)

func TestOneAddressCannotTakeAllHandshakes(t *testing.T) {
	var l quicListener
	admit := func(host byte) error {
		_, err := l.admit(t.Context(), &quic.ClientInfo{RemoteAddr: &net.UDPAddr{IP: net.IPv4(192, 0, 2, host), Port: 1}, AddrVerified: true})
		return err
	}
	for admit(1) == nil {
	}
	if err := admit(2); err != nil {
		t.Errorf("another address: %v", err)
	}
}
