package router

import (
	"slices"
	"testing"
	"testing/synctest"

	"galgo/internal/broker/brokertest"
	"galgo/internal/cluster/peer"
	"galgo/internal/sys/clock"
	"galgo/internal/vsr/membership"
)

// voterPeers reaches the routers of all voters. One that is nil never responds.
type voterPeers struct {
	self    membership.NodeID
	routers []*Router
}

func (p voterPeers) Call(to membership.NodeID, _ peer.Channel, subject uint8, head, _ []byte, done func([]byte, error)) func() {
	if r := p.routers[to]; r != nil {
		r.HandleCall(p.self, subject, head, func(b []byte) { done(b, nil) })
	}
	return func() {}
}

// isFresh asks the first of some voters, which may be nil.
func isFresh(t *testing.T, nodes ...*fakeNode) (fresh bool) {
	synctest.Test(t, func(*testing.T) {
		var voters membership.NodeSet
		routers, got := make([]*Router, len(nodes)), make(chan bool, 1)
		for i, n := range nodes {
			id := membership.NodeID(i)
			if voters = voters.With(id); n != nil {
				routers[i] = newRouter(n, id, voterPeers{id, routers})
				routers[i].voters = func() membership.NodeSet { return voters }
			}
		}
		routers[0].Fresh(func(ok bool) { got <- ok })
		fresh = <-got
	})
	return fresh
}

func TestFreshNeedsAPrimaryThatAQuorumFollows(t *testing.T) {
	const none, silent = -1, -2
	state := brokertest.NewNode(t)
	for _, c := range []struct {
		followed []int
		want     bool
	}{
		{[]int{0}, true}, {[]int{0, none}, false},
		{[]int{0, silent, 0}, true}, {[]int{1, 1, silent}, true}, {[]int{0, 1, 1}, false}, {[]int{0, silent, silent}, false},
		{[]int{1, 1, none, silent, 1}, true}, {[]int{1, 1, 2, 2, 2}, false},
	} {
		nodes := make([]*fakeNode, len(c.followed))
		for i, primary := range c.followed {
			if primary != silent {
				nodes[i] = &fakeNode{leader: []int{primary}, view: state.View()}
			}
		}
		if isFresh(t, nodes...) != c.want {
			t.Errorf("the voters follow %v: fresh: %t", c.followed, !c.want)
		}
	}
}

// A voter may not hear its primary for a moment, as after a pause. That must not cost a client its connection.
func TestFreshAsksTheVotersAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, p := twoNodes(&fakeNode{leader: []int{0}}, &fakeNode{leader: []int{0}}, peer.ErrNotSent, peer.ErrLost, nil)
		r.voters = func() membership.NodeSet { return membership.SetOf(0, 1) }
		if fresh := r.askFresh(); !fresh || len(p.asked) != 3 {
			t.Errorf("fresh: %t, after asking %v", fresh, p.asked)
		}
	})
}

// The sender of a request may have lost its votes, so only its response to the primary's question counts.
func TestTheSenderOfARequestMustConfirmToo(t *testing.T) {
	for followed, want := range map[int]bool{1: true, -1: false} {
		synctest.Test(t, func(t *testing.T) {
			routers := []*Router{newRouter(&fakeNode{leader: []int{followed}}, 0, nil), nil, nil}
			r := newRouter(&fakeNode{leader: []int{1}, view: viewWithRoot(t)}, 1, voterPeers{1, routers})
			r.voters = func() membership.NodeSet { return membership.SetOf(0, 1, 2) }
			response := make(chan []byte, 1)
			r.HandleCall(0, peer.SubjectFresh, nil, func(b []byte) { response <- b })
			if v, _ := decodeFreshness(<-response); v.ok != want || v.ok && v.op != r.View().Op() {
				t.Errorf("the sender follows node %d: %+v", followed, v)
			}
		})
	}
}

func TestCallersShareOnlyARunThatBeginsAfterThem(t *testing.T) {
	var got []uint64
	runs := make(chan func(freshness), 3)
	b := sharedBarrier{clock: clock.System{}, run: func(done func(freshness)) { runs <- done }}
	joinThree := func() {
		for range 3 {
			b.join(func(v freshness) { got = append(got, v.op) })
		}
	}
	joinThree()
	(<-runs)(freshness{op: 1, ok: true})
	(<-runs)(freshness{op: 2, ok: true})
	if len(runs) > 0 || !slices.Equal(got, []uint64{1, 2, 2}) {
		t.Errorf("two runs give %v, and there are %d more", got, len(runs))
	}
	joinThree()
	if len(runs) != 1 {
		t.Fatal("an idle barrier does not run")
	}
	(<-runs)(freshness{})
	if len(got) != 6 {
		t.Errorf("after a failure, %d callers wait for another timeout", 6-len(got))
	}
}
