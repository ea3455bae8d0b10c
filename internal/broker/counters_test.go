package broker_test

import (
	"testing"
	"time"

	"galgo"
	"galgo/internal/broker"
)

func TestCounters(t *testing.T) {
	r := newRig(t)
	r.makeTopic(1)
	who := r.root()
	guest := r.conn.Sessionless(&who, "")
	r.send(guest, galgo.ToPartition(0), 0, "a", "b")
	m, code := r.conn.Consumer().Poll(t.Context(), guest.Caller(1), first(0, 1))
	if code != galgo.CodeOK {
		t.Fatal(code)
	}
	m.Release()
	c := r.broker.Counters()
	c.Count(broker.KindPoll, 3*time.Millisecond, galgo.CodeOK)
	c.Count(broker.KindPoll, 0, galgo.CodeTopicIDNotFound)
	c.Count(broker.KindLogin, time.Hour, galgo.Code(1<<31))
	all := c.Totals()
	if all.MessagesIn != 2 || all.MessagesOut != 1 || all.BytesIn == 0 || all.BytesOut == 0 {
		t.Errorf("messages and bytes: %+v", all)
	}
	polls, logins := all.Requests[broker.KindPoll], all.Requests[broker.KindLogin]
	if polls.Kind != broker.KindPoll || polls.Count != 2 || polls.Refused != 1 || polls.Total < 3*time.Millisecond {
		t.Errorf("polls: %+v", polls)
	}
	slow := uint64(0)
	for _, n := range polls.Latency[12:] { // 2^11 µs and more
		slow += n
	}
	if slow != 1 || logins.Latency[len(logins.Latency)-1] != 1 {
		t.Errorf("latencies: %v and %v", polls.Latency, logins.Latency)
	}
	if all.Refused[galgo.CodeTopicIDNotFound] != 1 || all.Refused[galgo.CodeError] != 1 || len(all.Refused) != 2 {
		t.Errorf("codes: %v", all.Refused)
	}
}
