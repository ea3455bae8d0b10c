package metadata

import (
	"fmt"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/stored"
)

func TestAUserPaysOnlyForWhatItAddsToAGroup(t *testing.T) {
	r := aclRig(t)
	ann, eve := r.poller("ann"), r.poller("eve")
	large, groups := &Rebalance{CoordinatorState: make([]byte, CoordinatorStateMax)}, 0
	for i := range 30 {
		r.mustWriteAs(eve, GroupWrite{Name: fmt.Sprint(i)})
	}
	for r.writeAs(eve, GroupWrite{Name: fmt.Sprint(groups), Rebalance: large}) == galgo.CodeOK {
		r.mustWriteAs(ann, GroupWrite{Name: fmt.Sprint(groups), Commits: commitAt(1)})
		groups++
	}
	if charged, _ := cow.Get(r.m.s.coordinated.quota.byUser, ann.Born); groups != 23 || charged > 23*chargeMin {
		t.Errorf("eve has inflated %d groups, and ann is charged %d bytes", groups, charged)
	}
	// Others leave so little that eve is over her quota. That must not stop ann in a group that is mostly eve's.
	for i := range 3 {
		r.mustWriteAs(ann, GroupWrite{Name: fmt.Sprint("ann", i), Rebalance: large})
	}
	more := commitAt(2)
	more[0].Text = "more"
	r.mustWriteAs(ann, GroupWrite{Name: "0", Commits: more})
}

func TestSharesOfAGroupAreStoredAndRefunded(t *testing.T) {
	r := aclRig(t)
	ann, eve, large := r.poller("ann"), r.poller("eve"), commitAt(1)
	large[0].Text = strings.Repeat("x", schema.CommitTextMax)
	r.mustWriteAs(eve, GroupWrite{Name: "k", Commits: large})
	alone := indexes(&r.m.s)
	r.mustWriteAs(ann, joined("k", ann))
	charged, _ := cow.Get(r.m.s.coordinated.quota.byUser, ann.Born)
	shared := indexes(&r.m.s)
	r.m = restored(t, r.m)
	want := stored.AppendUint64s([]byte("\x01\x00\x00\x00\x01k\x01\x00\x00\x00"), ann.Born, charged)
	if got := r.m.s.appendGroupShares(nil); string(got) != string(want) || len(got) != 4+r.m.s.coordinated.quota.sharesSize || indexes(&r.m.s) != shared {
		t.Errorf("the section is %x, want %x; the charges are %s, want %s", got, want, indexes(&r.m.s), shared)
	}
	r.write(galgo.CodeOK, GroupWrite{Name: "k", Rebalance: new(Rebalance)})
	if cow.Has(r.m.s.coordinated.quota.byUser, ann.Born) {
		t.Errorf("after ann has left the charges are %s, and before she joined %s", indexes(&r.m.s), alone)
	}
}
