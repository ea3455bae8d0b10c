package iggy

import (
	"testing"
	"testing/synctest"

	"galgo"
	"galgo/internal/message/codec"
	"galgo/internal/partition"
	"galgo/internal/protocol/iggy/wire"
)

// A classic client cannot see that counts are too low, so it gets none. Its sends are accepted.
func TestClassicClientAtANodeThatIsCatchingUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		p := r.classicSignedIn()
		p.makeTopic(1)
		p.must(wire.CommandCreateStream, codec.AppendBytes8(nil, "complete"))
		r.node.Between(func() {
			r.node.OnStats = func(uint64) (partition.Snapshot, bool, bool) { return partition.Snapshot{CatchingUp: true}, true, true }
		})
		p.wantStatus(wire.CommandGetStreams, nil, galgo.CodeDisconnected)
		p.wantStatus(wire.CommandGetStream, idents("s"), galgo.CodeDisconnected)
		p.wantStatus(wire.CommandGetTopics, idents("s"), galgo.CodeDisconnected)
		p.wantStatus(wire.CommandGetTopic, idents("s", "t"), galgo.CodeDisconnected)
		p.must(wire.CommandGetStream, idents("complete"))
		p.send(galgo.Balanced(), "a")
	})
}
