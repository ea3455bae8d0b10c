package quota

import (
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"galgo/internal/broker/brokertest"
	"galgo/internal/broker/limits"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
	"galgo/internal/sys/clock"
)

// setQuota gives a principal a quota.
type setQuota func(principal string, q policy.Quota)

func (set setQuota) rate(bytes float64) { set(policy.Wildcard, policy.Quota{Value: bytes}) }

func withMeter(t *testing.T, test func(t *testing.T, m *Meter, set setQuota)) {
	synctest.Test(t, func(t *testing.T) {
		node, log := brokertest.NewNode(t), slog.New(slog.DiscardHandler)
		test(t, NewMeter(node.View, clock.System{}, limits.New(log, clock.System{}), log), func(principal string, q policy.Quota) {
			c := policy.PrincipalChange{Name: principal}
			c.SetQuota(q)
			node.AsRoot(t, schema.OperationAlterPrincipal, c)
		})
	})
}

var ann, bob = Client{schema.Actor{User: 1, Born: 1}, "a"}, Client{schema.Actor{User: 2, Born: 2}, "a"}

func TestWhoSharesAQuota(t *testing.T) {
	one, each := policy.Quota{Scope: policy.OneClientID, ClientID: "a", Value: 1}, policy.Quota{Scope: policy.EachClientID, Value: 1}
	for _, c := range []struct {
		principal string
		quota     policy.Quota
		want      [4]bool // whether the client waits, its user with another id and without one, and another user with its id
	}{
		{policy.Wildcard, one, [4]bool{true}},
		{policy.Wildcard, each, [4]bool{true}},
		{policy.Wildcard, policy.Quota{Value: 1}, [4]bool{true, true, true}},
		{policy.AnyUser, one, [4]bool{true, false, false, true}},
		{policy.AnyUser, each, [4]bool{true, false, false, true}},
	} {
		withMeter(t, func(t *testing.T, m *Meter, set setQuota) {
			set(c.principal, c.quota)
			m.Charge(ann, policy.Produce, 100)
			for i, who := range []Client{ann, {ann.Actor, "b"}, {ann.Actor, ""}, bob} {
				if got := m.Check(who, policy.Produce); (got != nil) != c.want[i] {
					t.Errorf("with %v of %q, %v gets %v", c.quota, c.principal, who, got)
				}
			}
		})
	}
}

func TestInventedClientIDsTakeBoundedMemory(t *testing.T) {
	withMeter(t, func(t *testing.T, m *Meter, set setQuota) {
		set(policy.AnyUser, policy.Quota{Scope: policy.EachClientID, Value: 100})
		for i := range clientIDsMax + 100 {
			m.Charge(Client{ann.Actor, fmt.Sprint(i)}, policy.Produce, 200)
		}
		if len(m.buckets.byKey) != clientIDsMax+1 || len(m.Totals()) != 1 || m.usage()[0].Used != clientIDsMax {
			t.Errorf("%d buckets, %d totals, usage %v", len(m.buckets.byKey), len(m.Totals()), m.usage())
		}
		if m.Delay(ann, policy.Produce) == 0 || m.Charge(bob, policy.Produce, 1) > 0 {
			t.Error("a further id escapes the quota, or another user waits")
		}
		time.Sleep(10 * time.Minute)
		if m.usage()[0].Used > 0 || len(m.buckets.byKey) > 0 {
			t.Errorf("%d buckets are left", len(m.buckets.byKey))
		}
	})
}

func TestThrottlingIsReported(t *testing.T) {
	withMeter(t, func(t *testing.T, m *Meter, set setQuota) {
		var log strings.Builder
		m.log = slog.New(slog.NewTextHandler(&log, nil))
		set.rate(1000)
		root := Client{ID: "app"}
		m.Charge(root, policy.Produce, 91_000)
		name := m.Check(root, policy.Produce).User
		want := fmt.Sprintf("user %q has exceeded the default quota producer_byte_rate=1000, and has to wait 1m20s at this node", name)
		if err := m.Wait(t.Context(), root, policy.Produce); fmt.Sprint(err) != want {
			t.Errorf("got %v, want %s", err, want)
		}
		if got := m.Totals(); got[Throttled{User: name}] != 90 {
			t.Errorf("the totals are %v, want 90 s", got)
		}
		if got := log.String(); strings.Count(got, "\n") != 1 || !strings.Contains(got, "user="+name+` quota="producer_byte_rate=1000" delay=1m30s client_id=app`) {
			t.Error(got)
		}
	})
}

func TestManyConnectionsShareOneRate(t *testing.T) {
	withMeter(t, func(t *testing.T, m *Meter, set setQuota) {
		set.rate(1000)
		var sent atomic.Int64
		var clients sync.WaitGroup
		end := time.Now().Add(100 * time.Second)
		for range 20 {
			clients.Go(func() {
				for time.Now().Before(end) {
					if m.Wait(t.Context(), ann, policy.Produce) == nil && time.Now().Before(end) {
						m.Charge(ann, policy.Produce, 100)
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
	withMeter(t, func(t *testing.T, m *Meter, set setQuota) {
		set.rate(1000)
		if got := m.Charge(ann, policy.Produce, 1_000_000); got != WaitMax || m.Wait(t.Context(), ann, policy.Produce) == nil {
			t.Errorf("the delay is %v, or the wait succeeds", got)
		}
		if m.Delay(bob, policy.Produce)+m.Delay(ann, policy.Consume) > 0 {
			t.Error("the debt delays another user, or polls")
		}
		time.AfterFunc(time.Second, func() { set.rate(1_000_000) })
		if m.Wait(t.Context(), ann, policy.Produce) != nil {
			t.Error("a higher quota does not end the wait")
		}
		if m.Charge(ann, policy.Produce, 1<<30); m.Delay(Client{Actor: schema.Actor{User: ann.User, Born: 9}}, policy.Produce) > 0 {
			t.Error("the next user with the id inherits the debt")
		}
	})
}
