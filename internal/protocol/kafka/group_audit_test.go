package kafka

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"galgo/internal/metadata"
)

func TestRoutineGroups(t *testing.T) {
	var groups routineGroups
	var now time.Time
	for i, c := range []struct {
		after time.Duration
		group string
		isNew bool
	}{
		{0, "a", true},
		{time.Hour, "a", false},
		{0, "b", true},
		{routineWithin, "a", false},
		{routineWithin, "b", false},
		{routineWithin + 1, "a", true},
		{0, "b", false},
	} {
		now = now.Add(c.after)
		if groups.enter(c.group, now) != c.isNew {
			t.Errorf("commit %d, in %s: want new %t", i, c.group, c.isNew)
		}
	}
}

// A commit is noted even if its group is refused, and a frame has room for a name of 2 MiB.
func TestRoutineGroupsTakeLittleMemory(t *testing.T) {
	for _, length := range []int{10, 10_000} {
		var groups routineGroups
		for i := range 3 * routineGroupsMax {
			if !groups.enter(fmt.Sprint(i, strings.Repeat("x", length)), time.Time{}) {
				t.Fatalf("group %d is not new", i)
			}
			size := 0
			for name := range groups.others {
				size += max(len(name), metadata.NameMax)
			}
			if size > (routineGroupsMax+1)*metadata.NameMax {
				t.Fatalf("%d names take %d bytes", len(groups.others), size)
			}
		}
	}
}
