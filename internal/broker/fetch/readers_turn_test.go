package fetch

import (
	"log/slog"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sync/semaphore"

	"galgo/internal/broker/limits"
	"galgo/internal/sys/clock"
)

func TestASearchThatWaitsLetsOthersRun(t *testing.T) {
	rs := &Readers{cfg: &Config{Clock: clock.System{}}, turn: semaphore.NewWeighted(1), isBusy: func() bool { return false }, users: limits.NewPerUser(1)}
	ran := false
	rs.paced(t.Context(), 0, func(turn *searchTurn) {
		if rs.turn.TryAcquire(1) {
			t.Fatal("two searches have the turn")
		}
		r := &Reader{turn: turn}
		r.EndTurn()
		r.EndTurn()
		rs.paced(t.Context(), 0, func(*searchTurn) { ran = true })
	})
	if !ran || !rs.turn.TryAcquire(1) {
		t.Errorf("the other search has run: %t; or the turn is still taken", ran)
	}
}

func TestUsersTakeTurnsAtSearching(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := &Config{Clock: clock.System{}, Limits: limits.New(slog.New(slog.DiscardHandler), clock.System{})}
		rs := &Readers{cfg: cfg, turn: semaphore.NewWeighted(1), isBusy: func() bool { return false }, users: limits.NewPerUser(1)}
		var order []uint32
		rs.paced(t.Context(), 1, func(*searchTurn) {
			for _, user := range []uint32{1, 1, 1, 2} {
				go rs.paced(t.Context(), user, func(*searchTurn) { order = append(order, user) })
				synctest.Wait()
			}
		})
		if synctest.Wait(); !slices.Equal(order, []uint32{1, 2, 1, 1}) {
			t.Errorf("the users have searched in the order %v", order)
		}
	})
}

func TestSearchesRestOnlyWhileOtherWorkWaits(t *testing.T) {
	for isBusy, want := range map[bool]time.Duration{false: 10 * time.Millisecond, true: 37 * time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			cfg := &Config{Clock: clock.System{}, Limits: limits.New(slog.New(slog.DiscardHandler), clock.System{})}
			rs := &Readers{cfg: cfg, turn: semaphore.NewWeighted(1), isBusy: func() bool { return isBusy }, users: limits.NewPerUser(1)}
			began := time.Now()
			for range 10 {
				rs.paced(t.Context(), 1, func(*searchTurn) { time.Sleep(time.Millisecond) })
			}
			if time.Since(began) != want {
				t.Errorf("busy %t: ten rounds of 1 ms take %v, want %v", isBusy, time.Since(began), want)
			}
		})
	}
}

func TestGoroutinesThatWaitForACPUAreSeen(t *testing.T) {
	var isSeen atomic.Bool
	var spinning sync.WaitGroup
	for range 2*runtime.GOMAXPROCS(0) + 1 {
		spinning.Go(func() {
			for i := 0; i < 100_000 && !isSeen.Load(); i++ {
				if goroutinesWait() {
					isSeen.Store(true)
				}
			}
		})
	}
	spinning.Wait()
	if !isSeen.Load() {
		t.Error("no goroutine has waited, although they were more than the CPUs")
	}
}
