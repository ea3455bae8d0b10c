package node

import (
	"cmp"
	"fmt"
	"testing"
	"time"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/broker/authn"
	"galgo/internal/broker/dispatch"
	"galgo/internal/metadata/queues"
	leases "galgo/internal/partition/queue"
)

// brokerWorker uses the queue q of a topic as root, without a protocol.
type brokerWorker struct {
	t       *testing.T
	conn    *broker.Conn
	who     authn.Identity
	sources []dispatch.Source
}

func newBrokerWorker(t *testing.T, n *Node, stream, topic string, p queues.Patch) *brokerWorker {
	t.Helper()
	k := &brokerWorker{t: t, conn: n.broker.NewRequestConn(broker.TransportHTTP, "")}
	root := authn.Password{Name: cmp.Or(n.cfg.Root.Username, "iggy"), Password: cmp.Or(n.cfg.Root.Password, "iggy")}
	k.who, _ = k.conn.Auth().Authenticate(t.Context(), authn.Credentials{Password: &root})
	k.conn.Refresh(t.Context())
	of, err := k.conn.View().Topic(galgo.NamedID(stream), galgo.NamedID(topic))
	if err != nil {
		t.Fatal(err)
	}
	q, err := k.conn.EnsureQueue(t.Context(), &k.who, of, queues.Definition{Name: "q", Patch: p})
	if err != nil {
		t.Fatal(err)
	}
	k.sources = dispatch.SourcesOf(k.conn.View(), of, q)
	return k
}

func (k *brokerWorker) caller() dispatch.Caller {
	k.conn.Begin()
	return k.conn.Dispatch(k.t.Context(), k.who.Actor)
}

// retry repeats a call after a retriable code, as clients do. A cluster that has just started gives some.
func (k *brokerWorker) retry(call func(dispatch.Caller) galgo.Code) galgo.Code {
	for end := time.Now().Add(10 * time.Second); ; time.Sleep(10 * time.Millisecond) {
		if code := call(k.caller()); !code.Retriable() || time.Now().After(end) {
			return code
		}
	}
}

// answer takes a message of a partition for each action, and answers it so. Delays and leases last an hour.
func (k *brokerWorker) answer(partition int, actions ...leases.Action) {
	k.t.Helper()
	for _, action := range actions {
		var g *dispatch.Grant
		code := k.retry(func(c dispatch.Caller) (code galgo.Code) {
			g, code = c.Receive(dispatch.Request{Sources: k.sources[partition : partition+1], Holder: 1, Max: 1, Bytes: 1, Until: time.Now().Add(time.Minute)})
			return code
		})
		if g == nil {
			k.t.Fatalf("no message: %v", code)
		}
		k.apply(partition, leases.Step{Action: action, Holder: 1, From: g.Runs[0].From, To: g.Runs[0].To, Time: dispatch.Millis(time.Hour), Reason: "bad"})
	}
}

func (k *brokerWorker) apply(partition int, step leases.Step) {
	k.t.Helper()
	changes := []dispatch.Change{{Source: k.sources[partition], Steps: []leases.Step{step}}}
	if k.retry(func(c dispatch.Caller) galgo.Code { c.Apply(changes); return changes[0].Code }) != galgo.CodeOK {
		k.t.Fatalf("%+v: %v", step, changes[0].Code)
	}
}

// has returns a check of the messages that each partition has in each state.
func (k *brokerWorker) has(want [leases.States]uint64) func() error {
	return func() error {
		for i, source := range k.sources {
			if d, code := k.caller().Describe(source); code != galgo.CodeOK || d.Messages != want {
				return fmt.Errorf("partition %d has %v, %v; want %v", i, d.Messages, code, want)
			}
		}
		return nil
	}
}
