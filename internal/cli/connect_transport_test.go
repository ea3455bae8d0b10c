package cli

import (
	"testing"

	"galgo"
	"galgo/internal/node"
	"galgo/internal/sys/freeport"
)

// Most clients read no more than 10 MB of an answer over QUIC.
func TestLongPollOverQUIC(t *testing.T) {
	t.Parallel()
	ports, err := freeport.Take(1)
	noError(t, err)
	quic := freeport.Loopback(ports[0])
	x := copyingAt(t, startWith(t, func(o *node.Options) { o.Config.QUIC.Enabled, o.Config.QUIC.Address = true, quic }))
	large := galgo.Message{Payload: make([]byte, 5_100_000)}
	x.fill(0, large, large)
	poll := "message poll s from 0 --first -m 2 --output-file " + x.file
	x.pipe("", poll, ExitOK, "2 messages of")
	x.environ = append(x.environ, "GALGO_ADDRESS="+quic)
	x.pipe("", poll+" --transport quic --tls-insecure", ExitOK, "1 message of")
}
