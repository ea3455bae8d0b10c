package engine

import (
	"testing"

	"galgo"
	"galgo/internal/partition"
)

// gate lets a number of writes pass and refuses the rest.
type gate struct{ left int }

func (g *gate) Admit() bool {
	g.left--
	return g.left >= 0
}

// A write asks its gate just before it enters the log. Where the gate is shut it is refused as not
// accepted. A repeated write that is in the log already is answered without asking the gate.
func TestWritesPassTheirGate(t *testing.T) {
	c, _, g := topicOf(t)
	shut := &gate{left: 2}
	at := c.leader(g)
	send := func(number uint64) galgo.Code {
		reply := partition.SendReply{Code: unanswered}
		c.nodes[at].engine.Send(partition.SendRequest{
			Group: g, Batch: batchOf("m"), Client: galgo.ClientID{7}, Request: number, Idempotent: true, Gate: shut,
		}, func(r partition.SendReply) { reply = r })
		c.until("the send is answered", func() bool { return reply.Code != unanswered })
		return reply.Code
	}
	store := func() galgo.Code {
		reply := partition.OffsetReply{Code: unanswered}
		c.nodes[at].engine.Write(partition.WriteHeader{Group: g, Client: galgo.ClientID{7}, Gate: shut}, partition.StoreOffset{Kind: galgo.ConsumerSingle, Key: 1},
			func(r partition.OffsetReply) { reply = r })
		c.until("the offset is answered", func() bool { return reply.Code != unanswered })
		return reply.Code
	}
	for i, want := range []galgo.Code{galgo.CodeOK, galgo.CodeOK} {
		if got := []func() galgo.Code{func() galgo.Code { return send(1) }, store}[i](); got != want {
			t.Errorf("write %d while the gate is open: code %v", i, got)
		}
	}
	if got := send(2); got != galgo.CodeTransientNotAccepted {
		t.Errorf("a send at a shut gate: code %v", got)
	}
	if got := store(); got != galgo.CodeTransientNotAccepted {
		t.Errorf("an offset at a shut gate: code %v", got)
	}
	if got := send(1); got != galgo.CodeOK {
		t.Errorf("a send that is known: code %v", got)
	}
	c.equal(g, []string{"m"})
}
