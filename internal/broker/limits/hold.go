package limits

import (
	"log/slog"
	"sync"

	"galgo/internal/sys/buffer"
	"galgo/internal/sys/clock"
)

// Hold is an oversize response that stays in memory, because the disk has no room for it (see package spool). It keeps the turn
// of its batch for as long as the client chooses. So it is aborted once it has taken buffer.HoldTimeout and somebody waits for memory.
type Hold struct {
	mu          sync.Mutex
	timer       clock.Timer
	lost, ended bool
}

// Hold begins the hold of a response of so many bytes, or returns nil if that is not oversize. abort must make the write fail, and
// must not call the hold. It may be called several times, but not after End has returned. quota is the other pool to which the
// response is charged, or else p.
func (p *MemoryPool) Hold(quota *MemoryPool, address string, bytes int, abort func()) *Hold {
	if !buffer.IsOversize(bytes) {
		return nil
	}
	h := new(Hold)
	h.mu.Lock()
	defer h.mu.Unlock()
	h.timer = p.limits.clock.AfterFunc(buffer.HoldTimeout, func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		if h.ended {
			return
		}
		h.timer.Reset(pressureInterval)
		fillsPool := p.budget.waiters.Load()+quota.budget.waiters.Load() > 0 // Then no reader gets as far as a turn.
		if !h.lost && (fillsPool || buffer.Awaited()) {
			h.lost = true
			p.limits.Refused(p.name, slog.String("address", address), slog.Int("bytes", bytes),
				slog.String("reason", "a slow client was disconnected, because others wait for the memory of its large batch; give the node more memory or disk space"))
		}
		if h.lost {
			abort()
		}
	})
	return h
}

// End ends the hold, which may be nil, and reports whether it was aborted. Further calls only report that.
func (h *Hold) End() (aborted bool) {
	if h == nil {
		return false
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.ended = true
	h.timer.Stop()
	return h.lost
}
