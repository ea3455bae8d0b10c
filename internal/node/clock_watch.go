package node

import (
	"log/slog"
	"sync"
	"time"
)

const (
	// clockTolerance is how far two clocks may differ before a warning is logged.
	clockTolerance = 5 * time.Second
	// clockSettle is how long the wall clock must run without a jump before anything is deleted by
	// time. After a boot, NTP has corrected the clock by then.
	clockSettle = 10 * time.Minute
)

// clockWatch compares the wall clock with the monotonic clock and with the clocks of other nodes,
// for the jobs that delete by time. docs/internals/decisions/0024 has the reasons.
//
// It represents a clock by its origin: its reading minus the uptime, in µs. The origin changes
// only when the clock jumps.
type clockWatch struct {
	log    *slog.Logger
	wall   func() uint64 // µs since the Unix epoch
	uptime func() uint64 // µs, monotonic

	mu      sync.Mutex
	origin  int64            // The origin of the wall clock at the last reading.
	jumped  uint64           // The uptime at the last jump, or 0.
	settled bool             // The wall clock has once run for clockSettle without a jump.
	trusted int64            // The origin when the clock first settled.
	peers   map[string]int64 // The last known origins of the other nodes' clocks, by name.
	differs map[string]bool  // The peers whose clock skew has been logged.
}

func newClockWatch(log *slog.Logger, wall func() uint64) *clockWatch {
	start := time.Now()
	return &clockWatch{
		log: log, wall: wall, uptime: func() uint64 { return uint64(time.Since(start).Microseconds()) },
		origin: int64(wall()), peers: map[string]int64{}, differs: map[string]bool{},
	}
}

// read reads both clocks and detects a jump. steady is true if the last jump and the start of the
// node are both at least clockSettle ago. The caller holds the lock.
func (w *clockWatch) read() (uptime int64, steady bool) {
	up := w.uptime()
	origin := int64(w.wall()) - int64(up)
	if by, far := apart(w.origin, origin); far {
		w.jumped = up
		w.log.Warn("the wall clock jumped; retention ignores the jump, and the removal of expired tokens is delayed. Check NTP on this machine",
			"by", by, "tokens stay for", clockSettle)
	}
	w.origin = origin
	steady = up-w.jumped >= uint64(clockSettle.Microseconds())
	if steady && !w.settled {
		w.settled, w.trusted = true, origin
	}
	return int64(up), steady
}

// apart returns how far one origin is ahead of another, and whether that exceeds clockTolerance.
func apart(from, to int64) (by time.Duration, far bool) {
	by = time.UnixMicro(to).Sub(time.UnixMicro(from))
	return by.Round(time.Second), by.Abs() > clockTolerance
}

// recordPeer records a reading of the clock of another node.
func (w *clockWatch) recordPeer(name string, clock uint64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	uptime, _ := w.read()
	w.peers[name] = int64(clock) - uptime
	by, far := apart(w.origin, w.peers[name])
	if far && !w.differs[name] {
		w.log.Warn("clock skew detected with another node; retention uses the clock that is behind, so messages may be deleted late. Check NTP on both machines", "node", name, "ahead by", by)
	}
	w.differs[name] = far
}

// earliest is the time with which retention compares timestamps: the earliest of the wall clock, the
// wall clock without its jumps since it settled, and the other nodes' clocks. It is 0 until the wall
// clock has settled.
func (w *clockWatch) earliest() uint64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	uptime, _ := w.read()
	if !w.settled {
		return 0
	}
	return uint64(max(0, min(w.trusted, w.leastOrigin())+uptime))
}

func (w *clockWatch) leastOrigin() int64 {
	origin := w.origin
	for _, o := range w.peers {
		origin = min(origin, o)
	}
	return origin
}

// reached reports whether the time at has passed on all nodes. It returns false for clockSettle
// after a clock jump. If at was already past when the node started, it also returns false for
// clockSettle after the start.
func (w *clockWatch) reached(at uint64) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	uptime, steady := w.read()
	if at > uint64(max(0, w.leastOrigin()+uptime)) {
		return false
	}
	return steady || w.jumped == 0 && int64(at) > w.origin
}
