package router

import (
	"slices"
	"testing"
	"testing/synctest"

	"galgo/internal/cluster/peer"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

func (r *Router) askFresh() bool {
	got := make(chan bool, 1)
	r.Fresh(func(ok bool) { got <- ok })
	return <-got
}

// viewWithRoot is metadata with an op.
func viewWithRoot(t *testing.T) *metadata.View {
	m := metadata.New()
	body, err := metadata.Bootstrap{Username: "iggy", PasswordHash: "h", Settings: metadata.Settings{ClientsMax: 2, TokensMax: 2}}.Encode()
	if err != nil {
		t.Fatal(err)
	}
	m.Apply(metadata.Input{Op: 41, Operation: schema.OperationBootstrap, Body: body})
	return m.View()
}

// A node is fresh when it has applied as much of the metadata as their leader had. It asks
// again until a leader answers.
func TestFreshIsAsFarAsWhoDecides(t *testing.T) {
	here := &fakeNode{leader: []int{-1, -1, 1, 1, 1}}
	there := &fakeNode{leader: []int{0, 1}, view: viewWithRoot(t)}
	r, p := twoNodes(here, there, peer.ErrNotSent, nil)
	if !r.askFresh() {
		t.Error("not fresh")
	}
	if want := []uint64{there.view.Op()}; there.view.Op() == 0 || !slices.Equal(here.reached, want) {
		t.Errorf("waited for %v, want %v", here.reached, want)
	}
	if len(p.asked) < 3 {
		t.Errorf("asked %v: one question was lost, and one came to a node that did not decide yet", p.asked)
	}
}

// A node that does not apply in time what the leader had is not fresh.
func TestFreshThatShowsTooLateIsNotFresh(t *testing.T) {
	here := &fakeNode{leader: []int{1}, slow: true}
	r, _ := twoNodes(here, &fakeNode{leader: []int{1}, view: viewWithRoot(t)})
	if r.askFresh() {
		t.Error("fresh without what the other node has")
	}
}

// The only voter is fresh without asking, unless its metadata is not current.
func TestFreshOfWhoDecides(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		here := &fakeNode{leader: []int{0}}
		r, p := twoNodes(here, &fakeNode{})
		if !r.askFresh() {
			t.Error("not fresh")
		}
		here.stale = true
		if r.askFresh() {
			t.Error("fresh, and of the past")
		}
		if len(p.asked) > 0 {
			t.Errorf("asked %v", p.asked)
		}
	})
}

// slowDisk applies an op only after some timeouts.
type slowDisk struct {
	Local
	timeouts int
}

func (d *slowDisk) Reached(_ uint64, done func(bool)) {
	d.timeouts--
	done(d.timeouts < 0)
}

func TestFreshWaitsForASlowDisk(t *testing.T) {
	r, p := twoNodes(&fakeNode{leader: []int{1}}, &fakeNode{leader: []int{1}, view: viewWithRoot(t)})
	r.Local = &slowDisk{r.Local, 3}
	if fresh := r.askFresh(); !fresh || len(p.asked) != 1 {
		t.Errorf("fresh: %t, after asking %v", fresh, p.asked)
	}
}
