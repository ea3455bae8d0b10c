package kafka

import (
	"fmt"
	"testing"
	"time"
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

func TestRoutineGroupsAreBounded(t *testing.T) {
	var groups routineGroups
	for i := range 3 * routineGroupsMax {
		if !groups.enter(fmt.Sprint(i), time.Time{}) || len(groups.all) > routineGroupsMax+1 {
			t.Fatalf("group %d is not new, or %d are kept", i, len(groups.all))
		}
	}
}
