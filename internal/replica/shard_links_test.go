package replica

import (
	"testing"

	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

type lastMessage struct{ vsr.Message }

func (n *lastMessage) Send(f membership.Frame) { n.Message = f.Message }

// A heartbeat confirms all groups that it does not revoke, so it must never omit a revocation.
func TestTooManyRevocationsBeginAnEpoch(t *testing.T) {
	var now uint64
	net := &lastMessage{}
	s := newShardLinks(&HostConfig{Replication: Replication{Founders: 2, Peers: func() membership.NodeSet { return membership.SetOf(1) }, Boot: 1, Network: net}, Shards: 1}, &now)
	s.onHeartbeat(&membership.Frame{Message: vsr.Message{From: 1, Boot: 1, Echo: 1, Beat: 1, Rest: &vsr.Rest{Link: vsr.ShardLink{Shards: 1}}}})
	for id := range vsr.GroupID(vsr.RevocationsMax) {
		s.revoke(s.all[0], id, 1)
	}
	if s.tick(true); net.Link.Epoch != 0 || len(net.Data) != vsr.ChunkMax {
		t.Errorf("epoch %d with %d bytes of revocations, want all in epoch 0", net.Link.Epoch, len(net.Data))
	}
	s.revoke(s.all[0], vsr.RevocationsMax, 1)
	if s.tick(true); net.Link.Epoch != 1 || len(net.Data) != 0 {
		t.Errorf("epoch %d with %d bytes of revocations, want none in epoch 1", net.Link.Epoch, len(net.Data))
	}
}

func TestUnprovenDiskOfTwoFoundersIsNoMemberOfALaterEpoch(t *testing.T) {
	for _, proven := range []bool{false, true} {
		net := &lastMessage{}
		h := &Host{cfg: HostConfig{Replication: Replication{Founders: 2, Network: net, IsFounder: func() bool { return proven }}}}
		h.send(&vsr.Message{Kind: vsr.MessagePrepareOk, Epoch: 1}, vsr.Member{ID: 7})
		if acknowledged := net.Kind == vsr.MessagePrepareOk && !net.Learner; acknowledged != proven {
			t.Errorf("proven: %v, but it has sent %+v", proven, net.Message)
		}
	}
}
