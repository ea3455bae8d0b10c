package iggy

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"galgo"
	"galgo/internal/message/codec"
	"galgo/internal/metadata"
	"galgo/internal/protocol/iggy/wire"
)

// A node that becomes isolated tells a waiting change that its outcome is unknown, refuses a read, and closes its
// connection. A connection that is refused nothing stays. So does a classic one, whose client may never log in again.
func TestIsolatedNodeSendsClientsAway(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var isolated atomic.Bool
		r := newRig(t, func(o *rigOptions) { o.Isolated = isolated.Load })
		writer, reader, pinger := r.classicSignedIn(), r.signedIn(), r.signedIn()
		r.node.Between(func() {
			r.node.OnMetadata = func(metadata.Request, func(metadata.Response)) bool { return true }
		})
		began := time.Now()
		time.AfterFunc(time.Second, func() { isolated.Store(true); r.node.Stale.Store(true) })
		writer.wantStatus(wire.CommandCreateStream, codec.AppendBytes8(nil, "s"), galgo.CodeError) // the classic status for an unknown outcome
		if _, code := reader.read(wire.CommandGetStreams, nil); code != galgo.CodeTransientNotAccepted {
			t.Errorf("a read gets %v", code)
		}
		reader.wantClosed()
		pinger.alive()
		writer.alive()
		if took := time.Since(began); took > 2*time.Second {
			t.Errorf("the clients waited %v", took)
		}
	})
}

// A client retries its login until the connection closes, so that must not take as long as for other requests.
func TestIsolatedNodeClosesSoonAfterALogin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, func(o *rigOptions) { o.Isolated = func() bool { return true } })
		r.node.Stale.Store(true)
		r.node.Between(func() {
			r.node.OnMetadata = func(metadata.Request, func(metadata.Response)) bool { return true }
		})
		p := r.connect()
		if _, code := p.parsed(p.ask(registerHeader(p.client), loginBody("iggy", "iggy"))); !code.Retriable() {
			t.Errorf("the login gets %v", code)
		}
		refused := time.Now()
		if p.wantClosed(); time.Since(refused) > 50*time.Millisecond {
			t.Errorf("the connection stayed open for %v", time.Since(refused))
		}
	})
}
