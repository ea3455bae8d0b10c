package kafkasource

import (
	"encoding/binary"
	"errors"
	"net"
	"runtime"
	"strings"
	"testing"

	"galgo/internal/sys/buffer"
)

// kgo allocates a response as soon as it has read the size.
func TestAnOversizeResponseWaitsForItsTurn(t *testing.T) {
	const size = 8 << 20
	buffer.SetOversize(buffer.LargeSize)
	defer buffer.SetOversize(0)
	readSize := func() (n int, refusal error) {
		here, there := net.Pipe()
		defer here.Close()
		go there.Write(binary.BigEndian.AppendUint32(nil, size))
		l := new(link)
		l.turn.expect()
		n, _ = (&watchedConn{Conn: here, link: l}).Read(make([]byte, 4096))
		return n, l.turn.end(nil)
	}
	other := buffer.Admit(buffer.Lead, size, turnWait).Make()
	n, err := readSize()
	if n > 0 || !errors.Is(err, buffer.ErrNoMemory) || !strings.Contains(err.Error(), "8388608 bytes; if that lasts, give the node 128 MiB") {
		t.Errorf("beside another batch it reads %d bytes, and gets %v", n, err)
	}
	runtime.KeepAlive(other)
	n, err = readSize()
	if n != 4 || err != nil {
		t.Errorf("alone it reads %d bytes, and gets %v", n, err)
	}
}
