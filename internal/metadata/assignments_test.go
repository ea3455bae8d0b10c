package metadata

import (
	"bytes"
	"fmt"
	"runtime"
	"slices"
	"testing"

	"galgo"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/topology"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

func (r *rig) assignment(group uint64) topology.Assignment {
	a, _ := r.m.View().Assignment(group)
	return a
}

// reassign returns the groups that the op reports as changed.
func (r *rig) reassign(step topology.ReassignStep, entries ...topology.ReassignEntry) (groups []uint64) {
	r.t.Helper()
	out := r.apply(Input{Operation: schema.OperationReassign, Body: topology.ReassignOp{Step: step, Groups: entries}.Encode()})
	if code, _, _ := schema.SplitResult(out.Body); code != galgo.CodeOK {
		r.t.Fatalf("step %d of %+v: %v", step, entries, code)
	}
	return reassigned(out)
}

func reassigned(out Output) (groups []uint64) {
	for _, c := range out.Changes {
		if c.Kind == AssignmentChanged {
			groups = append(groups, c.Group)
		}
	}
	return groups
}

func (r *rig) requestMove(group uint64, nodes ...membership.NodeID) {
	r.t.Helper()
	r.reassign(topology.ReassignRequest, r.assignment(group).Entry(nodes...))
}

func recordOf(a topology.Assignment, members membership.List) topology.ReassignEntry {
	return topology.ReassignEntry{Group: a.Group, Incarnation: a.Incarnation, Epoch: a.Epoch + 1, Members: members.Slice()}
}

func (r *rig) move(group uint64, nodes ...membership.NodeID) {
	r.t.Helper()
	r.requestMove(group, nodes...)
	r.reassign(topology.ReassignRecord, recordOf(r.assignment(group), r.assignment(group).Wanted))
}

func (r *rig) wantAssignment(group uint64, want string) {
	r.t.Helper()
	r.reopen()
	a := r.assignment(group)
	got := fmt.Sprint(a.Epoch, " ", a.Recorded)
	if a.Cancelled {
		got += " cancelled"
	}
	if a.Reassigning() {
		got += fmt.Sprint(" ", a.Wanted)
	}
	if got != want {
		r.t.Errorf("group %d has %s, want %s", group, got, want)
	}
}

func TestMemberIDs(t *testing.T) {
	r := clusterRig(t)
	r.requestMove(1, 3, 0, 1)
	r.wantAssignment(1, "0 [{0 0} {1 0} {2 0}] [{3 3} {0 0} {1 0}]")
	r.reassign(topology.ReassignRecord, recordOf(r.assignment(1), r.assignment(1).Wanted))
	r.move(1, 3, 0, 2)
	r.wantAssignment(1, "2 [{3 3} {0 0} {2 4}]") // The founder returns as another member.
	r.move(0, 3)
	r.move(0, 3, 4, 2)
	r.wantAssignment(0, "2 [{3 1} {4 2} {2 0}]") // In the metadata it does not.

	r.mustNode(replacement(2, 12))
	if id, ok := r.m.View().MemberID(1, 2); ok {
		t.Errorf("the new disk is to have the replica %d of the former one", id)
	}
	r.requestMove(0, 3, 4, 2)
	r.requestMove(1, 3, 0, 2)
	r.wantAssignment(0, "2 [{3 1} {4 2} {2 0}] [{3 1} {4 2} {2 5}]")
	r.wantAssignment(1, "2 [{3 3} {0 0} {2 4}] [{3 3} {0 0} {2 6}]")
	v := r.m.View()
	if !v.IsMemberIDIssued(0) || !v.IsMemberIDIssued(6) || v.IsMemberIDIssued(7) {
		t.Error("want the member ids up to 6 to be given out")
	}
	if r.assignment(1).Initial().Len() != 0 || r.assignment(2).Initial().Len() != 3 {
		t.Error("want the members of epoch 0 only while that is recorded")
	}
}

func TestStaleEntriesChangeNothing(t *testing.T) {
	r := clusterRig(t)
	r.move(1, 0, 1, 3)
	r.requestMove(1, 0, 1, 4)
	open, idle := r.assignment(1), r.assignment(2)
	with := func(e topology.ReassignEntry, change func(*topology.ReassignEntry)) topology.ReassignEntry {
		change(&e)
		return e
	}
	earlier, later := func(e *topology.ReassignEntry) { e.Epoch-- }, func(e *topology.ReassignEntry) { e.Epoch++ }
	other := func(e *topology.ReassignEntry) { e.Incarnation++ }
	for name, c := range map[string]struct {
		step  topology.ReassignStep
		entry topology.ReassignEntry
	}{
		"request for no group":            {topology.ReassignRequest, topology.ReassignEntry{Group: 9, Nodes: []membership.NodeID{3}}},
		"request of another incarnation":  {topology.ReassignRequest, with(idle.Entry(3), other)},
		"request of another epoch":        {topology.ReassignRequest, with(idle.Entry(3), later)},
		"request for an unknown node":     {topology.ReassignRequest, idle.Entry(3, 4, 9)},
		"request for the same members":    {topology.ReassignRequest, idle.Entry(0, 1, 2)},
		"second request":                  {topology.ReassignRequest, open.Entry(3)},
		"cancellation of nothing":         {topology.ReassignCancel, idle.Entry()},
		"cancellation of an earlier one":  {topology.ReassignCancel, with(open.Entry(), earlier)},
		"record of nothing":               {topology.ReassignRecord, recordOf(idle, idle.Recorded)},
		"record of the recorded epoch":    {topology.ReassignRecord, with(recordOf(open, open.Wanted), earlier)},
		"record two epochs ahead":         {topology.ReassignRecord, with(recordOf(open, open.Wanted), later)},
		"record of another incarnation":   {topology.ReassignRecord, with(recordOf(open, open.Wanted), other)},
		"record of the former members":    {topology.ReassignRecord, recordOf(open, open.Recorded)},
		"record with another member id":   {topology.ReassignRecord, with(recordOf(open, open.Wanted), func(e *topology.ReassignEntry) { e.Members[2].ID-- })},
		"record with members in disorder": {topology.ReassignRecord, with(recordOf(open, open.Wanted), func(e *topology.ReassignEntry) { slices.Reverse(e.Members) })},
	} {
		before := stateBytes(r.m)
		if changed := r.reassign(c.step, c.entry); changed != nil || !bytes.Equal(before, stateBytes(r.m)) {
			t.Fatalf("a %s has changed the state, and reports the groups %d", name, changed)
		}
	}
	if got := r.reassign(topology.ReassignRequest, open.Entry(3), idle.Entry(3), r.assignment(0).Entry(3)); !slices.Equal(got, []uint64{2, 0}) {
		t.Errorf("after a stale entry the groups %d have changed, want 2 and 0", got)
	}
}

func TestEitherReconfigurationEndsACancelledReassignment(t *testing.T) {
	r := newRig(t)
	r.createStream("s")
	r.createTopic(0, "old", 2)
	r.found(2)
	r.requestMove(1, 0)
	r.requestMove(2, 0)
	r.reassign(topology.ReassignCancel, r.assignment(1).Entry(), r.assignment(2).Entry())
	r.wantAssignment(1, "0 [{0 0} {1 0}] cancelled [{0 0}]")
	r.reassign(topology.ReassignRecord, recordOf(r.assignment(1), r.assignment(1).Wanted), recordOf(r.assignment(2), r.assignment(2).Recorded))
	r.wantAssignment(1, "1 [{0 0}]")
	r.wantAssignment(2, "1 [{0 0} {1 0}]")
}

func TestReplacedDiskCancelsTheReassignmentsThatWantIt(t *testing.T) {
	r := clusterRig(t)
	r.requestMove(0, 0, 1, 3)
	r.requestMove(1, 0, 1, 4)
	r.requestMove(2, 3)
	if got := reassigned(r.mustNode(replacement(3, 13))); !slices.Equal(got, []uint64{0, 2}) {
		t.Errorf("the groups %d have changed, want 0 and 2", got)
	}
	r.wantAssignment(1, "0 [{0 0} {1 0} {2 0}] [{0 0} {1 0} {4 3}]")
	r.wantAssignment(2, "0 [{0 0} {1 0} {2 0}] cancelled [{3 4}]")
}

func TestFullStateTakesNoRequests(t *testing.T) {
	r := clusterRig(t)
	r.requestMove(1, 3)
	r.change(func(s *state) { s.catalog.streams.Bytes += StateMax })
	out := r.apply(Input{Operation: schema.OperationReassign, Body: topology.ReassignOp{Step: topology.ReassignRequest, Groups: []topology.ReassignEntry{r.assignment(2).Entry(3)}}.Encode()})
	if recorded := r.reassign(topology.ReassignRecord, recordOf(r.assignment(1), r.assignment(1).Wanted)); len(out.Changes) > 0 || len(recorded) != 1 {
		t.Errorf("a request has the changes %v, and a record changes the groups %d; want only the record to apply", out.Changes, recorded)
	}
}

func TestLookupsDoNotAllocate(t *testing.T) {
	r := clusterRig(t)
	r.move(1, 0, 1, 3)
	r.requestMove(1, 0, 1, 4)
	v := r.m.View()
	var last vsr.Member
	if n := testing.AllocsPerRun(10, func() {
		a, _ := v.Assignment(1)
		for m := range a.Wanted.All() {
			last = m
		}
		last.ID, _ = v.MemberID(1, 4)
	}); n != 0 || last != (vsr.Member{Node: 4, ID: 4}) {
		t.Errorf("%v allocations to find the member %v", n, last)
	}
}

// BenchmarkAssignmentsOf100000Partitions reports what level 4 adds for each partition.
func BenchmarkAssignmentsOf100000Partitions(b *testing.B) {
	measure := func(r *rig) (heap, snapshot float64) {
		var before, after runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&before)
		r.createStream("big")
		for i := range 100 {
			r.must(schema.OperationCreateTopic, createTopicBody(name("big"), fmt.Sprint(i), 1000))
		}
		runtime.GC()
		runtime.ReadMemStats(&after)
		return float64(after.HeapAlloc-before.HeapAlloc) / 1e5, float64(r.m.s.size()) / 1e5
	}
	r := clusterRig(b)
	r.choose = on(0, 1, 3)
	heap, snapshot := measure(r)
	heap3, snapshot3 := measure(newRig(b).raise())
	v, group := r.m.View(), uint64(0)
	for b.Loop() {
		group = (group + 7919) % 100_000
		v.Assignment(group)
	}
	b.ReportMetric(heap-heap3, "heap-B/partition")
	b.ReportMetric(snapshot-snapshot3, "snapshot-B/partition")
}
