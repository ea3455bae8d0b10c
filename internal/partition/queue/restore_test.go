package queue

import (
	"bytes"
	"encoding/hex"
	"slices"
	"testing"
)

func FuzzDecodePart(f *testing.F) {
	b := (&Part{1, 2, Counters{Accepted: 3}, Scan{4, 9, []Run{{From: 5, To: 7, State: Dead, Cause: Rejected, Reason: "x"}}}, false}).Append(nil)
	if got := hex.EncodeToString(b); got != "0102"+"030000000000"+"040901"+"63050205010178"+"00" {
		f.Fatalf("the format has changed: %s", got)
	}
	f.Add(b)
	f.Fuzz(func(t *testing.T, b []byte) {
		p, err := DecodePart(b)
		if err != nil {
			return
		}
		var table Table
		table.Restore(p, &Log{End: End})
		if _, err := DecodeTable(table.Append(nil), End); err != nil || !bytes.Equal(p.Append(nil), b) {
			t.Errorf("it encodes to %x, and its table gets %v", p.Append(nil), err)
		}
	})
}

func TestARestoreEndsLeasesAndKeepsTheRest(t *testing.T) {
	const wall = 1_000_000 // ms
	log, rules := &Log{Group: 1, End: 10}, Rules{LeasedMax: 10}
	var source, target Table
	source.Apply(&Op{Rules: rules, Time: Time{Wall: wall * 1000}, Scan: Scan{0, 10, []Run{{To: 6}, {From: 6, To: 10, State: Scheduled, Time: 2 * wall}}},
		Steps: []Step{{Action: Start}, {Action: Take, Count: 5, Holder: 1, Time: 1000}}}, log)
	source.Apply(&Op{Rules: rules, Time: Time{Wall: wall * 1000}, Steps: []Step{
		{Action: Accept, Holder: 1, From: 2, To: 3}, {Action: Delay, Holder: 1, From: 3, To: 4, Time: 60_000}, {Action: Reject, Holder: 1, From: 4, To: 5, Reason: "bad"},
	}}, log)
	log = &Log{Group: 2, First: 1, End: 8}
	for p := range source.Parts(0, log.First, log.End) {
		target.Restore(p, log)
	}
	target.Apply(&Op{Rules: rules, Time: Time{Wall: (wall + 59_000) * 1000, NewPrimary: true}}, log)
	want := []Run{
		{From: 1, To: 2, State: Ready, Attempts: 1, Time: wall}, {From: 3, To: 4, State: Retrying, Attempts: 1, Time: wall + 60_000},
		{From: 4, To: 5, State: Dead, Attempts: 1, Time: wall, Cause: Rejected, Reason: "bad"}, {From: 5, To: 6}, {From: 6, To: 8, State: Scheduled, Time: 2 * wall},
	}
	if got := slices.Collect(target.Runs(0, 0, End)); !slices.Equal(got, want) {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
	if s := target.Status(0); s.Next != 8 || s.Counters != source.Status(0).Counters || s.Epoch == source.Status(0).Epoch {
		t.Errorf("the status is %+v", s)
	}
}

func TestPartsApplyOnceAndInOrder(t *testing.T) {
	var table Table
	for i, step := range []struct {
		from uint64
		ok   bool
	}{{2, false}, {0, true}, {0, true}, {4, false}, {2, true}, {0, true}, {4, false}} {
		if ok := table.Restore(&Part{Scan: Scan{step.from, step.from + 2, []Run{{From: step.from, To: step.from + 1}}}}, &Log{End: 5}); ok != step.ok {
			t.Fatalf("step %d: got %t", i, ok)
		}
	}
	if s := table.Status(0); s.Next != 4 || s.Messages[Backlog] != 2 {
		t.Errorf("the status is %+v", s)
	}
}
