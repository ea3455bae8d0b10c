package quota

import (
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"galgo/internal/broker/brokertest"
	"galgo/internal/broker/limits"
	"galgo/internal/clock"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

func withMeter(t *testing.T, test func(t *testing.T, m *Meter, setRate func(uint64))) {
	synctest.Test(t, func(t *testing.T) {
		node := brokertest.NewNode(t)
		node.Apply(metadata.Input{Operation: schema.OperationRaiseLevel, Body: metadata.RaiseLevel{Level: schema.Level3, ID: metadata.ClusterID{1}}.Encode()})
		test(t, NewMeter(node.View, clock.System{}, limits.New(slog.New(slog.DiscardHandler), clock.System{})), func(rate uint64) {
			node.AsRoot(t, schema.OperationAlterPrincipal, metadata.PrincipalChange{Name: metadata.Wildcard, SetRate: [2]bool{true}, Rates: metadata.Rates{rate}})
		})
	})
}

var ann, bob = metadata.Actor{User: 1, Born: 1}, metadata.Actor{User: 2, Born: 2}

func TestManyConnectionsShareOneRate(t *testing.T) {
	withMeter(t, func(t *testing.T, m *Meter, setRate func(uint64)) {
		setRate(1000)
		var sent atomic.Int64
		var clients sync.WaitGroup
		end := time.Now().Add(100 * time.Second)
		for range 20 {
			clients.Go(func() {
				for time.Now().Before(end) {
					if m.Wait(t.Context(), ann, metadata.Produce) && time.Now().Before(end) {
						m.Charge(ann, metadata.Produce, 100)
						sent.Add(100)
					}
				}
			})
		}
		clients.Wait()
		if n := sent.Load(); n < 100_000 || n > 100_000+1000+20*100 {
			t.Errorf("%d bytes in 100 s", n)
		}
	})
}

func TestADebt(t *testing.T) {
	withMeter(t, func(t *testing.T, m *Meter, setRate func(uint64)) {
		setRate(1000)
		if got := m.Charge(ann, metadata.Produce, 1_000_000); got != WaitMax || m.Wait(t.Context(), ann, metadata.Produce) {
			t.Errorf("the delay is %v, or the wait succeeds", got)
		}
		if m.Delay(bob, metadata.Produce)+m.Delay(ann, metadata.Consume) > 0 {
			t.Error("the debt delays another user, or polls")
		}
		time.AfterFunc(time.Second, func() { setRate(1_000_000) })
		if !m.Wait(t.Context(), ann, metadata.Produce) {
			t.Error("a higher quota does not end the wait")
		}
		if m.Charge(ann, metadata.Produce, 1<<30); m.Delay(metadata.Actor{User: ann.User, Born: 9}, metadata.Produce) > 0 {
			t.Error("the next user with the id inherits the debt")
		}
	})
}
