package client

import (
	"slices"
	"time"
)

const (
	// A worker holds as many messages ahead as its handlers finish in prefetchTime, within these limits.
	prefetchTime     = 50 * time.Millisecond
	prefetchMax      = 8192
	prefetchBytesMax = 2 * receiveBytes
	// prefetchGrowth is how many more it may hold for each that it has finished, so that a lucky first one proves little.
	prefetchGrowth = 32
	// prefetchAgeMax is when it gives them back. That is before the shortest lease ends, so they need no renewals.
	prefetchAgeMax = 400 * time.Millisecond
	// suspectAttempt is the attempt from which a message may be one that crashes its worker, and with it all that are held.
	suspectAttempt = 3
)

// prefetched holds the messages that a worker has not started, and decides how many that may be.
type prefetched struct {
	canceled     <-chan struct{} // none starts after it is closed
	responses    [][]Delivery
	count, bytes int
	usual        time.Duration // the moving average of the handler's time
	earned       int
}

func (p *prefetched) add(got []Delivery) {
	p.responses, p.count, p.bytes = append(p.responses, got), p.count+len(got), p.bytes+got[0].lease.bytes
	if len(got) == 1 && got[0].Attempt >= suspectAttempt { // The server has kept it apart.
		p.earned = 0
	}
}

// next returns nil if no message may start.
func (p *prefetched) next(now time.Time) *Delivery {
	select {
	case <-p.canceled:
		return nil
	default:
	}
	if p.count == 0 || p.isStale(now) {
		return nil
	}
	d := &p.responses[0][0]
	if p.responses[0], p.count = p.responses[0][1:], p.count-1; len(p.responses[0]) == 0 {
		p.responses, p.bytes = slices.Delete(p.responses, 0, 1), p.bytes-d.lease.bytes
	}
	return d
}

func (p *prefetched) isStale(now time.Time) bool {
	return p.count > 0 && now.Sub(p.responses[0][0].lease.received) > prefetchAgeMax
}

// clear returns all messages. Handlers have to earn the next ones.
func (p *prefetched) clear() (all [][]Delivery) {
	all, *p = p.responses, prefetched{canceled: p.canceled, usual: p.usual}
	return all
}

func (p *prefetched) noteHandled(took time.Duration) {
	if p.usual == 0 {
		p.usual = took
	}
	p.usual, p.earned = p.usual+(took-p.usual)/16, min(p.earned+prefetchGrowth, prefetchMax)
}

// room returns how many messages to ask for. It is 0 until half of those ahead have started, which keeps batches large.
func (p *prefetched) room(handlers, busy int) int {
	ahead := int(min(int64(p.earned), int64(min(handlers, prefetchMax))*int64(prefetchTime/max(p.usual, time.Microsecond))))
	if p.count > ahead/2 || p.bytes >= prefetchBytesMax {
		return 0
	}
	return min(handlers-busy, prefetchMax) + ahead - p.count
}
