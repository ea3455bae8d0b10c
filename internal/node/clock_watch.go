package node

import (
	"log/slog"
	"sync"
	"time"
)

const (
	// clockTolerance is by how much two clocks may differ before the log tells of it.
	clockTolerance = 5 * time.Second
	// clockSettle is how long the wall clock has to run without a jump until anything is deleted by
	// it. After a boot, a time service has set it by then.
	clockSettle = 10 * time.Minute
)

// clockWatch compares the wall clock with the monotonic clock and with the clocks of other nodes,
// for the jobs that delete by time. docs/decisions/0024 has the reasons.
//
// It keeps a clock as its origin: its reading less the uptime, in µs. That changes only by a jump.
type clockWatch struct {
	log    *slog.Logger
	wall   func() uint64 // µs since the Unix epoch
	uptime func() uint64 // µs, monotonic

	mu       sync.Mutex
	origin   int64            // of the wall clock, as last read
	jumped   uint64           // uptime at which the last jump was seen; 0: none was
	settled  bool             // the wall clock has once run for clockSettle without a jump
	believed int64            // its origin then
	peers    map[string]int64 // origins by name, as last heard
	differs  map[string]bool  // the log has told that the clock of this peer differs
}

func newClockWatch(log *slog.Logger, wall func() uint64) *clockWatch {
	start := time.Now()
	return &clockWatch{
		log: log, wall: wall, uptime: func() uint64 { return uint64(time.Since(start).Microseconds()) },
		origin: int64(wall()), peers: map[string]int64{}, differs: map[string]bool{},
	}
}

// read reads both clocks and notices a jump. steady says that there was no jump or start for
// clockSettle. The caller holds the lock.
func (w *clockWatch) read() (uptime int64, steady bool) {
	up := w.uptime()
	origin := int64(w.wall()) - int64(up)
	if by, far := apart(w.origin, origin); far {
		w.jumped = up
		w.log.Warn("the clock has jumped; messages do not expire by the jump, and expired tokens stay for a while. Check the time service of this machine",
			"by", by, "tokens stay for", clockSettle)
	}
	w.origin = origin
	steady = up-w.jumped >= uint64(clockSettle.Microseconds())
	if steady && !w.settled {
		w.settled, w.believed = true, origin
	}
	return int64(up), steady
}

// apart returns by how much one origin is ahead of another, and whether that is worth telling.
func apart(from, to int64) (by time.Duration, far bool) {
	by = time.UnixMicro(to).Sub(time.UnixMicro(from))
	return by.Round(time.Second), by.Abs() > clockTolerance
}

// heard takes a reading of the clock of another node.
func (w *clockWatch) heard(name string, clock uint64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	uptime, _ := w.read()
	w.peers[name] = int64(clock) - uptime
	by, far := apart(w.origin, w.peers[name])
	if far && !w.differs[name] {
		w.log.Warn("the clock of another node differs; retention goes by the earlier one. Check the time service of both machines", "node", name, "ahead by", by)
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
	return uint64(max(0, min(w.believed, w.leastOrigin())+uptime))
}

func (w *clockWatch) leastOrigin() int64 {
	origin := w.origin
	for _, o := range w.peers {
		origin = min(origin, o)
	}
	return origin
}

// reached reports whether a time has come, on all nodes. It waits out a jump, and a start if the time
// was over by then.
func (w *clockWatch) reached(at uint64) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	uptime, steady := w.read()
	if at > uint64(max(0, w.leastOrigin()+uptime)) {
		return false
	}
	return steady || w.jumped == 0 && int64(at) > w.origin
}
