package iggy

import (
	"testing"

	"galgo"
	"galgo/internal/message/codec"
	"galgo/internal/protocol/iggy/wire"
)

// A node that cannot know whether its view is up to date refuses writes: the rights in it may be outdated.
func TestWritesAreNotJudgedByTheStaleView(t *testing.T) {
	r := newRig(t)
	p := r.signedIn()
	p.makeTopic(1)
	_, store, del := offsetBodies(consumer7, s0, t0, codec.Partition(0), 0)
	r.node.Stale.Store(true)
	for operation, body := range map[wire.Operation][]byte{
		wire.OperationSendMessages:         sendBody(t, s0, t0, galgo.ToPartition(0), "a"),
		wire.OperationStoreConsumerOffset:  store,
		wire.OperationDeleteConsumerOffset: del,
	} {
		p.wantStatus(p.ask(p.header(operation), body), galgo.CodeTransientNotAccepted)
	}
	r.node.Stale.Store(false)
	p.sendTo(0, "a")
}
