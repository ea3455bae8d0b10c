package broker

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"galgo"
	"galgo/internal/broker/groups"
)

// registry tracks the open connections, and the connection that each client id is bound to. A client id has at most one
// connection, unless its session is shared. Its owner is then the connection that was bound last.
type registry struct {
	mu     sync.Mutex
	last   uint32
	conns  map[uint32]*Conn
	owners map[galgo.ClientID]*Conn
	closed map[uint64]bool // the shared sessions that have lost a connection since takeClosed
}

func newRegistry() *registry {
	return &registry{conns: make(map[uint32]*Conn), owners: make(map[galgo.ClientID]*Conn), closed: map[uint64]bool{}}
}

// nextID returns the next connection id, counting from 1. After an overflow it skips the ids that
// are in use.
func (r *registry) nextID() uint32 {
	r.mu.Lock()
	defer r.mu.Unlock()
	for {
		r.last++
		if _, taken := r.conns[r.last]; !taken && r.last != 0 {
			return r.last
		}
	}
}

func (r *registry) add(c *Conn) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.conns[c.ID] = c
}

// remove forgets a connection and returns the session that it was bound to.
func (r *registry) remove(c *Conn) *Session {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.conns, c.ID)
	s := r.release(c)
	if s != nil && s.isShared() {
		r.closed[s.Epoch] = true
	}
	return s
}

// takeClosed returns the numbers of the shared sessions that have lost a connection since the last call.
func (r *registry) takeClosed() (sessions map[uint64]bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	sessions, r.closed = r.closed, map[uint64]bool{}
	return sessions
}

// bind binds a session to a connection, and unbinds its client id from any other connection. It returns false if the id
// has a newer session: two logins have raced, and this login is earlier in the metadata log.
func (r *registry) bind(c *Conn, b *Session) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if owner := r.owners[b.Client]; owner != nil && !b.isShared() {
		if owner.bound.Load().Epoch > b.Epoch {
			return false
		}
		r.release(owner)
	}
	r.release(c)
	r.owners[b.Client] = c
	c.bound.Store(b)
	return true
}

// unbind unbinds a session from a connection, and reports whether it was still bound.
func (r *registry) unbind(c *Conn, b *Session) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if c.bound.Load() != b {
		return false
	}
	r.release(c)
	return true
}

// release is called with the lock held.
func (r *registry) release(c *Conn) *Session {
	b := c.bound.Load()
	if b != nil {
		c.bound.Store(nil)
		if r.owners[b.Client] == c {
			delete(r.owners, b.Client)
		}
	}
	return b
}

func (r *registry) size() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.conns)
}

// active returns the connections that have sent a request, by id.
func (r *registry) active() []*Conn {
	r.mu.Lock()
	defer r.mu.Unlock()
	conns := make([]*Conn, 0, len(r.conns))
	for _, c := range r.conns {
		if c.requested.Load() {
			conns = append(conns, c)
		}
	}
	slices.SortFunc(conns, func(a, b *Conn) int { return cmp.Compare(a.ID, b.ID) })
	return conns
}

func (r *registry) find(id uint32) (*Conn, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	c, ok := r.conns[id]
	return c, ok && c.requested.Load()
}

// count returns the number of connections that have sent a request.
func (r *registry) count() uint32 {
	r.mu.Lock()
	defer r.mu.Unlock()
	var n uint32
	for _, c := range r.conns {
		if c.requested.Load() {
			n++
		}
	}
	return n
}

// closeOldestIdle closes the oldest connection that has never sent a request, if it has been open for the given
// duration.
func (r *registry) closeOldestIdle(now time.Time, open time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	var oldest *Conn
	for _, c := range r.conns {
		if !c.requested.Load() && (oldest == nil || c.liveness.began.Before(oldest.liveness.began)) {
			oldest = c
		}
	}
	if oldest != nil && now.Sub(oldest.liveness.began) >= open {
		oldest.link.Close()
	}
}

// fencesOf returns the fences of a session whose connection is at this node. For a session at
// another node it returns empty ones, because only that node knows which partitions the session has
// fenced.
func (r *registry) fencesOf(client galgo.ClientID, session uint64) *groups.Fences {
	r.mu.Lock()
	defer r.mu.Unlock()
	if c := r.owners[client]; c != nil {
		if b := c.bound.Load(); b.Epoch == session {
			return b.fences
		}
	}
	return new(groups.Fences)
}
