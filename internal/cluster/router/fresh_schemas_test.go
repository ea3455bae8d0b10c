package router

import (
	"slices"
	"testing"
	"testing/synctest"

	"galgo/internal/broker/brokertest"
	"galgo/internal/cluster/peer"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/subjects"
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
		if n := r.Local.(*fakeNode); n.unserved {
			done(nil, n.err)
			return func() {}
		}
		r.HandleCall(p.self, subject, head, func(b []byte) { done(b, nil) })
	}
	return func() {}
}

// hasFreshSchemas asks the first of some voters, which may be nil.
func hasFreshSchemas(t *testing.T, nodes ...*fakeNode) (fresh bool) {
	synctest.Test(t, func(*testing.T) {
		var voters membership.NodeSet
		routers, got := make([]*Router, len(nodes)), make(chan bool, 1)
		for i, n := range nodes {
			id := membership.NodeID(i)
			if voters = voters.With(id); n != nil {
				routers[i] = newRouter(n, id, voterPeers{id, routers})
				routers[i].voters = func() membership.NodeSet { return voters }
				routers[i].linkVersion = func(id membership.NodeID) uint16 { return nodes[id].version }
			}
		}
		routers[0].FreshSchemas(func(ok bool) { got <- ok })
		fresh = <-got
	})
	return fresh
}

func TestFreshSchemasNeedAPrimaryThatAQuorumFollows(t *testing.T) {
	const none, silent = -1, -2
	state := brokertest.NewNode(t)
	state.RaiseToLevel5()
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
		if hasFreshSchemas(t, nodes...) != c.want {
			t.Errorf("the voters follow %v: fresh: %t", c.followed, !c.want)
		}
	}
}

func TestFreshSchemasDuringAnUpgrade(t *testing.T) {
	state := brokertest.NewNode(t)
	before := state.View()
	state.RaiseToLevel5()
	for name, c := range map[string]struct {
		view   *metadata.View
		others *fakeNode
		want   bool
	}{
		"have replaced the primary and raised the level": {before, &fakeNode{version: peer.VersionMax, leader: []int{2}, view: state.View()}, false},
		"run an earlier release":                         {before, &fakeNode{version: peer.VersionNodes, unserved: true}, true},
		"ran an earlier release when last seen":          {before, &fakeNode{version: peer.VersionNodes, unserved: true, err: peer.ErrNotSent}, false},
		"are starting":                                   {before, &fakeNode{version: peer.VersionMax, unserved: true}, false},
		"were downgraded after the raise":                {state.View(), &fakeNode{version: peer.VersionNodes, unserved: true}, false},
	} {
		for primary := range 2 {
			if hasFreshSchemas(t, &fakeNode{leader: []int{primary}, view: c.view}, c.others, c.others) != c.want {
				t.Errorf("node 0 follows node %d, and the others %s: fresh: %t", primary, name, !c.want)
			}
		}
	}
}

func TestFreshSchemasWaitOnlyForSchemas(t *testing.T) {
	state := brokertest.NewNode(t)
	older := state.View()
	state.RaiseToLevel5()
	raised := state.View()
	isFresh := func(view *metadata.View) bool {
		return hasFreshSchemas(t, &fakeNode{leader: []int{1}, view: view, slow: true}, &fakeNode{leader: []int{1}, view: state.View()})
	}
	if state.AddUser(t, "ann", "secret", true, nil); !isFresh(raised) {
		t.Error("it waits for a user")
	}
	state.AsRoot(t, schema.OperationAlterSubject, &subjects.Configuration{To: subjects.Settings{Compatibility: subjects.Full}})
	if isFresh(raised) || isFresh(older) {
		t.Error("it is fresh without a change of the schemas")
	}
}

func TestCallersShareOnlyARunThatBeginsAfterThem(t *testing.T) {
	var got []bool
	runs := make(chan func(bool), 3)
	b := sharedBarrier{clock: clock.System{}, run: func(done func(bool)) { runs <- done }}
	for range 3 {
		b.join(func(ok bool) { got = append(got, ok) })
	}
	(<-runs)(true)
	(<-runs)(false)
	if len(runs) > 0 || !slices.Equal(got, []bool{true, false, false}) {
		t.Errorf("two runs give %v, and there are %d more", got, len(runs))
	}
	if b.join(nil); len(runs) != 1 {
		t.Error("an idle barrier does not run")
	}
}
