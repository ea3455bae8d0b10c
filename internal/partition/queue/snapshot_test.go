package queue

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"testing"
)

func FuzzDecodeSnapshot(f *testing.F) {
	b := (&Snapshot{Counters{Accepted: 3}, 9, []Run{{From: 5, To: 7, State: Dead, Cause: Rejected, Reason: "x"}}, true}).Append(nil)
	if got := hex.EncodeToString(b); got != "030000000000"+"0901"+"01"+"63050205010178" {
		f.Fatalf("the format has changed: %s", got)
	}
	f.Add(b)
	f.Fuzz(func(t *testing.T, b []byte) {
		s, err := DecodeSnapshot(b)
		if err != nil {
			return
		}
		for p := range s.Parts(1, 2, 1<<62, 1000) {
			_, err = DecodePart(p.Append(nil))
			if err != nil || !bytes.Equal(s.Append(nil), b) {
				t.Errorf("it encodes to %x, and a part gets %v", s.Append(nil), err)
			}
		}
	})
}

// tableWith has a run at each even offset.
func tableWith(runs int, like Run) (t Table) {
	for p := range (&Snapshot{Next: uint64(2 * runs), Runs: everyOther(runs, like)}).Parts(0, 0, End, 1000) {
		t.Restore(p, &Log{End: End})
	}
	return t
}

func everyOther(count int, r Run) (runs []Run) {
	for i := range uint64(count) {
		r.From, r.To = 2*i, 2*i+1
		runs = append(runs, r)
	}
	return runs
}

func TestASnapshotHasAllRunsOrEndsBeforeTheFirstThatItLacks(t *testing.T) {
	for name, test := range map[string]struct {
		count int
		like  Run
		cut   bool
	}{
		"none":          {0, Run{}, false},
		"several dumps": {2*ScanRunsMax + 5, Run{State: Scheduled, Time: 77}, false},
		"too many":      {SnapshotUsual / 2, Run{State: Scheduled, Time: 77}, true},
		"long reasons":  {5000, Run{State: Dead, Cause: Rejected, Reason: strings.Repeat("x", ReasonMax)}, false},
	} {
		table, c := tableWith(test.count, test.like), NewCollector(SnapshotUsual, 1)
		for more := true; more; {
			reply := table.Respond(&Op{Steps: []Step{{Action: Dump, From: c.Next}}}, &Log{End: End})
			more = c.Add(reply.Results[0], &reply.Status)
		}
		s, err := DecodeSnapshot(c.Append(nil))
		if err != nil || s.Cut != test.cut || !s.Cut && s.Next != uint64(2*test.count) || !slices.Equal(s.Runs, everyOther(int(s.Next/2), test.like)) {
			t.Errorf("%s: %d runs up to offset %d, cut %t: %v", name, len(s.Runs), s.Next, s.Cut, err)
		}
	}
}

func TestASnapshotGivesUpTheEndsOfReasonsBeforeAnyJob(t *testing.T) {
	for count, want := range map[int]int{1000: 414, 2600: 256, 100_000: 0} {
		c, runs := NewCollector(SnapshotMax, 1), everyOther(count, Run{State: Dead, Cause: Rejected})
		for i := range runs {
			runs[i].Reason = fmt.Sprintf("%06d", i) + strings.Repeat("é", 204)
		}
		for part := range slices.Chunk(runs, ScanRunsMax) {
			c.Add(Result{Runs: part, Next: End}, &Status{Next: End - 1})
		}
		last := c.Runs[len(c.Runs)-1]
		if c.Cut || len(c.Runs) != count || last.Reason != runs[count-1].Reason[:want] || c.size() > SnapshotUsual {
			t.Errorf("%d dead letters: %d runs in %d bytes, cut %t, the last with %d bytes of its reason", count, len(c.Runs), c.size(), c.Cut, len(last.Reason))
		}
	}
}
