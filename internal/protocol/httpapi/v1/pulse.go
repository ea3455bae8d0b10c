package v1

import (
	"maps"
	"runtime"
	"slices"
	"sync"
	"time"
)

const (
	pulseInterval = time.Second
	// heartbeat is how often an idle feed writes a comment and checks whether its token has expired. Usual proxies close a connection
	// that is silent for 60 s.
	heartbeat = 50 * time.Second
)

// state has numbers that change when something of their kind does.
type state struct{ metadata, messages, cluster uint64 }

type waker interface{ Wake() }

// bell is a waker for a goroutine that waits. It has room for one.
type bell chan struct{}

func (b bell) Wake() {
	select {
	case b <- struct{}{}:
	default:
	}
}

// pulse wakes its listeners when the state has changed, and at each heartbeat. It has one timer for all, and none without any.
type pulse struct {
	look func() state

	mu        sync.Mutex
	listeners map[waker]struct{}
	stop      chan struct{}
}

func (p *pulse) add(w waker) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.listeners) == 0 {
		p.listeners, p.stop = map[waker]struct{}{}, make(chan struct{})
		go p.run(p.look(), p.stop)
	}
	p.listeners[w] = struct{}{}
}

func (p *pulse) remove(w waker) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if delete(p.listeners, w); len(p.listeners) == 0 {
		close(p.stop)
	}
}

func (p *pulse) run(was state, stop <-chan struct{}) {
	ticker := time.NewTicker(pulseInterval)
	defer ticker.Stop()
	for last := beat(); ; {
		select {
		case <-stop:
			return
		case <-ticker.C:
		}
		if is, now := p.look(), beat(); is != was || now != last {
			was, last = is, now
			p.wake()
		}
	}
}

func (p *pulse) wake() {
	p.mu.Lock()
	all := slices.Collect(maps.Keys(p.listeners))
	p.mu.Unlock()
	for i, w := range all {
		if w.Wake(); i%64 == 63 {
			runtime.Gosched() // or thousands of goroutines would queue up before those of producers
		}
	}
}

// beat numbers the heartbeats.
func beat() int64 { return time.Now().UnixNano() / int64(heartbeat) }
