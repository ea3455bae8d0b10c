package client

import (
	"testing"
	"time"

	"galgo"
	"galgo/client/clienttest"
	"galgo/internal/protocol/iggy/wire"
)

func TestFailingAcksDoNotUseUpNewLeases(t *testing.T) {
	one := wire.Range{Count: 1}
	failed := wire.ReceiveReply{Failures: []wire.AckFailure{{Range: one, Code: galgo.CodeTransientNotAccepted}}}
	leased := failed
	leased.LeaseMillis, leased.Ranges, leased.Messages = 5000, []wire.LeasedRange{{Range: one, Attempt: 1}}, 1
	job := poll(0, "job")[len(poll(0)):]
	for _, again := range []clienttest.Answer{clienttest.OK(failed.Append(nil)), clienttest.Deny(galgo.CodeTransientNotAccepted)} {
		bubble(t, func(t *testing.T, s *clienttest.Server, c *Client) {
			s.Script(wire.CommandReceive, clienttest.OK(append(leased.Append(nil), job...)), again)
			acks, begun := AckAll([]Delivery{{lease: new(lease)}}, AckAccept), time.Now()
			got, err := c.Queue("shop.orders", "q").Receive(t.Context(), ReceiveOptions{Acks: acks})
			if took := time.Since(begun); err != nil || len(got) != 1 || acks[0].Err == nil || took > time.Second/2 {
				t.Errorf("%d messages after %v, %v; the acknowledgement: %v", len(got), took, err, acks[0].Err)
			}
		})
	}
}
