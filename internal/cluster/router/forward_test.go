package router

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"galgo"
	"galgo/internal/cluster/peer"
	"galgo/internal/partition"
	"galgo/internal/vsr/membership"
)

type fakeConnectivity struct{ isolated, silent atomic.Bool }

func (c *fakeConnectivity) Isolated() bool                    { return c.isolated.Load() }
func (c *fakeConnectivity) Responsive(membership.NodeID) bool { return !c.silent.Load() }

// silentPeers never respond, as behind a cut link.
type silentPeers struct{}

func (silentPeers) Call(membership.NodeID, peer.Channel, uint8, []byte, []byte, func([]byte, error)) func() {
	return func() {}
}

// A send is forwarded to node 1, which never responds.
func TestForwardedRequestWithoutResponse(t *testing.T) {
	const unknown = galgo.CodeTransientNotCommitted
	for _, c := range []struct {
		name                         string
		leader                       int // from the first check on
		idempotent, silent, isolated bool
		code                         galgo.Code
		checks                       time.Duration
	}{
		{name: "the primary stays", leader: 1, silent: true, code: unknown, checks: responseTimeout / checkInterval},
		{name: "an idempotent send goes to the successor", leader: 0, idempotent: true, code: accepted, checks: 1},
		{name: "a plain send waits for a primary that has stepped down", leader: 0, code: unknown, checks: formerPrimaryChecks + 1},
		{name: "but not for one that is silent", leader: 0, silent: true, code: unknown, checks: 1},
		{name: "an isolated node does not call it refused", leader: -1, idempotent: true, isolated: true, code: unknown, checks: 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := newRouter(&fakeNode{codes: []galgo.Code{refused, accepted}, leader: []int{1, c.leader}}, 0, silentPeers{})
			got, began := make(chan partition.SendReply, 1), time.Now()
			r.Send(partition.SendRequest{Client: galgo.ClientID{1}, Idempotent: c.idempotent}, func(v partition.SendReply) { got <- v })
			r.connectivity.(*fakeConnectivity).silent.Store(c.silent)
			r.connectivity.(*fakeConnectivity).isolated.Store(c.isolated)
			if v := <-got; v.Code != c.code || time.Since(began)/checkInterval != c.checks {
				t.Errorf("%s: %v after %v, want %v after %d checks", c.name, v.Code, time.Since(began), c.code, c.checks)
			}
			synctest.Wait()
			for i := range r.queues {
				if len(r.queues[i].all) > 0 {
					t.Errorf("%s: the queue is left behind", c.name)
				}
			}
		})
	}
}

func TestIsolatedNodeRefusesAtOnce(t *testing.T) {
	r := newRouter(&fakeNode{codes: []galgo.Code{refused}, leader: []int{1}}, 0, silentPeers{})
	r.connectivity.(*fakeConnectivity).isolated.Store(true)
	var code galgo.Code
	r.Send(partition.SendRequest{}, func(v partition.SendReply) { code = v.Code })
	if code != refused {
		t.Errorf("code %v", code)
	}
}
