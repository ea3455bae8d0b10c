package peer

import (
	"bufio"
	"bytes"
	"errors"
	"net"
	"runtime"
	"testing"

	"galgo/internal/sys/buffer"
)

// The id of a skipped call is trusted only if the whole record matches its checksum.
func TestOnlyAnIntactCallIsRefused(t *testing.T) {
	const size = 2*allocFirst + 1
	buffer.SetOversize(buffer.LargeSize)
	defer buffer.SetOversize(0)
	read := buffer.Admit(buffer.Serve, size, 0).Make()
	defer runtime.KeepAlive(read)
	for _, want := range []error{nil, ErrChecksum} {
		k := mustNew(t, options(0, "a:1", "b:1")).peers[1]
		k.out[Control].queue.reopen(true)
		b := make([]byte, recordHeadSize+size)
		recordHead{kind: recordCall, size: size, checksum: sumOf(b[recordHeadSize:], nil)}.put(b)
		if want != nil {
			b[recordHeadSize] ^= 1
		}
		conn, _ := net.Pipe()
		err := newIncoming(k, Bulk, 100, conn).readRecord(bufio.NewReader(bytes.NewReader(b)))
		conn.Close()
		refusals := k.out[Control].queue.waiting[priorityResponse].len()
		if !errors.Is(err, want) || (refusals == 1) != (want == nil) {
			t.Errorf("%d refusals and the error %v, want the error %v and a refusal only without one", refusals, err, want)
		}
	}
}
