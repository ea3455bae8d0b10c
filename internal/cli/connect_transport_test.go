package cli

import (
	"crypto/tls"
	"testing"

	"galgo"
	"galgo/client"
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
	overQUIC, err := client.Dial(t.Context(), quic, client.WithPassword("iggy", "iggy"), client.WithTransport(client.QUIC), client.WithTLS(&tls.Config{InsecureSkipVerify: true}))
	noError(t, err)
	defer overQUIC.Close()
	for c, want := range map[*client.Client]int{x.client: 2, overQUIC: 1} {
		b, err := partitionRef{c, galgo.NamedID("s"), galgo.NamedID("from"), 0}.read(t.Context(), galgo.FromFirst(), 2)
		if err != nil || b.Len() != want {
			t.Errorf("a poll has %d messages, want %d: %v", b.Len(), want, err)
		}
	}
	x.environ = append(x.environ, "GALGO_ADDRESS="+quic)
	x.pipe("", "message poll s from 0 --first -m 2 --transport quic --tls-insecure --output-file "+x.file, ExitOK, "2 messages of")
}
