package v1

import (
	"maps"
	"runtime"
	"slices"
	"sync"
	"time"
)

const (
	notifyInterval = time.Second
	// heartbeat is how often an idle feed writes a comment and checks whether its token has expired. Usual proxies close a connection
	// that is silent for 60 s.
	heartbeat = 50 * time.Second
)

// state has one number for each kind of change, which differs after such a change.
type state struct{ metadata, messages, cluster uint64 }

type waker interface{ Wake() }

// wakeChan is a waker for a waiting goroutine. Its capacity is 1.
type wakeChan chan struct{}

func (b wakeChan) Wake() {
	select {
	case b <- struct{}{}:
	default:
	}
}

// notifier wakes its listeners when the state changes, and at each heartbeat. All listeners share
// one timer, which runs only while there are any.
type notifier struct {
	readState func() state

	mu        sync.Mutex
	listeners map[waker]struct{}
	stop      chan struct{}
}

func (p *notifier) add(w waker) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.listeners) == 0 {
		p.listeners, p.stop = map[waker]struct{}{}, make(chan struct{})
		go p.run(p.readState(), p.stop)
	}
	p.listeners[w] = struct{}{}
}

func (p *notifier) remove(w waker) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.listeners, w)
	if len(p.listeners) == 0 {
		close(p.stop)
	}
}

func (p *notifier) run(was state, stop <-chan struct{}) {
	ticker := time.NewTicker(notifyInterval)
	defer ticker.Stop()
	for last := beat(); ; {
		select {
		case <-stop:
			return
		case <-ticker.C:
		}
		if is, now := p.readState(), beat(); is != was || now != last {
			was, last = is, now
			p.wake()
		}
	}
}

func (p *notifier) wake() {
	p.mu.Lock()
	all := slices.Collect(maps.Keys(p.listeners))
	p.mu.Unlock()
	for i, w := range all {
		w.Wake()
		if i%64 == 63 {
			runtime.Gosched() // otherwise thousands of goroutines would be scheduled ahead of the producers'
		}
	}
}

// beat returns the number of the current heartbeat interval.
func beat() int64 { return time.Now().UnixNano() / int64(heartbeat) }
