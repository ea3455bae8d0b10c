package node

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"galgo/internal/cluster/peer"
	"galgo/internal/cluster/router"
	"galgo/internal/vsr/membership"
)

// oddPeer answers as the test says for replica 1, and with the time for the others.
type oddPeer func(done func([]byte, error))

func (p oddPeer) Call(to membership.NodeID, _ peer.Channel, _ uint8, _, _ []byte, done func([]byte, error)) func() {
	if to == 1 {
		p(done)
	} else {
		done(router.SurveyResponse{Clock: fromNow(0)}.Append(nil), nil)
	}
	return func() {}
}

func TestSurveyWantsAllNodes(t *testing.T) {
	for name, odd := range map[string]oddPeer{
		"overloaded": func(done func([]byte, error)) { done(nil, nil) },
		"down":       func(done func([]byte, error)) { done(nil, peer.ErrNotSent) },
		"silent":     func(func([]byte, error)) {},
	} {
		watching(t, 24*time.Hour, func(clock *settable) {
			c := clusterOfThree(t, &Node{clock: clock.clockWatch})
			if c.survey(clock.t.Context(), odd.Call) {
				clock.t.Errorf("a node that is %s counts", name)
			}
			clock.wantTold("clock skew")
		})
	}
}

func TestSurveyIsAnswered(t *testing.T) {
	c := members(t, 2)
	a, b := begin(t, c[0], empty()), begin(t, c[1], empty())
	a.serves(t)
	b.serves(t)
	for range 600 {
		if a.node.cluster.survey(t.Context(), a.node.cluster.links.Call) {
			return
		}
		time.Sleep(100 * time.Millisecond)
	}
	t.Error("no answer")
}

func TestFirstPassDoesNotWaitForALongInterval(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, began := new(Node), time.Now()
		n.cfg.DataMaintenance.Messages.Interval = time.Hour
		work, stop := context.WithCancel(t.Context())
		if n.applyRetention(work, stop); time.Since(began) != firstPassAfter {
			t.Errorf("the first pass comes after %v", time.Since(began))
		}
	})
}
