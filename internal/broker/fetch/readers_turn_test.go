package fetch

import (
	"testing"

	"golang.org/x/sync/semaphore"

	"galgo/internal/clock"
)

func TestASearchThatWaitsLetsOthersRun(t *testing.T) {
	rs := &Readers{cfg: &Config{Clock: clock.System{}}, turn: semaphore.NewWeighted(1)}
	ran := false
	rs.paced(t.Context(), func(turn *searchTurn) {
		if rs.turn.TryAcquire(1) {
			t.Fatal("two searches have the turn")
		}
		r := &Reader{turn: turn}
		r.EndTurn()
		r.EndTurn()
		rs.paced(t.Context(), func(*searchTurn) { ran = true })
	})
	if !ran || !rs.turn.TryAcquire(1) {
		t.Errorf("the other search has run: %t; or the turn is still taken", ran)
	}
}
