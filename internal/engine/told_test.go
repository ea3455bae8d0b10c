package engine

import (
	"testing"

	"galgo"
	"galgo/internal/partition"
)

// A checkpoint of a peer gives a group another machine. Its figures are behind until it has what
// clients of this node were told of before.
func TestFiguresAreBehindOverATransfer(t *testing.T) {
	b := newBehind(t)
	var op uint64
	b.asking("a send", func(w *world, done func(bool)) {
		w.engine.Send(partition.SendRequest{Group: b.group, Batch: batchOf("told")}, func(r partition.SendReply) {
			op = r.Op
			done(r.Code == galgo.CodeOK)
		})
	})
	b.sent = append(b.sent, "told")
	b.start(2, false)
	e := b.nodes[2].engine
	e.Acknowledged(b.group, op) // as the router does for a client of this node
	stats := func() *partition.Stats {
		return e.stats.get(b.group)
	}
	before := stats()
	if !before.Snapshot().Behind {
		t.Fatal("the node is not behind")
	}
	b.until("the machine is another one", func() bool { return stats() != before })
	if got := stats().Expected.Load(); got != op {
		t.Errorf("after the transfer op %d is expected, want %d", got, op)
	}
}
