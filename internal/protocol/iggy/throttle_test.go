package iggy

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"galgo"
	"galgo/client"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
)

func setByteRates(t *testing.T, r *rig, rate uint64) {
	r.node.AsRoot(t, schema.OperationAlterPrincipal, policy.PrincipalChange{Name: "iggy", SetRate: [2]bool{true, true}, Rates: policy.Rates{rate, rate}})
}

func TestTheGoClientNamesTheQuota(t *testing.T) {
	t.Parallel()
	for _, over := range carriers {
		t.Run(over.name, func(t *testing.T) {
			t.Parallel()
			r, id := overCarrier(t, over), galgo.NumericID(0)
			r.signedIn().makeTopic(1)
			setByteRates(t, r.rig, 10)
			dial := func() *client.Client {
				c, err := client.Dial(t.Context(), r.addr, client.WithPassword("iggy", "iggy"), client.WithDialer(func(ctx context.Context, addr string) (net.Conn, error) { return over.dial(ctx, addr, r.client) }))
				if err != nil {
					t.Fatal(err)
				}
				t.Cleanup(func() { c.Close() })
				return c
			}
			producer, consumer := dial(), dial()
			calls := []func(context.Context) error{
				policy.Produce: func(ctx context.Context) error {
					_, err := producer.SendMessages(ctx, id, id, galgo.ToPartition(0), []galgo.Message{{Payload: make([]byte, 900_000)}}) // more than the window of a QUIC stream
					return err
				},
				policy.Consume: func(ctx context.Context) error {
					_, err := consumer.Poll(ctx, client.PollRequest{Stream: id, Topic: id, Consumer: galgo.Consumer{Kind: galgo.ConsumerSingle, ID: id}, Strategy: galgo.FromFirst(), Count: 1})
					return err
				},
			}
			for kind, call := range calls {
				err := call(t.Context())
				for timeout := 20 * time.Millisecond; !errors.Is(err, client.ErrThrottled) && timeout < 5*time.Second; timeout *= 2 {
					ctx, cancel := context.WithTimeout(t.Context(), timeout)
					err = call(ctx)
					cancel()
				}
				if want := fmt.Sprintf(`user "iggy" has exceeded its quota %v=10,`, policy.QuotaKind(kind)); !strings.Contains(fmt.Sprint(err), want) {
					t.Errorf("got %v, want %s", err, want)
				}
			}
			if offset, end, err := dial().Admin().Locate(t.Context(), id, id, 0, galgo.FromTimestamp(1)); offset != 0 || end != 1 || err != nil {
				t.Errorf("located %d of %d: %v", offset, end, err)
			}
			setByteRates(t, r.rig, 0)
			if err := errors.Join(calls[policy.Produce](t.Context()), calls[policy.Consume](t.Context())); err != nil {
				t.Errorf("without the quota: %v", err)
			}
		})
	}
}

func TestOtherClientsGetNoThrottleNotice(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	p := r.signedIn()
	p.makeTopic(1)
	setByteRates(t, r, 10_000)
	p.sendTo(0, strings.Repeat("x", 13_000))
	p.sendTo(0, "waits")
}
