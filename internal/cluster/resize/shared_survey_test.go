package resize

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"galgo/internal/sys/clock"
)

func TestCallersShareSurveysThatBeginAfterThem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		runs := 0
		s := sharedSurvey[time.Time]{clock: clock.System{}, survey: func(context.Context) time.Time {
			runs++
			defer time.Sleep(10 * time.Millisecond)
			return time.Now()
		}}
		var callers sync.WaitGroup
		for end := time.Now().Add(time.Second); time.Now().Before(end); time.Sleep(time.Millisecond) {
			callers.Go(func() {
				asked := time.Now()
				if began := s.get(t.Context()); began.Before(asked) {
					t.Errorf("a caller of %v gets the survey of %v", asked, began)
				}
			})
		}
		callers.Wait()
		if time.Sleep(pauseMax); runs > 26 {
			t.Errorf("1,000 callers in a second have caused %d surveys", runs)
		}
	})
}
