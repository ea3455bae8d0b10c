package replica

import (
	"fmt"
	"slices"
	"testing"

	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// Each view that ends or begins is reported once, with the reason. Above a bound per time,
// reports are only counted.
func TestViewChangesAreLogged(t *testing.T) {
	var told []string
	note := func(msg string, args ...any) { told = append(told, fmt.Sprint(append([]any{msg}, args...)...)) }
	rate := &reportLimit{}
	n := viewReporter{members: &ownMembers{List: membership.NewList(1, 2, 0), self: 1}, note: note, limit: rate, events: new(Events)}
	n.startFrom(vsr.State{})
	c := vsr.New(vsr.Config{Group: 7, Self: vsr.Member{Node: 2}, Membership: vsr.FirstMembership(1, 2, 0), Pipeline: 8, Boot: 1}, vsr.Recovered{Fresh: true})
	n.report(7, c)
	if len(told) > 0 {
		t.Errorf("nothing has changed: %q", told)
	}
	c.LinkDown(0)
	c.Step(vsr.Message{Kind: vsr.MessageSuspect, From: 0, To: 2, Group: 7, Boot: 1})
	for range 2 {
		n.report(7, c)
	}
	want := fmt.Sprint("view change started", "group", 7, "view", 0, "next", 1, "its primary", 2, "why", "the connection to the primary broke")
	if !slices.Equal(told, []string{want}) {
		t.Errorf("told %q, want %q", told, want)
	}
	told = nil
	for i := range 3 * reportsMax {
		n.view = vsr.View(100 + i)
		n.report(7, c)
	}
	if len(told) != reportsMax-1 {
		t.Errorf("%d records, want %d", len(told), reportsMax-1)
	}
	for range reportTicks {
		rate.tick(note)
	}
	if last := told[len(told)-1]; len(told) != reportsMax || last != fmt.Sprint("replication events are not logged: over 20 a second", "left out", 2*reportsMax+1) {
		t.Errorf("%d records, the last: %q", len(told), last)
	}
}
