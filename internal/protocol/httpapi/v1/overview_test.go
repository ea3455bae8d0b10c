package v1

import (
	"log/slog"
	"slices"
	"testing"

	"galgo/internal/api/adminapi"
	"galgo/internal/observe/logging"
)

func TestProblemsOfGroupsAndOfTheLog(t *testing.T) {
	var o overview
	o.checkGroup(&group{})
	o.checkGroup(&group{Backlog: adminapi.Backlog{Seconds: new(int64(299))}})
	o.addWarning(logging.Warning{Level: slog.LevelWarn}, subject{})
	if len(o.Problems) > 0 || len(o.Log) != 1 {
		t.Errorf("got %+v, want no problem and one record", o)
	}
	o.checkGroup(&group{Backlog: adminapi.Backlog{Seconds: new(int64(300))}})
	o.addWarning(logging.Warning{Level: slog.LevelError}, subject{})
	o.Problems.Sort()
	var got []string
	for _, p := range o.Problems {
		if got = append(got, p.Code); p.Next == "" {
			t.Errorf("%s has no next step", p.Code)
		}
	}
	if want := []string{"logged_error", "group_behind"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
