package tier

import (
	"strings"
	"testing"
	"time"
)

func TestSpaceAdviceNamesTheCause(t *testing.T) {
	s := &Service{table: newTaskTable()}
	s.publish(&plan{waiting: 7}, time.Time{})
	for want, status := range map[string]Status{"7 bytes wait": s.Status(), "tier fails": {Failure: "503", waiting: 7}, "evicts what it can": {}} {
		if got := status.spaceAdvice(); !strings.Contains(got, want) || strings.Contains(got, "local_retention") {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
