package tier

import (
	"strings"
	"testing"
	"time"
)

func TestSpaceAdviceNamesTheCause(t *testing.T) {
	s := &Service{table: newTaskTable()}
	s.publish(&plan{waiting: 7}, time.Time{})
	for want, status := range map[string]Status{
		"evicts 7 bytes when this node learns": s.Status(), "5 bytes wait": {Backlog: 5, waiting: 7}, "tier fails": {Failure: "503", waiting: 7}, "evicts what it can": {},
	} {
		if got := status.spaceAdvice(); !strings.Contains(got, want) || strings.Contains(got, "local_retention") {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
