package broker

import (
	"testing"

	"galgo"
	"galgo/internal/metadata"
)

func TestRegistryKeepsTheNewestSession(t *testing.T) {
	r := newRegistry()
	a, b := &Conn{ID: 1}, &Conn{ID: 2}
	r.add(a)
	r.add(b)
	id := galgo.ClientID{1}
	newer, older := &Session{Client: id, Epoch: 6}, &Session{Client: id, Epoch: 5}
	if !r.bind(b, newer) {
		t.Fatal("first binding refused")
	}
	if r.bind(a, older) {
		t.Error("an older session took the client id from a newer one")
	}
	if a.bound.Load() != nil || b.bound.Load() != newer {
		t.Errorf("bound to %v and %v", a.bound.Load(), b.bound.Load())
	}
	if r.unbind(a, older) || r.unbind(b, older) {
		t.Error("unbound a session that was not bound")
	}
	renewed := &Session{Client: id, Epoch: 7}
	if !r.bind(a, renewed) || b.bound.Load() != nil {
		t.Error("a newer session did not take the client id")
	}
	if lost := r.remove(b); lost != nil {
		t.Errorf("the connection that lost its session reports %v", lost)
	}
	if lost := r.remove(a); lost != renewed || len(r.owners) != 0 || len(r.conns) != 0 {
		t.Errorf("removed with %v, %d owners and %d connections left", lost, len(r.owners), len(r.conns))
	}
}

func TestTransportIDsAreASequence(t *testing.T) {
	r := newRegistry()
	for want := uint32(1); want <= 3; want++ {
		if got := r.nextID(); got != want {
			t.Fatalf("id %d, want %d", got, want)
		}
	}
	r.last = 1<<32 - 1
	r.add(&Conn{ID: 1})
	if got := r.nextID(); got != 2 {
		t.Fatalf("id %d after the sequence came round, want 2: 0 is none and 1 is taken", got)
	}
}

func TestTurnsAreBounded(t *testing.T) {
	turns := newRoundRobin()
	for i := range roundRobinMax + 10 {
		turns.next[topicKey{stream: uint32(i)}] = 1
		if len(turns.next) == roundRobinMax {
			break
		}
	}
	topic := &metadata.Topic{CreatedAt: 1, Partitions: 2}
	if got := turns.take(topic); got != 0 || len(turns.next) != 1 {
		t.Fatalf("took %d, %d topics remembered", got, len(turns.next))
	}
	if got := turns.take(topic); got != 1 {
		t.Fatalf("took %d, want 1", got)
	}
}
